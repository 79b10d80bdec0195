using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Edits;

/// <summary>
/// Rewrites in full the rows whose latest log records are edits (diffs), in bounded steps, and frees their buffer once
/// the new records are durable. The segments that the edits needed can then be compacted.
/// </summary>
internal sealed class RowSettler(StorageOptions options, EditedRows rows, SegmentSupply supply, RecordMover mover, LogTail log)
{
    private EditedPart? Oldest => rows.Former.Count == 0 ? null : rows.Former[0];

    /// <summary>Whether a sync now would allow a buffer and its segments to be freed.</summary>
    public bool WaitsForSync => Oldest is { RemovalBarrier: >= 0 } part && part.RemovalBarrier > log.DurableOffset && part.RemovalBarrier <= log.WrittenOffset;

    /// <param name="isIdle">Whether writes have paused, which is a good time to rewrite all edited rows.</param>
    public MaintenanceTask? Next(bool isIdle)
    {
        if (isIdle || supply.IsDiskFull)
            rows.Retire();
        if (Oldest is not { } part)
            return null;
        if (part.RemovalBarrier < 0)
            return HasRoom(part) ? new SettleTask(this, part) : null;
        return part.RemovalBarrier <= log.DurableOffset ? new ReleaseTask(this, part) : null;
    }

    private bool HasRoom(EditedPart part)
    {
        if (part.Position == part.Segment.End)
            return true;
        SegmentTable.RecordAt(part.Segment, part.Position + EditedPart.PlaceHeaderBytes, out RecordHeader header);
        return log.Reserve(header.Size, AppendUse.Compaction) == PutOutcome.Done;
    }

    private void Settle(EditedPart part)
    {
        for (int used = 0; part.Position < part.Segment.End && used < options.MaintenanceStepBytes;)
        {
            int offset = part.Position + EditedPart.PlaceHeaderBytes;
            ReadOnlySpan<byte> record = SegmentTable.RecordAt(part.Segment, offset, out RecordHeader header);
            if (mover.Move(part.Segment, offset, record, header, StableHash.Hash64(RecordCodec.Key(record)), AppendUse.Compaction) == MoveOutcome.NoRoom)
                return;
            used += record.Length;
            part.Position = offset + part.RoomAt(offset);
        }
        if (part.Position == part.Segment.End)
            part.RemovalBarrier = log.AppendedOffset;
    }

    private void Release(EditedPart part)
    {
        rows.Former.Remove(part);
        part.Dispose();
    }

    private sealed class SettleTask(RowSettler settler, EditedPart part) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // Rows are updated in place, so they can only be read under the lock, in End.
        }

        internal override void End(Instant now) => settler.Settle(part);
    }

    /// <summary>
    /// Frees a buffer. It is scheduled only after the key directories of dropped partitions have been drained, because
    /// they may still point into the buffer.
    /// </summary>
    private sealed class ReleaseTask(RowSettler settler, EditedPart part) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // There is no I/O. End frees the memory.
        }

        internal override void End(Instant now) => settler.Release(part);
    }
}
