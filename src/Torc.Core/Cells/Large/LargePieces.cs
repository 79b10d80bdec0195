using System.Buffers.Binary;

namespace Torc.Core.Cells.Large;

/// <summary>
/// Reads a <see cref="Difference"/> between two states of a <see cref="LargeRow"/>: first what makes the new summary out of the old one, then what replaces elements, from the first on. Places are those
/// before the change.
/// </summary>
internal ref struct LargePieces
{
    private const int PieceBytes = 12;

    private readonly int _summaryBytes; // in front of the elements before the change
    private ReadOnlySpan<byte> _rest;
    private long _end; // what lies in front is done
    private ReadOnlySpan<byte> _added; // behind that

    /// <param name="difference">Between rows.</param>
    /// <param name="summary">What stands in front of the elements before the change.</param>
    public LargePieces(ReadOnlySpan<byte> difference, ReadOnlySpan<byte> summary)
    {
        _summaryBytes = summary.Length;
        if (difference.Length < sizeof(int))
            return;
        _rest = difference[sizeof(int)..];
        int lengthMax =
            Math.Max(BinaryPrimitives.ReadInt32LittleEndian(difference), summary.Length + difference.Length);
        IsValid = TryReadSummary(summary, lengthMax, out ReadOnlySpan<byte> made);
        Summary = made;
    }

    /// <summary>The numbers make sense so far.</summary>
    public bool IsValid { get; private set; }

    /// <summary>Nothing is left.</summary>
    public readonly bool IsComplete => IsValid && _rest.IsEmpty && _added.IsEmpty;

    /// <summary>What stands in front of the elements after the change.</summary>
    public ReadOnlySpan<byte> Summary { get; }

    /// <summary>Where elements are replaced.</summary>
    public long Offset { get; private set; }

    /// <summary>Bytes that go.</summary>
    public long Removed { get; private set; }

    /// <summary>Elements that come.</summary>
    public ReadOnlySpan<byte> Added { get; private set; }

    /// <param name="length">Bytes of all elements before the change.</param>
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

    /// <summary>Mostly it is one piece without anything of the old one.</summary>
    private bool TryReadSummary(ReadOnlySpan<byte> old, int lengthMax, out ReadOnlySpan<byte> made)
    {
        made = default;
        ReadOnlySpan<byte> pieces = _rest;
        long length = 0;
        while (IsInSummary)
        {
            if (!TryRead(out long from, out long copied, out made) || copied > old.Length - from)
                return false;
            length += copied + made.Length;
        }
        if (length == made.Length)
            return length > 0;
        if (length > lengthMax)
            return false;
        byte[] summary = new byte[length];
        Span<byte> room = summary;
        _rest = pieces;
        while (IsInSummary && TryRead(out long from, out long copied, out ReadOnlySpan<byte> added))
        {
            old.Slice((int)from, (int)copied).CopyTo(room);
            added.CopyTo(room[(int)copied..]);
            room = room[((int)copied + added.Length)..];
        }
        made = summary;
        return true;
    }

    /// <summary>The next piece begins with bytes of the old summary.</summary>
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
