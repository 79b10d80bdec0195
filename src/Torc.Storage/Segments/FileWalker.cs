// Walks the records of a segment's file with the same results as RecordWalker, but holds only a window of the file in
// memory. Reading whole segments would cost 64 MB for each shard, on top of a store that may already be at its limit.
//
// The window grows only for a record that is known to be intact, because damaged bytes can claim any length.

using System.Buffers.Binary;
using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Memory;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

/// <summary>Verifies the records in the first bytes of a file. Unreadable sectors count as bad bytes.</summary>
internal sealed class FileWalker(
    IDiskFile file, int length, ulong logId, long sequence, int windowBytes = FileWalker.WindowBytes) : IDisposable
{
    public const int WindowBytes = 1 << 20;

    private NativeBuffer _window = new(Math.Min(length, windowBytes));
    private int _windowStart;
    private int _windowEnd;
    private long _searchBytesLeft = (long)length * RecordWalker.SearchFactorMax;

    /// <summary>The start offset of the current record or range of bad bytes.</summary>
    public int Offset { get; private set; }

    /// <summary>The end offset of the current record or range of bad bytes.</summary>
    public int End { get; private set; } = SegmentHeader.Bytes;

    public RecordHeader Header { get; private set; }

    /// <summary>Whether a sector could not be read, so that bad bytes may be intact on disk.</summary>
    public bool HasReadError { get; private set; }

    /// <summary>Valid from a step that found a record until the next step.</summary>
    public ReadOnlySpan<byte> Record => _window.Span[(Offset - _windowStart)..(End - _windowStart)];

    /// <summary>Visits the records in order. Stops at the first damage, and then returns false.</summary>
    public static bool TryVisitAll(IDiskFile file, int length, ulong logId, long sequence, RecordVisitor visit)
    {
        using var walker = new FileWalker(file, length, logId, sequence);
        WalkStep step = walker.Next();
        for (; step == WalkStep.Record; step = walker.Next())
            visit(walker.Offset, walker.Record, walker.Header);
        return step == WalkStep.End;
    }

    public WalkStep Next()
    {
        Offset = End;
        if (Header.Kind == RecordKind.Seal || length - Offset < RecordCodec.HeaderBytes)
            return WalkStep.End;
        if (TryReadHeader(Offset, out RecordHeader header) && IsIntact(Offset, header.Size))
        {
            Header = header;
            End = Offset + header.Size;
            return WalkStep.Record;
        }
        Header = default;
        End = FindFrom(Offset + RecordCodec.AlignmentBytes);
        return WalkStep.Bad;
    }

    public void Dispose() => _window.Dispose();

    private int FindFrom(int offset)
    {
        for (; offset + RecordCodec.HeaderBytes <= length; offset += RecordCodec.AlignmentBytes)
        {
            if (!TryReadHeader(offset, out RecordHeader header))
                continue;
            _searchBytesLeft -= header.Size;
            if (_searchBytesLeft < 0)
                break;
            if (IsIntact(offset, header.Size))
                return offset;
        }
        return length;
    }

    private bool TryReadHeader(int offset, out RecordHeader header) =>
        RecordCodec.TryReadHeader(Load(offset, RecordCodec.HeaderBytes), length - offset, out header);

    private bool IsIntact(int offset, int size)
    {
        uint seed = RecordCodec.ChecksumSeed(logId, sequence, offset);
        if (size > _window.Length)
        {
            if (!IsIntactInPieces(offset, size, seed))
                return false;
            var larger = new NativeBuffer(Math.Min(length, (long)size + (size / 4)));
            _window.Dispose();
            _window = larger;
            _windowStart = 0;
            _windowEnd = 0;
        }
        return RecordCodec.IsIntact(Load(offset, size), seed);
    }

    private bool IsIntactInPieces(int offset, int size, uint checksum)
    {
        uint expected = BinaryPrimitives.ReadUInt32LittleEndian(Load(offset, sizeof(uint)));
        for (int done = sizeof(uint); done < size;)
        {
            int count = (int)Math.Min(size - done, _window.Length);
            checksum = Crc32C.Compute(Load(offset + done, count), checksum);
            done += count;
        }
        return checksum == expected;
    }

    /// <summary>
    /// Returns a range of the file that is no longer than the window, and moves the window if needed.
    /// </summary>
    private ReadOnlySpan<byte> Load(int offset, int count)
    {
        Span<byte> window = _window.Span;
        if (offset < _windowStart || offset + count > _windowEnd)
        {
            int keptBytes = offset >= _windowStart ? Math.Max(0, _windowEnd - offset) : 0;
            if (keptBytes > 0)
                window.Slice(offset - _windowStart, keptBytes).CopyTo(window);
            _windowStart = offset;
            _windowEnd = (int)Math.Min(length, (long)offset + window.Length);
            Span<byte> unread = window[keptBytes..(_windowEnd - offset)];
            HasReadError |= !SegmentFile.ReadLeniently(file, unread, offset + keptBytes);
        }
        return window.Slice(offset - _windowStart, count);
    }
}
