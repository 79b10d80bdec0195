using Torc.Base;
using Torc.Storage.Large;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Edits;

/// <summary>
/// Lets an update of a long row log only the difference, as an edit record. Only recovery reads edits: the full row is
/// kept in a memory buffer here, and the key directory points to it. A segment cannot be compacted while it has a
/// needed edit or the put record that an edit is based on. To release such segments, <see cref="EditedRowFlusher"/> rewrites
/// the rows in full when the buffer is full or the log has advanced by a few segments.
/// </summary>
/// <remarks>
/// Edits are not merged at read time, because that would slow down every read. These rows are small enough to copy on
/// each update; for larger ones, see <see cref="LargeRows"/>.
/// </remarks>
internal sealed class EditedRows(StorageOptions options, SegmentTable segments, LargeRows large) : IDisposable
{
    /// <summary>An edit is used only if it is at most 1/4 of the size of the row.</summary>
    private const int EditSizeDivisor = 4;

    private readonly ByteWriter _edit = new();
    private EditedRowBuffer? _current;

    /// <summary>The rows that are too large to copy on each update.</summary>
    public LargeRows LargeRows => large;

    /// <summary>The buffers that accept no more edits, oldest first.</summary>
    public List<EditedRowBuffer> ClosedBuffers { get; } = [];

    /// <summary>The number of edits written since the store was opened.</summary>
    public long EditsTotal { get; private set; }

    public long LiveBytes => (_current?.Segment.LiveBytes ?? 0) + ClosedBuffers.Sum(static buffer => buffer.Segment.LiveBytes);

    private int BufferBytes => (int)Math.Min(options.EditedBytesMax, options.SegmentBytes);

    /// <summary>Whether recovery needs the segment to rebuild an edited row.</summary>
    public bool PinsSegment(Segment segment)
    {
        if (segment.Sequence >= _current?.OldestSequence)
            return true;
        foreach (EditedRowBuffer buffer in ClosedBuffers)
        {
            if (segment.Sequence >= buffer.OldestSequence)
                return true;
        }
        return large.PinsSegment(segment);
    }

    /// <summary>
    /// Returns the sequence number of the oldest segment that recovery needs for a record in the given segment. That
    /// may be a pseudo-segment, which gives addresses to the rows of a buffer outside the log.
    /// </summary>
    public long OldestSequenceNeededFor(Segment segment) =>
        !segment.IsOutsideLog ? segment.Sequence : segment == _current?.Segment ? _current.OldestSequence : ClosedBuffers.Find(buffer => buffer.Segment == segment)!.OldestSequence;

    /// <summary>Stores a row by logging an edit. Returns false if the caller must write the full row instead.</summary>
    /// <param name="log">The log to append the edit to.</param>
    /// <param name="old">The location of the key's current record.</param>
    /// <param name="header">The header that a put record of the new row would have.</param>
    /// <param name="key">The record's key.</param>
    /// <param name="row">The new row.</param>
    /// <param name="priority">The priority of the append.</param>
    /// <param name="outcome"><see cref="PutOutcome.Done"/>, or the reason why the log refused the edit.</param>
    /// <param name="address">The new address of the row.</param>
    public bool TryPut(
        LogTail log, in RecordLocation old, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row,
        AppendPriority priority, out PutOutcome outcome, out long address)
    {
        outcome = PutOutcome.Done;
        address = old.Address;
        if (row.Length < options.EditedRowBytesMin || old.Segment is not { IsResident: true, LargeRecord: null } segment
            || log.ActiveSegment is not { SupportsEdits: true } || !IsRecent(segment, log.ActiveSegment))
            return false;
        if (log.IsDiskFull)
            return false; // the row would be rewritten in full at once, from the space reserved for compaction
        if (options.LargeRows?.IsManifest(row) == true || !segment.HasInMemory(segments.OffsetOf(old.Address)))
            // A manifest (the list of a value's chunks) is written in full, because recovery would apply its edit to
            // the assembled value instead.
            return false;
        int offset = segments.OffsetOf(old.Address);
        ReadOnlySpan<byte> before = RecordCodec.Row(segment.Bytes(offset, old.Size));
        if (!EditCodec.TryWrite(before, row, segment.LogEndOf(offset, old.Size), row.Length / EditSizeDivisor, _edit))
            return false;
        bool isOverdraft = log.Throttle.IsOverdraft(priority);
        outcome = log.Reserve((int)RecordCodec.SizeOf(key.Length, _edit.Length), priority);
        if (outcome != PutOutcome.Done)
            return true;
        if (!log.ActiveSegment.SupportsEdits)
            return false; // the segment was created before edits were enabled
        // Use the base record's segment, because Reserve may have just started a new active segment.
        EditedRowBuffer buffer = _current ??= new EditedRowBuffer(segments, BufferBytes, segment.Sequence);
        if (!buffer.TryAllocate(segment == buffer.Segment ? offset : 0, header.Size, out int slot))
        {
            CloseCurrentBuffer();
            return false;
        }
        if (segment != buffer.Segment) // the row will be logged in full when the buffer is closed
            log.Throttle.Charge(header.Size, isOverdraft);
        log.Append(header with { Kind = RecordKind.Edit, RowLength = _edit.Length }, key, _edit.Written);
        buffer.Write(slot, header, key, row, log.AppendedOffset);
        address = segments.AddressOf(buffer.Segment, slot);
        EditsTotal++;
        return true;
    }

    /// <summary>Stores a row that recovery has rebuilt from edits, and returns its address.</summary>
    /// <param name="oldestSequence">The sequence number of the oldest segment that the edits need.</param>
    /// <param name="header">The header of a put record for the rebuilt row.</param>
    /// <param name="key">The record's key.</param>
    /// <param name="row">The rebuilt row.</param>
    /// <param name="logEnd">The log offset after the last edit.</param>
    public long Restore(long oldestSequence, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row, long logEnd)
    {
        if (ClosedBuffers.Count == 0 || !ClosedBuffers[^1].TryAllocate(0, header.Size, out int offset))
        {
            ClosedBuffers.Add(new EditedRowBuffer(segments, Math.Max(BufferBytes, EditedRowBuffer.SlotHeaderBytes + (header.Size * 2)), oldestSequence));
            Check.That(ClosedBuffers[^1].TryAllocate(0, header.Size, out offset));
        }
        ClosedBuffers[^1].Write(offset, header, key, row, logEnd);
        return segments.AddressOf(ClosedBuffers[^1].Segment, offset);
    }

    /// <summary>Closes the current buffer to edits, so that its rows are rewritten and its segments released.</summary>
    public void CloseCurrentBuffer()
    {
        if (_current == null || ClosedBuffers.Count > 0)
            return;
        ClosedBuffers.Add(_current);
        _current = null;
    }

    /// <summary>
    /// Closes the current buffer if it pins too many segments. Their number can double while its rows are rewritten.
    /// </summary>
    public void CloseCurrentBufferIfOld(Segment active)
    {
        if (_current is { } buffer
            && active.Sequence - buffer.OldestSequence > PinLimit.SegmentsFor(buffer.Segment.End, options.SegmentBytes))
            CloseCurrentBuffer();
    }

    public void Dispose()
    {
        _current?.Dispose();
        _current = null;
        foreach (EditedRowBuffer buffer in ClosedBuffers)
            buffer.Dispose();
        ClosedBuffers.Clear();
        large.Dispose();
        _edit.Dispose();
    }

    /// <summary>Whether the segment is recent enough for its records to be the base of an edit.</summary>
    private bool IsRecent(Segment segment, Segment active)
    {
        CloseCurrentBufferIfOld(active);
        if (_current == null)
            return segment == active && ClosedBuffers.Count == 0 && segments.HasFreeSlot;
        return segment == _current.Segment || (!segment.IsOutsideLog && segment.Sequence >= _current.OldestSequence);
    }
}
