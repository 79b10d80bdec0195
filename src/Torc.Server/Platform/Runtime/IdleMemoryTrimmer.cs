namespace Torc.Server.Platform.Runtime;

/// <summary>
/// Gives memory back to the system after a burst. The runtime's collector runs when something is allocated, and its pools give up what they keep when it runs: a
/// node that goes on without allocating, as one does that serves small commands or none, would keep all of it for ever.
/// </summary>
/// <remarks>Records are not in the collected heap, so that a collection takes some milliseconds. Pages of large rows are, and to move many of those would stop the node for seconds.</remarks>
internal sealed class IdleMemoryTrimmer
{
    /// <summary>After less than this there is nothing worth collecting.</summary>
    private const long BurstBytes = 32L << 20;

    /// <summary>What a node without a burst allocates in a second at most.</summary>
    private const long QuietBytes = 4L << 20;

    /// <summary>A larger heap is collected in the background, and compacted only when so little is left of it.</summary>
    private const long CompactedBytesMax = 96L << 20;

    private const int BackgroundMs = 1_000;

    /// <summary>When, after a burst. The pools keep an array until it was not used for half a minute or a minute.</summary>
    private static readonly int[] QuietSeconds = [5, 40, 75];

    private readonly Action _collect;
    private long _allocated;
    private long _pipelineWaits;
    private long _sinceCollected;
    private int _quietSeconds;
    private int _collections = QuietSeconds.Length;

    internal IdleMemoryTrimmer(Action? collect = null) => _collect = collect ?? CollectSoon;

    /// <summary>Once a second.</summary>
    /// <param name="allocatedBytes">By the process, in all.</param>
    /// <param name="pipelineWaits">Rises under overload, when a node allocates little but needs its pools.</param>
    internal void Look(long allocatedBytes, long pipelineWaits)
    {
        bool isOverloaded = pipelineWaits != _pipelineWaits;
        _pipelineWaits = pipelineWaits;
        long now = allocatedBytes - _allocated;
        _allocated = allocatedBytes;
        _sinceCollected += now;
        bool isDue = _collections < QuietSeconds.Length;
        if (isDue ? now > QuietBytes : _sinceCollected > BurstBytes)
        {
            _collections = _quietSeconds = 0;
            return;
        }
        if (!isDue || isOverloaded || ++_quietSeconds < QuietSeconds[_collections])
            return;
        _collections++;
        _sinceCollected = 0;
        _collect();
    }

    /// <summary>Not on the caller's thread, which has ticks to give.</summary>
    internal static void CollectSoon() => _ = Task.Run(static async () =>
    {
        if (GC.GetTotalMemory(forceFullCollection: false) > CompactedBytesMax)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
            await Task.Delay(BackgroundMs);
        }
        if (GC.GetTotalMemory(forceFullCollection: false) <= CompactedBytesMax)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    });
}
