using Torc.Base;
using Torc.Node.Clients.Monitoring;

namespace Torc.Services.Health;

/// <summary>
/// The last hour of a node's load, for the dashboard's charts. Points lie at multiples of <see cref="StepMs"/>, so that
/// the points of all nodes can be added up. One thread records, and any thread may read.
/// </summary>
/// <param name="read">Fills in all fields of a sample except its time.</param>
internal sealed class LoadHistory(Action<LoadCounts> read)
{
    internal const int StepMs = 2_000;
    internal const int PointsMax = 3_600_000 / StepMs;
    private const int RecentSteps = 5;

    private readonly LoadCounts[] _counts = [.. Enumerable.Range(0, RecentSteps + 1).Select(static _ => new LoadCounts())];
    private readonly Queue<LoadPoint> _points = new();
    private long _samples;
    private long _step;
    private volatile LoadPoint? _recent;

    /// <summary>The load over the last five steps, or null until one step has completed.</summary>
    internal LoadPoint? Recent => _recent;

    /// <summary>Takes a sample if a new step has begun. Call it more often than once per step.</summary>
    internal void Sample(Instant now)
    {
        if (now.WallMs / StepMs == _step)
            return;
        _step = now.WallMs / StepMs;
        LoadCounts counts = CountsOf(_samples);
        read(counts);
        counts.MonotonicMicros = now.MonotonicMicros;
        if (_samples > 0)
        {
            _recent = counts.Since(CountsOf(Math.Max(_samples - RecentSteps, 0)), _step * StepMs);
            Append(counts.Since(CountsOf(_samples - 1), _step * StepMs));
        }
        _samples++;
    }

    /// <summary>Returns the points of the given number of recent seconds, oldest first.</summary>
    internal LoadPoint[] Last(int seconds)
    {
        lock (_points)
            return [.. _points.TakeLast((int)(seconds * 1_000L / StepMs))];
    }

    private LoadCounts CountsOf(long sample) => _counts[sample % _counts.Length];

    private void Append(LoadPoint point)
    {
        lock (_points)
        {
            if (_points.Count == PointsMax)
                _points.Dequeue();
            _points.Enqueue(point);
        }
    }
}
