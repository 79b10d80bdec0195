using Torc.Platform.Runtime;

namespace Torc.Hosting.Shards;

/// <summary>
/// Compacts the .NET heap, as a last resort when shrinking the storage caches cannot bring the process below its memory
/// limit or make room for a command. A background collection leaves the free space between objects resident, and only a
/// compaction returns it to the system. That pauses the node, so it is rate-limited, and is done only while the heap
/// has few small objects.
/// </summary>
internal sealed class HeapCompactor
{
    /// <summary>The pause grows with the small objects, by some milliseconds for each megabyte.</summary>
    private const long SmallObjectBytesMax = 64L << 20;

    /// <summary>The node runs for this multiple of a pause before the next one.</summary>
    private const int CooldownFactor = 8;

    private const int OldGeneration = 2;

    private Task<long> _compacting = Task.FromResult(0L); // The result is the earliest time for the next compaction.

    /// <summary>Starts a compaction in the background, or returns false. Call it from one thread.</summary>
    internal bool Request(long nowMicros)
    {
        if (!_compacting.IsCompleted || nowMicros < _compacting.Result)
            return false;
        GCGenerationInfo old = GC.GetGCMemoryInfo().GenerationInfo[OldGeneration];
        if (old.SizeAfterBytes - old.FragmentationAfterBytes > SmallObjectBytesMax)
            return false;
        _compacting = Task.Run(Compact);
        return true;
    }

    private static long Compact()
    {
        long beganMicros = HostClock.MonotonicMicros;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        long endedMicros = HostClock.MonotonicMicros;
        return endedMicros + (CooldownFactor * (endedMicros - beganMicros));
    }
}
