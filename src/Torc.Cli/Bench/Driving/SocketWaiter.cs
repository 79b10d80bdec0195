using System.Net.Sockets;
using Torc.Base;

namespace Torc.Cli.Bench.Driving;

/// <summary>
/// Waits for the sockets of one thread. With async sockets, the load generator would spend its CPU time on thread
/// switches, and include them in its measurements.
/// </summary>
internal abstract class SocketWaiter : IDisposable
{
    /// <summary>The index that may be reported when the timeout expires.</summary>
    internal const int TimerIndex = -1;

    internal static SocketWaiter Create() => PortableMode.IsOn ? new SelectWaiter() : new EpollWaiter();

    internal abstract void Watch(Socket socket, int index);

    /// <summary>Enables or disables writability events for a socket.</summary>
    internal abstract void WatchWritable(Socket socket, int index, bool wanted);

    internal abstract void Unwatch(Socket socket);

    /// <summary>
    /// Writes the indexes of the ready sockets, or <see cref="TimerIndex"/>, to <paramref name="ready"/> and returns
    /// their count. Waits at most <paramref name="nanoseconds"/>.
    /// </summary>
    internal abstract int Wait(Span<int> ready, long nanoseconds);

    public abstract void Dispose();
}
