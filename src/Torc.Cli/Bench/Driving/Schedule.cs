using System.Diagnostics;

namespace Torc.Cli.Bench.Driving;

/// <summary>
/// Decides when one benchmark thread sends its operations. Without a target rate, it sends whenever a connection is
/// free. With a rate, operations are due at fixed intervals regardless of earlier replies, and latency is measured from
/// the due time. A server stall then shows in every operation that it delayed, which avoids coordinated omission.
/// </summary>
/// <param name="ratePerSecond">This thread's target rate, or 0 for no limit.</param>
/// <param name="beganAt">The time at which the first operation is due, in <see cref="Stopwatch"/> ticks.</param>
internal sealed class Schedule(double ratePerSecond, long beganAt)
{
    private readonly double _intervalTicks = ratePerSecond > 0 ? Stopwatch.Frequency / ratePerSecond : 0;
    private long _taken;

    internal bool HasRate => _intervalTicks > 0;

    internal long NextDueAt => beganAt + (long)(_taken * _intervalTicks);

    /// <summary>Returns the number of operations that are due now, up to <paramref name="limit"/>.</summary>
    internal int Due(long now, int limit)
    {
        if (!HasRate)
            return limit;
        long due = now < beganAt ? 0 : (long)((now - beganAt) / _intervalTicks) + 1 - _taken;
        return (int)Math.Clamp(due, 0, limit);
    }

    /// <summary>
    /// Consumes the next scheduled operation, and returns the time from which its latency is measured.
    /// </summary>
    internal long Take(long now)
    {
        if (!HasRate)
            return now;
        long due = NextDueAt;
        _taken++;
        return due;
    }
}
