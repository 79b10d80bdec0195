using System.Buffers.Binary;

namespace Torc.Core.Rows.Large;

/// <summary>
/// Reads a <see cref="Difference"/> between two states of a <see cref="LargeRow"/>. Each piece of a difference copies a
/// range of the old row and then adds new bytes. The first pieces build the new summary (the encoded row without its
/// content), and the rest are returned as content replacements in ascending order. All offsets refer to the old
/// content.
/// </summary>
internal ref struct DifferenceReader
{
    /// <summary>The minimum size of a piece: its source offset, copied length and added length, each a u32.</summary>
    private const int PieceBytes = 12;

    private readonly int _summaryBytes; // the length of the old summary
    private ReadOnlySpan<byte> _rest;
    private long _end; // the old content has been processed up to this offset
    private ReadOnlySpan<byte> _added; // the bytes to insert at _end

    /// <param name="difference">The encoded difference.</param>
    /// <param name="summary">The summary of the old row.</param>
    public DifferenceReader(ReadOnlySpan<byte> difference, ReadOnlySpan<byte> summary)
    {
        _summaryBytes = summary.Length;
        if (difference.Length < sizeof(int))
            return;
        _rest = difference[sizeof(int)..];
        int lengthMax =
            Math.Max(BinaryPrimitives.ReadInt32LittleEndian(difference), summary.Length + difference.Length);
        IsValid = TryReadSummary(summary, lengthMax, out ReadOnlySpan<byte> newSummary);
        Summary = newSummary;
    }

    /// <summary>Whether all offsets and lengths read so far are in range.</summary>
    public bool IsValid { get; private set; }

    /// <summary>Whether the entire difference has been read and is valid.</summary>
    public readonly bool IsComplete => IsValid && _rest.IsEmpty && _added.IsEmpty;

    /// <summary>The summary of the new row.</summary>
    public ReadOnlySpan<byte> Summary { get; }

    /// <summary>The offset of the current replacement.</summary>
    public long Offset { get; private set; }

    /// <summary>The number of bytes that the current replacement removes.</summary>
    public long Removed { get; private set; }

    /// <summary>The bytes that the current replacement inserts.</summary>
    public ReadOnlySpan<byte> Added { get; private set; }

    /// <param name="length">The length of the old content in bytes.</param>
    public bool MoveNext(long length)
    {
        while (IsValid && (!_rest.IsEmpty || !_added.IsEmpty || _end < length))
        {
            long from = length, copied = 0;
            ReadOnlySpan<byte> added = default;
            if (!_rest.IsEmpty)
            {
                IsValid = TryRead(out from, out copied, out added);
                from -= _summaryBytes;
            }
            IsValid &= from >= _end && copied >= 0 && from <= length - copied;
            Offset = _end;
            Removed = from - _end;
            Added = _added;
            _end = from + copied;
            _added = added;
            if (IsValid && (Removed > 0 || !Added.IsEmpty))
                return true;
        }
        return false;
    }

    /// <summary>
    /// Builds the new summary. It is usually a single piece that copies nothing, which needs no allocation.
    /// </summary>
    private bool TryReadSummary(ReadOnlySpan<byte> old, int lengthMax, out ReadOnlySpan<byte> newSummary)
    {
        newSummary = default;
        ReadOnlySpan<byte> pieces = _rest;
        long length = 0;
        while (IsInSummary)
        {
            if (!TryRead(out long from, out long copied, out newSummary) || copied > old.Length - from)
                return false;
            length += copied + newSummary.Length;
        }
        if (length == newSummary.Length)
            return length > 0;
        if (length > lengthMax)
            return false;
        byte[] summary = new byte[length];
        Span<byte> destination = summary;
        _rest = pieces;
        while (IsInSummary && TryRead(out long from, out long copied, out ReadOnlySpan<byte> added))
        {
            old.Slice((int)from, (int)copied).CopyTo(destination);
            added.CopyTo(destination[(int)copied..]);
            destination = destination[((int)copied + added.Length)..];
        }
        newSummary = summary;
        return true;
    }

    /// <summary>Whether the next piece's source offset is within the old summary.</summary>
    private readonly bool IsInSummary => _rest.Length >= PieceBytes && BinaryPrimitives.ReadUInt32LittleEndian(_rest) < _summaryBytes;

    private bool TryRead(out long from, out long copied, out ReadOnlySpan<byte> added) =>
        TryReadPiece(ref _rest, out from, out copied, out added);

    /// <summary>In a large row's difference, the offset and the length to copy are <see cref="WideNumber"/>s.</summary>
    public static bool TryReadPiece(
        scoped ref ReadOnlySpan<byte> pieces, out long from, out long copied, out ReadOnlySpan<byte> added)
    {
        added = default;
        from = WideNumber.Read(ref pieces);
        copied = WideNumber.Read(ref pieces);
        long length = WideNumber.Read(ref pieces);
        if ((from | copied | length) < 0 || length > pieces.Length)
            return false;
        added = pieces[..(int)length];
        pieces = pieces[(int)length..];
        return true;
    }
}
