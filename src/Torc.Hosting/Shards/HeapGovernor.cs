using Torc.Node.Replication.Shards;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;

namespace Torc.Hosting.Shards;

/// <summary>
/// Measures the .NET heap, and gives each shard its share of the <see cref="HeapBudget"/>. This applies whether or not
/// <c>maxmemory</c> is set. The budget covers large rows (big values that are kept as heap objects) and indexes.
/// </summary>
internal sealed class HeapGovernor(IReadOnlyList<Shard> shards, ILogger log)
{
    private const long MeasureIntervalMicros = 50_000;
    private const long WarningIntervalMicros = 600_000_000;

    private readonly HeapBudget _budget = new(ProcessLimits.HeapBytes);
    private readonly long[] _largeBytes = new long[shards.Count];
    private long _nextMeasureMicros;
    private long _nextWarningMicros;
    private Task _collecting = Task.CompletedTask;

    /// <summary>Call it before each tick of the shards, from one thread.</summary>
    internal void Tick()
    {
        long now = HostClock.MonotonicMicros;
        if (now < _nextMeasureMicros)
            return;
        _nextMeasureMicros = now + MeasureIntervalMicros;
        long lastCollection = LastCollection();
        for (int index = 0; index < shards.Count; index++)
            _largeBytes[index] = shards[index].Eviction.LargeBytes;
        long heapBytes = GC.GetTotalMemory(forceFullCollection: false);
        if (_budget.Measure(heapBytes, _largeBytes.Sum(), lastCollection, now) && _collecting.IsCompleted)
            _collecting = Task.Run(static () => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false));

        long largeShare = MemoryShares.FairShare(_budget.LargeBytesMax, _largeBytes);
        for (int index = 0; index < shards.Count; index++)
        {
            shards[index].Eviction.LargeBytesMax = largeShare;
            shards[index].Eviction.SpareHeapBytes = _budget.IndexBytesMax / shards.Count;
        }
        if (_budget.IsTight && now >= _nextWarningMicros)
        {
            _nextWarningMicros = now + WarningIntervalMicros;
            log.HeapNearlyFull(_largeBytes.Sum() >> 20, _budget.LargeBytesMax >> 20, ProcessLimits.HeapBytes >> 20);
        }
    }

    /// <summary>The number of the last full collection that has ended.</summary>
    private static long LastCollection() =>
        Math.Max(GC.GetGCMemoryInfo(GCKind.Background).Index, GC.GetGCMemoryInfo(GCKind.FullBlocking).Index);
}
