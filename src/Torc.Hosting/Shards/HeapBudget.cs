// Decides how much of the .NET heap the data may take, so that the process never reaches the heap's limit.
//
// Large rows (big collections and strings that are kept as heap objects) track their own size. Everything else on the
// heap, such as indexes and client buffers, is estimated as the minimum heap size, excluding large rows, since the last
// full collection, because anything above that may be garbage. Near the limit, the budget requests a collection
// whenever the estimate may be out of date.
//
// Far from the limit, it requests a collection once the garbage is a fraction of the heap. The runtime would wait until
// the heap has doubled, or the young objects are as large as the CPU's cache. A capped stream would then take twice its
// size, and the memory of a node with a light load would rise for a quarter of an hour.

namespace Torc.Hosting.Shards;

/// <param name="limitBytes">The limit of the heap.</param>
internal sealed class HeapBudget(long limitBytes)
{
    /// <summary>Room for the collector's own tables, for young objects, and for growth between measurements.</summary>
    private const int ReserveDivisor = 10;
    private const long ReserveBytesMin = 64L << 20;

    /// <summary>
    /// Growth by the limit divided by this number triggers a collection, which refreshes the estimate.
    /// </summary>
    private const int UnmeasuredDivisor = 32;

    /// <summary>
    /// The interval of forced collections near the limit. Freed memory shows only after a collection, and a full node
    /// allocates too little to trigger one.
    /// </summary>
    private const long CollectionIntervalMicros = 30_000_000;

    /// <summary>Garbage is worth a collection from 1/8 of the heap.</summary>
    private const int GarbageDivisor = 8;

    /// <summary>Such collections are far enough apart to take only a few percent of a CPU, whatever the heap.</summary>
    private const long GarbageIntervalMicrosMin = 15_000_000;
    private const int CollectedBytesPerMicroMax = 32;

    private readonly long _usableBytes =
        limitBytes - Math.Max(limitBytes / ReserveDivisor, Math.Min(ReserveBytesMin, limitBytes / 4));

    private long _otherBytes = long.MaxValue;
    private long _largeBytes;
    private long _lastCollection;
    private long _lastCollectionMicros;

    /// <summary>The memory limit for the large rows of all shards.</summary>
    internal long LargeBytesMax => Math.Max(0, _usableBytes - _otherBytes);

    /// <summary>
    /// The memory limit for all indexes. It ignores temporary peaks in other memory, because rebuilding an index is
    /// expensive.
    /// </summary>
    internal long IndexBytesMax => Math.Clamp(_usableBytes - _largeBytes, 0, _usableBytes / 8 * 7);

    /// <summary>Whether large rows are close to <see cref="LargeBytesMax"/>.</summary>
    internal bool IsTight => _largeBytes > LargeBytesMax / 8 * 7;

    /// <summary>Takes a measurement, and returns whether a full collection should start.</summary>
    /// <param name="heapBytes">The size of the heap, including garbage.</param>
    /// <param name="largeBytes">The size of all large rows.</param>
    /// <param name="lastCollection">A number that changes whenever a full collection has ended.</param>
    /// <param name="nowMicros">The monotonic time.</param>
    internal bool Measure(long heapBytes, long largeBytes, long lastCollection, long nowMicros)
    {
        long otherBytes = Math.Max(0, heapBytes - largeBytes);
        _largeBytes = largeBytes;
        _otherBytes = lastCollection == _lastCollection ? Math.Min(_otherBytes, otherBytes) : otherBytes;
        if (lastCollection != _lastCollection)
            _lastCollectionMicros = nowMicros;
        _lastCollection = lastCollection;
        long garbageBytes = otherBytes - _otherBytes;
        long waitedMicros = nowMicros - _lastCollectionMicros;
        return (heapBytes > _usableBytes / 4 * 3 && garbageBytes > limitBytes / UnmeasuredDivisor)
            || (IsTight && waitedMicros > CollectionIntervalMicros)
            || (garbageBytes > heapBytes / GarbageDivisor
                && waitedMicros > Math.Max(GarbageIntervalMicrosMin, heapBytes / CollectedBytesPerMicroMax));
    }
}
