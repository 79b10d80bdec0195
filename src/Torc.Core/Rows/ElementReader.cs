using System.Buffers.Binary;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Core.Rows;

/// <summary>
/// Iterates over the elements of a collection without copying them. They are packed into the row's value (see
/// <see cref="RowCodec"/>) as follows:
/// <code>
///  header        varint: 2 * element count, plus 1 if fields have TTLs; then each element
///  set, list     varint length | bytes                          also suggestions, series and Bloom filters
///  hash          varint length | field | varint length | value | with TTLs: varint expiry in Unix ms, 0 for none
///  sorted set    score f64 | varint length | member             ordered by score, then bytewise by member
/// </code>
/// Sets and hashes are in insertion order, unless the header has the flag of <see cref="NameOrder"/>.
/// </summary>
/// <remarks>
/// A write repacks the entire collection (<see cref="ElementTable"/>), which is efficient for up to a few hundred
/// elements. A <see cref="LargeRow"/> splits its elements into pages instead, and can seek to a name or a rank without
/// scanning the earlier elements. A paged collection keeps its pages on disk as the leaves of a B+ tree, and loads them
/// on demand.
/// </remarks>
public ref struct ElementReader
{
    private const int NotComputed = -1;

    private readonly LargeElements? _large;
    private readonly TreeElements? _paged; // a leaf is loaded only when one of its elements is read
    private Page? _page;
    private ReadOnlySpan<byte> _packed;
    private readonly RowKind _kind;
    private readonly bool _hasExpiries;
    private readonly long _wallMs;
    private int _left; // if NotComputed, it is derived on demand from _page and _index
    private int _index; // the index within _page of an element that was found by name
    private int _next, _nameStart, _nameLength, _valueStart, _valueLength;

    /// <param name="kind">The type of the collection.</param>
    /// <param name="packed">The packed value, which is empty for a missing key.</param>
    /// <param name="wallMs">The current time, used to skip expired fields. Pass 0 to skip none.</param>
    public ElementReader(RowKind kind, ReadOnlySpan<byte> packed, long wallMs)
    {
        _packed = packed;
        _kind = kind;
        _wallMs = wallMs;
        if (packed.IsEmpty)
            return;
        ulong header = ReadNumber() & ~NameOrder.HeaderFlag;
        DeclaredCount = (int)(header >> 1);
        _hasExpiries = (header & 1) != 0;
        _left = (int)Math.Min(header >> 1, (ulong)packed.Length);
    }

    /// <summary>Reads a single packed element that has no header and no expiry time.</summary>
    internal ElementReader(RowKind kind, ReadOnlySpan<byte> element)
    {
        _packed = element;
        _kind = kind;
        _left = 1;
    }

    /// <param name="row">A collection, whose elements may be in pages.</param>
    /// <param name="wallMs">The current time, used to skip expired fields. Pass 0 to skip none.</param>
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

    /// <summary>The element count that the header declares.</summary>
    internal int DeclaredCount { get; }

    /// <summary>The elements are those of a large row.</summary>
    public readonly bool IsLarge => _large is not null || _paged is not null;

    public readonly bool IsPaged => _paged is not null;

    /// <summary>The number of elements not yet visited, including expired ones.</summary>
    public readonly int Remaining => _left != NotComputed ? _left : _large!.Count - 1 - _index - PageTree.PositionOf(_page!).Rank;

    /// <summary>The offset of the current element in the packed bytes.</summary>
    public int Start { readonly get; private set; }

    /// <summary>The offset of the next element. Before the first move, this is the length of the header.</summary>
    public readonly int NextOffset => _next;

    /// <summary>The field, the member, or the element of a list.</summary>
    public readonly ReadOnlySpan<byte> Name => _packed.Slice(_nameStart, _nameLength);

    /// <summary>The value of the current hash field.</summary>
    public readonly ReadOnlySpan<byte> Value => _packed.Slice(_valueStart, _valueLength);

    /// <summary>The score of the current sorted set member.</summary>
    public double Score { readonly get; private set; }

    /// <summary>The expiry time of the current hash field in Unix milliseconds, or 0 if it has none.</summary>
    public long ExpiryMs { readonly get; private set; }

    internal readonly (int NameStart, int NameLength, int ValueStart, int ValueLength) Ranges => (_nameStart, _nameLength, _valueStart, _valueLength);

    /// <summary>Whether the packed fields include expiry times, which may already have passed.</summary>
    public static bool HasExpiries(ReadOnlySpan<byte> packed) => !packed.IsEmpty && (packed[0] & 1) != 0;

    /// <summary>Whether elements of this kind have unique names. Other elements are addressed only by rank.</summary>
    internal static bool HasUniqueNames(RowKind kind) =>
        kind is not (RowKind.List or RowKind.Suggestions or RowKind.Series or RowKind.Bloom);

    /// <summary>Whether a packed hash has any unexpired field.</summary>
    public static bool HasLiveField(ReadOnlySpan<byte> packed, long wallMs) => new ElementReader(RowKind.Hash, packed, wallMs).MoveNext();

    /// <summary>Counts the remaining unexpired elements.</summary>
    public readonly int Count()
    {
        if (!_hasExpiries)
            return Remaining;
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

    /// <summary>Advances to the element with a name. Returns false if no remaining element has that name.</summary>
    public bool MoveTo(ReadOnlySpan<byte> name)
    {
        if (_large is not null && HasUniqueNames(_kind))
            return MoveToLarge(name);
        if (_paged is not null && HasUniqueNames(_kind))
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
        bool exists = MoveTo(member);
        score = exists ? Score : 0;
        return exists;
    }

    /// <summary>Skips the given number of elements. Returns false if fewer remain.</summary>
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
            int rank = _large.Count - Remaining + Math.Min(count, Remaining);
            bool hasAll = count <= Remaining;
            GoTo(rank < _large.Count ? _large.At(rank) : default, rank);
            return hasAll;
        }
        while (count > 0 && MoveNext())
            count--;
        return count <= 0;
    }

    public bool MoveNext()
    {
        if (_left == NotComputed)
            _left = Remaining;
        while (_left > 0)
        {
            _left--;
            if (_next == _packed.Length && (_page is not null || _paged is not null))
                NextPage();
            Start = _next;
            if (_kind == RowKind.SortedSet)
                Score = ReadScore();
            (_nameStart, _nameLength) = ReadBytes();
            if (_kind == RowKind.Hash)
                (_valueStart, _valueLength) = ReadBytes();
            if (_hasExpiries)
                ExpiryMs = (long)ReadNumber();
            if (ExpiryMs == 0 || _wallMs == 0 || ExpiryMs > _wallMs)
                return true;
        }
        return false;
    }

    /// <summary>Returns the number of sorted set members that sort before a score and a name.</summary>
    public readonly int RankOf(double score, ReadOnlySpan<byte> name)
    {
        if (((ElementContent?)_large ?? _paged) is { } content)
            return content.InsertionPoint(score, name).Rank;
        ElementReader members = this;
        int rank = 0;
        while (members.MoveNext() && (members.Score < score || (members.Score == score && members.Name.SequenceCompareTo(name) < 0)))
            rank++;
        return rank;
    }

    /// <summary>
    /// For a time series, returns the range of ranks to search for the block that contains a timestamp. Only a paged
    /// series can narrow the range.
    /// </summary>
    public readonly (int First, int Count) RanksAround(long time) => _paged?.RanksAround(time) ?? (0, Remaining);

    private bool MoveToPaged(ReadOnlySpan<byte> name)
    {
        bool exists = _paged!.TryFind(name, out FoundElement found) && found.Rank >= _paged.Count - _left;
        LeaveLeaf(exists ? _paged.Count - found.Rank : 0);
        _packed = exists ? found.Packed : default;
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
        bool exists = _large!.TryLocate(name, out ElementLocation location)
            && (_left == _large.Count || location.Rank >= _large.Count - Remaining);
        GoTo(exists ? location : default, exists ? _large.Count - 1 : _large.Count);
        if (!exists)
            return false;
        MoveNext();
        (_left, _index) = (NotComputed, location.Index);
        return true;
    }

    private void NextPage()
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

    private void GoTo(in ElementLocation location, int rank)
    {
        _page = location.Page;
        _packed = _page is null ? default : _page.Packed;
        _next = location.Element.Start;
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
