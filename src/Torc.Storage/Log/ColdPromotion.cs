using System.Numerics;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// Brings a record back into memory when it is read from disk twice within a short time, by copying it to the tail of
/// the log as compaction does. The first read does not promote it, because most records are not read again soon, and
/// each copy displaces other data and costs a write. A separate read cache would need its own memory, its own eviction
/// and a second lookup.
/// </summary>
internal sealed class ColdPromotion(StorageOptions options, MemoryLimit limit, RecordMover mover, LogTail log)
{
    /// <summary>
    /// The table of recent reads has one four-byte slot per this many bytes of the memory limit, so a read is
    /// remembered about as long as a typical record stays in memory.
    /// </summary>
    private const int BudgetBytesPerRead = 256;

    private const int RememberedMin = 1 << 12, RememberedMax = 1 << 24;

    /// <summary>
    /// The size limit of a promoted record is 1/16 of the memory limit, but between 1/256 and 1/16 of a segment. If it
    /// were lower, each GETBIT on a bitmap of a few megabytes would read the whole bitmap from disk.
    /// </summary>
    private const int RecordSizeDivisor = 256, LongRecordSizeDivisor = 16;

    /// <summary>
    /// Copying a long record costs several times as much as reading it, so it is promoted only if it is read again
    /// before other disk reads add up to about 1/16 of the memory limit.
    /// </summary>
    private const int LongBytesMin = 4 << 10;
    private const int LongWindowDivisor = 16;

    // Fingerprints of recently read keys, overwritten on collision. Allocated lazily, as most stores never read from
    // disk.
    private uint[]? _seen;

    public long PromotedTotal { get; private set; }

    private long RecordBytesMax => Math.Clamp(
        limit.BytesMax / LongWindowDivisor, options.SegmentBytes / RecordSizeDivisor,
        options.SegmentBytes / LongRecordSizeDivisor);

    /// <summary>
    /// Considers promoting a record that was just read from disk. On success, <paramref name="located"/> has the new
    /// address, but its bytes still refer to the read buffer.
    /// </summary>
    public bool TryPromote(in RecordKey key, ref LocatedRecord located)
    {
        // Chunks of large values have their own cache.
        if (options.LargeRows?.HoldsChunks(key.Keyspace) == true)
            return false;
        int bytes = located.Record.Length;
        if (bytes > RecordBytesMax || !IsSecondRead(key.Hash, bytes) || !log.HasSpareCapacity)
            return false;
        if (mover.Move(located.Segment!, located.Offset, located.Record, located.Header, key.Hash, AppendPriority.Put, out long to) != MoveOutcome.Moved)
            return false;
        located.Address = to;
        located.Segment = log.ActiveSegment;
        PromotedTotal++;
        return true;
    }

    private static int SlotsShiftOf(int bytes) =>
        BitOperations.Log2((uint)(bytes / BudgetBytesPerRead * LongWindowDivisor));

    private bool IsSecondRead(ulong hash, int bytes)
    {
        _seen ??= new uint[BitOperations.RoundUpToPowerOf2((uint)Math.Clamp(limit.BytesMax / BudgetBytesPerRead, RememberedMin, RememberedMax))];
        // Fewer long records fit into memory, so they use fewer slots and are forgotten sooner.
        int slots = bytes < LongBytesMin ? _seen.Length : Math.Max(1, _seen.Length >> SlotsShiftOf(bytes));
        ref uint seen = ref _seen[hash & ((uint)slots - 1)];
        uint fingerprint = (uint)(hash >> 32) | 1; // never 0, which marks an empty slot
        if (seen == fingerprint)
            return true;
        seen = fingerprint;
        return false;
    }
}
