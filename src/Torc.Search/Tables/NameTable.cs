using System.Numerics;
using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Search.Tables;

/// <summary>
/// Maps byte strings (names), such as keys and terms, to small integer IDs. An ID is stable until its name is removed,
/// and is then reused.
/// The table uses extendible hashing (Fagin et al., 1979): the top bits of a hash select a segment, and a full segment
/// splits by itself, so no insert is slow. Segments use linear probing and store the hashes, so inserting a name costs
/// one cache miss.
/// </summary>
internal sealed class NameTable(ulong seed)
{
    private const int SegmentSlots = 1024;
    private const int SegmentNamesMax = SegmentSlots * 3 / 4;
    private const int BytesPerName = 24;

    /// <summary>
    /// The blob handle of each ID in use. The entry of a free ID is negative, and encodes the next ID in the free list.
    /// </summary>
    private readonly Column<long> _entries = new(-1);
    private readonly BlobHeap _texts = new();
    private Segment[] _segments = [];
    private int _depth;
    private int _free = -1;

    public int Count { get; private set; }

    /// <summary>An exclusive upper bound on all IDs that have been assigned.</summary>
    public int IdLimit { get; private set; }

    /// <summary>Incremented whenever a name is added or removed.</summary>
    public long ChangeCount { get; private set; }

    /// <summary>The number of removals so far. As long as it is unchanged, each ID refers to the same name.</summary>
    public long Removals => (ChangeCount - Count) / 2;

    public long Bytes => (long)Count * BytesPerName + _texts.Bytes;

    /// <summary>Returns the name with this ID, or an empty span if the ID is not in use.</summary>
    public ReadOnlySpan<byte> this[int number] => _texts[new Blob(Math.Max(_entries[number], 0))];

    public bool Has(int number) => _entries[number] >= 0;

    /// <summary>Returns the ID of a name, or -1 if it is absent.</summary>
    public int Find(ReadOnlySpan<byte> name)
    {
        uint hash = Hash(name);
        return Count == 0 ? -1 : SlotOf(SegmentOf(hash), name, hash).Number;
    }

    public int FindOrAdd(ReadOnlySpan<byte> name, out bool isNew)
    {
        if (_segments.Length == 0)
            _segments = [new Segment(0)];
        uint hash = Hash(name);
        Segment segment = SegmentOf(hash);
        ref Slot slot = ref SlotOf(segment, name, hash);
        isNew = slot.IsEmpty;
        if (!isNew)
            return slot.Number;
        int number = _free >= 0 ? _free : IdLimit++;
        _free = (int)(-2 - _entries[number]);
        _entries.RefAt(number) = _texts.Add(name).Value;
        slot = new Slot(hash, number + 1);
        Count++;
        ChangeCount++;
        if (++segment.Count > SegmentNamesMax)
            Split(segment, hash);
        return number;
    }

    public void Remove(int number)
    {
        Check.That(Has(number));
        uint hash = Hash(this[number]);
        Segment segment = SegmentOf(hash);
        Slot[] slots = segment.Slots;
        int hole = FirstSlot(hash);
        while (slots[hole].Number != number)
            hole = NextSlot(hole);

        // Shift displaced entries back into the hole, so that a probe does not stop before it reaches them.
        for (int at = NextSlot(hole); !slots[at].IsEmpty; at = NextSlot(at))
        {
            if (((at - FirstSlot(slots[at].Hash)) & (SegmentSlots - 1)) >= ((at - hole) & (SegmentSlots - 1)))
                (slots[hole], hole) = (slots[at], at);
        }
        slots[hole] = default;
        segment.Count--;
        _texts.Free(new Blob(_entries[number]));
        (_entries.RefAt(number), _free) = (-2L - _free, number);
        Count--;
        ChangeCount++;
    }

    public uint Hash(ReadOnlySpan<byte> name) => (uint)StableHash.Hash64(name, seed);

    /// <summary>
    /// The first of three prefetch stages for a lookup (slot, entry, text). The table must not be empty.
    /// </summary>
    public void PrefetchSlot(uint hash) => Paging.Prefetch(ref SegmentOf(hash).Slots[FirstSlot(hash)]);

    /// <summary>The second prefetch stage. Returns the ID of the first name with this hash, or -1.</summary>
    public int PrefetchEntry(uint hash)
    {
        Slot[] slots = SegmentOf(hash).Slots;
        int at = FirstSlot(hash);
        while (!slots[at].IsEmpty && slots[at].Hash != hash)
            at = NextSlot(at);
        _entries.Prefetch(slots[at].Number);
        return slots[at].Number;
    }

    public void PrefetchText(int number) => Paging.Prefetch(ref MemoryMarshal.GetReference(this[number]));

    private static int FirstSlot(uint hash) => (int)hash & (SegmentSlots - 1);

    private static int NextSlot(int at) => (at + 1) & (SegmentSlots - 1);

    private int IndexOf(uint hash) => (int)((ulong)hash >> (32 - _depth));

    private Segment SegmentOf(uint hash) => _segments[IndexOf(hash)];

    /// <summary>The name's slot, or the empty one where it would go.</summary>
    private ref Slot SlotOf(Segment segment, ReadOnlySpan<byte> name, uint hash)
    {
        for (int at = FirstSlot(hash); ; at = NextSlot(at))
        {
            ref Slot slot = ref segment.Slots[at];
            if (slot.IsEmpty || (slot.Hash == hash && name.SequenceEqual(this[slot.Number])))
                return ref slot;
        }
    }

    private void Split(Segment full, uint hash)
    {
        Check.That(full.Depth + BitOperations.Log2(SegmentSlots) < 32);
        if (full.Depth == _depth)
        {
            var doubled = new Segment[_segments.Length * 2];
            for (int index = 0; index < doubled.Length; index++)
                doubled[index] = _segments[index / 2];
            (_segments, _depth) = (doubled, _depth + 1);
        }
        int half = 1 << (_depth - full.Depth - 1);
        _segments.AsSpan((IndexOf(hash) & -(2 * half)) + half, half).Fill(new Segment(++full.Depth));
        Span<Slot> moving = stackalloc Slot[SegmentSlots];
        full.Slots.CopyTo(moving);
        Array.Clear(full.Slots);
        full.Count = 0;
        foreach (Slot slot in moving)
        {
            if (slot.IsEmpty)
                continue;
            Segment segment = SegmentOf(slot.Hash);
            int at = FirstSlot(slot.Hash);
            while (!segment.Slots[at].IsEmpty)
                at = NextSlot(at);
            segment.Slots[at] = slot;
            segment.Count++;
        }
    }

    private readonly record struct Slot(uint Hash, int NumberPlusOne)
    {
        public bool IsEmpty => NumberPlusOne == 0;

        public int Number => NumberPlusOne - 1;
    }

    private sealed class Segment(int depth)
    {
        public Slot[] Slots { get; } = new Slot[SegmentSlots];

        /// <summary>The number of leading hash bits that all names in the segment share.</summary>
        public int Depth { get; set; } = depth;

        public int Count { get; set; }
    }
}
