using System.Diagnostics;

namespace Torc.Cli.Bench.Driving;

/// <summary>
/// The measurement phase of a benchmark, shared by all threads. It starts after the warm-up, and ends either after a
/// total number of operations or at a fixed time. Times are <see cref="Stopwatch"/> ticks.
/// </summary>
internal sealed class Phase(long measureFrom, long measureUntil, long requests)
{
    private long _left = requests;
    private volatile bool _isCancelled;

    internal long MeasureFrom { get; } = measureFrom;

    internal bool HasRequestLimit { get; } = requests > 0;

    internal void Cancel() => _isCancelled = true;

    internal bool IsMeasured(long now) => now >= MeasureFrom;

    /// <summary>
    /// Reserves up to <paramref name="wanted"/> operations and returns their number, which is 0 once the run is over.
    /// </summary>
    internal int ReserveOperations(long now, int wanted)
    {
        if (_isCancelled || (!HasRequestLimit && now >= measureUntil))
            return 0;
        if (!HasRequestLimit || !IsMeasured(now))
            return wanted;
        long left = Interlocked.Add(ref _left, -wanted) + wanted;
        return (int)Math.Clamp(left, 0, wanted);
    }
}
