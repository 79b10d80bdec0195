using Torc.Base;
using Torc.Platform.Runtime;
using Torc.Platform.Sockets;

namespace Torc.Hosting.Turns;

/// <summary>
/// Wakes shards at times that they request between their periodic ticks. The runtime's timers are unsuitable, because
/// their resolution can be several milliseconds, which is as long as these delays.
/// </summary>
internal sealed class Alarms : IDisposable
{
    private const int IdleWaitMs = 60_000;

    private readonly Lock _gate = new();
    private readonly PriorityQueue<Action, long> _due = new();
    private readonly WakeUp _changed = WakeUp.Create();
    private Thread? _thread;
    private bool _isStopped;

    /// <summary>Calls the action at a monotonic time, or up to a millisecond later.</summary>
    internal void Set(Action wake, long micros)
    {
        lock (_gate)
        {
            if (_isStopped)
                return;
            _due.Enqueue(wake, micros);
            if (_thread is null)
                (_thread = new Thread(Run) { IsBackground = true, Name = "alarms" }).Start();
        }
        _changed.Set();
    }

    public void Dispose()
    {
        lock (_gate)
            _isStopped = true;
        _changed.Set();
        _thread?.Join();
    }

    private void Run()
    {
        while (!Volatile.Read(ref _isStopped))
        {
            if (TakeDue(out int waitMs) is { } wake)
                wake();
            else
                _changed.Wait(waitMs);
        }
    }

    private Action? TakeDue(out int waitMs)
    {
        lock (_gate)
        {
            waitMs = _due.TryPeek(out _, out long micros)
                ? (int)Math.Ceiling((micros - HostClock.MonotonicMicros) / (double)Instant.MicrosPerMs)
                : IdleWaitMs;
            return waitMs <= 0 ? _due.Dequeue() : null;
        }
    }
}
