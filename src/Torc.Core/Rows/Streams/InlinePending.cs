using System.Runtime.InteropServices;

namespace Torc.Core.Rows.Streams;

/// <summary>
/// The pending entries that are packed inside their group (see <see cref="StreamGroup"/>), decoded as a list in the
/// order of their IDs. The list can be long, in a stream that was restored or written below cluster level 10, so a
/// removal only leaves a vacant slot.
/// </summary>
internal sealed class InlinePending
{
    public const int PackedEntryBytesMin = 5;

    private const int KeptEntriesMax = 4_096, HeadroomDivisor = 8;

    /// <summary>The last long list, kept for reuse. It can take many megabytes, so the reference is weak.</summary>
    [ThreadStatic]
    private static WeakReference<List<PendingEntry>?>? _spare;

    private List<PendingEntry> _slots = [];

    public int Count { get; private set; }

    /// <summary>The entries, including vacant slots for those that were removed or are about to be added.</summary>
    public Span<PendingEntry> Slots => CollectionsMarshal.AsSpan(_slots);

    public PendingEntry? Last =>
        _slots.FindLastIndex(static slot => !slot.IsVacant) is >= 0 and int index ? _slots[index] : null;

    public void Read(ref PackedParts parts, int consumers)
    {
        Count = parts.ReadCount();
        if (Count > KeptEntriesMax)
            _slots = TakeLongList(Math.Min(Count, parts.Rest.Length / PackedEntryBytesMin));
        ulong ms = 0;
        for (int left = Count; left > 0; left--)
        {
            ms = unchecked(ms + parts.ReadNumber());
            var id = new StreamId(ms, parts.ReadNumber());
            ulong owner = parts.ReadNumber();
            if (owner > (ulong)consumers)
                throw PackedParts.Malformed();
            int consumer = (int)owner == consumers ? PendingEntry.Released : (int)owner;
            _slots.Add(PendingEntry.Of(id, consumer, (long)parts.ReadNumber(), (long)parts.ReadNumber()));
        }
    }

    public void Write(ByteWriter to, int consumers)
    {
        to.WriteNumber((ulong)Count);
        ulong ms = 0;
        foreach (ref readonly PendingEntry entry in Slots)
        {
            if (entry.IsVacant)
                continue;
            to.WriteNumber(entry.Id.Ms - ms);
            to.WriteNumber(entry.Id.Sequence);
            to.WriteNumber((ulong)(entry.IsReleased ? consumers : entry.Consumer));
            to.WriteNumber((ulong)entry.StoredTime);
            to.WriteNumber((ulong)entry.Deliveries);
            ms = entry.Id.Ms;
        }
    }

    public PendingEntry? Find(StreamId id) => TryFindSlot(id, out int index) ? EntryAt(index) : null;

    /// <summary>Returns the first entry from an ID on, of one consumer or of all.</summary>
    public PendingEntry? FindFrom(StreamId id, int? consumer)
    {
        TryFindSlot(id, out int index);
        foreach (ref readonly PendingEntry entry in Slots[index..])
        {
            if (consumer is null ? !entry.IsVacant : entry.Consumer == consumer)
                return entry;
        }
        return null;
    }

    /// <summary>Adds an entry, and returns the one that it replaces.</summary>
    public PendingEntry? Put(in PendingEntry entry)
    {
        if (!TryFindSlot(entry.Id, out int index))
            _slots.Insert(index, new PendingEntry { Consumer = PendingEntry.Vacant });
        PendingEntry? replaced = EntryAt(index);
        Slots[index] = entry;
        Count += replaced is null ? 1 : 0;
        return replaced;
    }

    /// <summary>Removes an entry and returns it.</summary>
    public PendingEntry? Remove(StreamId id)
    {
        if (!TryFindSlot(id, out int index) || EntryAt(index) is not { } removed)
            return null;
        Slots[index].Consumer = PendingEntry.Vacant;
        Count--;
        return removed;
    }

    /// <summary>Inserts vacant slots for sorted IDs in one pass.</summary>
    public void ReserveSlots(scoped ReadOnlySpan<StreamId> ids)
    {
        PendingEntry[] before = [.. _slots];
        _slots.Clear();
        int index = 0;
        foreach (StreamId id in ids)
        {
            while (index < before.Length && before[index].Id <= id)
                _slots.Add(before[index++]);
            if (_slots.Count == 0 || _slots[^1].Id != id)
                _slots.Add(new PendingEntry { Id = id, Consumer = PendingEntry.Vacant });
        }
        _slots.AddRange(before.AsSpan(index));
    }

    public void Clear()
    {
        _slots.Clear();
        Count = 0;
        if (_slots.Capacity <= KeptEntriesMax)
            return;
        (_spare ??= new(null)).SetTarget(_slots);
        _slots = [];
    }

    private static List<PendingEntry> TakeLongList(int count)
    {
        if (_spare is null || !_spare.TryGetTarget(out List<PendingEntry>? spare) || spare.Capacity < count)
            return new List<PendingEntry>(count + (count / HeadroomDivisor));
        _spare.SetTarget(null);
        return spare;
    }

    private PendingEntry? EntryAt(int index) => _slots[index].IsVacant ? null : _slots[index];

    /// <param name="id">The ID to look for.</param>
    /// <param name="index">The first slot whose ID is at least that ID.</param>
    private bool TryFindSlot(StreamId id, out int index)
    {
        Span<PendingEntry> slots = Slots;
        index = 0;
        for (int high = slots.Length; index < high;)
        {
            int middle = (index + high) >>> 1;
            if (slots[middle].Id < id)
                index = middle + 1;
            else
                high = middle;
        }
        return index < slots.Length && slots[index].Id == id;
    }
}
