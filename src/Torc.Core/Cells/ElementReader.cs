using System.Buffers.Binary;
using Torc.Core.Cells.Large;
using Torc.Core.Cells.Trees;

namespace Torc.Core.Cells;

/// <summary>
/// Reads the elements of a collection in place, in their order. They are the value of one cell (<see cref="RowCodec"/>), packed:
/// <code>
///  varint: twice the number of elements, and 1 if fields may end by themselves; then each element
///  set, list     varint length | bytes                          also suggestions, series and Bloom filters
///  hash          varint length | field | varint length | value | if fields may end: varint deadline in Unix ms, 0 for none
///  sorted set    score f64 | varint length | member             in the order of scores, then of members bytewise
/// </code>
/// Sets and hashes are in insertion order, unless the header has the flag of <see cref="NameOrder"/>.
/// </summary>
/// <remarks>
/// Whoever changes a collection writes all of it anew (<see cref="ElementTable"/>): right for some hundred elements. A <see cref="LargeRow"/> has its elements in pages, which are read one after the other; there
/// names and ranks are found without a look at what lies in front.
/// </remarks>
public ref struct ElementReader
{
    private const int Untold = -1;

    private readonly LargeElements? _large;
    private readonly TreeElements? _paged; // its leaves are read only when an element of them is
    private Page? _page;
    private ReadOnlySpan<byte> _packed;
    private readonly RowKind _kind;
    private readonly bool _hasDeadlines;
    private readonly long _wallMs;
    private int _left; // Untold: it follows from the place in the large row
    private int _index; // on the page, of an element that was found by its name
    private int _next, _nameStart, _nameLength, _valueStart, _valueLength;

    /// <param name="kind">Of the row.</param>
    /// <param name="packed">Its value; empty for a key that is not there.</param>
    /// <param name="wallMs">Fields whose deadline is reached are passed over; 0 passes over none.</param>
    public ElementReader(RowKind kind, ReadOnlySpan<byte> packed, long wallMs)
    {
        _packed = packed;
        _kind = kind;
        _wallMs = wallMs;
        if (packed.IsEmpty)
            return;
        ulong header = ReadNumber() & ~NameOrder.HeaderFlag;
        Header = (int)(header >> 1);
        _hasDeadlines = (header & 1) != 0;
        _left = (int)Math.Min(header >> 1, (ulong)packed.Length);
    }

    /// <summary>One element, which has no header in front and no deadline.</summary>
    internal ElementReader(RowKind kind, ReadOnlySpan<byte> element)
    {
        _packed = element;
        _kind = kind;
        _left = 1;
    }

    /// <param name="row">A collection, whose elements may be in pages.</param>
    /// <param name="wallMs">As above.</param>
    public ElementReader(scoped in RowView row, long wallMs)
    {
        if (row.Large is not LargeRow large)
        {
            this = new ElementReader(row.Kind, row.Value, wallMs);
            return;
        }
        _kind = row.Kind;
        if (large.Elements is TreeElements paged)
        {
            _paged = paged;
            _left = paged.Count;
            return;
        }
        _large = (LargeElements)large.Elements;
        _page = _large.First;
        _packed = _page is null ? default : _page.Packed;
        _left = _large.Count;
    }

    /// <summary>How many elements the header tells of.</summary>
    internal int Header { get; }

    /// <summary>The elements are those of a large row.</summary>
    public readonly bool IsLarge => _large is not null || _paged is not null;

    public readonly bool IsPaged => _paged is not null;

    /// <summary>Elements not visited yet, those that have ended included.</summary>
    public readonly int Left => _left != Untold ? _left : _large!.Count - 1 - _index - PageTree.PlaceOf(_page!).Rank;

    /// <summary>Where the element lies among the packed bytes.</summary>
    public int Start { readonly get; private set; }

    /// <summary>Where the next one begins; before the first, where the elements begin.</summary>
    public readonly int End => _next;

    /// <summary>The field, the member, or the element of a list.</summary>
    public readonly ReadOnlySpan<byte> Name => _packed.Slice(_nameStart, _nameLength);

    /// <summary>Of a field.</summary>
    public readonly ReadOnlySpan<byte> Value => _packed.Slice(_valueStart, _valueLength);

    /// <summary>Of a member of a sorted set.</summary>
    public double Score { readonly get; private set; }

    /// <summary>Of a field, in Unix milliseconds; 0 for none.</summary>
    public long DeadlineMs { readonly get; private set; }

    internal readonly (int NameStart, int NameLength, int ValueStart, int ValueLength) Places => (_nameStart, _nameLength, _valueStart, _valueLength);

    /// <summary>Whether some field has, or had, a deadline.</summary>
    public static bool HasDeadlines(ReadOnlySpan<byte> packed) => !packed.IsEmpty && (packed[0] & 1) != 0;

    /// <summary>Whether elements of a kind are found by their names, which all differ. Otherwise they have ranks only.</summary>
    internal static bool HasNames(RowKind kind) =>
        kind is not (RowKind.List or RowKind.Suggestions or RowKind.Series or RowKind.Bloom);

    /// <summary>Whether any element has not ended.</summary>
    public static bool HasLive(ReadOnlySpan<byte> packed, long wallMs) => new ElementReader(RowKind.Hash, packed, wallMs).MoveNext();

    /// <summary>The elements that are still to come and have not ended.</summary>
    public readonly int Count()
    {
        if (!_hasDeadlines)
            return Left;
        ElementReader rest = this;
        int count = 0;
        while (rest.MoveNext())
            count++;
        return count;
    }

    /// <summary>
    /// Refuses a command on a paged collection that has collected more bytes than one command may use. A handler calls
    /// it for memory other than its reply, which is checked anyway.
    /// </summary>
    public readonly void CheckMemory(long bytes) => _paged?.CheckMemory(bytes);

    /// <summary>Goes on to the element of a name; false when there is none behind.</summary>
    public bool MoveTo(ReadOnlySpan<byte> name)
    {
        if (_large is not null && HasNames(_kind))
            return MoveToLarge(name);
        if (_paged is not null && HasNames(_kind))
            return MoveToPaged(name);
        while (MoveNext())
        {
            if (_nameLength == name.Length && Name.SequenceEqual(name))
                return true;
        }
        return false;
    }

    /// <summary>Looks up a member of a sorted set. The reader's position is undefined afterwards.</summary>
    public bool TryGetScore(ReadOnlySpan<byte> member, out double score)
    {
        if (_paged is not null)
            return _paged.TryGetScore(member, out score);
        bool isThere = MoveTo(member);
        score = isThere ? Score : 0;
        return isThere;
    }

    /// <summary>Passes over so many elements; false when there are fewer.</summary>
    public bool Skip(int count)
    {
        if (_paged is not null && count > 0)
        {
            bool hasAll = count <= _left;
            LeaveLeaf(Math.Max(_left - count, 0));
            return hasAll;
        }
        if (_large is not null && count > 0)
        {
            int rank = _large.Count - Left + Math.Min(count, Left);
            bool isWhole = count <= Left;
            GoTo(rank < _large.Count ? _large.At(rank) : default, rank);
            return isWhole;
        }
        while (count > 0 && MoveNext())
            count--;
        return count <= 0;
    }

    public bool MoveNext()
    {
        if (_left == Untold)
            _left = Left;
        while (_left > 0)
        {
            _left--;
            if (_next == _packed.Length && (_page is not null || _paged is not null))
                TurnPage();
            Start = _next;
            if (_kind == RowKind.SortedSet)
                Score = ReadScore();
            (_nameStart, _nameLength) = ReadBytes();
            if (_kind == RowKind.Hash)
                (_valueStart, _valueLength) = ReadBytes();
            if (_hasDeadlines)
                DeadlineMs = (long)ReadNumber();
            if (DeadlineMs == 0 || _wallMs == 0 || DeadlineMs > _wallMs)
                return true;
        }
        return false;
    }

    /// <summary>Of a sorted set: members in front of a score and a name.</summary>
    public readonly int RankOf(double score, ReadOnlySpan<byte> name)
    {
        if (((ElementContent?)_large ?? _paged) is { } content)
            return content.Before(score, name).Rank;
        ElementReader members = this;
        int rank = 0;
        while (members.MoveNext() && (members.Score < score || (members.Score == score && members.Name.SequenceCompareTo(name) < 0)))
            rank++;
        return rank;
    }

    /// <summary>
    /// Of a series: the ranks to search for the block with a time. Fewer than all if the series is paged.
    /// </summary>
    public readonly (int First, int Count) RanksAround(long time) => _paged?.RanksAround(time) ?? (0, Left);

    private bool MoveToPaged(ReadOnlySpan<byte> name)
    {
        bool isThere = _paged!.TryFind(name, out FoundElement found) && found.Rank >= _paged.Count - _left;
        LeaveLeaf(isThere ? _paged.Count - found.Rank : 0);
        _packed = isThere ? found.Packed : default;
        return MoveNext();
    }

    private void LeaveLeaf(int left)
    {
        _left = left;
        _packed = default;
        _next = 0;
    }

    private bool MoveToLarge(ReadOnlySpan<byte> name)
    {
        bool isThere = _large!.TryLocate(name, out LargePlace place)
            && (_left == _large.Count || place.Rank >= _large.Count - Left);
        GoTo(isThere ? place : default, isThere ? _large.Count - 1 : _large.Count);
        if (!isThere)
            return false;
        MoveNext();
        (_left, _index) = (Untold, place.Index);
        return true;
    }

    private void TurnPage()
    {
        _next = 0;
        if (_paged is not null)
        {
            _packed = _paged.FromRank(_paged.Count - 1 - _left);
            return;
        }
        _page = PageTree.Next(_page!);
        _packed = _page!.Packed;
    }

    private void GoTo(in LargePlace place, int rank)
    {
        _page = place.Page;
        _packed = _page is null ? default : _page.Packed;
        _next = place.Element.Start;
        _left = _large!.Count - rank;
    }

    private double ReadScore()
    {
        if (_packed.Length - _next < sizeof(double))
            throw Malformed();
        _next += sizeof(double);
        return BinaryPrimitives.ReadDoubleLittleEndian(_packed[(_next - sizeof(double))..]);
    }

    private (int Start, int Length) ReadBytes()
    {
        ulong length = ReadNumber();
        int start = _next;
        if (length > (ulong)(_packed.Length - start))
            throw Malformed();
        _next += (int)length;
        return (start, (int)length);
    }

    private ulong ReadNumber()
    {
        if (_next < _packed.Length && _packed[_next] < 0x80)
            return _packed[_next++];
        var rest = new ByteReader(_packed[_next..]);
        ulong number = Varint.Read(ref rest);
        if (rest.Failed)
            throw Malformed();
        _next = _packed.Length - rest.Remaining;
        return number;
    }

    private static InvariantException Malformed() => new("the elements of a collection cannot be decoded");
}
