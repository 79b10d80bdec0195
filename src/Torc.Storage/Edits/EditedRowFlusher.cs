using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Edits;

/// <summary>
/// Rewrites in full the rows whose latest log records are edits (diffs), in bounded steps. The full rows are kept in
/// memory buffers. A closed buffer accepts no more edits, and is freed once its rows' new records are durable. The
/// segments that the edits needed can then be compacted.
/// </summary>
internal sealed class EditedRowFlusher(StorageOptions options, EditedRows rows, SegmentSupply segmentSupply, RecordMover mover, LogTail log)
{
    private EditedRowBuffer? Oldest => rows.ClosedBuffers.Count == 0 ? null : rows.ClosedBuffers[0];

    /// <summary>Whether a sync now would allow a buffer and its segments to be freed.</summary>
    public bool WaitsForSync => Oldest is { RemovableAtOffset: >= 0 } buffer && buffer.RemovableAtOffset > log.DurableOffset && buffer.RemovableAtOffset <= log.WrittenOffset;

    /// <param name="isIdle">Whether writes have paused, which is a good time to rewrite all edited rows.</param>
    public MaintenanceTask? Next(bool isIdle)
    {
        if (isIdle || segmentSupply.IsDiskFull)
            rows.CloseCurrentBuffer();
        else if (log.ActiveSegment is { } active)
            rows.CloseCurrentBufferIfOld(active);
        if (Oldest is not { } buffer)
            return null;
        // The offset is negative until all of the buffer's rows have been rewritten.
        if (buffer.RemovableAtOffset < 0)
            return HasRoom(buffer) ? new FlushTask(this, buffer) : null;
        return buffer.RemovableAtOffset <= log.DurableOffset ? new ReleaseTask(this, buffer) : null;
    }

    private bool HasRoom(EditedRowBuffer buffer)
    {
        if (buffer.RewritePosition == buffer.Segment.End)
            return true;
        SegmentTable.RecordAt(buffer.Segment, buffer.RewritePosition + EditedRowBuffer.SlotHeaderBytes, out RecordHeader header);
        return log.Reserve(header.Size, AppendPriority.Compaction) == PutOutcome.Done;
    }

    private void Flush(EditedRowBuffer buffer)
    {
        for (int used = 0; buffer.RewritePosition < buffer.Segment.End && used < options.MaintenanceStepBytes;)
        {
            int offset = buffer.RewritePosition + EditedRowBuffer.SlotHeaderBytes;
            ReadOnlySpan<byte> record = SegmentTable.RecordAt(buffer.Segment, offset, out RecordHeader header);
            if (mover.Move(buffer.Segment, offset, record, header, StableHash.Hash64(RecordCodec.Key(record)), AppendPriority.Compaction) == MoveOutcome.NoRoom)
                return;
            used += record.Length;
            buffer.RewritePosition = offset + buffer.CapacityAt(offset);
        }
        if (buffer.RewritePosition == buffer.Segment.End)
            buffer.RemovableAtOffset = log.AppendedOffset;
    }

    private void Release(EditedRowBuffer buffer)
    {
        rows.ClosedBuffers.Remove(buffer);
        buffer.Dispose();
    }

    private sealed class FlushTask(EditedRowFlusher flusher, EditedRowBuffer buffer) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // Rows are updated in place, so they can only be read under the lock, in End.
        }

        internal override void End(Instant now) => flusher.Flush(buffer);
    }

    /// <summary>
    /// Frees a buffer. It is scheduled only after the key directories of dropped partitions have been drained, because
    /// they may still point into the buffer.
    /// </summary>
    private sealed class ReleaseTask(EditedRowFlusher flusher, EditedRowBuffer buffer) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // There is no I/O. End frees the memory.
        }

        internal override void End(Instant now) => flusher.Release(buffer);
    }
}
