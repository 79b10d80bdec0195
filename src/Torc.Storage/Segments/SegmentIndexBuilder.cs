using System.Buffers.Binary;
using Torc.Base;
using Torc.Storage.Memory;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

/// <summary>Builds a <see cref="SegmentIndex"/> from the records of a segment, in offset order.</summary>
internal sealed class SegmentIndexBuilder : IDisposable
{
    private const int InitialBytes = 64 << 10;

    private readonly NativeWriter _entries = new(InitialBytes);
    private readonly NativeWriter _keys = new(InitialBytes);
    private int _count, _controlRecords;
    private long _knownDurableOffset;

    public void Add(int offset, ReadOnlySpan<byte> record, in RecordHeader header)
    {
        if (RecordCodec.IsLogMarker(header.Kind))
        {
            // A marker has no key, and stores the log's durable offset in its version field.
            _knownDurableOffset = Math.Max(_knownDurableOffset, (long)header.Version.Low);
            return;
        }
        ReadOnlySpan<byte> key = RecordCodec.Key(record);
        WriteEntry(_entries.Append(SegmentIndex.EntryBytes), offset, key, header, _keys.Length);
        key.CopyTo(_keys.Append(key.Length));
        _count++;
        // Control records log the removal of a key (Forget) or a partition (Drop).
        if (header.Kind is RecordKind.Forget or RecordKind.Drop)
            _controlRecords++;
    }

    /// <summary>Encodes one entry, in the layout that <see cref="SegmentIndex"/> describes.</summary>
    public static void WriteEntry(
        Span<byte> entry, int offset, ReadOnlySpan<byte> key, in RecordHeader header, int keyStart)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(entry, StableHash.Hash64(key));
        header.Version.WriteLittleEndian(entry[8..]);
        BinaryPrimitives.WriteInt32LittleEndian(entry[24..], offset / RecordCodec.AlignmentBytes);
        BinaryPrimitives.WriteInt32LittleEndian(entry[28..], header.RowLength);
        BinaryPrimitives.WriteUInt32LittleEndian(entry[32..], (uint)header.KeyLength | ((uint)header.Kind << 24));
        entry[36] = (byte)header.Flags;
        entry[37] = header.Keyspace;
        BinaryPrimitives.WriteUInt16LittleEndian(entry[38..], header.Partition);
        BinaryPrimitives.WriteInt32LittleEndian(entry[40..], keyStart);
    }

    public SegmentIndex Build(ulong logId, long sequence, int segmentBytes, int end)
    {
        var file = new NativeBuffer(SegmentIndex.HeaderBytes + _entries.Length + _keys.Length);
        _entries.Written.CopyTo(file.Span[SegmentIndex.HeaderBytes..]);
        _keys.Written.CopyTo(file.Span[(SegmentIndex.HeaderBytes + _entries.Length)..]);
        uint checksum = Crc32C.Compute(file.Span[SegmentIndex.HeaderBytes..]);
        SegmentIndex.WriteHeader(
            file.Span, logId, sequence, end, _count, _keys.Length, _controlRecords, _knownDurableOffset, checksum);
        SegmentIndex? index = SegmentIndex.TryDecode(file, logId, sequence, segmentBytes);
        Check.That(index != null);
        return index;
    }

    public void Dispose()
    {
        _entries.Dispose();
        _keys.Dispose();
    }
}
