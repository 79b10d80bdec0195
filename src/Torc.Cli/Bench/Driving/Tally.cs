using Torc.Base;
using Torc.Cli.Bench.Workloads;

namespace Torc.Cli.Bench.Driving;

/// <summary>
/// The statistics of one benchmark thread. Other threads may read the counters during the run, but get only approximate
/// histograms. Times are <see cref="System.Diagnostics.Stopwatch"/> ticks, and latencies are nanoseconds.
/// </summary>
internal sealed class Tally
{
    internal static readonly int OperationsCount = Enum.GetValues<Operation>().Length;

    private long _done;
    private long _warmUp;
    private long _failed;

    internal Tally()
    {
        Latencies = new LogLinearHistogram[OperationsCount];
        for (int operation = 0; operation < OperationsCount; operation++)
            Latencies[operation] = new LogLinearHistogram();
    }

    /// <summary>The latency histograms, indexed by operation type.</summary>
    internal LogLinearHistogram[] Latencies { get; }

    /// <summary>Measured operations that failed, by the first word of their error.</summary>
    internal SortedDictionary<string, long> Errors { get; } = new(StringComparer.Ordinal);

    /// <summary>Reads that found no key.</summary>
    internal long Misses { get; set; }

    internal long FirstBeganAt { get; set; } = long.MaxValue;

    internal long LastAnsweredAt { get; set; }

    /// <summary>The number of successful operations after the warm-up.</summary>
    internal long Done => Volatile.Read(ref _done);

    internal long WarmUpOperations => Volatile.Read(ref _warmUp);

    internal long Failed => Volatile.Read(ref _failed);

    internal void CountDone(Operation operation, long nanoseconds)
    {
        Latencies[(int)operation].Add(nanoseconds);
        Volatile.Write(ref _done, _done + 1);
    }

    internal void CountWarmUp() => Volatile.Write(ref _warmUp, _warmUp + 1);

    internal void CountError(string errorCode)
    {
        Errors[errorCode] = Errors.GetValueOrDefault(errorCode) + 1;
        Volatile.Write(ref _failed, _failed + 1);
    }

    internal void Add(Tally other)
    {
        for (int operation = 0; operation < OperationsCount; operation++)
            Latencies[operation].Add(other.Latencies[operation]);
        foreach ((string errorCode, long count) in other.Errors)
            Errors[errorCode] = Errors.GetValueOrDefault(errorCode) + count;
        Misses += other.Misses;
        FirstBeganAt = Math.Min(FirstBeganAt, other.FirstBeganAt);
        LastAnsweredAt = Math.Max(LastAnsweredAt, other.LastAnsweredAt);
        _done += other._done;
        _warmUp += other._warmUp;
        _failed += other._failed;
    }
}
