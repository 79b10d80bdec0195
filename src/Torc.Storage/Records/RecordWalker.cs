using Torc.Base;

namespace Torc.Storage.Records;

/// <summary>The kind of item at the current position of a <see cref="RecordWalker"/>.</summary>
internal enum WalkStep
{
    Record,

    /// <summary>Invalid bytes, which extend to the next valid record or to the end.</summary>
    Bad,

    End,
}

/// <summary>
/// Iterates over the records of a segment and verifies each one. After invalid bytes, it tries every multiple of 8
/// until it finds a valid record. That search is bounded, because a stored value could look like a million long
/// records.
/// </summary>
/// <param name="isResident">
/// Whether the bytes are a segment's live memory, in which an access time may have replaced a record's checksum.
/// </param>
internal ref struct RecordWalker(ReadOnlySpan<byte> segment, int offset, ulong logId, long sequence, bool isResident = false)
{
    /// <summary>
    /// The maximum number of bytes to checksum while searching for valid records, as a multiple of the segment's
    /// length. Beyond that, the rest of the segment counts as invalid.
    /// </summary>
    public const int SearchFactorMax = 16;

    private readonly ReadOnlySpan<byte> _segment = segment;
    private long _searchBytesLeft = (long)segment.Length * SearchFactorMax;
    private int _next = offset;

    /// <summary>The start offset of the current record or invalid range.</summary>
    public int Offset { get; private set; }

    /// <summary>The end offset of the current record or invalid range.</summary>
    public readonly int End => _next;

    public RecordHeader Header { get; private set; }

    public readonly ReadOnlySpan<byte> Record => _segment[Offset.._next];

    public WalkStep Next()
    {
        Offset = _next;
        if (Offset > 0 && Header.Kind == RecordKind.Seal)
            return WalkStep.End;
        if (_segment.Length - Offset < RecordCodec.HeaderBytes)
            return WalkStep.End;
        if (TryAt(Offset, out RecordHeader header))
        {
            Header = header;
            _next = Offset + header.Size;
            CpuCache.PrefetchAhead(_segment[Offset..], header.Size);
            return WalkStep.Record;
        }
        Header = default;
        _next = FindFrom(Offset + RecordCodec.AlignmentBytes);
        return WalkStep.Bad;
    }

    private readonly bool TryAt(int offset, out RecordHeader header)
    {
        ReadOnlySpan<byte> rest = _segment[offset..];
        return RecordCodec.TryReadHeader(rest, rest.Length, out header)
            && (RecordCodec.IsIntact(rest[..header.Size], RecordCodec.ChecksumSeed(logId, sequence, offset)) || (isResident && IsChecksumReplaced(rest)));
    }

    /// <summary>
    /// Whether an access time has replaced the checksum. A concurrent writer sets the flag first, so the barrier
    /// ensures that the flag is read after the checksum.
    /// </summary>
    private static bool IsChecksumReplaced(ReadOnlySpan<byte> record)
    {
        Interlocked.MemoryBarrier();
        return RecordCodec.HasAccessTime(record);
    }

    private int FindFrom(int offset)
    {
        for (; offset + RecordCodec.HeaderBytes <= _segment.Length; offset += RecordCodec.AlignmentBytes)
        {
            ReadOnlySpan<byte> rest = _segment[offset..];
            if (!RecordCodec.TryReadHeader(rest, rest.Length, out RecordHeader header))
                continue;
            _searchBytesLeft -= header.Size;
            if (_searchBytesLeft < 0)
                break;
            if (TryAt(offset, out _))
                return offset;
        }
        return _segment.Length;
    }
}
