using Torc.Cli.Terminal;
using Torc.Platform.Runtime;

namespace Torc.Cli.Restore;

/// <summary>Shows how much of a step is done, and estimates the time left. Thread-safe.</summary>
internal sealed class ProgressLine(string step, long total) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly StatusLine _status = new();
    private readonly long _begunMicros = HostClock.MonotonicMicros;
    private long _done;

    internal void Add(long amount)
    {
        lock (_gate)
        {
            _done += amount;
            if (!_status.IsDue || _done == 0)
                return;
            long micros = HostClock.MonotonicMicros - _begunMicros;
            double share = Math.Min(1, (double)_done / Math.Max(total, 1));
            _status.Show(step, $"{100 * share:0} %, about {micros * (1 - share) / share / 1e6:0} s left");
        }
    }

    public void Dispose() => _status.Dispose();
}
