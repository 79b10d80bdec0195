using System.Buffers;
using System.Runtime.CompilerServices;
using Torc.Core.Cells.Large;

namespace Torc.Core.Cells;

/// <summary>
/// A mutable view of one collection while a command modifies it. The table indexes the unexpired packed elements (see
/// <see cref="ElementReader"/>), and repacks them at the end. Runs of unchanged elements are copied in bulk, so a small
/// change costs little more than one scan.
/// </summary>
/// <remarks>
/// Elements are addressed by their slot in the table. Slots are stable until the next <see cref="Insert"/>, because a
/// removed element keeps its slot and is only marked as not live.
/// For a <see cref="LargeRow"/>, the table holds only the added elements and those that <see cref="Find"/> and
/// <see cref="At"/> have loaded, and the result is an edit of the row instead of a new value.
/// </remarks>
public ref struct ElementTable
{
    private const int IndexedFrom = 64;
    private const int SearchesBeforeIndex = 4;
    private const int None = -1, Many = -2;

    private readonly ReadOnlySpan<byte> _old;
    private readonly RowKind _kind;
    private readonly ElementBuffers _buffers;
    private readonly bool _hadDeadlines;
    private int _moved; // the only slot of a sorted set that may be out of order, or None or Many
    private int _searches;
    private int[]? _index; // a hash table by name; each entry is slot + 1, or 0 if empty
    private readonly LargeRow? _large;

    /// <param name="kind">The type of the collection.</param>
    /// <param name="packed">The packed value, which is empty for a new collection.</param>
    /// <param name="wallMs">The current time. Expired fields are dropped.</param>
    public ElementTable(RowKind kind, ReadOnlySpan<byte> packed, long wallMs)
    {
        _old = packed;
        _kind = kind;
        _hadDeadlines = kind == RowKind.Hash && ElementReader.HasDeadlines(packed);
        _moved = None;
        _buffers = FreeList<ElementBuffers>.Rent();
        var elements = new ElementReader(kind, packed, wallMs);
        _buffers.Reserve(elements.Left + 1);
        Element[] items = _buffers.Elements;
        while (elements.MoveNext())
        {
            (int nameStart, int nameLength, int valueStart, int valueLength) = elements.Places;
            items[Places++] = new Element
            {
                Start = elements.Start,
                End = elements.End,
                NameStart = nameStart,
                NameLength = nameLength,
                ValueStart = valueStart,
                ValueLength = valueLength,
                Score = elements.Score,
                DeadlineMs = elements.DeadlineMs,
            };
        }
        Count = Places;
    }

    /// <summary>Opens a large row, whose elements are loaded into the table on demand.</summary>
    public ElementTable(LargeRow large)
    {
        _large = large;
        _kind = large.Elements.Kind;
        _moved = None;
        _buffers = FreeList<ElementBuffers>.Rent();
        Count = large.Count;
    }

    /// <summary>Whether the table edits a large row, and therefore holds only some of the elements.</summary>
    public readonly bool IsPartial => _large is not null;

    public readonly bool IsPaged => _large?.Paged is not null;

    /// <summary>The number of used slots, including those of removed elements.</summary>
    public int Places { readonly get; private set; }

    /// <summary>The number of live elements in the collection.</summary>
    public int Count { readonly get; private set; }

    public readonly bool IsLive(int place) => _buffers.Elements[place].NameLength >= 0;

    public readonly ReadOnlySpan<byte> Name(int place) => Bytes(_buffers.Elements[place].NameStart, _buffers.Elements[place].NameLength);

    public readonly ReadOnlySpan<byte> Value(int place) => Bytes(_buffers.Elements[place].ValueStart, _buffers.Elements[place].ValueLength);

    public readonly double Score(int place) => _buffers.Elements[place].Score;

    public readonly long DeadlineMs(int place) => _buffers.Elements[place].DeadlineMs;

    /// <summary>Returns the slot of the live element with a name, or -1 if there is none.</summary>
    public int Find(scoped ReadOnlySpan<byte> name)
    {
        if (_index is null && Places >= IndexedFrom && ++_searches > SearchesBeforeIndex)
            MakeIndex();
        int found = _index is not null ? FindIndexed(name) : FindAmongAll(name);
        return found < 0 && _large is not null && _large.Elements.TryFind(name, out FoundElement large) ? Take(large) : found;
    }

    /// <summary>
    /// Returns the slot of the element that had this rank when the table was opened. For a large row, returns -1 if the
    /// element has been removed.
    /// </summary>
    public int At(int rank) => _large is null ? rank : Take(_large.Elements.Find(rank));

    /// <summary>
    /// Appends an element. Its name must be unique, except in a list. A sorted set is sorted later, when it is packed.
    /// </summary>
    public void Add(
        scoped ReadOnlySpan<byte> name, scoped ReadOnlySpan<byte> value = default, double score = 0, long deadlineMs = 0) =>
        Put(Places, name, value, score, deadlineMs);

    /// <summary>
    /// Inserts a list element before a slot. For a large list, pass a rank as of the time the table was opened.
    /// </summary>
    public void Insert(int place, scoped ReadOnlySpan<byte> name)
    {
        Put(_large is null ? place : Places, name, default, 0, 0);
        if (_large is not null)
            _buffers.Elements[Places - 1].OldPlace = _large.Elements.Length - _large.Elements.OffsetOf(place);
    }

    private void Put(int place, scoped ReadOnlySpan<byte> name, scoped ReadOnlySpan<byte> value, double score, long deadlineMs)
    {
        _buffers.Reserve(Places + 1);
        Element[] elements = _buffers.Elements;
        if (place < Places)
        {
            Array.Copy(elements, place, elements, place + 1, Places - place);
            _index = null;
        }
        elements[place] = new Element
        {
            NameStart = Keep(name),
            NameLength = name.Length,
            ValueStart = Keep(value),
            ValueLength = value.Length,
            Score = score + 0.0, // turns -0 into 0
            DeadlineMs = deadlineMs
        };
        Places++;
        Count++;
        Move(place);
        if (_index is not null && Places * 2 <= _index.Length)
            Enter(place);
        else
            _index = null;
    }

    public void Remove(int place)
    {
        Check.That(IsLive(place));
        if (_large is not null && _buffers.Elements[place].OldLength > 0)
            _buffers.Removed.Add(_buffers.Elements[place].OldPlace);
        _buffers.Elements[place].NameLength = -1;
        Count--;
    }

    public readonly void SetValue(int place, scoped ReadOnlySpan<byte> value)
    {
        ref Element element = ref Changed(place);
        element.ValueStart = Keep(value);
        element.ValueLength = value.Length;
    }

    /// <summary>Replaces the content of a list element.</summary>
    public readonly void SetName(int place, scoped ReadOnlySpan<byte> name)
    {
        ref Element element = ref Changed(place);
        element.NameStart = Keep(name);
        element.NameLength = name.Length;
    }

    public readonly void SetDeadline(int place, long deadlineMs) => Changed(place).DeadlineMs = deadlineMs;

    public void SetScore(int place, double score)
    {
        Changed(place).Score = score + 0.0;
        Move(place);
    }

    /// <summary>Packs the live elements.</summary>
    public void Pack(ByteWriter to)
    {
        Check.That(_large is null);
        if (_kind == RowKind.SortedSet && _moved != None)
            Sort();
        bool hasDeadlines = false;
        for (int place = 0; _kind == RowKind.Hash && place < Places && !hasDeadlines; place++)
            hasDeadlines = IsLive(place) && _buffers.Elements[place].DeadlineMs != 0;
        ElementWriter.Header(to, Count, hasDeadlines);
        int from = 0, end = 0; // the current run of unchanged bytes
        for (int place = 0; place < Places; place++)
        {
            ref readonly Element element = ref _buffers.Elements[place];
            if (element.NameLength < 0)
                continue;
            bool isKept = element.End > 0 && hasDeadlines == _hadDeadlines;
            if (isKept && element.Start == end)
            {
                end = element.End;
                continue;
            }
            to.Write(_old[from..end]);
            (from, end) = isKept ? (element.Start, element.End) : (0, 0);
            if (!isKept)
                Write(to, element, hasDeadlines);
        }
        to.Write(_old[from..end]);
    }

    /// <summary>Returns the changes as an edit of the large row.</summary>
    /// <param name="version">The version of the write.</param>
    /// <param name="deadlineMs">The key's expiry time, or 0 for none.</param>
    public readonly LargeEdit PackEdit(Version version, long deadlineMs)
    {
        LargeEdit edit = _large!.Edit;
        edit.Begin();
        ByteWriter packed = _buffers.Packed;
        List<Splice> splices = _buffers.Splices;
        for (int place = 0; place < Places; place++)
        {
            ref readonly Element element = ref _buffers.Elements[place];
            bool isNew = element.OldLength == 0, isKept = element.End > 0;
            if ((isNew && element.NameLength < 0) || (isKept && element.NameLength >= 0))
                continue;
            int start = packed.Length;
            if (element.NameLength >= 0)
                Write(packed, element, hasDeadlines: false);
            int length = packed.Length - start;
            if (length > 0 && (_kind == RowKind.SortedSet || (isNew && _large.Elements.IsOrderedByName)))
            {
                splices.Add(new Splice(_large.Elements.Before(element.Score, Name(place)).Offset, 0, start, length));
                length = 0;
            }
            else if (isNew)
            {
                splices.Add(new Splice(_large.Elements.Length - element.OldPlace, 0, start, length));
            }
            if (!isNew)
                splices.Add(new Splice(_large.Elements.OffsetOfPlace(element.OldPlace), element.OldLength, start, length));
        }
        Splice.Replace(edit, _large.Elements, splices, packed.Written);
        edit.End(version, deadlineMs, Count);
        return edit;
    }

    /// <summary>Refuses a command on a paged collection if the additional slots would take too much memory.</summary>
    public readonly void CheckRoomFor(int places) =>
        _large?.Elements.CheckMemory((((long)Places + places) * Unsafe.SizeOf<Element>()) + _buffers.Added.Length);

    /// <summary>Returns the buffers to the pool.</summary>
    public void Dispose()
    {
        _buffers.Clear();
        FreeList<ElementBuffers>.Return(_buffers);
    }

    private readonly int FindAmongAll(scoped ReadOnlySpan<byte> name)
    {
        Element[] elements = _buffers.Elements;
        for (int place = 0; place < Places; place++)
        {
            if (elements[place].NameLength == name.Length && Bytes(elements[place].NameStart, name.Length).SequenceEqual(name))
                return place;
        }
        return -1;
    }

    /// <summary>Copies an element of a large row into a new slot. Returns -1 if the element has been removed.</summary>
    private int Take(scoped in FoundElement found)
    {
        CheckRoomFor(places: 1);
        ReadOnlySpan<byte> packed = found.Packed;
        var one = new ElementReader(_kind, packed);
        one.MoveNext();
        _buffers.Reserve(Places + 1);
        ref Element element = ref _buffers.Elements[Places];
        element = new Element
        {
            End = int.MaxValue, // any positive value means unchanged
            OldPlace = found.Place,
            OldLength = packed.Length,
            NameStart = Keep(one.Name),
            NameLength = one.Name.Length,
            ValueStart = Keep(one.Value),
            ValueLength = one.Value.Length,
            Score = one.Score,
        };
        if (_buffers.Removed.Count > 0 && _buffers.Removed.Contains(element.OldPlace))
            return -1;
        if (_index is not null && (Places + 1) * 2 <= _index.Length)
            Enter(Places);
        else
            _index = null;
        return Places++;
    }

    private readonly void Write(ByteWriter to, in Element element, bool hasDeadlines)
    {
        ReadOnlySpan<byte> name = Bytes(element.NameStart, element.NameLength);
        if (_kind == RowKind.SortedSet)
            ElementWriter.Scored(to, element.Score, name);
        else
            ElementWriter.Bytes(to, name);
        if (_kind == RowKind.Hash)
            ElementWriter.Bytes(to, Bytes(element.ValueStart, element.ValueLength));
        if (hasDeadlines)
            ElementWriter.Deadline(to, element.DeadlineMs);
    }

    private readonly ref Element Changed(int place)
    {
        ref Element element = ref _buffers.Elements[place];
        element.End = 0;
        return ref element;
    }

    /// <summary>
    /// Copies bytes to the buffer of added data. Returns the complement of their offset, which is negative to
    /// distinguish it from an offset into the original value.
    /// </summary>
    private readonly int Keep(scoped ReadOnlySpan<byte> bytes)
    {
        int start = _buffers.Added.Length;
        _buffers.Added.Write(bytes);
        return ~start;
    }

    private readonly ReadOnlySpan<byte> Bytes(int start, int length) =>
        length <= 0 ? default : start >= 0 ? _old.Slice(start, length) : _buffers.Added.Written.Slice(~start, length);

    private void MakeIndex()
    {
        _index = _buffers.IndexFor(Places * 4);
        for (int place = 0; place < Places; place++)
        {
            if (IsLive(place))
                Enter(place);
        }
    }

    private readonly void Enter(int place)
    {
        int mask = _index!.Length - 1;
        int at = (int)StableHash.Hash64(Name(place)) & mask;
        while (_index[at] != 0)
            at = (at + 1) & mask;
        _index[at] = place + 1;
    }

    private readonly int FindIndexed(scoped ReadOnlySpan<byte> name)
    {
        int mask = _index!.Length - 1;
        for (int at = (int)StableHash.Hash64(name) & mask; _index[at] != 0; at = (at + 1) & mask)
        {
            int place = _index[at] - 1;
            if (_buffers.Elements[place].NameLength == name.Length && Name(place).SequenceEqual(name))
                return place;
        }
        return -1;
    }

    private void Move(int place) => _moved = _moved == None ? place : Many;

    /// <summary>
    /// A natural merge sort. It is fast here because the old elements nearly always form one sorted run, followed by
    /// the new elements.
    /// </summary>
    private void Sort()
    {
        if (_moved >= 0 && Count == Places)
        {
            Settle(_moved);
            return;
        }
        TakeOutRemoved();
        Element[] elements = _buffers.Elements, other = ArrayPool<Element>.Shared.Rent(Math.Max(Places, 1));
        Element[] rented = other;
        int runs;
        do
        {
            runs = 0;
            for (int start = 0; start < Places; runs++)
            {
                int middle = RunEnd(elements, start), end = RunEnd(elements, middle);
                Merge(elements, start, middle, end, other);
                start = end;
            }
            (elements, other) = (other, elements);
        }
        while (runs > 1);
        if (elements != _buffers.Elements)
            Array.Copy(elements, _buffers.Elements, Places);
        ArrayPool<Element>.Shared.Return(rented);
        _moved = None;
        _index = null;
    }

    /// <summary>Moves one element to its sorted position. All other elements must be in order.</summary>
    private void Settle(int place)
    {
        Element[] elements = _buffers.Elements;
        Element moved = elements[place];
        bool isBack = place > 0 && Compare(moved, elements[place - 1]) < 0;
        int low = isBack ? 0 : place + 1, high = isBack ? place : Places;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (Compare(elements[middle], moved) < 0)
                low = middle + 1;
            else
                high = middle;
        }
        int to = isBack ? low : low - 1;
        if (isBack)
            Array.Copy(elements, to, elements, to + 1, place - to);
        else
            Array.Copy(elements, place + 1, elements, place, to - place);
        elements[to] = moved;
        _moved = None;
        _index = null;
    }

    private void TakeOutRemoved()
    {
        int kept = 0;
        for (int place = 0; place < Places; place++)
        {
            if (IsLive(place))
                _buffers.Elements[kept++] = _buffers.Elements[place];
        }
        Places = kept;
    }

    private readonly int RunEnd(Element[] elements, int start)
    {
        int end = Math.Min(start + 1, Places);
        while (end < Places && Compare(elements[end - 1], elements[end]) <= 0)
            end++;
        return end;
    }

    private readonly void Merge(Element[] from, int start, int middle, int end, Element[] to)
    {
        int left = start, right = middle;
        for (int at = start; at < end; at++)
            to[at] = right == end || (left < middle && Compare(from[left], from[right]) <= 0) ? from[left++] : from[right++];
    }

    private readonly int Compare(in Element left, in Element right)
    {
        int order = left.Score.CompareTo(right.Score);
        return order != 0 ? order : Bytes(left.NameStart, left.NameLength).SequenceCompareTo(Bytes(right.NameStart, right.NameLength));
    }
}
