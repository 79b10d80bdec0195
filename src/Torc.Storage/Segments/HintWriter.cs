// Writes a hint file, the on-disk index of a log segment (see SegmentIndex), with a bounded amount of memory. The index
// of a segment of small records is nearly as large as the segment, so it cannot always be built in one piece.
//
// An encrypted file must be written in ascending order, and the header has the checksum of everything behind it. A long
// index therefore takes three walks through the segment: one for the header, one for the entries and one for the keys.
// A short one is collected during the first walk.

using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

internal delegate void RecordVisitor(int offset, ReadOnlySpan<byte> record, in RecordHeader header);

internal enum HintOutcome
{
    Written,
    DiskFull,
    SegmentDamaged,
}

/// <param name="walk">Visits the records of the segment in order, and returns false if it finds damage.</param>
internal sealed class HintWriter(Func<RecordVisitor, bool> walk) : IDisposable
{
    private const int CollectedBytesMax = 2 << 20;
    private const int PieceBytes = 256 << 10;

    private readonly ByteWriter _piece = new();
    private readonly ByteWriter _keys = new();
    private uint _entriesChecksum;
    private uint _keysChecksum;
    private int _entries;
    private int _keyBytes;
    private int _controlRecords;
    private long _knownDurableOffset;
    private IDiskFile? _file;
    private long _writtenBytes;
    private bool _isDiskFull;

    private bool FitsInBuffer =>
        SegmentIndex.HeaderBytes + ((long)_entries * SegmentIndex.EntryBytes) + _keyBytes <= CollectedBytesMax;

    /// <summary>Writes the hint file, and deletes it again if it cannot be completed.</summary>
    public HintOutcome Write(IDisk disk, ulong logId, long sequence, int segmentEnd)
    {
        _piece.Write(stackalloc byte[SegmentIndex.HeaderBytes]);
        if (!walk(MeasureRecord))
            return HintOutcome.SegmentDamaged;
        SegmentIndex.WriteHeader(
            _piece.Patch(0, SegmentIndex.HeaderBytes), logId, sequence, segmentEnd, _entries, _keyBytes,
            _controlRecords, _knownDurableOffset,
            SegmentIndex.BodyChecksum(_entriesChecksum, _keysChecksum, _keyBytes));
        string name = FileNames.Hint(sequence);
        if (disk.Create(name, 0, out _file) != DiskOutcome.Done)
            return HintOutcome.DiskFull;
        bool isIntact;
        using (_file)
            isIntact = TryWriteFile();
        if (isIntact && !_isDiskFull)
            return HintOutcome.Written;
        disk.Delete(name);
        return isIntact ? HintOutcome.DiskFull : HintOutcome.SegmentDamaged;
    }

    public void Dispose()
    {
        _piece.Dispose();
        _keys.Dispose();
    }

    private void MeasureRecord(int offset, ReadOnlySpan<byte> record, in RecordHeader header)
    {
        if (RecordCodec.IsLogMarker(header.Kind))
        {
            // A marker has no key, and stores the log's durable offset in its version field.
            _knownDurableOffset = Math.Max(_knownDurableOffset, (long)header.Version.Low);
            return;
        }
        ReadOnlySpan<byte> key = RecordCodec.Key(record);
        Span<byte> entry = stackalloc byte[SegmentIndex.EntryBytes];
        SegmentIndexBuilder.WriteEntry(entry, offset, key, header, _keyBytes);
        _entriesChecksum = Crc32C.Compute(entry, _entriesChecksum);
        _keysChecksum = Crc32C.Compute(key, _keysChecksum);
        _entries++;
        _keyBytes += key.Length;
        // Control records log the removal of a key (Forget) or a partition (Drop).
        if (header.Kind is RecordKind.Forget or RecordKind.Drop)
            _controlRecords++;
        if (!FitsInBuffer)
            return;
        _piece.Write(entry);
        _keys.Write(key);
    }

    private bool TryWriteFile()
    {
        if (FitsInBuffer)
        {
            _piece.Write(_keys.Written);
        }
        else
        {
            _piece.Truncate(SegmentIndex.HeaderBytes);
            _keyBytes = 0;
            if (!walk(AddEntry) || !walk(AddKey))
                return false;
        }
        WritePiece();
        return true;
    }

    private void AddEntry(int offset, ReadOnlySpan<byte> record, in RecordHeader header)
    {
        if (RecordCodec.IsLogMarker(header.Kind))
            return;
        Span<byte> entry = _piece.GetSpan(SegmentIndex.EntryBytes);
        SegmentIndexBuilder.WriteEntry(entry, offset, RecordCodec.Key(record), header, _keyBytes);
        _piece.Advance(SegmentIndex.EntryBytes);
        _keyBytes += header.KeyLength;
        if (_piece.Length >= PieceBytes)
            WritePiece();
    }

    private void AddKey(int offset, ReadOnlySpan<byte> record, in RecordHeader header)
    {
        if (!RecordCodec.IsLogMarker(header.Kind))
            _piece.Write(RecordCodec.Key(record));
        if (_piece.Length >= PieceBytes)
            WritePiece();
    }

    private void WritePiece()
    {
        if (!_isDiskFull && _piece.Length > 0)
            _isDiskFull = _file!.Write(_writtenBytes, _piece.Written) != DiskOutcome.Done;
        _writtenBytes += _piece.Length;
        _piece.Clear();
    }
}
