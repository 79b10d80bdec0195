using System.Buffers.Binary;
using Torc.Storage.Edits;
using Torc.Storage.Memory;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Large;

/// <summary>The record that the directory names for a large row: a put with the row's summary, alone in a piece of memory as <see cref="EditedPart"/> draws it.</summary>
internal sealed unsafe class LargeRecord : IDisposable
{
    /// <summary>Of the record in its memory.</summary>
    public const int Offset = SegmentHeader.Bytes + EditedPart.PlaceHeaderBytes;

    private const int SpareBytes = 64;

    private readonly SegmentTable _segments;
    private NativeBuffer _memory;

    /// <param name="segments">Where it gets an address.</param>
    /// <param name="row">The row.</param>
    /// <param name="header">Of a record with the row's summary.</param>
    /// <param name="key">Of the record.</param>
    /// <param name="logEnd">The log offset after the record that made the row what it is.</param>
    /// <param name="from">See <see cref="From"/>.</param>
    public LargeRecord(SegmentTable segments, ILargeRow row, in RecordHeader header, ReadOnlySpan<byte> key, long logEnd, long from)
    {
        _segments = segments;
        Row = row;
        From = from;
        _memory = new NativeBuffer(Offset + header.Size + SpareBytes);
        Segment = segments.AddLoose(_memory.Pointer);
        Segment.Large = this;
        Write(header, key, logEnd);
    }

    public ILargeRow Row { get; }

    public Segment Segment { get; }

    /// <summary>Its position in <see cref="LargeRows.All"/>.</summary>
    public int Index { get; set; }

    public long Address => _segments.AddressOf(Segment, Offset);

    /// <summary>The sequence of the segment with the whole row, or with the put on which the first edit since builds. Recovery needs all from there on.</summary>
    public long From { get; set; }

    /// <summary>Of the edits that the log has on top of the whole row.</summary>
    public long EditedBytes { get; set; }

    /// <summary>Somebody asked for the row since this was last taken back.</summary>
    public bool IsUsed { get; set; } = true;

    /// <summary>What it takes in memory, as it was last counted.</summary>
    public long CountedBytes { get; set; }

    /// <summary>The log offset after the last record of the key.</summary>
    public long LogEnd => BinaryPrimitives.ReadInt64LittleEndian(_memory.Span[(Offset - EditedPart.PlaceHeaderBytes)..]);

    public ILargeRow Use()
    {
        IsUsed = true;
        return Row;
    }

    public ReadOnlySpan<byte> Bytes(out RecordHeader header) => SegmentTable.RecordAt(Segment, Offset, out header);

    public void Write(in RecordHeader header, ReadOnlySpan<byte> key, long logEnd)
    {
        int end = Offset + header.Size;
        NativeBuffer former = _memory;
        if (end > _memory.Length)
        {
            _memory = new NativeBuffer(end + SpareBytes);
            Segment.DetachMemory();
            Segment.AttachMemory(_memory.Pointer, memorySlot: -1);
        }
        BinaryPrimitives.WriteInt64LittleEndian(_memory.Span[(Offset - EditedPart.PlaceHeaderBytes)..], logEnd);
        RecordCodec.Write(_memory.Span.Slice(Offset, header.Size), header, key, Row.Summary); // the key may be the one that lies there
        Segment.End = Segment.WrittenEnd = end;
        if (former != _memory)
            former.Dispose();
    }

    public void Dispose()
    {
        _segments.RemoveLoose(Segment);
        _memory.Dispose();
    }
}
