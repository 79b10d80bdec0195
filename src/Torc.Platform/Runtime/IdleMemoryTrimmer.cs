namespace Torc.Platform.Runtime;

/// <summary>
/// Returns memory to the operating system after a burst of allocation. The garbage collector runs only in response to
/// allocations, and the runtime's pools are trimmed only when it runs. A node that is idle or serves only small
/// commands allocates nothing, so it would otherwise keep that memory indefinitely.
/// </summary>
/// <remarks>
/// Records are outside the managed heap, so a collection normally takes a few milliseconds. The pages of large rows are
/// on the heap, and compacting many of them would pause the node for seconds.
/// </remarks>
internal sealed class IdleMemoryTrimmer
{
    /// <summary>The amount of allocation that counts as a burst. Less is not worth a collection.</summary>
    private const long BurstBytes = 32L << 20;

    /// <summary>The most that a node may allocate in one second and still count as quiet.</summary>
    private const long QuietBytes = 4L << 20;

    /// <summary>
    /// The largest heap that is compacted. A larger heap is collected in the background, and compacted only if it
    /// shrinks to this size.
    /// </summary>
    private const long CompactedBytesMax = 96L << 20;

    private const int BackgroundGcWaitMs = 1_000;

    /// <summary>
    /// The seconds of quiet after a burst at which collections run. Several are needed, because the pools keep an array
    /// until it has been unused for 30 to 60 seconds.
    /// </summary>
    private static readonly int[] QuietSeconds = [5, 40, 75];

    private readonly Action _collect;
    private long _allocated;
    private long _pipelineWaits;
    private long _sinceCollected;
    private int _quietSeconds;
    private int _collections = QuietSeconds.Length;

    internal IdleMemoryTrimmer(Action? collect = null) => _collect = collect ?? CollectSoon;

    /// <summary>Starts a collection if one is due. Call it once a second.</summary>
    /// <param name="allocatedBytes">The total bytes that the process has allocated.</param>
    /// <param name="pipelineWaits">
    /// A counter of waits for pipeline capacity. It rises under overload, when a node allocates little but still needs
    /// its pools.
    /// </param>
    internal void Tick(long allocatedBytes, long pipelineWaits)
    {
        bool isOverloaded = pipelineWaits != _pipelineWaits;
        _pipelineWaits = pipelineWaits;
        long newBytes = allocatedBytes - _allocated;
        _allocated = allocatedBytes;
        _sinceCollected += newBytes;
        bool isDue = _collections < QuietSeconds.Length;
        if (isDue ? newBytes > QuietBytes : _sinceCollected > BurstBytes)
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

    /// <summary>Runs a collection on the thread pool, so that the calling timer thread is not delayed.</summary>
    internal static void CollectSoon() => _ = Task.Run(static async () =>
    {
        if (GC.GetTotalMemory(forceFullCollection: false) > CompactedBytesMax)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
            await Task.Delay(BackgroundGcWaitMs);
        }
        if (GC.GetTotalMemory(forceFullCollection: false) <= CompactedBytesMax)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    });
}
