// One shard's parts of all search indexes. See docs/internals/indexes.md.
//
// Invariant: in a built partition, each key's entry reflects its current row, or else the key is listed as stale and
// due for reindexing. All writes go through LocalRows, which reports each change in the step that makes it.
//
// The stale keys cover changes that cannot be indexed immediately. Reindexing a large row for each small edit would
// cost too much, and its value may not be loaded. Hash fields also expire without any write.

using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Storage;

namespace Torc.Commands.Search.Indexes;

public sealed class ShardIndexes : IRowObserver
{
    /// <summary>
    /// The number of stale keys that a query reindexes before it begins. If more are due, the query waits.
    /// </summary>
    private const int RefreshedAtOnceMax = 32;

    /// <summary>
    /// After this many JSONPath evaluation steps (about 10 ms), further rows wait until the shard has run other work.
    /// </summary>
    internal const long PathStepsPerSliceMax = 1_000_000;

    private const long UnreadableRetryMicros = 1_000_000;

    private readonly Shard _shard;
    private readonly IndexUpkeep _upkeep;
    private readonly KeyPrefetcher _prefetched = new();
    private ShardIndex[] _all = [];
    private SearchIndexStats _stats = SearchIndexStats.None;
    private bool[]? _wasDamaged;

    internal ShardIndexes(Shard shard) => (_shard, _upkeep, Stale) = (shard, new IndexUpkeep(shard, this), new StaleKeys(shard.Node.Actor.Value));

    /// <summary>The indexes, sorted by name. Use them only under the shard's lock.</summary>
    public IReadOnlyList<ShardIndex> All => _all;

    /// <summary>The statistics as of the last timer tick. Any thread may read them.</summary>
    public SearchIndexStats Stats => Volatile.Read(ref _stats);

    /// <summary>Whether all indexes are built and no key is due for reindexing. Used by consistency checkers.</summary>
    public bool IsUpToDate =>
        !Stale.IsAnyDue(_shard.Now.EarliestMs) && Array.TrueForAll(_all, static index => index.UnbuiltPartitions == 0);

    /// <summary>The storage keyspace that currently holds database 0, the only indexed database.</summary>
    internal byte Keyspace { get; private set; }

    internal StaleKeys Stale { get; }

    internal RowDocuments Documents { get; } = new();

    /// <summary>The running total of JSONPath evaluation steps, including those of dropped indexes.</summary>
    internal long PathSteps { get; private set; }

    internal long BytesMax =>
        Math.Min(_shard.Options.Search.IndexBytesMax / _shard.ShardCount, _shard.Eviction.SpareHeapBytes);

    private bool IsLimitedByHeap => BytesMax < _shard.Options.Search.IndexBytesMax / _shard.ShardCount;

    /// <summary>The error for a query on an index that was unloaded for lack of memory.</summary>
    internal string UnloadedError => IsLimitedByHeap
        ? $"OOM the index does not fit in the {BytesMax * _shard.ShardCount} bytes that the .NET heap limit leaves "
            + "for a node's indexes; give the node more memory, or drop an index"
        : $"OOM the index does not fit in the {_shard.Options.Search.IndexBytesMax} bytes that a node's "
            + "indexes may use (index-memory-max); raise that setting, or drop an index";

    /// <summary>Returns whether any index covers the keyspace.</summary>
    public bool Observes(byte keyspace) => _all.Length > 0 && keyspace == Keyspace;

    /// <summary>
    /// Returns whether an index with SKIPINITIALSCAN would skip a write of this key, because its timestamp does not
    /// follow the index's creation.
    /// </summary>
    public bool Ignores(in RecordKey key, long stampedMs)
    {
        foreach (ShardIndex index in key.Keyspace == Keyspace ? _all : [])
        {
            if (index.Entry.Definition.SkipsInitialScan && stampedMs <= index.Entry.CreatedMs && index.Entry.Definition.Covers(key.Key))
                return true;
        }
        return false;
    }

    public void Prefetch(in RecordKey key)
    {
        if (key.Keyspace != Keyspace)
            return;
        foreach (ShardIndex index in _all)
        {
            if (index.Entry.Definition.Covers(key.Key))
                _prefetched.Add(index.Part, key.Key);
        }
    }

    public void FinishPrefetch() => _prefetched.Finish();

    internal ShardIndex? Find(ulong revision) => Array.Find(_all, index => index.Entry.Revision == revision);

    /// <summary>Creates, updates and drops indexes to match a new cluster map.</summary>
    public void OnMap(ClusterMap map)
    {
        byte keyspace = map.StorageIds.StorageIdOf(IndexCatalog.Keyspace);
        ShardIndex[] before = _all, kept = keyspace == Keyspace ? _all : [];
        Keyspace = keyspace;
        _all = [.. _shard.Node.Indexes.CatalogOf(map).Indexes.Values.Select(entry => ReuseOrCreate(Array.Find(kept, index => index.Entry.CreatedEpoch == entry.CreatedEpoch), entry))];
        foreach (ShardIndex gone in before.Except(_all))
            gone.ResetCount++;
        if (!before.Intersect(_all).Any())
            Stale.Clear();
        PublishStats();
    }

    public void OnTick()
    {
        if (_shard.Index == 0)
            _shard.Node.Indexes.Cursors.OnTick(_shard.Now);
        if (_all.Length == 0)
            return;
        RetryUnloaded();
        _upkeep.OnTick();
        KeepWithinMemory();
        PublishStats();
    }

    /// <summary>
    /// Updates the indexes after a write. The row already reflects any FLUSHDB, and may be a tombstone.
    /// </summary>
    /// <param name="key">The row's key.</param>
    /// <param name="row">The new row. Only the header of a large row is read.</param>
    /// <param name="hasSameContent">Whether only the expiry time has changed.</param>
    public void OnStored(in RecordKey key, in RowView row, bool hasSameContent)
    {
        if (Observes(key.Keyspace))
            IndexRow(key.Key, key.Partition, row, defers: row.Large is not null, hasSameContent && !Stale.Has(key.Key));
    }

    /// <summary>Called when a partition was flushed or dropped.</summary>
    public void OnEmptied(byte keyspace, ushort partition)
    {
        foreach (ShardIndex index in keyspace == Keyspace ? _all : [])
            index.OnEmptied(partition);
    }

    /// <summary>Rebuilds a partition, because a record that a build may have skipped is readable again.</summary>
    public void OnReadable(byte keyspace, ushort partition)
    {
        foreach (ShardIndex index in keyspace == Keyspace ? _all : [])
            index.Reset(partition);
    }

    /// <summary>
    /// Records that a partition has an unreadable record, whose key may be unknown. The key's entry stays until the
    /// replica has caught up.
    /// </summary>
    public void OnDamaged(ushort partition) => (_wasDamaged ??= new bool[_shard.ClusterPartitionCount])[partition] = true;

    /// <summary>
    /// Called when the replica has caught up. A damaged partition is rebuilt, because rows that no other replica had
    /// are now gone.
    /// </summary>
    public void OnCaughtUp(ushort partition)
    {
        if (_wasDamaged?[partition] != true)
            return;
        _wasDamaged[partition] = false;
        OnReadable(Keyspace, partition);
    }

    /// <summary>
    /// Updates a key's index entries, or marks the key as stale if <paramref name="defers"/> is true.
    /// </summary>
    /// <param name="key">The row's key.</param>
    /// <param name="partition">The key's partition.</param>
    /// <param name="row">The row, which must be loaded unless indexing is deferred or no index accepts it.</param>
    /// <param name="defers">Whether to postpone reading the value.</param>
    /// <param name="hasSameContent">Whether the entries are already current except for the expiry time.</param>
    /// <param name="isBuildScan">
    /// Whether a build's scan found the row. Indexes that have already built the partition are then skipped.
    /// </param>
    internal void IndexRow(ReadOnlySpan<byte> key, ushort partition, in RowView row, bool defers, bool hasSameContent = false, bool isBuildScan = false)
    {
        bool isAccepted = false;
        DocumentVersion? version = null;
        long wallMs = _shard.Now.EarliestMs;
        foreach (ShardIndex index in _all)
        {
            if (!index.Tracks(key, partition) || (isBuildScan && index.StateOf(partition) == BuildState.Built))
                continue;
            bool accepts = index.Accepts(row);
            isAccepted |= accepts;
            long stepsBefore = index.Part.JsonPathSteps;
            if (!accepts || (row.HasFieldExpiries && !ElementReader.HasLiveField(row.WithoutElements.Value, wallMs)))
                index.Part.Remove(key);
            else if (!defers && !(hasSameContent && index.Part.TryUpdateVersion(key, version ??= RowDocuments.VersionOf(row), row.ExpiryMs)))
                Put(index, partition, key, row, version ??= RowDocuments.VersionOf(row));
            PathSteps += index.Part.JsonPathSteps - stepsBefore;
        }
        long fieldExpiryMs = isAccepted && !defers ? RowDocuments.NextFieldExpiryMs(row, wallMs) : 0;
        if (isAccepted && (defers || (fieldExpiryMs != 0 && !(isBuildScan && Stale.Has(key)))))
            Stale.Set(key, partition, fieldExpiryMs);
        else if (!isBuildScan)
            Stale.Remove(key);
    }

    /// <summary>Returns due stale keys, except those that have just failed to be read.</summary>
    internal StaleKey[] RefreshableKeys(int countMax) =>
    [
        .. Stale.Due(_shard.Now.EarliestMs)
            .Where(stale => stale.RetryMicros <= _shard.Now.MonotonicMicros).Take(countMax),
    ];

    /// <summary>Reindexes a limited number of due stale keys, if their rows are in memory.</summary>
    internal void RefreshSomeStaleKeys()
    {
        if (!Stale.IsAnyDue(_shard.Now.EarliestMs))
            return;
        long stepsEnd = PathSteps + PathStepsPerSliceMax;
        foreach (StaleKey stale in RefreshableKeys(RefreshedAtOnceMax))
        {
            if (PathSteps < stepsEnd)
                Refresh(stale, null, out _);
        }
    }

    /// <summary>
    /// Reindexes a stale key, and returns the number of bytes examined. The key stays due while its row is on disk or
    /// being loaded.
    /// </summary>
    internal int Refresh(StaleKey stale, ColdRead? finished, out ColdRead? cold)
    {
        var key = new RecordKey(Keyspace, stale.Partition, stale.Key);
        FindOutcome found = _shard.Rows.Read(key, finished, _shard.Outbox, out RowView row, out cold);
        if (found == FindOutcome.Cold)
            return 0;
        if (found == FindOutcome.Damaged && _shard.IsMemberOf(stale.Partition))
        {
            if (stale.RetryMicros == 0 || _shard.View.Map!.MembersOf(stale.Partition).Length > 1)
                _shard.OnDamagedRecord(stale.Partition);
            if (_shard.IsInSync(stale.Partition))
            {
                // No catch-up will rebuild the only replica's index, so the key stays due and queries on it fail.
                stale.Error = PageFaults.DamagedError(PagedReader.Describe(stale.Key));
                stale.RetryMicros = _shard.Now.MonotonicMicros + UnreadableRetryMicros;
                return 0;
            }
        }
        if (row.IsLoaded && PagedReader.IsPaged(row))
        {
            cold = RefreshPaged(stale, key, row);
            return 0;
        }
        IndexRow(stale.Key, stale.Partition, row, defers: !row.IsLoaded);
        if (!row.IsLoaded && Stale.Has(stale.Key))
            _shard.Chunks.Load(key);
        return row.Kind == RowKind.Hash && row.Large is not null ? 0 : row.Length;
    }

    /// <summary>
    /// Unloads the largest indexes until the others fit in memory. Refusing writes instead would make this replica fall
    /// behind.
    /// </summary>
    internal void KeepWithinMemory()
    {
        while (_all.Sum(static index => index.Part.Bytes) > BytesMax
            && _all.Where(static index => index.Unloaded is null)
            .MaxBy(static index => index.Part.Bytes) is { } largest)
        {
            largest.ResetCount++;
            long roomBytes = Math.Min(BytesMax, largest.Part.Bytes);
            // The spare heap varies all the time, and a few more bytes must not start another build that cannot fit.
            roomBytes += IsLimitedByHeap ? roomBytes / 4 : 0;
            _all[Array.IndexOf(_all, largest)] =
                new ShardIndex(_shard, Keyspace, largest.Entry) { Unloaded = new IndexUnloadInfo(roomBytes, LiveKeys()) };
        }
    }

    /// <summary>
    /// Reindexes a paged (disk-backed) row, and returns the disk read to wait for, if any. After a page fault, the key
    /// is still due.
    /// </summary>
    private ColdRead? RefreshPaged(StaleKey stale, in RecordKey key, in RowView row)
    {
        stale.Pages ??= new PagedReader(_shard);
        PagedRead read = stale.Pages.Read(
            key, row, (ReadOnlySpan<byte> name, in RowView paged) => IndexRow(name, stale.Partition, paged, defers: false));
        stale.Error = read.Error ?? stale.Error;
        return read.Wait?.DiskRead;
    }

    private void Put(
        ShardIndex index, ushort partition, ReadOnlySpan<byte> key, in RowView row, DocumentVersion version)
    {
        if (Documents.TryGetIndexedFields(index.Entry.Definition, row, _shard.Now.EarliestMs, out Document document))
            index.Part.Put(partition, key, version, row.ExpiryMs, document);
        else
            index.Part.RefuseTooLong(key);
    }

    private ShardIndex ReuseOrCreate(ShardIndex? known, IndexEntry entry)
    {
        // Redefine returns true if the new definition requires indexing all rows again.
        if (known is null || (known.Entry.Revision != entry.Revision && known.Part.Redefine(entry.Definition)))
            return new ShardIndex(_shard, Keyspace, entry);
        known.Entry = entry;
        return known;
    }

    private void RetryUnloaded()
    {
        for (int at = 0; at < _all.Length; at++)
        {
            if (_all[at].Unloaded is { } unloaded && (BytesMax - _all.Sum(static index => index.Part.Bytes) > unloaded.RoomBytes || LiveKeys() < unloaded.Keys * 3 / 4))
                _all[at] = new ShardIndex(_shard, Keyspace, _all[at].Entry);
        }
    }

    private long LiveKeys()
    {
        long keys = 0;
        for (int partition = _shard.Index; partition < _shard.ClusterPartitionCount; partition += _shard.ShardCount)
            keys += _shard.Store.Counts(Keyspace, (ushort)partition).Live;
        return keys;
    }

    private void PublishStats() => Volatile.Write(ref _stats, new SearchIndexStats(
        _all.Sum(static index => index.Part.Bytes), _all.Sum(static index => (long)index.Part.Count),
        _all.Sum(static index => index.Unloaded is null ? index.UnbuiltPartitions : 0), _all.Count(static index => index.Unloaded is not null)));
}
