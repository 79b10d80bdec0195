namespace Torc.Hosting.Shards;

/// <summary>
/// Computes how much memory the shards' stores may use so that the process stays within its limit. Their budget is the
/// limit minus the overhead, which is all resident memory that the stores do not own. Measuring the overhead avoids
/// accounting at each allocation, and covers everything: the runtime, its heap, client buffers and preallocated pages.
/// Large rows are big values that the stores keep on the garbage-collected heap.
/// </summary>
internal sealed class MemoryShares
{
    /// <summary>The stores always get at least the limit divided by this number, regardless of the overhead.</summary>
    internal const int MinShareDivisor = 8;

    /// <summary>
    /// The target is below the limit by the limit divided by this number, because writes can run ahead of eviction.
    /// </summary>
    private const int MarginDivisor = 100;

    /// <summary>
    /// Overhead counts only after it has lasted for this many samples, because memory that a store has freed may still
    /// be resident.
    /// </summary>
    private const int WindowSamples = 3;

    /// <summary>
    /// When the overhead falls, each sample lowers the estimate by the difference divided by this number, so that
    /// fluctuations do not repeatedly fill and empty the stores.
    /// </summary>
    private const int DecayDivisor = 128;

    /// <summary>
    /// When the overhead rises, each sample raises the estimate by at least the difference divided by this number. The
    /// rise is this slow if large rows dominate and the process is within its limit, because evicted large rows look
    /// like overhead until several garbage collections later.
    /// </summary>
    private const int RiseDivisor = 64;

    /// <summary>
    /// A shard that uses less than the others keeps headroom of an equal share divided by this number.
    /// </summary>
    private const int HeadroomDivisor = 32;

    private readonly long[] _recentOverhead = new long[WindowSamples];
    private int _samples;

    /// <summary>The estimated overhead: resident memory that belongs to no store.</summary>
    internal long OverheadBytes { get; private set; }

    /// <summary>The combined memory budget of all stores.</summary>
    internal long StoresBytes { get; private set; }

    /// <summary>Whether the overhead leaves the stores less than their guaranteed minimum.</summary>
    internal bool IsLimitTooLow { get; private set; }

    /// <summary>
    /// Takes a sample, and returns the limit for each store. All stores get the same limit, which includes the memory
    /// that smaller stores do not need.
    /// </summary>
    /// <param name="limitBytes">The memory limit of the process.</param>
    /// <param name="storesBytesMax">An upper bound on the stores' combined budget.</param>
    /// <param name="residentBytes">The current resident memory of the process.</param>
    /// <param name="usedBytes">The memory that each store uses. This method sorts the span.</param>
    /// <param name="largeBytes">The part of the stores' memory that large rows use.</param>
    internal long Update(long limitBytes, long storesBytesMax, long residentBytes, Span<long> usedBytes, long largeBytes = 0)
    {
        long other = residentBytes;
        foreach (long used in usedBytes)
            other -= used;
        // How fast the estimate may rise, from 0 to 1. It is raised to the fourth power below, so that it falls steeply
        // as the share of large rows grows.
        double responsiveness = residentBytes > limitBytes + (limitBytes / MarginDivisor) ? 1 : 1 - (largeBytes / (double)Math.Max(1, residentBytes - other));
        if (_samples == 0)
            Array.Fill(_recentOverhead, OverheadBytes = other);
        _samples = (_samples % WindowSamples) + 1;
        _recentOverhead[_samples - 1] = other;
        other = _recentOverhead.Min();
        OverheadBytes += (long)((other - OverheadBytes) * (other < OverheadBytes ? 1.0 / DecayDivisor : Math.Max(Math.Pow(responsiveness, 4), 1.0 / RiseDivisor)));
        long left = limitBytes - (limitBytes / MarginDivisor) - OverheadBytes;
        IsLimitTooLow = left < limitBytes / MinShareDivisor;
        StoresBytes = Math.Min(Math.Max(left, limitBytes / MinShareDivisor), storesBytesMax);
        return Math.Max(1, FairShare(StoresBytes, usedBytes));
    }

    /// <summary>Divides a total among the stores as <see cref="Update"/> does, and sorts the span.</summary>
    internal static long FairShare(long bytes, Span<long> usedBytes)
    {
        usedBytes.Sort();
        long headroom = bytes / usedBytes.Length / HeadroomDivisor;
        int sharing = usedBytes.Length;
        foreach (long used in usedBytes[..^1])
        {
            if (used + headroom >= bytes / sharing)
                break;
            bytes -= used + headroom;
            sharing--;
        }
        return bytes / sharing;
    }
}
