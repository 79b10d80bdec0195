using Torc.Base;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

internal enum MoveOutcome
{
    /// <summary>The record is obsolete, because the key directory no longer points to it.</summary>
    Dead,

    Moved,

    /// <summary>The log has no room now. Retry later.</summary>
    NoRoom,
}

/// <summary>
/// Copies live records to the tail of the log, for compaction or to keep them in memory. The copy replaces the original
/// as the latest record of its key.
/// </summary>
internal sealed class RecordMover(
    SegmentTable segments, PartitionTable partitions, Suspects suspects, LogTail log, KeyBirths births)
{
    /// <summary>Prefetches the directory bucket of a key whose record is about to be moved.</summary>
    public void Prefetch(byte keyspace, ushort partition, ulong hash) => partitions.Get(keyspace, partition)?.Directory.Prefetch(hash);

    public MoveOutcome Move(Segment source, int offset, ReadOnlySpan<byte> record, in RecordHeader header, ulong hash, AppendPriority priority) =>
        Move(source, offset, record, header, hash, priority, out _);

    public MoveOutcome Move(Segment source, int offset, ReadOnlySpan<byte> record, in RecordHeader header, ulong hash, AppendPriority priority, out long to)
    {
        to = -1;
        // A record that was once unreadable (a suspect) may turn out to be obsolete now that its key is known.
        if (!suspects.IsEmpty)
            suspects.Resolve(source, offset, record, header);
        if (!IsLive(source, offset, header, hash, out PartitionState? partition))
            return MoveOutcome.Dead;
        if (log.Reserve(record.Length, priority) != PutOutcome.Done)
            return MoveOutcome.NoRoom;
        to = log.AppendCopy(record);
        Check.That(partition!.Directory.Replace(hash, segments.AddressOf(source, offset), to));
        source.RemoveLive(record.Length);
        log.ActiveSegment!.AddLive(record.Length);
        births.Note(log.ActiveSegment, segments.OffsetOf(to), source.Births.Of(offset), log.ActiveSegment);
        return MoveOutcome.Moved;
    }

    /// <summary>
    /// Copies a Forget or Drop record, which cancels the records of a key or partition before a log offset, if another
    /// segment may still contain such records. The copy keeps that offset. Returns false if the log has no room now.
    /// </summary>
    public bool MoveRemovalRecord(Segment source, ReadOnlySpan<byte> record, in RecordHeader header)
    {
        var range = RemovalRange.Of(header.Version);
        if (!segments.HasFileBetween(range.FirstSequence, range.EndOffset, source))
            return true;
        if (log.Reserve(record.Length, AppendPriority.Compaction) != PutOutcome.Done)
            return false;
        log.AppendCopy(record, range.Copied.AsVersion);
        log.ActiveSegment!.AddControlRecord(record.Length, range.Copied);
        return true;
    }

    /// <summary>Whether the key directory still points to the record.</summary>
    public bool IsLive(Segment source, int offset, in RecordHeader header, ulong hash) => IsLive(source, offset, header, hash, out _);

    private bool IsLive(Segment source, int offset, in RecordHeader header, ulong hash, out PartitionState? partition)
    {
        partition = partitions.Get(header.Keyspace, header.Partition);
        return partition != null && partition.Directory.Contains(hash, segments.AddressOf(source, offset));
    }
}
