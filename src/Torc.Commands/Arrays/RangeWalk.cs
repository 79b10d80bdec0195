namespace Torc.Commands.Arrays;

/// <summary>
/// A position in an <see cref="ArrayRange"/> that survives a pause. Rows and snapshots can only be read forward from a
/// rank, and may end a piece early. A descending walk therefore starts a little before its position, and discards
/// pieces until one reaches that position.
/// </summary>
internal sealed class RangeWalk(ArrayRange range)
{
    private const int WindowMin = 16, WindowMax = 512;

    private readonly List<Range> _elements = [];
    private int _window = WindowMin;
    private int? _retryRank;

    public ArrayRange Range => range;

    /// <summary>The number of elements that the caller has finished with.</summary>
    public int Visited { get; set; }

    public bool IsAtEnd => Visited == range.Count;

    /// <summary>The rank at which the next piece has to begin.</summary>
    public int NextRank => range.IsReversed
        ? _retryRank ?? Math.Max(range.FirstRank, range.EndRank - Visited - _window)
        : range.FirstRank + Visited;

    /// <summary>A good number of elements for the next piece.</summary>
    public int WantedCount => range.IsReversed ? UsableCount : Math.Min(UsableCount, _window);

    private int UsableCount => range.IsReversed ? range.EndRank - Visited - NextRank : range.Count - Visited;

    /// <summary>Locates the next elements in a piece, in the order of the walk, without visiting them.</summary>
    public List<Range> Split(ReadOnlySpan<byte> piece)
    {
        _elements.Clear();
        int usable = UsableCount;
        ReadOnlySpan<byte> rest = piece;
        while (_elements.Count < usable && Varint.TryReadBytes(ref rest, out ReadOnlySpan<byte> element))
            _elements.Add(^(rest.Length + element.Length)..^rest.Length);
        _retryRank = range.IsReversed && _elements.Count < usable ? NextRank + _elements.Count : null;
        if (_retryRank is not null)
            _elements.Clear();
        else
            _window = Math.Min(2 * _elements.Count, WindowMax);
        if (range.IsReversed)
            _elements.Reverse();
        return _elements;
    }
}
