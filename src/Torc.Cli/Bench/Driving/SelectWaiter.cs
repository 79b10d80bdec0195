using System.Net.Sockets;
using Torc.Platform.Sockets;

namespace Torc.Cli.Bench.Driving;

/// <summary>The waiter for portable mode. Its timeouts are only as precise as the system's select call.</summary>
internal sealed class SelectWaiter : SocketWaiter
{
    private readonly Dictionary<Socket, int> _indexes = [];
    private readonly HashSet<Socket> _writers = [];

    /// <summary>Ready sockets that did not fit into the last result. They come first, so that none starves.</summary>
    private Queue<Socket> _unreported = [];

    internal override void Watch(Socket socket, int index) => _indexes.Add(socket, index);

    internal override void WatchWritable(Socket socket, int index, bool wanted)
    {
        if (wanted)
            _writers.Add(socket);
        else
            _writers.Remove(socket);
    }

    internal override void Unwatch(Socket socket)
    {
        _indexes.Remove(socket);
        _writers.Remove(socket);
    }

    internal override int Wait(Span<int> ready, long nanoseconds)
    {
        if (_unreported.Count == 0)
        {
            List<Socket> readable = [.. _indexes.Keys], writable = [.. _writers];
            SocketSelect.Wait(readable, writable, null, TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick));
            _unreported = new Queue<Socket>(readable.Union(writable));
        }
        int count = 0;
        while (count < ready.Length && _unreported.TryDequeue(out Socket? socket))
        {
            if (_indexes.TryGetValue(socket, out int index))
                ready[count++] = index;
        }
        return count;
    }

    public override void Dispose()
    {
        // The sockets belong to their connections.
    }
}
