using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Core.Rows;

/// <summary>
/// Iterates over the elements of a collection without copying them. They are packed into the row's value (see
/// <see cref="RowCodec"/>) as follows:
/// <code>
///  header        varint: 2 * element count, plus 1 if fields have TTLs; then each element
///  set, list     varint length | bytes                          also suggestions, series, Bloom filters and JSON
///  hash          varint length | field | varint length | value | with TTLs: varint expiry in Unix ms, 0 for none
///  sorted set    score f64 | varint length | member             ordered by score, then bytewise by member
/// </code>
/// Sets and hashes are in insertion order, unless the header has the flag of <see cref="NameOrder"/>. A large hash with
/// field TTLs has the layout of <see cref="HashHeader"/> instead, of which a reader visits only the fields.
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
    private readonly bool _mayHaveExpired;
    private readonly bool _hasUnindexedExpiries;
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
        _left = (int)Math.Min(header >> 1, (ulong)packed.Length);
        _mayHaveExpired = _hasUnindexedExpiries = (header & 1) != 0;
        if ((header & HashHeader.IndexFlag) == 0)
            return;
        if (kind != RowKind.Hash || !HashHeader.TryRead(ref packed, out HashHeader indexed))
            throw Malformed();
        _next = _packed.Length - packed.Length;
        _left = indexed.Fields;
        _wallMs = indexed.ClockAt(wallMs);
        _mayHaveExpired = indexed.HasExpiredFields(wallMs);
        _hasUnindexedExpiries = false;
    }

    /// <summary>Reads a single <see cref="PackedElement"/>.</summary>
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
        var header = HashHeader.Of(row);
        _wallMs = header.ClockAt(wallMs);
        _mayHaveExpired = header.HasExpiredFields(wallMs);
        _left = DeclaredCount = large.Elements.Count - header.Deadlines;
        if (large.Elements is TreeElements paged)
        {
            _paged = paged;
            return;
        }
        _large = (LargeElements)large.Elements;
        _page = _large.First;
        _packed = _page is null ? default : _page.Packed;
    }

    /// <summary>The element count that the header declares, without the deadlines of a hash.</summary>
    internal int DeclaredCount { get; }

    /// <summary>The elements are those of a large row.</summary>
    public readonly bool IsLarge => _large is not null || _paged is not null;

    public readonly bool IsPaged => _paged is not null;

    /// <summary>The number of elements not yet visited, including expired ones.</summary>
    public readonly int Remaining =>
        _left != NotComputed ? _left : DeclaredCount - 1 - _index - PageTree.PositionOf(_page!).Rank;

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

    /// <summary>Whether the single element that <see cref="PackedElements.Read"/> was given is a deadline.</summary>
    public bool IsDeadline { readonly get; private set; }

    private readonly bool IsLive => ExpiryMs == 0 || _wallMs == 0 || ExpiryMs > _wallMs;

    internal readonly (int NameStart, int NameLength, int ValueStart, int ValueLength) Ranges => (_nameStart, _nameLength, _valueStart, _valueLength);

    /// <summary>Whether the packed fields include expiry times, which may already have passed.</summary>
    public static bool HasExpiries(ReadOnlySpan<byte> packed) => !packed.IsEmpty && (packed[0] & 1) != 0;

    /// <summary>Whether a hash has field TTLs but is not indexed, so that it can only be stored in one piece.</summary>
    public static bool HasUnindexedExpiries(ReadOnlySpan<byte> packed) =>
        HasExpiries(packed) && !(HashHeader.TryRead(ref packed, out HashHeader header) && header.IsIndexed);

    /// <summary>Whether elements of this kind have unique names. Other elements are addressed only by rank.</summary>
    internal static bool HasUniqueNames(RowKind kind) =>
        !kind.IsPlainList() && kind is not (RowKind.Series or RowKind.Bloom);

    /// <summary>Whether a packed hash has any unexpired field. The header of an indexed hash is enough.</summary>
    public static bool HasLiveField(ReadOnlySpan<byte> packed, long wallMs) =>
        HashHeader.Read(packed) is { IsIndexed: true } header
            ? !header.IsFullyExpired(wallMs)
            : new ElementReader(RowKind.Hash, packed, wallMs).MoveNext();

    /// <summary>Counts the remaining unexpired elements.</summary>
    public readonly int Count()
    {
        if (!_mayHaveExpired)
            return Remaining;
        if (((ElementContent?)_large ?? _paged) is { } content && Remaining == DeclaredCount)
            return DeclaredCount - (content.RankAfterDeadline(_wallMs) - DeclaredCount);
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
            int rank = DeclaredCount - Remaining + Math.Min(count, Remaining);
            bool hasAll = count <= Remaining;
            GoTo(rank < DeclaredCount ? _large.At(rank) : default, rank);
            return hasAll;
        }
        while (count > 0 && MoveNext())
            count--;
        return count <= 0;
    }

    /// <summary>Whether the element that follows a number of others in a large collection is unexpired.</summary>
    public readonly bool IsLiveAt(int skipped)
    {
        ElementReader element = this;
        element.Skip(skipped);
        element.ReadNext();
        return element.IsLive;
    }

    public bool MoveNext()
    {
        if (_left == NotComputed)
            _left = Remaining;
        while (_left > 0)
        {
            ReadNext();
            if (IsLive)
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
        bool exists = _paged!.TryFind(name, out FoundElement found) && found.Rank >= DeclaredCount - _left;
        LeaveLeaf(exists ? DeclaredCount - found.Rank : 0);
        if (!exists)
            return false;
        _packed = found.Packed;
        ReadNext();
        return IsLive;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void ReadNext()
    {
        _left--;
        if (_next == _packed.Length && (_page is not null || _paged is not null))
            NextPage();
        Start = _next;
        if (_kind == RowKind.SortedSet)
            Score = ReadScore();
        (_nameStart, _nameLength) = ReadBytes();
        if (_kind == RowKind.Hash)
        {
            ExpiryMs = !_hasUnindexedExpiries && PackedElement.IsMarkAt(_packed, _next) ? ReadMarkedExpiry() : 0;
            (_valueStart, _valueLength) = IsDeadline ? default : ReadBytes();
        }
        if (_hasUnindexedExpiries)
            ExpiryMs = (long)ReadNumber();
    }

    private long ReadMarkedExpiry()
    {
        if (_packed.Length - _next < PackedElement.MarkedExpiryBytes)
            throw Malformed();
        IsDeadline = _packed[_next] == PackedElement.DeadlineMark;
        _next += PackedElement.MarkedExpiryBytes;
        long expiryMs = BinaryPrimitives.ReadInt64LittleEndian(_packed[(_next - sizeof(long))..]);
        return expiryMs > 0 ? expiryMs : throw Malformed();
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
            && (_left == DeclaredCount || location.Rank >= DeclaredCount - Remaining);
        GoTo(exists ? location : default, exists ? DeclaredCount - 1 : DeclaredCount);
        if (!exists)
            return false;
        ReadNext();
        (_left, _index) = (NotComputed, location.Index);
        return IsLive;
    }

    private void NextPage()
    {
        _next = 0;
        if (_paged is not null)
        {
            _packed = _paged.FromRank(DeclaredCount - 1 - _left);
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
        _left = DeclaredCount - rank;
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
