using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;
using Torc.Core.Rows.Large;

namespace Torc.Core.Rows;

/// <summary>
/// A mutable view of one collection while a command modifies it. The table indexes the unexpired packed elements (see
/// <see cref="ElementReader"/>), and repacks them at the end. Runs of unchanged elements are copied in bulk, so a small
/// change costs little more than one scan.
/// </summary>
/// <remarks>
/// Elements are addressed by their slot in the table. Slots are stable until the next <see cref="Insert"/>, because a
/// removed element keeps its slot and is only marked as not live.
/// For a <see cref="LargeRow"/>, the table holds only the added elements and those that <see cref="Find"/> and
/// <see cref="SlotOfRank"/> have loaded, and the result is an edit of the row instead of a new value. That edit also
/// removes the expired fields that have been looked up, and keeps the deadlines of a hash up to date.
/// </remarks>
public ref struct ElementTable
{
    private const int IndexedSlotsMin = 64;
    private const int SearchesBeforeIndex = 4;
    private const int None = -1, Many = -2;

    /// <summary>Bounds the fields that are loaded by their deadlines, so that a feed entry can list them.</summary>
    private const int ExpiringBytes = 32 << 10;

    /// <summary>
    /// A longer value of a paged hash is not copied, but read again if it is needed. Most commands only replace or
    /// remove it.
    /// </summary>
    private const int CopiedValueBytesMax = 64;

    /// <summary>The start of such a value.</summary>
    private const int NotCopied = int.MaxValue;

    private readonly ReadOnlySpan<byte> _old;
    private readonly RowKind _kind;
    private readonly ElementBuffers _buffers;
    private readonly bool _hadUnindexedExpiries;
    private readonly HashHeader _header;
    private readonly long _clockMs; // the fields of a large hash count as expired up to this time
    private int _removedExpired;
    private long _uncopiedBytes;
    private int _moved; // the only slot of a sorted set that may be out of order, or None or Many
    private int _searches;
    private int[]? _index; // a hash table by name; each entry is slot + 1, or 0 if empty
    private readonly LargeRow? _large; // set if the collection is too large to repack on every write

    /// <param name="kind">The type of the collection.</param>
    /// <param name="packed">The packed value, which is empty for a new collection.</param>
    /// <param name="wallMs">The current time. Expired fields are dropped.</param>
    public ElementTable(RowKind kind, ReadOnlySpan<byte> packed, long wallMs)
    {
        _old = packed;
        _kind = kind;
        _header = kind == RowKind.Hash ? HashHeader.Read(packed) : default;
        _hadUnindexedExpiries = kind == RowKind.Hash && ElementReader.HasUnindexedExpiries(packed);
        _moved = None;
        _buffers = FreeList<ElementBuffers>.Rent();
        var elements = new ElementReader(kind, packed, wallMs);
        _buffers.Reserve(elements.Remaining + 1);
        Element[] items = _buffers.Elements;
        while (elements.MoveNext())
        {
            (int nameStart, int nameLength, int valueStart, int valueLength) = elements.Ranges;
            items[SlotCount++] = new Element
            {
                Start = elements.Start,
                End = elements.NextOffset,
                NameStart = nameStart,
                NameLength = nameLength,
                ValueStart = valueStart,
                ValueLength = valueLength,
                Score = elements.Score,
                ExpiryMs = elements.ExpiryMs,
            };
        }
        Count = SlotCount;
    }

    /// <summary>Opens a large row, whose elements are loaded into the table on demand.</summary>
    /// <param name="large">The row.</param>
    /// <param name="wallMs">The current time. Expired fields count as missing.</param>
    public ElementTable(LargeRow large, long wallMs)
    {
        _large = large;
        _kind = large.Elements.Kind;
        _header = _kind == RowKind.Hash ? HashHeader.Read(large.Header) : default;
        _clockMs = _header.ClockAt(wallMs);
        if (_header.HasExpiredFields(wallMs))
            ExpiredCount = large.Elements.RankAfterDeadline(_clockMs) - _header.Fields;
        _moved = None;
        _buffers = FreeList<ElementBuffers>.Rent();
        Count = large.Count - _header.Deadlines - ExpiredCount;
    }

    /// <summary>Whether the table edits a large row, and therefore holds only some of the elements.</summary>
    public readonly bool IsPartial => _large is not null;

    /// <summary>Whether the collection is stored on disk and loaded on demand.</summary>
    public readonly bool IsPaged => _large?.Paged is not null;

    /// <summary>The number of used slots, including those of removed elements.</summary>
    public int SlotCount { readonly get; private set; }

    /// <summary>The number of live elements in the collection.</summary>
    public int Count { readonly get; private set; }

    /// <summary>The number of expired fields that a large hash still stores. They have ranks, like live ones.</summary>
    public int ExpiredCount { readonly get; private set; }

    public readonly bool IsLive(int slot) => _buffers.Elements[slot].NameLength >= 0;

    public readonly ReadOnlySpan<byte> Name(int slot) => Bytes(_buffers.Elements[slot].NameStart, _buffers.Elements[slot].NameLength);

    public readonly ReadOnlySpan<byte> Value(int slot) => ValueOf(_buffers.Elements[slot]);

    public readonly double Score(int slot) => _buffers.Elements[slot].Score;

    public readonly long ExpiryMs(int slot) => _buffers.Elements[slot].ExpiryMs;

    /// <summary>Returns the slot of the live element with a name, or -1 if there is none.</summary>
    public int Find(scoped ReadOnlySpan<byte> name)
    {
        if (_index is null && SlotCount >= IndexedSlotsMin && ++_searches > SearchesBeforeIndex)
            MakeIndex();
        int found = _index is not null ? FindIndexed(name) : FindByScan(name);
        if (found >= 0 || _large is null || !_large.Elements.TryFind(name, out FoundElement large))
            return found;
        int slot = Load(large);
        if (slot < 0 || ExpiryMs(slot) == 0)
            return slot;
        _buffers.Deadlines.Remove(name, ExpiryMs(slot)); // PackEdit adds it again if the field keeps its TTL
        if (ExpiryMs(slot) > _clockMs)
            return slot;
        Remove(slot);
        Count++; // it was not counted
        ExpiredCount--;
        _removedExpired++;
        return -1;
    }

    /// <summary>Removes a large hash's oldest expired fields, as far as <see cref="LoadExpiring"/> gets.</summary>
    public void RemoveExpired(int countMax)
    {
        if (ExpiredCount > 0)
            LoadExpiring(afterMs: 0, _clockMs, countMax);
    }

    /// <summary>
    /// Calls <see cref="Find"/> for the first fields of a large hash whose expiry times are in a range. It stops early
    /// if they are long, or would change too many pages on disk.
    /// </summary>
    public void LoadExpiring(long afterMs, long upToMs, int countMax)
    {
        ElementContent content = _large!.Elements;
        int rank = afterMs < _header.EarliestMs ? _header.Fields : content.RankAfterDeadline(afterMs);
        int end = content.RankAfterDeadline(upToMs);
        long bytesMax = (2 * (_buffers.Added.Length + _uncopiedBytes)) + ExpiringBytes;
        int left = Math.Min(countMax, _large.Paged?.OptionalChangesMax ?? int.MaxValue);
        for (; rank < end && left > 0 && _buffers.Added.Length + _uncopiedBytes < bytesMax; left--)
            Find(content.DeadlineAt(rank++).Name);
    }

    /// <summary>
    /// Returns the slot of the element that had this rank when the table was opened. For a large row, returns -1 if the
    /// element has been removed.
    /// </summary>
    public int SlotOfRank(int rank) => _large is null ? rank : Load(_large.Elements.Find(rank));

    /// <summary>
    /// Appends an element. Its name must be unique, except in a list. A sorted set is sorted later, when it is packed.
    /// </summary>
    public void Add(
        scoped ReadOnlySpan<byte> name, scoped ReadOnlySpan<byte> value = default, double score = 0, long expiryMs = 0) =>
        Put(SlotCount, name, value, score, expiryMs);

    /// <summary>
    /// Inserts a list element before a slot. For a large list, pass a rank as of the time the table was opened.
    /// </summary>
    public void Insert(int slot, scoped ReadOnlySpan<byte> name)
    {
        Put(_large is null ? slot : SlotCount, name, default, 0, 0);
        // For a new element, OldLocation holds the number of content bytes after its insertion point.
        if (_large is not null)
            _buffers.Elements[SlotCount - 1].OldLocation = _large.Elements.Length - _large.Elements.OffsetOf(slot);
    }

    private void Put(int slot, scoped ReadOnlySpan<byte> name, scoped ReadOnlySpan<byte> value, double score, long expiryMs)
    {
        _buffers.Reserve(SlotCount + 1);
        Element[] elements = _buffers.Elements;
        if (slot < SlotCount)
        {
            Array.Copy(elements, slot, elements, slot + 1, SlotCount - slot);
            _index = null;
        }
        elements[slot] = new Element
        {
            NameStart = StoreBytes(name),
            NameLength = name.Length,
            ValueStart = StoreBytes(value),
            ValueLength = value.Length,
            Score = score + 0.0, // turns -0 into 0
            ExpiryMs = expiryMs
        };
        SlotCount++;
        Count++;
        MarkMoved(slot);
        if (_index is not null && SlotCount * 2 <= _index.Length)
            AddToIndex(slot);
        else
            _index = null;
    }

    public void Remove(int slot)
    {
        Check.That(IsLive(slot));
        if (_large is not null && _buffers.Elements[slot].OldLength > 0)
            _buffers.Removed.Add(_buffers.Elements[slot].OldLocation);
        _buffers.Elements[slot].NameLength = -1;
        Count--;
    }

    public readonly void SetValue(int slot, scoped ReadOnlySpan<byte> value)
    {
        ref Element element = ref MarkChanged(slot);
        element.ValueStart = StoreBytes(value);
        element.ValueLength = value.Length;
    }

    /// <summary>Replaces the content of a list element.</summary>
    public readonly void SetName(int slot, scoped ReadOnlySpan<byte> name)
    {
        ref Element element = ref MarkChanged(slot);
        element.NameStart = StoreBytes(name);
        element.NameLength = name.Length;
    }

    public readonly void SetExpiry(int slot, long expiryMs) => MarkChanged(slot).ExpiryMs = expiryMs;

    public void SetScore(int slot, double score)
    {
        MarkChanged(slot).Score = score + 0.0;
        MarkMoved(slot);
    }

    /// <summary>The approximate size of a hash if it is packed with deadlines, or 0 if no field has a TTL.</summary>
    public readonly long IndexedBytes()
    {
        long fieldBytes = 0, deadlineBytes = 0;
        foreach (ref readonly Element field in _buffers.Elements.AsSpan(0, _kind == RowKind.Hash ? SlotCount : 0))
        {
            if (field.NameLength < 0)
                continue;
            int nameBytes = field.NameLength + LengthBytes(field.NameLength);
            fieldBytes += nameBytes + field.ValueLength + LengthBytes(field.ValueLength);
            deadlineBytes += field.ExpiryMs == 0 ? 0 : nameBytes + (2 * PackedElement.MarkedExpiryBytes);
        }
        return deadlineBytes == 0 ? 0 : fieldBytes + deadlineBytes;

        static int LengthBytes(int length) => 1 + (BitOperations.Log2((uint)length) / 7);
    }

    /// <summary>Packs the live elements. A hash stays indexed (<see cref="HashHeader"/>) if it was.</summary>
    public void Pack(ByteWriter to) => Pack(to, _header.IsIndexed);

    /// <summary>Packs the live elements, and chooses the layout of any field TTLs.</summary>
    public void Pack(ByteWriter to, bool isIndexed)
    {
        Check.That(_large is null);
        if (_kind == RowKind.SortedSet && _moved != None)
            Sort();
        bool hasExpiries = false;
        for (int slot = 0; _kind == RowKind.Hash && !isIndexed && slot < SlotCount && !hasExpiries; slot++)
            hasExpiries = IsLive(slot) && _buffers.Elements[slot].ExpiryMs != 0;
        if (isIndexed)
        {
            CollectDeadlines();
            to.Write(_buffers.Deadlines.Sort(Count).Encode(isOrderedByName: false));
        }
        else
        {
            ElementWriter.WriteHeader(to, Count, hasExpiries);
        }
        int from = 0, end = 0; // the current run of unchanged bytes
        for (int slot = 0; slot < SlotCount; slot++)
        {
            ref readonly Element element = ref _buffers.Elements[slot];
            if (element.NameLength < 0)
                continue;
            bool isKept = element.End > 0 && hasExpiries == _hadUnindexedExpiries;
            if (isKept && element.Start == end)
            {
                end = element.End;
                continue;
            }
            to.Write(_old[from..end]);
            (from, end) = isKept ? (element.Start, element.End) : (0, 0);
            if (!isKept)
                Write(to, element, hasExpiries);
        }
        to.Write(_old[from..end]);
        if (isIndexed)
            _buffers.Deadlines.WriteTo(to);
    }

    /// <summary>Returns the changes as an edit of the large row.</summary>
    /// <param name="version">The version of the write.</param>
    /// <param name="expiryMs">The key's expiry time, or 0 for none.</param>
    public readonly LargeEdit PackEdit(Version version, long expiryMs)
    {
        LargeEdit edit = _large!.Edit;
        edit.Begin();
        ByteWriter packed = _buffers.Packed;
        List<Splice> splices = _buffers.Splices;
        for (int slot = 0; slot < SlotCount; slot++)
        {
            ref readonly Element element = ref _buffers.Elements[slot];
            bool isNew = element.OldLength == 0, isKept = element.End > 0;
            if ((isNew && element.NameLength < 0) || (isKept && element.NameLength >= 0))
                continue;
            int start = packed.Length;
            if (element.NameLength >= 0)
                Write(packed, element, hasExpiries: false);
            int length = packed.Length - start;
            if (length > 0 && (_kind == RowKind.SortedSet || (isNew && _large.Elements.IsOrderedByName)))
            {
                long offset = SlotCount >= IndexedSlotsMin
                    ? _large.Elements.BulkInsertionOffset(element.Score, Name(slot))
                    : _large.Elements.InsertionPoint(element.Score, Name(slot)).Offset;
                splices.Add(new Splice(offset, 0, start, length));
                length = 0;
            }
            else if (isNew)
            {
                long end = _large.Elements.OffsetOf(_large.Count - _header.Deadlines);
                splices.Add(new Splice(end - element.OldLocation, 0, start, length));
            }
            if (!isNew)
                splices.Add(new Splice(_large.Elements.OffsetOfLocation(element.OldLocation), element.OldLength, start, length));
        }
        Splice.AddToEdit(edit, _large.Elements, splices, packed);
        if (_kind == RowKind.Hash)
            CollectDeadlines();
        if (_header.IsIndexed || !_buffers.Deadlines.IsEmpty)
            EndWithDeadlines(edit, version, expiryMs);
        else
            edit.End(version, expiryMs, Count);
        return edit;
    }

    /// <summary>Refuses a command on a paged collection if the additional slots would take too much memory.</summary>
    public readonly void CheckRoomFor(int slots) =>
        _large?.Elements.CheckMemory((((long)SlotCount + slots) * Unsafe.SizeOf<Element>()) + _buffers.Added.Length);

    /// <summary>Returns the buffers to the pool.</summary>
    public void Dispose()
    {
        _buffers.Clear();
        FreeList<ElementBuffers>.Return(_buffers);
    }

    private readonly void CollectDeadlines()
    {
        for (int slot = 0; slot < SlotCount; slot++)
        {
            if (IsLive(slot) && ExpiryMs(slot) != 0)
                _buffers.Deadlines.Add(Name(slot), ExpiryMs(slot));
        }
    }

    private readonly void EndWithDeadlines(LargeEdit edit, Version version, long expiryMs)
    {
        HashHeader header = _buffers.Deadlines.AddToEdit(edit, _header, fields: Count + ExpiredCount);
        if (ExpiredCount > 0)
            header = header with { ExpiredUpToMs = _clockMs };
        edit.End(version, expiryMs, header.Encode(_large!.IsOrderedByName));
        edit.Expired = (_removedExpired, _clockMs);
    }

    private readonly int FindByScan(scoped ReadOnlySpan<byte> name)
    {
        Element[] elements = _buffers.Elements;
        for (int slot = 0; slot < SlotCount; slot++)
        {
            if (elements[slot].NameLength == name.Length && Bytes(elements[slot].NameStart, name.Length).SequenceEqual(name))
                return slot;
        }
        return -1;
    }

    /// <summary>Copies an element of a large row into a new slot. Returns -1 if the element has been removed.</summary>
    private int Load(scoped in FoundElement found)
    {
        CheckRoomFor(slots: 1);
        ReadOnlySpan<byte> packed = found.Packed;
        var reader = new ElementReader(_kind, packed);
        reader.MoveNext();
        _buffers.Reserve(SlotCount + 1);
        bool copiesValue = reader.Value.Length <= CopiedValueBytesMax || !IsPaged;
        _uncopiedBytes += copiesValue ? 0 : reader.Value.Length;
        ref Element element = ref _buffers.Elements[SlotCount];
        element = new Element
        {
            End = int.MaxValue, // any positive value means unchanged
            OldLocation = found.Location,
            OldLength = packed.Length,
            NameStart = StoreBytes(reader.Name),
            NameLength = reader.Name.Length,
            ValueStart = copiesValue ? StoreBytes(reader.Value) : NotCopied,
            ValueLength = reader.Value.Length,
            Score = reader.Score,
            ExpiryMs = reader.ExpiryMs,
        };
        if (_buffers.Removed.Count > 0 && _buffers.Removed.Contains(element.OldLocation))
            return -1;
        if (_index is not null && (SlotCount + 1) * 2 <= _index.Length)
            AddToIndex(SlotCount);
        else
            _index = null;
        return SlotCount++;
    }

    private readonly void Write(ByteWriter to, in Element element, bool hasExpiries)
    {
        ReadOnlySpan<byte> name = Bytes(element.NameStart, element.NameLength);
        if (element.ValueStart == NotCopied)
            _large!.Elements.CheckMemory((long)to.Length + element.ValueLength);
        if (_kind == RowKind.SortedSet)
            ElementWriter.WriteScoredMember(to, element.Score, name);
        else
            ElementWriter.WriteBytes(to, name);
        if (element.ExpiryMs != 0 && !hasExpiries)
            ElementWriter.WriteMarkedExpiry(to, PackedElement.FieldMark, element.ExpiryMs);
        if (_kind == RowKind.Hash)
            ElementWriter.WriteBytes(to, ValueOf(element));
        if (hasExpiries)
            ElementWriter.WriteExpiry(to, element.ExpiryMs);
    }

    /// <summary>In a paged hash, a location is an offset, and the value is the end of its element.</summary>
    private readonly ReadOnlySpan<byte> ValueOf(scoped in Element element) => element.ValueStart == NotCopied
        ? _large!.Elements.BytesFrom(element.OldLocation)[..element.OldLength][^element.ValueLength..]
        : Bytes(element.ValueStart, element.ValueLength);

    private readonly ref Element MarkChanged(int slot)
    {
        ref Element element = ref _buffers.Elements[slot];
        element.End = 0;
        return ref element;
    }

    /// <summary>
    /// Copies bytes to the buffer of added data. Returns the complement of their offset, which is negative to
    /// distinguish it from an offset into the original value.
    /// </summary>
    private readonly int StoreBytes(scoped ReadOnlySpan<byte> bytes)
    {
        int start = _buffers.Added.Length;
        _buffers.Added.Write(bytes);
        return ~start;
    }

    private readonly ReadOnlySpan<byte> Bytes(int start, int length) =>
        length <= 0 ? default : start >= 0 ? _old.Slice(start, length) : _buffers.Added.Written.Slice(~start, length);

    private void MakeIndex()
    {
        _index = _buffers.IndexFor(SlotCount * 4);
        for (int slot = 0; slot < SlotCount; slot++)
        {
            if (IsLive(slot))
                AddToIndex(slot);
        }
    }

    private readonly void AddToIndex(int slot)
    {
        int mask = _index!.Length - 1;
        int at = (int)StableHash.Hash64(Name(slot)) & mask;
        while (_index[at] != 0)
            at = (at + 1) & mask;
        _index[at] = slot + 1;
    }

    private readonly int FindIndexed(scoped ReadOnlySpan<byte> name)
    {
        int mask = _index!.Length - 1;
        for (int at = (int)StableHash.Hash64(name) & mask; _index[at] != 0; at = (at + 1) & mask)
        {
            int slot = _index[at] - 1;
            if (_buffers.Elements[slot].NameLength == name.Length && Name(slot).SequenceEqual(name))
                return slot;
        }
        return -1;
    }

    private void MarkMoved(int slot) => _moved = _moved == None ? slot : Many;

    /// <summary>
    /// A natural merge sort. It is fast here because the old elements nearly always form one sorted run, followed by
    /// the new elements.
    /// </summary>
    private void Sort()
    {
        if (_moved >= 0 && Count == SlotCount)
        {
            Reposition(_moved);
            return;
        }
        Compact();
        Element[] elements = _buffers.Elements, other = ArrayPool<Element>.Shared.Rent(Math.Max(SlotCount, 1));
        Element[] rented = other;
        int runs;
        do
        {
            runs = 0;
            for (int start = 0; start < SlotCount; runs++)
            {
                int middle = RunEnd(elements, start), end = RunEnd(elements, middle);
                Merge(elements, start, middle, end, other);
                start = end;
            }
            (elements, other) = (other, elements);
        }
        while (runs > 1);
        if (elements != _buffers.Elements)
            Array.Copy(elements, _buffers.Elements, SlotCount);
        ArrayPool<Element>.Shared.Return(rented);
        _moved = None;
        _index = null;
    }

    /// <summary>Moves one element to its sorted position. All other elements must be in order.</summary>
    private void Reposition(int slot)
    {
        Element[] elements = _buffers.Elements;
        Element moved = elements[slot];
        bool movesLeft = slot > 0 && Compare(moved, elements[slot - 1]) < 0;
        int low = movesLeft ? 0 : slot + 1, high = movesLeft ? slot : SlotCount;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (Compare(elements[middle], moved) < 0)
                low = middle + 1;
            else
                high = middle;
        }
        int to = movesLeft ? low : low - 1;
        if (movesLeft)
            Array.Copy(elements, to, elements, to + 1, slot - to);
        else
            Array.Copy(elements, slot + 1, elements, slot, to - slot);
        elements[to] = moved;
        _moved = None;
        _index = null;
    }

    private void Compact()
    {
        int kept = 0;
        for (int slot = 0; slot < SlotCount; slot++)
        {
            if (IsLive(slot))
                _buffers.Elements[kept++] = _buffers.Elements[slot];
        }
        SlotCount = kept;
    }

    private readonly int RunEnd(Element[] elements, int start)
    {
        int end = Math.Min(start + 1, SlotCount);
        while (end < SlotCount && Compare(elements[end - 1], elements[end]) <= 0)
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
