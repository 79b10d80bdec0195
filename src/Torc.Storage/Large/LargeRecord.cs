using System.Buffers.Binary;
using Torc.Storage.Edits;
using Torc.Storage.Memory;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Large;

/// <summary>
/// The in-memory record to which the key directory points for an <see cref="ILargeRow"/>, a row that is kept as an
/// object outside the log. It is a put record that contains only the row's summary (a small placeholder row), in its
/// own buffer with the slot layout of <see cref="EditedRowBuffer"/>.
/// </summary>
internal sealed unsafe class LargeRecord : IDisposable
{
    /// <summary>The offset of the record within its buffer.</summary>
    public const int Offset = SegmentHeader.Bytes + EditedRowBuffer.SlotHeaderBytes;

    private const int SpareBytes = 64;

    private readonly SegmentTable _segments;
    private NativeBuffer _memory;

    /// <param name="segments">The table in which the buffer registers as a pseudo-segment, to get an address.</param>
    /// <param name="row">The row.</param>
    /// <param name="header">The header of a record that contains the row's summary.</param>
    /// <param name="key">The record's key.</param>
    /// <param name="logEnd">The log offset of the end of the row's latest record.</param>
    /// <param name="oldestSequence">See <see cref="OldestSequence"/>.</param>
    public LargeRecord(SegmentTable segments, ILargeRow row, in RecordHeader header, ReadOnlySpan<byte> key, long logEnd, long oldestSequence)
    {
        _segments = segments;
        Row = row;
        KeyLength = key.Length;
        OldestSequence = oldestSequence;
        _memory = new NativeBuffer(Offset + header.Size + SpareBytes);
        Segment = segments.AddPseudoSegment(_memory.Pointer);
        Segment.LargeRecord = this;
        Write(header, key, logEnd);
    }

    public ILargeRow Row { get; }

    public int KeyLength { get; }

    public Segment Segment { get; }

    /// <summary>The record's index in <see cref="LargeRows.All"/>.</summary>
    public int Index { get; set; }

    public long Address => _segments.AddressOf(Segment, Offset);

    /// <summary>
    /// The sequence number of the segment with the row's last full copy, on which later edits (diffs) are based.
    /// Recovery needs that segment and all later ones.
    /// </summary>
    public long OldestSequence { get; set; }

    /// <summary>The total size of the edits that were logged since the last full copy.</summary>
    public long EditedBytes { get; set; }

    /// <summary>Whether the row has been accessed since this flag was last cleared.</summary>
    public bool IsRecentlyUsed { get; set; } = true;

    /// <summary>The row's memory usage when it was last measured.</summary>
    public long AccountedMemoryBytes { get; set; }

    /// <summary>The size of a full copy of the row when it was last measured.</summary>
    public long AccountedLogBytes { get; set; }

    /// <summary>The log offset after the last record of the key.</summary>
    public long LogEnd => BinaryPrimitives.ReadInt64LittleEndian(_memory.Span[(Offset - EditedRowBuffer.SlotHeaderBytes)..]);

    public ILargeRow MarkUsedAndGetRow()
    {
        IsRecentlyUsed = true;
        return Row;
    }

    public ReadOnlySpan<byte> ReadRecord(out RecordHeader header) => SegmentTable.RecordAt(Segment, Offset, out header);

    public void Write(in RecordHeader header, ReadOnlySpan<byte> key, long logEnd)
    {
        int end = Offset + header.Size;
        NativeBuffer oldMemory = _memory;
        if (end > _memory.Length)
        {
            _memory = new NativeBuffer(end + SpareBytes);
            Segment.DetachMemory();
            Segment.AttachMemory(_memory.Pointer, memorySlot: -1);
        }
        BinaryPrimitives.WriteInt64LittleEndian(_memory.Span[(Offset - EditedRowBuffer.SlotHeaderBytes)..], logEnd);
        // The key may point into the old buffer, so that buffer is freed only afterward.
        RecordCodec.Write(_memory.Span.Slice(Offset, header.Size), header, key, Row.Summary);
        Segment.End = Segment.WrittenEnd = end;
        if (oldMemory != _memory)
            oldMemory.Dispose();
    }

    public void Dispose()
    {
        _segments.RemovePseudoSegment(Segment);
        _memory.Dispose();
    }
}
