using Torc.Base;
using Torc.Storage.Large;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Copying;

/// <summary>
/// The current record of each key in a store that has not changed since its recovery. They are read in log order,
/// because a scan in hash order would need one disk read for each.
/// </summary>
public sealed class LiveRecords
{
    private readonly SegmentTable _segments;
    private readonly PartitionTable _partitions;
    private readonly LargeRows _large;
    private readonly ulong _logId;

    internal LiveRecords(SegmentTable segments, PartitionTable partitions, LargeRows large, ulong logId)
    {
        _segments = segments;
        _partitions = partitions;
        _large = large;
        _logId = logId;
    }

    /// <summary>An estimate of the disk space for a copy, including its hint files (segment indexes).</summary>
    public long EstimatedCopyBytes
    {
        get
        {
            const int TypicalKeyBytes = 32;
            // Sum over all 256 keyspaces. Large rows are objects outside the log, of which these totals count only a
            // placeholder, so add their full length.
            PartitionCounts all = _partitions.Sum(byte.MaxValue + 1);
            return all.Bytes + _large.All.Sum(static record => (long)record.Row.Length)
                + (all.Records * (SegmentIndex.EntryBytes + TypicalKeyBytes));
        }
    }

    /// <summary>
    /// Copies the records, with their edits (logged diffs) applied. Returns false if some are unreadable.
    /// </summary>
    /// <param name="targetOf">Returns the target log for a keyspace and partition, or null to skip the record.</param>
    public bool TryCopy(Func<byte, ushort, LogBuilder?> targetOf)
    {
        long found = 0;
        foreach (Segment segment in _segments.InLogOrder)
        {
            using var walker = new FileWalker(segment.File!, segment.End, _logId, segment.Sequence);
            for (WalkStep step = walker.Next(); step != WalkStep.End; step = walker.Next())
            {
                if (step != WalkStep.Record || !TryResolve(segment, walker, out var record, out ILargeRow? large))
                    continue;
                found++;
                if (targetOf(walker.Header.Keyspace, walker.Header.Partition) is { } target)
                    Copy(record, large, target);
            }
        }
        return found == _partitions.CountRecords();
    }

    private static void Copy(ReadOnlySpan<byte> record, ILargeRow? large, LogBuilder target)
    {
        RecordHeader header = RecordCodec.ReadHeader(record);
        if (large is null)
        {
            target.Add(header, RecordCodec.Key(record), RecordCodec.Row(record));
            return;
        }
        using var buffer = new ByteWriter(large.Length);
        Span<byte> row = buffer.GetSpan(large.Length)[..large.Length];
        large.CopyTo(row);
        large.TrimBuffers();
        target.Add(header with { RowLength = row.Length }, RecordCodec.Key(record), row);
    }

    /// <summary>
    /// Returns true if the walker is on the latest record of a key. For an edit record, which stores only a diff, the
    /// result is the full row that recovery has assembled in memory.
    /// </summary>
    private bool TryResolve(Segment segment, FileWalker walker, out ReadOnlySpan<byte> record, out ILargeRow? large)
    {
        record = walker.Record;
        large = null;
        RecordHeader header = walker.Header;
        if (header.Kind is not (RecordKind.Put or RecordKind.Edit)
            || _partitions.Get(header.Keyspace, header.Partition) is not { } partition)
            return false;
        ulong hash = StableHash.Hash64(RecordCodec.Key(record));
        if (header.Kind == RecordKind.Put)
            return partition.Directory.Contains(hash, _segments.AddressOf(segment, walker.Offset));
        foreach (long address in partition.Directory.Candidates(hash))
        {
            Segment holder = _segments.SegmentAt(address, out int offset);
            // An edited row is kept in a memory buffer, which also stores the log offset of the row's last edit.
            if (!holder.IsOutsideLog || holder.LogEndOf(offset, size: 0) != segment.BaseOffset + walker.End)
                continue;
            record = SegmentTable.RecordAt(holder, offset, out _);
            large = holder.LargeRecord?.Row;
            return true;
        }
        return false;
    }
}
