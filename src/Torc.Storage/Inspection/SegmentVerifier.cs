using System.Buffers.Binary;
using Torc.Base;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Inspection;

/// <summary>
/// Verifies the copy of a segment that ends with a record. The copy may arrive in any pieces, and none of them is kept.
/// </summary>
/// <param name="sequence">The segment's number.</param>
/// <param name="length">The length of the copy.</param>
public sealed class SegmentVerifier(long sequence, int length)
{
    private readonly byte[] _header = new byte[SegmentHeader.Bytes]; // of the segment, and then of each record
    private int _headerBytes;
    private int _bodyBytesLeft;
    private int _verifiedEnd;
    private ulong _logId;
    private uint _checksum;
    private RecordHeader _record;
    private bool _isStopped; // by damage, or by the seal

    /// <summary>
    /// After the last piece: the offset of the first byte that is neither the segment's header nor part of an intact
    /// record, or null if there is none.
    /// </summary>
    public int? Damage => _verifiedEnd == length && length > 0 ? null : _verifiedEnd;

    public void Add(ReadOnlySpan<byte> piece)
    {
        while (!piece.IsEmpty && !_isStopped)
            piece = piece[(_bodyBytesLeft > 0 ? AddToBody(piece) : AddToHeader(piece))..];
    }

    private int AddToHeader(ReadOnlySpan<byte> piece)
    {
        int wanted = _verifiedEnd == 0 ? SegmentHeader.Bytes : RecordCodec.HeaderBytes;
        int count = Math.Min(piece.Length, wanted - _headerBytes);
        piece[..count].CopyTo(_header.AsSpan(_headerBytes));
        _headerBytes += count;
        if (_headerBytes < wanted)
            return count;
        _headerBytes = 0;
        if (_verifiedEnd == 0)
            BeginSegment();
        else
            BeginRecord();
        return count;
    }

    private void BeginSegment()
    {
        _isStopped = SegmentHeader.Read(_header, out SegmentHeader header) != SegmentHeaderState.Valid
            || header.Sequence != sequence;
        _logId = header.LogId;
        _verifiedEnd = _isStopped ? 0 : SegmentHeader.Bytes;
    }

    private void BeginRecord()
    {
        _isStopped = !RecordCodec.TryReadHeader(_header, length - _verifiedEnd, out _record);
        if (_isStopped)
            return;
        uint seed = RecordCodec.Seed(_logId, sequence, _verifiedEnd);
        _checksum = Crc32C.Compute(_header.AsSpan(sizeof(uint)..RecordCodec.HeaderBytes), seed);
        _bodyBytesLeft = _record.Size - RecordCodec.HeaderBytes;
        if (_bodyBytesLeft == 0)
            EndRecord();
    }

    private int AddToBody(ReadOnlySpan<byte> piece)
    {
        int count = Math.Min(piece.Length, _bodyBytesLeft);
        _checksum = Crc32C.Compute(piece[..count], _checksum);
        _bodyBytesLeft -= count;
        if (_bodyBytesLeft == 0)
            EndRecord();
        return count;
    }

    private void EndRecord()
    {
        bool isIntact = _checksum == BinaryPrimitives.ReadUInt32LittleEndian(_header);
        if (isIntact)
            _verifiedEnd += _record.Size;
        _isStopped = !isIntact || _record.Kind == RecordKind.Seal;
    }
}
