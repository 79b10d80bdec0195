namespace Torc.Platform.Runtime;

/// <summary>
/// Keeps garbage collection pauses short while a background thread builds a large, long-lived structure.
/// </summary>
/// <remarks>
/// A pause lasts as long as it takes to move the young objects that survive. The runtime waits for tens of megabytes of
/// allocation before it collects, which is cheap when most objects are dead, but stops the node for over 10 ms when all
/// of them survive. A smaller young generation for the whole process would slow down every other workload.
/// </remarks>
internal sealed class PromotionPacer(Action collect)
{
    internal const long StepBytes = 1 << 20;

    private long _youngBytes;

    internal PromotionPacer()
        : this(static () => GC.Collect(generation: 1))
    {
    }

    /// <summary>Any thread may call this, after it has allocated bytes that will survive.</summary>
    internal void OnAllocated(long bytes)
    {
        if (Interlocked.Add(ref _youngBytes, bytes) >= StepBytes && Interlocked.Exchange(ref _youngBytes, 0) > 0)
            collect();
    }
}
