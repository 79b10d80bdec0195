using System.Buffers.Binary;
using Torc.Base;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Inspection;

/// <summary>
/// Verifies a copy of a log segment as a stream, without buffering it. The input may be split at any byte, and must end
/// at a record boundary.
/// </summary>
/// <param name="sequence">The segment's number.</param>
/// <param name="length">The length of the copy.</param>
public sealed class SegmentVerifier(long sequence, int length)
{
    // holds the segment header, then each record header
    private readonly byte[] _header = new byte[SegmentHeader.Bytes];
    private int _headerBytes;
    private int _bodyBytesLeft;
    private int _verifiedEnd;
    private ulong _logId;
    private uint _checksum;
    private RecordHeader _record;
    private bool _isStopped; // set by corruption or by the seal record that ends a segment

    /// <summary>
    /// The offset of the first byte that belongs to neither a valid segment header nor an intact record, or null if the
    /// copy is intact. Read it after adding all input.
    /// </summary>
    public int? DamageOffset => _verifiedEnd == length && length > 0 ? null : _verifiedEnd;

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
        uint seed = RecordCodec.ChecksumSeed(_logId, sequence, _verifiedEnd);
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
