using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Tracks the unreadable records that <see cref="LocalRows"/> has found, and decides when their data is lost for good.
/// A lookup reports a key. A scan reports only a log offset, because it cannot read the key. An exchange is a repair
/// that compares a partition with other replicas, and fetches the rows that differ.
/// </summary>
/// <remarks>
/// When a key is reported, the replica runs a new exchange. If that does not restore the key, no other replica has it,
/// so the key reads as absent until it is written again.
/// <para>
/// For an offset, each new discovery takes the replica out of sync until an exchange that started afterward has
/// finished. If the record is still unreadable then, no peer had a row to replace it with, so finding the same offset
/// again needs no further repair.
/// </para>
/// <para>
/// An entry is removed if its record becomes readable again. An exchange may then find the record intact and leave it
/// in place, so a later read failure must trigger a new repair. Entries are not persisted: after a restart the damage
/// is found again, and the replica catches up again.
/// </para>
/// </remarks>
public sealed class DamagedRecords
{
    /// <summary>The maximum number of tracked keys per partition. Further keys stay unreadable.</summary>
    private const int KeysMax = 1_024;

    /// <summary>
    /// The maximum number of tracked log offsets. At the limit the set is cleared, so every offset is a new discovery
    /// again. Such a disk is worn out, and its replicas should stay out of sync.
    /// </summary>
    private const int OffsetsMax = 65_536;

    private readonly Dictionary<ushort, List<Entry>> _partitions = [];
    private readonly HashSet<long> _offsets = [];

    /// <summary>Whether no damage is known. It is cached because every read checks it.</summary>
    public bool IsEmpty { get; private set; } = true;

    public void Add(in RecordKey key)
    {
        IsEmpty = false;
        if (!_partitions.TryGetValue(key.Partition, out List<Entry>? entries))
            _partitions.Add(key.Partition, entries = []);
        if (entries.Count < KeysMax && Find(key) is null)
            entries.Add(new Entry(key.Keyspace, key.Key.ToArray()));
    }

    /// <summary>Records an unreadable log offset. Returns true if it is a new discovery.</summary>
    public bool Add(long offset)
    {
        IsEmpty = false;
        if (_offsets.Count == OffsetsMax)
            _offsets.Clear();
        return _offsets.Add(offset);
    }

    /// <summary>
    /// Called when the replica has caught up. Keys that are still unreadable are lost, because no peer had them.
    /// </summary>
    public void OnCaughtUp(ushort partition)
    {
        foreach (Entry entry in _partitions.GetValueOrDefault(partition, []))
            entry.IsLost = true;
    }

    public bool IsLost(in RecordKey key) => Find(key) is { IsLost: true };

    /// <summary>Called when a new, readable record has replaced the key's old record.</summary>
    public void OnStored(in RecordKey key) => Remove(key);

    /// <summary>Called when a record was read successfully. Returns true if it had been unreadable before.</summary>
    public bool OnRead(in RecordKey key, long offset)
    {
        bool wasKnown = Remove(key) | _offsets.Remove(offset);
        IsEmpty = _partitions.Count == 0 && _offsets.Count == 0;
        return wasKnown;
    }

    private bool Remove(in RecordKey key)
    {
        if (_partitions.Count == 0 || Find(key) is not { } entry)
            return false;
        List<Entry> entries = _partitions[key.Partition];
        entries.Remove(entry);
        if (entries.Count == 0)
            _partitions.Remove(key.Partition);
        return true;
    }

    private Entry? Find(in RecordKey key)
    {
        if (!_partitions.TryGetValue(key.Partition, out List<Entry>? entries))
            return null;
        foreach (Entry entry in entries)
        {
            if (entry.Keyspace == key.Keyspace && key.Key.SequenceEqual(entry.Key))
                return entry;
        }
        return null;
    }

    private sealed class Entry(byte keyspace, byte[] key)
    {
        public byte Keyspace => keyspace;

        public ReadOnlySpan<byte> Key => key;

        public bool IsLost { get; set; }
    }
}
