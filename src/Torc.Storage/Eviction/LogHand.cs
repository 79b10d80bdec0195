using Torc.Base;
using Torc.Storage.Large;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Eviction;

/// <summary>
/// The clock hand of eviction. It sweeps the log from its old end, a few records at a time, while new records are
/// appended at the tail. Records that are worth keeping are copied to the tail. The others are evicted or, in a store
/// with files, left on disk only. Large rows are stored outside the log, and are swept at the same relative pace.
/// <para>
/// Invariant: in a store without files, no key directory points to a swept record (<see cref="Segment.SweptOffset"/>).
/// </para>
/// </summary>
/// <remarks>
/// Evicting random samples would leave holes in the log. Compaction would have to copy just as much to close them, and
/// the memory would be wasted until then.
/// </remarks>
internal sealed class LogHand(bool hasFiles, SegmentTable segments, SegmentSupply supply, RecordMover mover, LargeRows large, EvictionDecider decider)
{
    /// <summary>
    /// The limits of a group of records whose directory buckets are prefetched together. The last record may exceed the
    /// byte limit.
    /// </summary>
    private const int GroupRecords = 16, GroupBytes = 16 << 10;

    /// <summary>The cost of examining one large row, as an equivalent number of copied bytes.</summary>
    private const int LargeRowCostBytes = 256;

    private Segment? _segment;
    private double _largeLead; // how far the sweep of large rows is ahead, as a fraction of a full sweep
    private int _nextLarge;
    private int _unevictableLarge; // the number of consecutive large rows that could not be evicted

    /// <summary>The number of bytes swept since the store was opened.</summary>
    public long SweptTotal { get; private set; }

    public long CopiedTotal { get; private set; }

    /// <summary>Sweeps a few records and returns the cost in bytes, or 0 if it cannot make progress now.</summary>
    public int Step(IKeyOwner owner, bool onlyLargeRows)
    {
        Segment? segment = Oldest();
        bool hasLarge = large.All.Count > 0 && decider.Rule.Order != EvictionOrder.Never;
        // A store with files never pauses its sweep, so it would circle over the same large rows forever.
        if (hasFiles && segment == null && _unevictableLarge >= large.All.Count)
        {
            _unevictableLarge = 0;
            return 0;
        }
        if (hasLarge && (onlyLargeRows || segment == null || _largeLead <= 0))
            return SweepLarge(owner);
        if (onlyLargeRows || segment == null)
            return 0;
        long heldBytes = Math.Max(1, segments.ResidentBytes - segments.LargeRowBytes);
        int swept = SweepGroup(owner, segment);
        _largeLead = hasLarge ? _largeLead - (swept / (double)heldBytes) : 0;
        SweptTotal += swept;
        return swept;
    }

    /// <summary>Returns the memory pages behind the hand to the OS.</summary>
    /// <param name="beingRead">The segment that a maintenance task is reading, whose pages must be kept.</param>
    public void ReleasePages(Segment? beingRead)
    {
        if (_segment is not { IsResident: true } segment || segment == beingRead)
            return;
        int from = segment.ReleasedBytes;
        if (segments.ReleaseSwept(segment) > from)
            segments.DiscardPages(segment.MemorySlot, from, segment.ReleasedBytes);
    }

    private static bool HasRecords(Segment segment) => segment.IsResident && segment.FirstResidentOffset < segment.WrittenEnd;

    private Segment? Oldest()
    {
        if (_segment != null && HasRecords(_segment))
            return _segment;
        for (int index = 0; index < segments.InLogOrder.Count; index++)
        {
            if (HasRecords(segments.InLogOrder[index]))
                return _segment = segments.InLogOrder[index];
        }
        return null;
    }

    private int SweepLarge(IKeyOwner owner)
    {
        _nextLarge = _nextLarge < large.All.Count ? _nextLarge : 0;
        LargeRecord row = large.All[_nextLarge];
        long bytes = row.AccountedMemoryBytes;
        _largeLead = Math.Min(1, _largeLead + (bytes / (double)Math.Max(1, large.Bytes)));
        SweptTotal += bytes;
        // copied, because evicting the row frees its memory
        byte[] record = row.ReadRecord(out RecordHeader header).ToArray();
        ulong hash = StableHash.Hash64(RecordCodec.Key(record));
        bool isEvicted = decider.Decide(owner, record, header, hash, bytes, isLarge: true) == EvictionDecision.Evicted;
        if (!isEvicted)
            _nextLarge++;
        _unevictableLarge = isEvicted || decider.WasKeptByScore ? 0 : Math.Min(_unevictableLarge + 1, large.All.Count);
        return LargeRowCostBytes;
    }

    private int SweepGroup(IKeyOwner owner, Segment segment)
    {
        Span<int> offsets = stackalloc int[GroupRecords + 1];
        Span<ulong> hashes = stackalloc ulong[GroupRecords];
        int begin = segment.FirstResidentOffset, at = begin, count = 0;
        while (count < GroupRecords && at < segment.WrittenEnd && at - begin < GroupBytes)
        {
            // Skip holes, which are ranges of unneeded records whose memory has been returned to the OS.
            int next = segment.RecoveryOnlyRecords?.EndOfHoleAt(at) ?? at;
            if (next == at)
            {
                ReadOnlySpan<byte> record = SegmentTable.RecordAt(segment, at, out RecordHeader header);
                next = at + (hasFiles ? header.Size : RecordCodec.SizeWithSlack(record));
                if (header.Kind == RecordKind.Put)
                    (offsets[count], hashes[count++]) = (at, HashAndPrefetch(record, header));
            }
            at = next;
        }
        for (int index = 0; index < count; index++)
        {
            if (TrySweep(owner, segment, offsets[index], hashes[index]))
                continue;
            at = offsets[index];
            break;
        }
        segments.MarkSwept(segment, at);
        segment.PrefetchAhead(at, at - begin);
        return at - begin;
    }

    private ulong HashAndPrefetch(ReadOnlySpan<byte> record, in RecordHeader header)
    {
        ulong hash = StableHash.Hash64(RecordCodec.Key(record));
        mover.Prefetch(header.Keyspace, header.Partition, hash);
        decider.History?.Prefetch(hash);
        return hash;
    }

    /// <summary>Sweeps one record. Returns false if it must be copied and the log has no room now.</summary>
    private bool TrySweep(IKeyOwner owner, Segment segment, int offset, ulong hash)
    {
        ReadOnlySpan<byte> record = SegmentTable.RecordAt(segment, offset, out RecordHeader header);
        if (!mover.IsLive(segment, offset, header, hash))
        {
            decider.OnDeadRecord(header.Size);
            return true;
        }
        EvictionDecision decision = decider.Decide(owner, record, header, hash, header.Size, isLarge: false);
        if (decision == EvictionDecision.KeepOnDiskOnly)
            return true;
        if (decision == EvictionDecision.Evicted)
            record = SegmentTable.RecordAt(segment, offset, out header);
        // The priority determines how much of the log's reserved space the copy may use.
        MoveOutcome moved = mover.Move(segment, offset, record, header, hash, hasFiles ? AppendPriority.Delete : AppendPriority.Compaction);
        CopiedTotal += moved == MoveOutcome.Moved ? record.Length : 0;
        return moved != MoveOutcome.NoRoom || (hasFiles && supply.IsDiskFull);
    }
}
