using System.Collections;
using System.Diagnostics;
using System.Net.Sockets;

namespace Torc.Platform.Sockets;

/// <summary>
/// Waits for sockets, and resumes the wait if a signal interrupts it. On macOS, .NET reports that as an exception, and
/// the runtime itself sends signals to suspend threads for a garbage collection.
/// </summary>
internal static class SocketSelect
{
    /// <summary>Removes the sockets that are not ready from the lists.</summary>
    /// <param name="select">Replaces the system call in tests.</param>
    internal static void Wait(
        IList? readable, IList? writable, IList? failed, TimeSpan timeout,
        Action<IList?, IList?, IList?, TimeSpan>? select = null)
    {
        select ??= Socket.Select;
        long began = Stopwatch.GetTimestamp();
        TimeSpan remaining = timeout;
        while (true)
        {
            try
            {
                select(readable, writable, failed, remaining);
                return;
            }
            catch (SocketException error) when (error.SocketErrorCode == SocketError.Interrupted)
            {
                // A failed call leaves the lists unchanged.
                if (timeout != Timeout.InfiniteTimeSpan)
                    remaining = TimeSpan.FromTicks(Math.Max(0, (timeout - Stopwatch.GetElapsedTime(began)).Ticks));
            }
        }
    }
}
