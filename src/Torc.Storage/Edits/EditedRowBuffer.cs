using System.Buffers.Binary;
using Torc.Storage.Memory;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Edits;

/// <summary>
/// A memory buffer for rows whose latest log records are edits (diffs). It holds each row as a full put record, and the
/// key directory points to that copy. Each row has a slot with room to grow, and is updated in place:
/// <code>
///   0                   8               12     16
///   +-------------------+---------------+------+------------+------+
///   | log offset after  | capacity of   | 0    | put record | free |
///   | its last edit i64 | the slot, i32 |      |            |      |
///   +-------------------+---------------+------+------------+------+
/// </code>
/// </summary>
internal sealed unsafe class EditedRowBuffer : IDisposable
{
    public const int SlotHeaderBytes = 16;
    /// <summary>A slot has room for its record to grow by 1/8.</summary>
    private const int HeadroomDivisor = 8;

    private readonly SegmentTable _segments;
    private readonly NativeBuffer _memory;

    /// <param name="segments">The table in which the buffer registers as a pseudo-segment, to get addresses.</param>
    /// <param name="bytes">The size of the buffer, at most that of a segment.</param>
    /// <param name="oldestSequence">See <see cref="OldestSequence"/>.</param>
    public EditedRowBuffer(SegmentTable segments, int bytes, long oldestSequence)
    {
        _segments = segments;
        _memory = new NativeBuffer(bytes);
        OldestSequence = oldestSequence;
        Segment = segments.AddPseudoSegment(_memory.Pointer);
        Segment.End = 0;
    }

    public Segment Segment { get; }

    /// <summary>The sequence number of the oldest segment with a base record that these edits depend on.</summary>
    public long OldestSequence { get; }

    /// <summary>The offset of the next slot whose row is to be rewritten to the log in full.</summary>
    public int RewritePosition { get; set; }

    /// <summary>
    /// The log offset that must be durable before the buffer is freed. Negative until all rows have been rewritten in
    /// full.
    /// </summary>
    public long RemovableAtOffset { get; set; } = -1;

    /// <summary>
    /// Reuses a record's slot if it fits, or allocates a new slot. Returns false if the buffer is full.
    /// </summary>
    /// <param name="oldOffset">The record's current offset in this buffer, or 0 if it has none.</param>
    /// <param name="size">The size of the new record.</param>
    /// <param name="offset">The offset at which the caller must write the record.</param>
    public bool TryAllocate(int oldOffset, int size, out int offset)
    {
        offset = oldOffset;
        if (oldOffset > 0 && size <= CapacityAt(oldOffset))
            return true;
        int capacity = (size + (size / HeadroomDivisor) + RecordCodec.AlignmentBytes - 1) & -RecordCodec.AlignmentBytes;
        if (SlotHeaderBytes + (long)capacity > _memory.Length - Segment.End)
            return false;
        offset = Segment.End + SlotHeaderBytes;
        BinaryPrimitives.WriteInt32LittleEndian(_memory.Span[(Segment.End + 8)..], capacity);
        Segment.End = Segment.WrittenEnd = offset + capacity;
        return true;
    }

    /// <summary>Writes a record into its slot.</summary>
    /// <param name="offset">The offset from <see cref="TryAllocate"/>.</param>
    /// <param name="header">The record's header.</param>
    /// <param name="key">The record's key.</param>
    /// <param name="row">The full row.</param>
    /// <param name="logEnd">The log offset of the end of the edit that produced this row.</param>
    public void Write(int offset, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row, long logEnd)
    {
        BinaryPrimitives.WriteInt64LittleEndian(_memory.Span[(offset - SlotHeaderBytes)..], logEnd);
        RecordCodec.Write(_memory.Span.Slice(offset, header.Size), header, key, row);
    }

    /// <summary>Returns the capacity in bytes of the slot whose record starts at an offset.</summary>
    public int CapacityAt(int offset) => BinaryPrimitives.ReadInt32LittleEndian(_memory.Span[(offset - SlotHeaderBytes + 8)..]);

    public void Dispose()
    {
        _segments.RemovePseudoSegment(Segment);
        _memory.Dispose();
    }
}
