using System.Runtime.InteropServices;

namespace Torc.Core.Rows.Streams;

/// <summary>A consumer in a stream's consumer group.</summary>
public struct StreamConsumer
{
    /// <summary>The time of the consumer's last attempt to read or claim, in Unix milliseconds.</summary>
    public long SeenMs { readonly get; set; }

    /// <summary>The time of the consumer's last successful read or claim, or -1 if there was none.</summary>
    public long ActiveMs { readonly get; set; }

    /// <summary>The number of entries that were delivered to the consumer but not acknowledged.</summary>
    public int Pending { readonly get; set; }

    internal int NameStart { readonly get; init; }

    internal int NameLength { readonly get; init; }
}

/// <summary>An entry that was delivered but not acknowledged.</summary>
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
    public readonly long NextDeliveryCount => Deliveries == long.MaxValue ? Deliveries : Deliveries + 1;

    /// <summary>The entry has no owner and a delivery time of 0, so any consumer can claim it at once.</summary>
    public readonly bool IsReleased => Consumer == Released;

    /// <summary>Orders the released entries of a group, which are redelivered first in, first out.</summary>
    public long ReleaseOrder { readonly get; internal set; }

    /// <summary>The time since the last delivery, or -1 for a released entry.</summary>
    public readonly long IdleMs(long nowMs) => IsReleased ? -1 : Math.Max(nowMs - DeliveredMs, 0);

    public readonly bool IsIdleFor(long idleMs, long nowMs) => IsReleased || IdleMs(nowMs) >= idleMs;
}

/// <summary>
/// A consumer group, decoded for a command to read or modify. Its packed form is:
/// <code>
///  group     last ID | entries read + 1, or 0 if unknown | consumer count | consumers | pending count | pending
///  consumer  length | name | seen ms | active ms + 1, or 0 for never
///  pending   ms since the previous ID | sequence number | consumer index | delivered ms | deliveries
/// </code>
/// Pending entries are sorted by ID. An entry that XNACK has released from its consumer stores the consumer count as
/// its consumer index, and its release order as its delivery time. That requires cluster level (feature version) 7.
/// </summary>
/// <remarks>
/// Consumers and pending entries are addressed by index. The index of a pending entry is stable until another one is
/// added.
/// </remarks>
public sealed class StreamGroup : IDisposable
{
    public const long EntriesReadUnknown = -1;

    private const int KeptItemsMax = 4_096;
    private const int KeptBytesMax = 64 * 1024;
    private const int PackedEntryBytesMin = 5, HeadroomDivisor = 8;

    /// <summary>
    /// The pending list of the last large group, kept for reuse. It can take many megabytes, so the reference is weak.
    /// </summary>
    [ThreadStatic]
    private static WeakReference<List<PendingEntry>?>? _sparePending;

    private readonly ByteWriter _names = new();
    private readonly List<StreamConsumer> _consumers = [];
    private List<PendingEntry> _pending = [];
    private long _lastReleaseOrder;

    /// <summary>The ID of the last entry that was delivered to any consumer.</summary>
    public StreamId LastId { get; set; }

    /// <summary>
    /// The number of entries ever added to the stream up to <see cref="LastId"/>, or <see cref="EntriesReadUnknown"/>.
    /// </summary>
    public long EntriesRead { get; set; }

    public int PendingCount { get; private set; }

    /// <summary>
    /// The pending entries, including vacant slots for entries that were just acknowledged or are about to be added.
    /// </summary>
    public Span<PendingEntry> Pending => CollectionsMarshal.AsSpan(_pending);

    public Span<StreamConsumer> Consumers => CollectionsMarshal.AsSpan(_consumers);

    /// <summary>Creates an empty group from the pool.</summary>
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
        StreamGroup group = Create(parts.ReadId(), unchecked((long)parts.ReadNumber() - 1));
        for (int left = parts.ReadCount(); left > 0; left--)
            group.AppendConsumer(parts.ReadBytes(), (long)parts.ReadNumber(), unchecked((long)parts.ReadNumber() - 1));
        int count = parts.ReadCount();
        if (count > KeptItemsMax)
            group._pending = TakeLargeList(Math.Min(count, parts.Rest.Length / PackedEntryBytesMin));
        ulong ms = 0;
        for (int left = count; left > 0; left--)
        {
            unchecked
            {
                ms += parts.ReadNumber();
            }
            var pending = new PendingEntry
            {
                Id = new StreamId(ms, parts.ReadNumber()),
                Consumer = (int)Math.Min(parts.ReadNumber(), int.MaxValue),
                DeliveredMs = (long)parts.ReadNumber(),
                Deliveries = (long)parts.ReadNumber()
            };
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

    /// <summary>Returns the index of a consumer, or -1 if it does not exist.</summary>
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
        AppendConsumer(name, nowMs, activeMs: -1);
        return _consumers.Count - 1;
    }

    /// <summary>Removes a consumer and its pending entries.</summary>
    public void RemoveConsumer(int consumer)
    {
        Span<PendingEntry> pending = Pending;
        for (int index = 0; index < pending.Length; index++)
        {
            if (pending[index].Consumer == consumer)
                RemovePending(index);
            else if (pending[index].Consumer > consumer)
                pending[index].Consumer--;
        }
        _consumers.RemoveAt(consumer);
    }

    /// <summary>Returns the indexes of the consumers, sorted by name.</summary>
    public int[] ConsumersByName()
    {
        int[] indexes = [.. Enumerable.Range(0, _consumers.Count)];
        Array.Sort(indexes, (left, right) => NameOf(left).SequenceCompareTo(NameOf(right)));
        return indexes;
    }

    /// <summary>Returns the index of the first pending entry whose ID is at least the given ID.</summary>
    public int PendingLowerBound(StreamId id)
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

    /// <summary>Returns the index of a pending entry, or -1 if the ID is not pending.</summary>
    public int FindPending(StreamId id)
    {
        int index = PendingLowerBound(id);
        bool hasSlot = index < _pending.Count && Pending[index].Id == id;
        return hasSlot && Pending[index].Consumer != PendingEntry.Vacant ? index : -1;
    }

    /// <summary>
    /// Sorts the IDs and inserts vacant slots for them in one pass, because inserting them individually would shift the
    /// list each time.
    /// </summary>
    public void ReserveSlots(scoped Span<StreamId> ids)
    {
        ids.Sort();
        PendingEntry[] before = [.. _pending];
        _pending.Clear();
        int index = 0;
        foreach (StreamId id in ids)
        {
            while (index < before.Length && before[index].Id <= id)
                _pending.Add(before[index++]);
            if (_pending.Count == 0 || _pending[^1].Id != id)
                _pending.Add(new PendingEntry { Id = id, Consumer = PendingEntry.Vacant });
        }
        _pending.AddRange(before.AsSpan(index));
    }

    /// <summary>Makes an entry pending for a consumer, replacing any previous owner.</summary>
    /// <returns>The index of the pending entry.</returns>
    public int Assign(StreamId id, int consumer, long deliveredMs, long deliveries)
    {
        int index = PendingLowerBound(id);
        if (index == _pending.Count || Pending[index].Id != id)
            _pending.Insert(index, new PendingEntry { Id = id, Consumer = PendingEntry.Vacant });
        ref PendingEntry pending = ref Pending[index];
        if (pending.Consumer >= 0)
            Consumers[pending.Consumer].Pending--;
        else if (!pending.IsReleased)
            PendingCount++;
        if (consumer >= 0)
            Consumers[consumer].Pending++;
        pending.Consumer = consumer;
        pending.DeliveredMs = deliveredMs;
        pending.Deliveries = deliveries;
        return index;
    }

    /// <summary>Makes an entry pending without an owner, after all the entries that were released earlier.</summary>
    public void Release(StreamId id, long deliveries)
    {
        int index = Assign(id, PendingEntry.Released, deliveredMs: 0, deliveries);
        Pending[index].ReleaseOrder = ++_lastReleaseOrder;
    }

    /// <summary>Removes a pending entry that was acknowledged or deleted, leaving its slot vacant.</summary>
    public void RemovePending(int index)
    {
        ref PendingEntry pending = ref Pending[index];
        Check.That(pending.Consumer != PendingEntry.Vacant);
        if (!pending.IsReleased)
            Consumers[pending.Consumer].Pending--;
        pending.Consumer = PendingEntry.Vacant;
        PendingCount--;
    }

    /// <summary>Releases the group's buffers for reuse.</summary>
    public void Dispose()
    {
        _names.ClearAndTrim(KeptBytesMax);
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
        to.WriteStreamId(LastId);
        to.WriteNumber(unchecked((ulong)(EntriesRead + 1)));
        to.WriteNumber((ulong)_consumers.Count);
        for (int consumer = 0; consumer < _consumers.Count; consumer++)
        {
            to.WriteLengthPrefixed(NameOf(consumer));
            to.WriteNumber((ulong)_consumers[consumer].SeenMs);
            to.WriteNumber(unchecked((ulong)(_consumers[consumer].ActiveMs + 1)));
        }
        to.WriteNumber((ulong)PendingCount);
        ulong ms = 0;
        foreach (ref readonly PendingEntry pending in Pending)
        {
            if (pending.Consumer == PendingEntry.Vacant)
                continue;
            to.WriteNumber(pending.Id.Ms - ms);
            to.WriteNumber(pending.Id.Sequence);
            to.WriteNumber((ulong)(pending.IsReleased ? _consumers.Count : pending.Consumer));
            to.WriteNumber((ulong)(pending.IsReleased ? pending.ReleaseOrder : pending.DeliveredMs));
            to.WriteNumber((ulong)pending.Deliveries);
            ms = pending.Id.Ms;
        }
    }

    private static List<PendingEntry> TakeLargeList(int count)
    {
        if (_sparePending is null || !_sparePending.TryGetTarget(out List<PendingEntry>? spare)
            || spare.Capacity < count)
            return new List<PendingEntry>(count + (count / HeadroomDivisor));
        _sparePending.SetTarget(null);
        return spare;
    }

    private void AppendConsumer(ReadOnlySpan<byte> name, long seenMs, long activeMs)
    {
        _consumers.Add(new StreamConsumer { SeenMs = seenMs, ActiveMs = activeMs, NameStart = _names.Length, NameLength = name.Length });
        _names.Write(name);
    }
}
