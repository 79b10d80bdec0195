using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Removes the listed tombstones that a new GC watermark has made unnecessary. Each leaves the key directory, the
/// Merkle tree and the log in one step, and compaction frees its space.
/// </summary>
/// <remarks>
/// The work is spread over turns. Each turn may remove two tombstones for every one that it has added, so writers
/// cannot outrun the collector. Tombstones that are only on disk are read in batches, and writers can outrun those
/// (<see cref="CollectionBackpressure"/>).
/// </remarks>
internal sealed class TombstoneCollector(ShardForTombstoneGc shard)
{
    private const int LookupsPerTurn = 8, LookupsPerTick = 512, LookupsPerArrival = 2;

    /// <summary>Putting back an entry that is too young needs no lookup, so this many cost as much as one.</summary>
    private const int SkipsPerLookup = 16;

    private const int ColdBatchSize = 64, ColdBatchesMax = 4;

    private const int PrefetchesMax = 16;

    private readonly RecordPrefetch[] _prefetches = new RecordPrefetch[PrefetchesMax];
    private readonly Queue<Collection> _queue = new();
    private readonly Dictionary<ushort, Collection> _latest = []; // each partition's last collection in the queue
    private long _collected, _addedBefore;
    private int _extraLookups, _coldBatches;
    private ColdBatch? _cold; // the batch that is being filled

    /// <summary>The number of tombstones collected since the process started. Thread-safe.</summary>
    public long Collected => Volatile.Read(ref _collected);

    private TombstoneLists Lists => shard.Tombstones.Lists;

    public bool IsCollecting(ushort partition) => _latest.ContainsKey(partition);

    /// <summary>Schedules the collection for a new watermark, which this replica closed at a list position.</summary>
    public void OnRaised(ushort partition, ulong watermark, long end)
    {
        if (Lists.Find(partition) is not { } list)
            return;
        Abandon(partition); // the new collection covers the rest of an earlier one
        _queue.Enqueue(_latest[partition] = new Collection(partition, list, watermark, end));
        list.BeginCollection(shard.Now.MonotonicMicros);
        _extraLookups = Math.Max(_extraLookups, LookupsPerTick);
    }

    /// <summary>Cancels a partition's collection, because the replica's state has changed.</summary>
    public void Abandon(ushort partition)
    {
        if (_latest.Remove(partition, out Collection? collection))
            collection.IsAbandoned = true;
    }

    public void OnTick() => _extraLookups = Math.Max(_extraLookups, LookupsPerTick);

    public void OnTurnEnded()
    {
        long lookups = LookupsPerTurn + _extraLookups + (LookupsPerArrival * (Lists.Added - _addedBefore));
        _addedBefore = Lists.Added;
        _extraLookups = 0;
        if (_queue.Count > 0)
            Run(lookups * SkipsPerLookup);
    }

    private void Run(long budget)
    {
        int prefetched = 0;
        while (budget > 0 && _coldBatches < ColdBatchesMax && _queue.TryPeek(out Collection? collection))
        {
            if (!collection.IsAbandoned && collection.List.Start < collection.End)
            {
                if (prefetched == 0)
                    prefetched = Prefetch(collection);
                prefetched--;
                budget -= Examine(collection, Lists.Take(collection.List));
                continue;
            }
            prefetched = 0;
            _queue.Dequeue();
            StartColdBatch();
            collection.IsTaken = true;
            EndIfDone(collection);
        }
        StartColdBatch();
    }

    /// <summary>
    /// Loads the next entries' records into the CPU cache, so that their misses overlap. Returns the number of entries.
    /// </summary>
    private int Prefetch(Collection collection)
    {
        int count = 0, entries = 0;
        foreach (ListedTombstone entry in collection.List)
        {
            if (entry.CollectableAtMs <= collection.WatermarkMs)
            {
                shard.Store.Prefetch(
                    entry.Keyspace, collection.Partition, entry.KeyHash, RecordUse.Write, ref _prefetches[count++]);
            }
            if (++entries == PrefetchesMax || collection.List.Start + entries == collection.End)
                break;
        }
        shard.Store.FinishPrefetch(_prefetches.AsSpan(0, count));
        return entries;
    }

    /// <summary>Returns the cost, in skipped entries.</summary>
    private int Examine(Collection collection, in ListedTombstone entry)
    {
        long earlyMs = entry.CollectableAtMs - collection.WatermarkMs;
        // Where space is short, request IDs are kept in memory instead (ReplacedRequests), and a key that is lost to a
        // race with its expiry could have been evicted just as well.
        bool isUrgent = shard.Tombstones.Pressure.IsSpaceShort
            && (shard.Store.Cache.Evicts || (entry.HoldsRequestIds && earlyMs <= Lists.RequestHoldMs));
        if (earlyMs > 0 && !isUrgent)
        {
            Lists.Keep(collection.List, entry);
            return 1;
        }
        ColdRead? read = _cold?.Read;
        if (!TryCollect(collection, entry, null, ref read))
        {
            (_cold ??= new ColdBatch(this, collection, read!)).Entries.Add(entry);
            if (_cold.Entries.Count == ColdBatchSize)
                StartColdBatch();
        }
        return SkipsPerLookup;
    }

    /// <summary>Returns false if the record must first be read from disk, and adds it to that read.</summary>
    private bool TryCollect(Collection collection, in ListedTombstone entry, ColdRead? finished, ref ColdRead? read)
    {
        ushort partition = collection.Partition;
        FindOutcome outcome = shard.Store.FindKey(
            entry.Keyspace, partition, entry.KeyHash, finished, ref read, out ReadOnlySpan<byte> name);
        if (outcome == FindOutcome.Damaged)
            shard.Tombstones.Sweep.OnUnreadable(partition);
        if (outcome != FindOutcome.Found)
            return outcome != FindOutcome.Cold;
        var key = new RecordKey(entry.Keyspace, partition, entry.KeyHash, name);
        if (shard.Store.Find(key, finished, out RecordView record, out _) != FindOutcome.Found
            || (record.Flags & RecordFlags.Tombstone) == 0 || !LocalRows.TryDecode(record, out RowView row)
            || !LocalRows.IsTombstone(row) || !entry.HasVersion(row.MaxVersion))
            return true; // the row has changed, and a newer tombstone has its own entry
        shard.Rows.ApplyFlushWatermark(entry.Keyspace, partition, ref row, shard.Outbox);
        if (row.MaxVersion.Stamp > collection.Watermark)
        {
            Lists.KeepUntilPassed(collection.List, entry, row.MaxVersion);
        }
        else if (!HasRecentClientId(row.RequestIds)
            && shard.Rows.TryForget(key, row.MaxVersion, row.Digest, finished, shard.Outbox))
        {
            collection.Collected++;
            Volatile.Write(ref _collected, _collected + 1);
        }
        else
        {
            Retry(collection, entry); // the log may be full
        }
        return true;
    }

    /// <summary>Whether a client may still repeat a TORC.REQUEST, whose ID has to survive a restart.</summary>
    private bool HasRecentClientId(ReadOnlySpan<byte> ids)
    {
        while (RowRequestIds.TryRead(ref ids, out RowRequestEntry entry))
        {
            if (entry.Id.Node == RequestId.ClientSuppliedNode
                && Math.Abs(shard.Now.WallMs - entry.WrittenMs) < Lists.LifetimeMsOf(entry.Id))
                return true;
        }
        return false;
    }

    private void Retry(Collection collection, in ListedTombstone entry) =>
        Lists.Keep(collection.List, entry with { CollectableAtMs = 0 });

    private void StartColdBatch()
    {
        if (_cold is not { } batch)
            return;
        _cold = null;
        _coldBatches++;
        batch.Collection.ColdBatches++;
        shard.Park(batch, batch.Read);
    }

    private void OnRead(ColdBatch batch, ColdRead? finished)
    {
        _coldBatches--;
        batch.Collection.ColdBatches--;
        foreach (ListedTombstone entry in batch.Entries)
        {
            ColdRead? again = null; // compaction may have moved the record during the read
            if (batch.Collection.IsAbandoned || !TryCollect(batch.Collection, entry, finished, ref again))
                Retry(batch.Collection, entry);
        }
        _extraLookups += batch.Entries.Count;
        EndIfDone(batch.Collection);
    }

    private void EndIfDone(Collection collection)
    {
        if (!collection.IsTaken || collection.ColdBatches > 0)
            return;
        collection.List.Trim();
        if (!collection.IsAbandoned)
            _latest.Remove(collection.Partition);
        if (collection.Collected > 0)
            shard.Emit(new NodeEvent(
                NodeEventKind.TombstonesCollected, collection.Partition, Count: collection.Collected));
    }

    /// <summary>The work for one watermark: the entries of a partition's list up to a position.</summary>
    private sealed class Collection(ushort partition, TombstoneList list, ulong watermark, long end)
    {
        public ushort Partition => partition;

        public TombstoneList List => list;

        public ulong Watermark => watermark;

        public long WatermarkMs => (long)(watermark >> Version.CounterBits);

        public long End => end;

        public int Collected { get; set; }

        public int ColdBatches { get; set; }

        /// <summary>It takes no more entries from the list, but may still wait for the disk.</summary>
        public bool IsTaken { get; set; }

        public bool IsAbandoned { get; set; }
    }

    private sealed class ColdBatch(TombstoneCollector collector, Collection collection, ColdRead read) : IResumable
    {
        public Collection Collection => collection;

        public ColdRead Read => read;

        public List<ListedTombstone> Entries { get; } = [];

        public void Resume(ColdRead? finished) => collector.OnRead(this, finished);
    }
}
