using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Lists each partition's tombstones in order of arrival. To agree on collecting tombstones up to a timestamp, each
/// replica first "closes" it, and writes nothing older. Only tombstones that arrived before that step are certain to be
/// on all replicas, so only those may be collected.
/// </summary>
/// <remarks>
/// A shard that evicts keys lists all its tombstones. Each has the version of the evicted value, and neither that
/// version nor its log position shows when it arrived. When a watermark (the timestamp up to which tombstones may be
/// collected) rises, the shard collects them from this list without a scan. Other shards list only tombstones whose
/// version is at or below a timestamp that was already closed.
/// <para>
/// The lists are in memory only. An unlisted tombstone arrived before any timestamp that the replica closes in this
/// run, and <see cref="TombstoneSweep"/> finds it.
/// </para>
/// </remarks>
internal sealed class YoungTombstones(ShardForTombstoneGc shard)
{
    /// <summary>
    /// The memory that a tombstone takes besides its key: its record, its key directory slot, and its list entry.
    /// </summary>
    private const int OverheadBytes = 80;

    /// <summary>
    /// The number of entries to process after each turn (batch of inputs), plus two for each entry that the turn added.
    /// A tick has a larger allowance.
    /// </summary>
    private const int EntriesPerTurn = 8, EntriesPerTick = 512;

    /// <summary>The smoothing window of the moving average of key lengths.</summary>
    private const int MeanWindow = 64;

    private readonly Dictionary<ushort, Arrivals> _byPartition = [];
    private readonly Queue<(ushort Partition, ulong Floor, long Mark, long Offset)> _due = []; // Floor: the watermark
    private int _extraEntryBudget;
    private double _meanKeyBytes;
    private int _cleanupCursor;
    private long _listsAllSinceMs;

    /// <summary>
    /// Whether every tombstone is listed, because eviction has been enabled since the process started.
    /// </summary>
    public bool ListsAll { get; private set; }

    /// <summary>The number of tombstones collected from the lists since the process started. Thread-safe.</summary>
    public long Collected => Volatile.Read(ref _collected);

    private long _collected;

    /// <summary>The approximate memory of all tombstones in the shard.</summary>
    public long Bytes => (long)(shard.Store.Cache.Tombstones * (OverheadBytes + _meanKeyBytes));

    public void OnStored(in RecordKey key, Version version)
    {
        if (!ListsAll && version.Stamp > shard.GcWatermarks.Of(key.Partition).ClosedUpTo)
            return;
        Arrivals arrivals = ArrivalsOf(key.Partition);
        arrivals.Entries.Enqueue(new Entry(key.Hash, version.Stamp, (uint)version.ActorValue, key.Keyspace));
        arrivals.LastArrivalMs = shard.Now.WallMs;
        _meanKeyBytes += (key.Key.Length - _meanKeyBytes) / MeanWindow;
        _extraEntryBudget += 2;
    }

    /// <summary>
    /// Called when a tombstone could not be removed. It counts as a new arrival, so that <see cref="CacheWatermarks"/>
    /// raises the watermark once more.
    /// </summary>
    public void OnRemovalFailed(ushort partition) => ArrivalsOf(partition).LastArrivalMs = shard.Now.WallMs;

    /// <summary>Returns a mark: the position in the partition's list after all arrivals so far.</summary>
    public long EndPositionOf(ushort partition) =>
        _byPartition.TryGetValue(partition, out Arrivals? arrivals) ? arrivals.Taken + arrivals.Entries.Count : 0;

    /// <summary>
    /// Returns the wall-clock time of the latest arrival. Unlisted tombstones count as having arrived when listing
    /// began.
    /// </summary>
    public long LastArrivalMs(ushort partition) =>
        Math.Max(_listsAllSinceMs, _byPartition.GetValueOrDefault(partition)?.LastArrivalMs ?? 0);

    /// <summary>Copies the key hashes of the listed tombstones, which other replicas may not have yet.</summary>
    public void CopyHashes(ushort partition, HashSet<ulong> to)
    {
        to.Clear();
        if (_byPartition.TryGetValue(partition, out Arrivals? arrivals))
            to.UnionWith(arrivals.Entries.Select(static entry => entry.Hash));
    }

    /// <summary>
    /// Schedules collection for a new watermark, which this replica closed at the given mark and log offset.
    /// </summary>
    public void OnRaised(ushort partition, ulong watermark, long mark, long offset)
    {
        _due.Enqueue((partition, watermark, mark, offset));
        _extraEntryBudget = Math.Max(_extraEntryBudget, EntriesPerTick);
    }

    /// <summary>
    /// Cancels a partition's collection, because the replica's state has changed since the watermark was agreed.
    /// </summary>
    public void Abandon(ushort partition)
    {
        for (int count = _due.Count; count > 0; count--)
        {
            if (_due.Dequeue() is var due && due.Partition != partition)
                _due.Enqueue(due);
        }
    }

    public void OnTick()
    {
        if (!ListsAll && shard.Store.Cache.Evicts)
            (ListsAll, _listsAllSinceMs) = (true, shard.Now.WallMs);
        _extraEntryBudget = Math.Max(_extraEntryBudget, EntriesPerTick);
        _cleanupCursor = (_cleanupCursor + 1) % shard.ClusterPartitionCount;
        if (!shard.IsMemberOf(_cleanupCursor) && !shard.Rows.HasRowsIn((ushort)_cleanupCursor))
            _byPartition.Remove((ushort)_cleanupCursor);
    }

    public void OnTurnEnded()
    {
        int entries = EntriesPerTurn + _extraEntryBudget;
        _extraEntryBudget = 0;
        while (entries > 0 && _due.TryPeek(out (ushort Partition, ulong Floor, long Mark, long Offset) due))
        {
            Arrivals? arrivals = _byPartition.GetValueOrDefault(due.Partition);
            for (; entries > 0 && arrivals is { Entries.Count: > 0 } && arrivals.Taken < due.Mark; entries--, arrivals.Taken++)
                Collect(due.Partition, due.Floor, arrivals);
            if (entries == 0)
                return;
            _due.Dequeue();
            if (!ListsAll || CountTombstones(due.Partition) > (arrivals?.Entries.Count ?? 0))
                shard.Tombstones.Sweep.Begin(due.Partition, due.Floor, due.Offset);
        }
    }

    /// <summary>Counts a partition's tombstones in the data keyspaces.</summary>
    public long CountTombstones(ushort partition)
    {
        long tombstones = 0;
        for (byte keyspace = 0; keyspace < KeyspaceSettings.DataKeyspacesMax; keyspace++)
        {
            PartitionCounts counts = shard.Store.Counts(keyspace, partition);
            tombstones += counts.Records - counts.Live;
        }
        return tombstones;
    }

    private Arrivals ArrivalsOf(ushort partition)
    {
        if (!_byPartition.TryGetValue(partition, out Arrivals? arrivals))
            _byPartition.Add(partition, arrivals = new Arrivals());
        return arrivals;
    }

    private void Collect(ushort partition, ulong watermark, Arrivals arrivals)
    {
        Entry entry = arrivals.Entries.Dequeue();
        if (!shard.Store.Cache.TryKeyOf(entry.Keyspace, partition, entry.Hash, out ReadOnlySpan<byte> name))
            return;
        var key = new RecordKey(entry.Keyspace, partition, entry.Hash, name);
        if (shard.Store.Find(key, null, out RecordView record, out _) != FindOutcome.Found
            || (record.Flags & RecordFlags.Tombstone) == 0)
            return;
        if (!LocalRows.TryDecode(record, out RowView row) || !LocalRows.IsTombstone(row)
            || (row.MaxVersion.Stamp, (uint)row.MaxVersion.ActorValue) != (entry.Stamp, entry.Actor))
            return; // the row has changed, and a newer tombstone has its own entry
        shard.Rows.ApplyFlushWatermark(entry.Keyspace, partition, ref row, shard.Outbox);
        if (row.MaxVersion.Stamp > watermark)
            arrivals.Entries.Enqueue(entry);
        else if (shard.Rows.TryForget(key, row.MaxVersion, row.Digest, null, shard.Outbox))
            Volatile.Write(ref _collected, _collected + 1);
    }

    /// <summary>A tombstone, identified by its key's hash and its version (timestamp and writer ID).</summary>
    private readonly record struct Entry(ulong Hash, ulong Stamp, uint Actor, byte Keyspace);

    private sealed class Arrivals
    {
        public Queue<Entry> Entries { get; } = new();

        /// <summary>The number of entries that have been dequeued.</summary>
        public long Taken { get; set; }

        public long LastArrivalMs { get; set; }
    }
}
