using System.Runtime.InteropServices;

namespace Torc.Core.Cells.Streams;

/// <summary>A reader of a group.</summary>
public struct StreamConsumer
{
    /// <summary>In Unix milliseconds: when it last asked for something.</summary>
    public long SeenMs { readonly get; set; }

    /// <summary>When it last got something; -1: never.</summary>
    public long ActiveMs { readonly get; set; }

    /// <summary>Entries that it got and did not acknowledge.</summary>
    public int Pending { readonly get; set; }

    internal int NameStart { readonly get; init; }

    internal int NameLength { readonly get; init; }
}

/// <summary>An entry that a consumer got and did not acknowledge.</summary>
public struct PendingEntry
{
    /// <summary>Values of <see cref="Consumer"/>: the slot is unused, or XNACK has released the entry.</summary>
    internal const int Vacant = -1, Released = -2;

    public StreamId Id { readonly get; set; }

    /// <summary>The index of the consumer that owns the entry; negative if there is none.</summary>
    public int Consumer { readonly get; set; }

    public long DeliveredMs { readonly get; set; }

    public long Deliveries { readonly get; set; }

    /// <summary>The delivery count after one more delivery. XNACK FATAL sets the maximum, which never wraps.</summary>
    public readonly long NextDeliveries => Deliveries == long.MaxValue ? Deliveries : Deliveries + 1;

    /// <summary>The entry has no owner and a delivery time of 0, so any consumer can claim it at once.</summary>
    public readonly bool IsReleased => Consumer == Released;

    /// <summary>Orders the released entries of a group, which are redelivered first in, first out.</summary>
    public long ReleaseOrder { readonly get; internal set; }

    /// <summary>The time since the last delivery, or -1 for a released entry.</summary>
    public readonly long IdleMs(long nowMs) => IsReleased ? -1 : Math.Max(nowMs - DeliveredMs, 0);

    public readonly bool IsIdleFor(long idleMs, long nowMs) => IsReleased || IdleMs(nowMs) >= idleMs;
}

/// <summary>
/// A group of consumers while a command looks at it or changes it:
/// <code>
///  group     last id | 1 + entries read, 0 when that is not known | consumers: how many | each | pending entries: how many | each
///  consumer  length | name | seen ms | 1 + active ms, 0 for never
///  pending   in the order of ids: milliseconds since the one before | number | place of the consumer | delivered ms | deliveries
/// </code>
/// A released entry (cluster level 7) has the number of consumers as its consumer, and its release order as its time.
/// </summary>
/// <remarks>Consumers and pending entries are spoken of by their places. The place of a pending entry stays until the next one is added.</remarks>
public sealed class StreamGroup : IDisposable
{
    public const long ReadUnknown = -1;

    private const int KeptItemsMax = 4_096;
    private const int KeptBytesMax = 64 * 1024;
    private const int PackedEntryBytesMin = 5, SpareOneIn = 8;

    /// <summary>
    /// The list of the last large group, for the next command. It can take many megabytes, so the reference is weak.
    /// </summary>
    [ThreadStatic]
    private static WeakReference<List<PendingEntry>?>? _sparePending;

    private readonly ByteWriter _names = new();
    private readonly List<StreamConsumer> _consumers = [];
    private List<PendingEntry> _pending = [];
    private long _lastReleaseOrder;

    /// <summary>The last entry that was given to any consumer.</summary>
    public StreamId LastId { get; set; }

    /// <summary>How many of all entries that were ever added lie up to <see cref="LastId"/>, or <see cref="ReadUnknown"/>.</summary>
    public long EntriesRead { get; set; }

    public int PendingCount { get; private set; }

    /// <summary>Those that were acknowledged just now are still there, without a consumer, and so are places for new ones.</summary>
    public Span<PendingEntry> Pending => CollectionsMarshal.AsSpan(_pending);

    public Span<StreamConsumer> Consumers => CollectionsMarshal.AsSpan(_consumers);

    /// <summary>A new group.</summary>
    public static StreamGroup Create(StreamId lastId, long entriesRead)
    {
        StreamGroup group = FreeList<StreamGroup>.Rent();
        group.LastId = lastId;
        group.EntriesRead = entriesRead;
        return group;
    }

    internal static StreamGroup Open(ReadOnlySpan<byte> packed)
    {
        var parts = new PackedParts(packed);
        StreamGroup group = Create(parts.Id(), unchecked((long)parts.Number() - 1));
        for (int left = parts.Count(); left > 0; left--)
            group.Enter(parts.Bytes(), (long)parts.Number(), unchecked((long)parts.Number() - 1));
        int count = parts.Count();
        if (count > KeptItemsMax)
            group._pending = TakeLargeList(Math.Min(count, parts.Rest.Length / PackedEntryBytesMin));
        ulong ms = 0;
        for (int left = count; left > 0; left--)
        {
            unchecked
            {
                ms += parts.Number();
            }
            var pending = new PendingEntry { Id = new StreamId(ms, parts.Number()), Consumer = (int)Math.Min(parts.Number(), int.MaxValue), DeliveredMs = (long)parts.Number(), Deliveries = (long)parts.Number() };
            if (pending.Consumer > group._consumers.Count)
                throw PackedParts.Malformed();
            if (pending.Consumer < group._consumers.Count)
            {
                group.Consumers[pending.Consumer].Pending++;
            }
            else
            {
                pending.Consumer = PendingEntry.Released;
                pending.ReleaseOrder = pending.DeliveredMs;
                pending.DeliveredMs = 0;
                group._lastReleaseOrder = Math.Max(group._lastReleaseOrder, pending.ReleaseOrder);
            }
            group._pending.Add(pending);
        }
        group.PendingCount = group._pending.Count;
        return group;
    }

    public ReadOnlySpan<byte> NameOf(int consumer) => _names.Written.Slice(_consumers[consumer].NameStart, _consumers[consumer].NameLength);

    /// <summary>The name of an entry's consumer; empty for a released entry.</summary>
    public ReadOnlySpan<byte> OwnerOf(in PendingEntry entry) => entry.IsReleased ? default : NameOf(entry.Consumer);

    /// <summary>The released entries, in the order of their release.</summary>
    public PendingEntry[] ReleasedEntries() =>
        [.. _pending.Where(static entry => entry.IsReleased).OrderBy(static entry => entry.ReleaseOrder)];

    /// <summary>The place of a consumer; -1 when there is none.</summary>
    public int FindConsumer(ReadOnlySpan<byte> name)
    {
        for (int consumer = 0; consumer < _consumers.Count; consumer++)
        {
            if (NameOf(consumer).SequenceEqual(name))
                return consumer;
        }
        return -1;
    }

    public int AddConsumer(ReadOnlySpan<byte> name, long nowMs)
    {
        Enter(name, nowMs, activeMs: -1);
        return _consumers.Count - 1;
    }

    /// <summary>What it did not acknowledge goes with it.</summary>
    public void RemoveConsumer(int consumer)
    {
        Span<PendingEntry> pending = Pending;
        for (int place = 0; place < pending.Length; place++)
        {
            if (pending[place].Consumer == consumer)
                RemovePending(place);
            else if (pending[place].Consumer > consumer)
                pending[place].Consumer--;
        }
        _consumers.RemoveAt(consumer);
    }

    /// <summary>The places of consumers in the order of their names.</summary>
    public int[] ConsumersByName()
    {
        int[] places = [.. Enumerable.Range(0, _consumers.Count)];
        Array.Sort(places, (left, right) => NameOf(left).SequenceCompareTo(NameOf(right)));
        return places;
    }

    /// <summary>The place of the first pending entry that is not below an id.</summary>
    public int PendingFrom(StreamId id)
    {
        int from = 0, to = _pending.Count;
        while (from < to)
        {
            int middle = (from + to) >>> 1;
            if (Pending[middle].Id < id)
                from = middle + 1;
            else
                to = middle;
        }
        return from;
    }

    /// <summary>The place of a pending entry; -1 when there is none.</summary>
    public int FindPending(StreamId id)
    {
        int place = PendingFrom(id);
        bool hasSlot = place < _pending.Count && Pending[place].Id == id;
        return hasSlot && Pending[place].Consumer != PendingEntry.Vacant ? place : -1;
    }

    /// <summary>Makes places for entries that are to be given, and sorts them: to add them one by one would each time move all behind it.</summary>
    public void MakeRoom(scoped Span<StreamId> ids)
    {
        ids.Sort();
        PendingEntry[] before = [.. _pending];
        _pending.Clear();
        int place = 0;
        foreach (StreamId id in ids)
        {
            while (place < before.Length && before[place].Id <= id)
                _pending.Add(before[place++]);
            if (_pending.Count == 0 || _pending[^1].Id != id)
                _pending.Add(new PendingEntry { Id = id, Consumer = PendingEntry.Vacant });
        }
        _pending.AddRange(before.AsSpan(place));
    }

    /// <summary>A consumer has the entry from now on, whoever had it before.</summary>
    /// <returns>The place of the pending entry.</returns>
    public int Give(StreamId id, int consumer, long deliveredMs, long deliveries)
    {
        int place = PendingFrom(id);
        if (place == _pending.Count || Pending[place].Id != id)
            _pending.Insert(place, new PendingEntry { Id = id, Consumer = PendingEntry.Vacant });
        ref PendingEntry pending = ref Pending[place];
        if (pending.Consumer >= 0)
            Consumers[pending.Consumer].Pending--;
        else if (!pending.IsReleased)
            PendingCount++;
        if (consumer >= 0)
            Consumers[consumer].Pending++;
        pending.Consumer = consumer;
        pending.DeliveredMs = deliveredMs;
        pending.Deliveries = deliveries;
        return place;
    }

    /// <summary>Makes an entry pending without an owner, after all the entries that were released earlier.</summary>
    public void Release(StreamId id, long deliveries)
    {
        int place = Give(id, PendingEntry.Released, deliveredMs: 0, deliveries);
        Pending[place].ReleaseOrder = ++_lastReleaseOrder;
    }

    /// <summary>It is acknowledged, or its entry is gone.</summary>
    public void RemovePending(int place)
    {
        ref PendingEntry pending = ref Pending[place];
        Check.That(pending.Consumer != PendingEntry.Vacant);
        if (!pending.IsReleased)
            Consumers[pending.Consumer].Pending--;
        pending.Consumer = PendingEntry.Vacant;
        PendingCount--;
    }

    /// <summary>Gives the memory back.</summary>
    public void Dispose()
    {
        _names.ClearAndKeep(KeptBytesMax);
        _consumers.Clear();
        _pending.Clear();
        PendingCount = 0;
        _lastReleaseOrder = 0;
        if (_pending.Capacity > KeptItemsMax)
            (_sparePending ??= new(null)).SetTarget(_pending);
        else if (_consumers.Capacity <= KeptItemsMax)
            FreeList<StreamGroup>.Return(this);
    }

    internal void Pack(ByteWriter to)
    {
        to.Id(LastId);
        to.Number(unchecked((ulong)(EntriesRead + 1)));
        to.Number((ulong)_consumers.Count);
        for (int consumer = 0; consumer < _consumers.Count; consumer++)
        {
            to.Bytes(NameOf(consumer));
            to.Number((ulong)_consumers[consumer].SeenMs);
            to.Number(unchecked((ulong)(_consumers[consumer].ActiveMs + 1)));
        }
        to.Number((ulong)PendingCount);
        ulong ms = 0;
        foreach (ref readonly PendingEntry pending in Pending)
        {
            if (pending.Consumer == PendingEntry.Vacant)
                continue;
            to.Number(pending.Id.Ms - ms);
            to.Number(pending.Id.Number);
            to.Number((ulong)(pending.IsReleased ? _consumers.Count : pending.Consumer));
            to.Number((ulong)(pending.IsReleased ? pending.ReleaseOrder : pending.DeliveredMs));
            to.Number((ulong)pending.Deliveries);
            ms = pending.Id.Ms;
        }
    }

    private static List<PendingEntry> TakeLargeList(int count)
    {
        if (_sparePending is null || !_sparePending.TryGetTarget(out List<PendingEntry>? spare)
            || spare.Capacity < count)
            return new List<PendingEntry>(count + (count / SpareOneIn));
        _sparePending.SetTarget(null);
        return spare;
    }

    private void Enter(ReadOnlySpan<byte> name, long seenMs, long activeMs)
    {
        _consumers.Add(new StreamConsumer { SeenMs = seenMs, ActiveMs = activeMs, NameStart = _names.Length, NameLength = name.Length });
        _names.Write(name);
    }
}
