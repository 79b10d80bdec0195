namespace Torc.Core.Rows.Streams;

/// <summary>
/// The older pending entries of a group that has many. They are kept in <see cref="PendingBlocks"/> in three orders: by
/// ID, by consumer for a consumer's history, and by delivery time for XREADGROUP CLAIM. Records name a consumer by its
/// tag instead of its index, so deleting a consumer does not change the records of the others.
/// </summary>
/// <param name="consumers">The group's consumers, whose tags ascend.</param>
internal sealed class IndexedPending(List<StreamConsumer> consumers)
{
    public PendingBlocks Blocks { get; } = new();

    /// <summary>The entries up to this ID belong here, and later ones are inline. Null if all are inline.</summary>
    public StreamId? LastId { get; set; }

    public PendingEntry? Last => EntryOf(Blocks.FindBefore(new PendingKey(PendingKey.ById + 1, StreamId.Zero)));

    public bool Covers(StreamId id) => id <= LastId;

    public PendingEntry? Find(StreamId id) => EntryOf(Blocks.Find(new PendingKey(PendingKey.ById, id)));

    /// <summary>Returns the first entry from an ID on, of one consumer or of all.</summary>
    public PendingEntry? FindFrom(StreamId id, int? consumer)
    {
        ulong section = consumer is { } index ? consumers[index].Tag : PendingKey.ById;
        if (Blocks.FindFrom(new PendingKey(section, id)) is not { } record || record.Key.Section != section)
            return null;
        return consumer is null ? EntryOf(record) : Resolve(record.Key);
    }

    /// <summary>Returns the entries in the order of <see cref="PendingKey.ByTime"/>.</summary>
    public IEnumerable<PendingEntry> ByTime()
    {
        var key = new PendingKey(PendingKey.Released, StreamId.Zero);
        while (Blocks.FindFrom(key) is { } record)
        {
            yield return Resolve(record.Key);
            key = record.Key.Next;
        }
    }

    /// <summary>Adds an entry, and returns the one that it replaces.</summary>
    public PendingEntry? Put(in PendingEntry entry)
    {
        var key = new PendingKey(PendingKey.ById, entry.Id);
        var record = new PendingRecord(key, TagOf(entry), entry.StoredTime, entry.Deliveries);
        PendingRecord? replaced = Blocks.Put(record);
        if (replaced?.Owner != record.Owner)
        {
            if (replaced is { Owner: not PendingRecord.NoOwner } owned)
                Blocks.Remove(owned.OwnerKey);
            if (record.Owner != PendingRecord.NoOwner)
                Blocks.Put(new PendingRecord(record.OwnerKey));
        }
        if (replaced is { } old)
            Blocks.Remove(old.TimeKey);
        Blocks.Put(new PendingRecord(record.TimeKey));
        return EntryOf(replaced);
    }

    /// <summary>Removes an entry and returns it. After a page fault, the call can be repeated.</summary>
    public PendingEntry? Remove(StreamId id)
    {
        if (Blocks.Find(new PendingKey(PendingKey.ById, id)) is not { } record)
            return null;
        Blocks.Remove(record.TimeKey);
        if (record.Owner != PendingRecord.NoOwner)
            Blocks.Remove(record.OwnerKey);
        Blocks.Remove(record.Key);
        return EntryOf(record);
    }

    public ulong TagOf(in PendingEntry entry) =>
        entry.IsReleased ? PendingRecord.NoOwner : consumers[entry.Consumer].Tag;

    private PendingEntry Resolve(PendingKey key) => Find(key.Id) ?? throw PackedParts.Malformed();

    private PendingEntry? EntryOf(PendingRecord? found)
    {
        if (found is not { } record)
            return null;
        int consumer = record.Owner == PendingRecord.NoOwner ? PendingEntry.Released : ConsumerOf(record.Owner);
        return PendingEntry.Of(record.Key.Id, consumer, record.Time, record.Deliveries);
    }

    private int ConsumerOf(ulong tag)
    {
        for (int low = 0, high = consumers.Count; low < high;)
        {
            int middle = (low + high) >>> 1;
            if (consumers[middle].Tag == tag)
                return middle;
            if (consumers[middle].Tag < tag)
                low = middle + 1;
            else
                high = middle;
        }
        throw PackedParts.Malformed();
    }
}
