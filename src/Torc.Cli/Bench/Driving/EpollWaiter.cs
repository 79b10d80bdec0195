using System.Net.Sockets;
using Torc.Base;
using Torc.Platform.Disks;
using Torc.Platform.Sockets;

namespace Torc.Cli.Bench.Driving;

/// <summary>Waits with epoll, and uses a timerfd for nanosecond timeouts.</summary>
internal sealed class EpollWaiter : SocketWaiter
{
    private const int EventsMax = 256;

    private readonly int _epoll;
    private readonly int _timer;
    private readonly byte[] _events = new byte[EventsMax * Epoll.EventBytes];

    internal EpollWaiter()
    {
        _epoll = Checked(Epoll.Create(Epoll.CloseOnExecute));
        _timer = Checked(Epoll.CreateTimer(Epoll.ClockMonotonic, Epoll.CloseOnExecute | Epoll.NonBlocking));
        Control(Epoll.Add, _timer, TimerIndex, Epoll.Readable);
    }

    internal override void Watch(Socket socket, int index) =>
        Control(Epoll.Add, (int)socket.Handle, index, Epoll.Readable);

    internal override void WatchWritable(Socket socket, int index, bool wanted) =>
        Control(Epoll.Modify, (int)socket.Handle, index, wanted ? Epoll.Readable | Epoll.Writable : Epoll.Readable);

    internal override void Unwatch(Socket socket) => Control(Epoll.Remove, (int)socket.Handle, 0, 0);

    internal override unsafe int Wait(Span<int> ready, long nanoseconds)
    {
        if (nanoseconds > 0)
            SetTimer(nanoseconds);
        int count;
        fixed (byte* events = _events)
        {
            do
                count = Epoll.Wait(_epoll, events, Math.Min(EventsMax, ready.Length), nanoseconds == 0 ? 0 : -1);
            while (count < 0 && Libc.LastError == Libc.Interrupted);
            Checked(count);
            for (int i = 0; i < count; i++)
                ready[i] = (int)Epoll.DataOf(events + i * Epoll.EventBytes);
        }
        if (nanoseconds > 0)
            SetTimer(0);
        return count;
    }

    public override void Dispose()
    {
        _ = Libc.Close(_timer);
        _ = Libc.Close(_epoll);
    }

    /// <summary>Arms the timer, or disarms it for 0. Either clears an unread expiration.</summary>
    private unsafe void SetTimer(long nanoseconds)
    {
        // struct itimerspec: the interval (0 for a one-shot timer) and the first expiration, each as seconds and
        // nanoseconds.
        long* times = stackalloc long[4];
        times[0] = times[1] = 0;
        (times[2], times[3]) = Math.DivRem(nanoseconds, 1_000_000_000);
        Checked(Epoll.SetTimer(_timer, 0, times, null));
    }

    private unsafe void Control(int operation, int file, int index, uint events)
    {
        byte* record = stackalloc byte[16];
        Epoll.WriteEvent(record, events, (ulong)(long)index);
        Checked(Epoll.Control(_epoll, operation, file, record));
    }

    private static int Checked(int result)
    {
        Check.That(result >= 0);
        return result;
    }
}
