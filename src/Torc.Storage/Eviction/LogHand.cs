using Torc.Base;
using Torc.Storage.Large;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Eviction;

/// <summary>
/// Frees memory from the old end of the log, a few records at a time, while new ones are appended at the other. What is worth keeping is copied to the end; the rest is evicted,
/// or with files left on disk. Large rows lie beside the log, and are gone through at the same pace.
/// <para>Invariant: without files no directory names a record that the hand has passed (<see cref="Segment.Passed"/>).</para>
/// </summary>
/// <remarks>Why not evict samples from anywhere: that leaves holes, and to close them compaction would copy as much, and keep memory idle meanwhile.</remarks>
internal sealed class LogHand(bool hasFiles, SegmentTable segments, SegmentSupply supply, RecordMover mover, LargeRows large, RecordJudge judge)
{
    /// <summary>Records whose buckets are brought near together, and their bytes at most, one record excepted.</summary>
    private const int GroupRecords = 16, GroupBytes = 16 << 10;

    /// <summary>To look at a large row costs about as much as to copy so many bytes.</summary>
    private const int LargeRowCostBytes = 256;

    private Segment? _segment;
    private double _largeLead; // by what part of a round the large rows are ahead of the log
    private int _nextLarge;

    /// <summary>Bytes that were passed since the start.</summary>
    public long PassedTotal { get; private set; }

    public long CopiedTotal { get; private set; }

    /// <summary>Passes some records; what that cost, in bytes. 0: it cannot go on now.</summary>
    public int Step(IKeyOwner owner, bool onlyLargeRows)
    {
        Segment? segment = Oldest();
        bool hasLarge = large.All.Count > 0 && judge.Rule.Order != EvictionOrder.Never;
        if (hasLarge && (onlyLargeRows || segment == null || _largeLead <= 0))
            return PassLarge(owner);
        if (onlyLargeRows || segment == null)
            return 0;
        long heldBytes = Math.Max(1, segments.HeldBytes - segments.LargeBytes);
        int passed = PassGroup(owner, segment);
        _largeLead = hasLarge ? _largeLead - (passed / (double)heldBytes) : 0;
        PassedTotal += passed;
        return passed;
    }

    /// <summary>Gives the pages behind the hand back to the system.</summary>
    /// <param name="beingRead">By a task of maintenance: its pages stay for now.</param>
    public void GiveBack(Segment? beingRead)
    {
        if (_segment is not { IsResident: true } segment || segment == beingRead)
            return;
        int from = segment.GivenBack;
        if (segments.GiveBack(segment) > from)
            segments.DiscardPart(segment.MemorySlot, from, segment.GivenBack);
    }

    private static bool HasRecords(Segment segment) => segment.IsResident && segment.FirstHeld < segment.WrittenEnd;

    private Segment? Oldest()
    {
        if (_segment != null && HasRecords(_segment))
            return _segment;
        for (int index = 0; index < segments.Ordered.Count; index++)
        {
            if (HasRecords(segments.Ordered[index]))
                return _segment = segments.Ordered[index];
        }
        return null;
    }

    private int PassLarge(IKeyOwner owner)
    {
        _nextLarge = _nextLarge < large.All.Count ? _nextLarge : 0;
        LargeRecord row = large.All[_nextLarge];
        long bytes = row.CountedBytes;
        _largeLead = Math.Min(1, _largeLead + (bytes / (double)Math.Max(1, large.Bytes)));
        PassedTotal += bytes;
        byte[] record = row.Bytes(out RecordHeader header).ToArray(); // its memory goes with the row
        if (judge.Judge(owner, record, header, StableHash.Hash64(RecordCodec.Key(record)), bytes) != Verdict.Evicted)
            _nextLarge++;
        return LargeRowCostBytes;
    }

    private int PassGroup(IKeyOwner owner, Segment segment)
    {
        Span<int> offsets = stackalloc int[GroupRecords + 1];
        Span<ulong> hashes = stackalloc ulong[GroupRecords];
        int begin = segment.FirstHeld, at = begin, count = 0;
        while (count < GroupRecords && at < segment.WrittenEnd && at - begin < GroupBytes)
        {
            int next = segment.Unread?.EndOfVoidAt(at) ?? at;
            if (next == at)
            {
                ReadOnlySpan<byte> record = SegmentTable.RecordAt(segment, at, out RecordHeader header);
                next = at + (hasFiles ? header.Size : RecordCodec.PlaceBytes(record));
                if (header.Kind == RecordKind.Put)
                    (offsets[count], hashes[count++]) = (at, Approach(record, header));
            }
            at = next;
        }
        for (int index = 0; index < count; index++)
        {
            if (TryPass(owner, segment, offsets[index], hashes[index]))
                continue;
            at = offsets[index];
            break;
        }
        segments.Pass(segment, at);
        segment.PrefetchAhead(at, at - begin);
        return at - begin;
    }

    private ulong Approach(ReadOnlySpan<byte> record, in RecordHeader header)
    {
        ulong hash = StableHash.Hash64(RecordCodec.Key(record));
        mover.Prefetch(header.Keyspace, header.Partition, hash);
        judge.History?.Prefetch(hash);
        return hash;
    }

    /// <summary>False: the record has to be copied, and the log has no room now.</summary>
    private bool TryPass(IKeyOwner owner, Segment segment, int offset, ulong hash)
    {
        ReadOnlySpan<byte> record = SegmentTable.RecordAt(segment, offset, out RecordHeader header);
        if (!mover.IsLive(segment, offset, header, hash))
        {
            judge.OnDead(header.Size);
            return true;
        }
        Verdict verdict = judge.Judge(owner, record, header, hash, header.Size);
        if (verdict == Verdict.Cold)
            return true;
        if (verdict == Verdict.Evicted)
            record = SegmentTable.RecordAt(segment, offset, out header);
        MoveOutcome moved = mover.Move(segment, offset, record, header, hash, hasFiles ? AppendUse.Delete : AppendUse.Compaction);
        CopiedTotal += moved == MoveOutcome.Moved ? record.Length : 0;
        return moved != MoveOutcome.NoRoom || (hasFiles && supply.IsDiskFull);
    }
}
