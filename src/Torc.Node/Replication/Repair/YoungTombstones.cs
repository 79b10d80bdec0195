using Torc.Core.Cells;
using Torc.Core.Maps;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Lists each partition's tombstones in order of arrival, so that collection can tell which ones arrived before the
/// replica closed a timestamp.
/// </summary>
/// <remarks>
/// A shard that evicts lists all of them. It creates about one tombstone per write, with an old version and at a log
/// position that says nothing about its arrival. When a watermark rises, it collects them from this list without a
/// scan. Other shards list only tombstones that arrive with an already closed version.
/// <para>
/// The lists are in memory only. An unlisted tombstone arrived before any timestamp that the replica closes in this
/// run, and <see cref="TombstoneSweep"/> finds it.
/// </para>
/// </remarks>
internal sealed class YoungTombstones(Shard shard)
{
    /// <summary>
    /// What a tombstone takes beside its key: its record, its place in the directory, and its entry here.
    /// </summary>
    private const int BytesBesideKey = 80;

    /// <summary>
    /// Entries that a turn looks at: so many, and two for each that it added. A tick may look at more.
    /// </summary>
    private const int EntriesPerTurn = 8, EntriesPerTick = 512;

    private const int KeysInMean = 64;

    private readonly Dictionary<ushort, Arrivals> _byPartition = [];
    private readonly Queue<(ushort Partition, ulong Floor, long Mark, long Offset)> _due = [];
    private int _credit;
    private double _meanKeyBytes;
    private int _nextLooked;
    private long _listsAllSinceMs;

    /// <summary>Each tombstone is listed: keys were evicted in this run, or could be.</summary>
    public bool ListsAll { get; private set; }

    /// <summary>Since the start. Read by other threads.</summary>
    public long Collected => Volatile.Read(ref _collected);

    private long _collected;

    /// <summary>About what all tombstones of the shard take.</summary>
    public long Bytes => (long)(shard.Store.Cache.Tombstones * (BytesBesideKey + _meanKeyBytes));

    public void OnStored(in RecordKey key, Version version)
    {
        if (!ListsAll && version.Stamp > shard.GcWatermarks.Of(key.Partition).Closed)
            return;
        Arrivals arrivals = ArrivalsOf(key.Partition);
        arrivals.Entries.Enqueue(new Entry(key.Hash, version.Stamp, (uint)version.ActorValue, key.Keyspace));
        arrivals.LastCameMs = shard.Now.WallMs;
        _meanKeyBytes += (key.Key.Length - _meanKeyBytes) / KeysInMean;
        _credit += 2;
    }

    /// <summary>
    /// One could not be forgotten. It counts as having come now, so that <see cref="CacheWatermarks"/> raises one more
    /// floor for it.
    /// </summary>
    public void OnLeftOver(ushort partition) => ArrivalsOf(partition).LastCameMs = shard.Now.WallMs;

    /// <summary>Stands for all that have come so far.</summary>
    public long MarkOf(ushort partition) => _byPartition.TryGetValue(partition, out Arrivals? arrivals) ? arrivals.Taken + arrivals.Entries.Count : 0;

    /// <summary>By the wall clock. What is in no list counts as having come when the lists began.</summary>
    public long LastCameMs(ushort partition) => Math.Max(_listsAllSinceMs, _byPartition.GetValueOrDefault(partition)?.LastCameMs ?? 0);

    /// <summary>The hashes of those that others may not hold yet.</summary>
    public void CopyHashes(ushort partition, HashSet<ulong> to)
    {
        to.Clear();
        if (_byPartition.TryGetValue(partition, out Arrivals? arrivals))
            to.UnionWith(arrivals.Entries.Select(static entry => entry.Hash));
    }

    /// <summary>A floor is in force, which this copy closed at a mark, and at an offset of the log.</summary>
    public void OnRaised(ushort partition, ulong floor, long mark, long offset)
    {
        _due.Enqueue((partition, floor, mark, offset));
        _credit = Math.Max(_credit, EntriesPerTick);
    }

    /// <summary>The copy is not what it was when its floor was agreed.</summary>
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
        _credit = Math.Max(_credit, EntriesPerTick);
        _nextLooked = (_nextLooked + 1) % shard.ClusterPartitionCount;
        if (!shard.IsMemberOf(_nextLooked) && !shard.Rows.Has((ushort)_nextLooked))
            _byPartition.Remove((ushort)_nextLooked);
    }

    public void OnTurnEnded()
    {
        int entries = EntriesPerTurn + _credit;
        _credit = 0;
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

    /// <summary>Of users' keys.</summary>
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

    private void Collect(ushort partition, ulong floor, Arrivals arrivals)
    {
        Entry entry = arrivals.Entries.Dequeue();
        if (!shard.Store.Cache.TryKeyOf(entry.Keyspace, partition, entry.Hash, out ReadOnlySpan<byte> name))
            return;
        var key = new RecordKey(entry.Keyspace, partition, entry.Hash, name);
        if (shard.Store.Find(key, null, out RecordView record, out _) != FindOutcome.Found || (record.Flags & RecordFlags.Tombstone) == 0)
            return;
        if (!LocalRows.TryDecode(record, out RowView row) || !LocalRows.IsTombstone(row) || (row.MaxVersion.Stamp, (uint)row.MaxVersion.ActorValue) != (entry.Stamp, entry.Actor))
            return; // a later one has its own entry
        shard.Rows.JoinFlushWatermark(entry.Keyspace, partition, ref row, shard.Outbox);
        if (row.MaxVersion.Stamp > floor)
            arrivals.Entries.Enqueue(entry);
        else if (shard.Rows.TryForget(key, row.MaxVersion, row.Digest, null, shard.Outbox))
            Volatile.Write(ref _collected, _collected + 1);
    }

    private readonly record struct Entry(ulong Hash, ulong Stamp, uint Actor, byte Keyspace);

    private sealed class Arrivals
    {
        public Queue<Entry> Entries { get; } = new();

        /// <summary>How many have left the queue.</summary>
        public long Taken { get; set; }

        public long LastCameMs { get; set; }
    }
}
