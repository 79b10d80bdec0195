// A shard's parts of all indexes. docs/internals/indexes.md tells the whole.
//
// Invariant: in a partition that is built, a key's entry shows its row, or the key is among the stale ones and due. LocalRows, the only door to the rows, tells each change in the step that makes it.
//
// Stale keys are for what a step cannot index. A large row changes by edits that are too small to pay for that, and its value may not be loaded. Fields of a hash end without any write.

using Torc.Core.Cells;
using Torc.Core.Maps;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Search.Indexing;
using Torc.Storage;

namespace Torc.Commands.Search.Indexes;

public sealed class ShardIndexes : IRowObserver
{
    /// <summary>Stale keys that a query brings up to date before it begins. When more are due, it waits.</summary>
    private const int RefreshedAtOnceMax = 32;

    /// <summary>Once paths into JSON have taken so many steps, about 10 ms, further rows wait for another turn.</summary>
    internal const long PathStepsInTurnMax = 1_000_000;

    private readonly Shard _shard;
    private readonly IndexUpkeep _upkeep;
    private readonly KeyPrefetcher _prefetched = new();
    private ShardIndex[] _all = [];
    private IndexFigures _figures = IndexFigures.None;
    private bool[]? _wasDamaged;

    internal ShardIndexes(Shard shard) => (_shard, _upkeep, Stale) = (shard, new IndexUpkeep(shard, this), new StaleKeys(shard.Node.Actor.Value));

    /// <summary>In order of name. Look at them under the shard's lock.</summary>
    public IReadOnlyList<ShardIndex> All => _all;

    /// <summary>As of the last tick. Read from anywhere.</summary>
    public IndexFigures Figures => Volatile.Read(ref _figures);

    /// <summary>All is built, and no key is stale. For checkers.</summary>
    public bool IsAtRest => !Stale.IsAnyDue(_shard.Now.WallMs) && Array.TrueForAll(_all, static index => index.Unbuilt == 0);

    /// <summary>Where the rows are stored that indexes are about.</summary>
    internal byte Keyspace { get; private set; }

    internal StaleKeys Stale { get; }

    internal RowDocuments Documents { get; } = new();

    /// <summary>Steps that paths into JSON have taken, in all indexes that there ever were.</summary>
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

    /// <summary>Some index is about the rows of a keyspace.</summary>
    public bool Observes(byte keyspace) => _all.Length > 0 && keyspace == Keyspace;

    /// <summary>Some index with SKIPINITIALSCAN leaves out what the key holds with a stamp of this time.</summary>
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

    /// <summary>The shard acts by another map.</summary>
    public void OnMap(ClusterMap map)
    {
        byte keyspace = map.Places.PlaceOf(IndexCatalog.Keyspace);
        ShardIndex[] before = _all, kept = keyspace == Keyspace ? _all : [];
        Keyspace = keyspace;
        _all = [.. _shard.Node.Indexes.Of(map).Indexes.Values.Select(entry => Following(Array.Find(kept, index => index.Entry.Birth == entry.Birth), entry))];
        foreach (ShardIndex gone in before.Except(_all))
            gone.Resets++;
        if (!before.Intersect(_all).Any())
            Stale.Clear();
        Publish();
    }

    public void OnTick()
    {
        if (_shard.Index == 0)
            _shard.Node.Indexes.Cursors.OnTick(_shard.Now);
        if (_all.Length == 0)
            return;
        TryAgain();
        _upkeep.OnTick();
        KeepWithinMemory();
        Publish();
    }

    /// <summary>A row was stored, joined with its floor; it may be a delete.</summary>
    /// <param name="key">Of the row.</param>
    /// <param name="row">As it is now. Of a large one only the head is looked at.</param>
    /// <param name="hasSameContent">Only its expiry is new.</param>
    public void OnStored(in RecordKey key, in RowView row, bool hasSameContent)
    {
        if (Observes(key.Keyspace))
            Take(key.Key, key.Partition, row, defers: row.Large is not null, hasSameContent && !Stale.Has(key.Key));
    }

    /// <summary>A floor was raised, or the partition dropped.</summary>
    public void OnEmptied(byte keyspace, ushort partition)
    {
        foreach (ShardIndex index in keyspace == Keyspace ? _all : [])
            index.OnEmptied(partition);
    }

    /// <summary>A record can be read again that a build may have left out.</summary>
    public void OnReadable(byte keyspace, ushort partition)
    {
        foreach (ShardIndex index in keyspace == Keyspace ? _all : [])
            index.Reset(partition);
    }

    /// <summary>A record cannot be read, whose key may not be known. Its entry stays until the copy has caught up.</summary>
    public void OnDamaged(ushort partition) => (_wasDamaged ??= new bool[_shard.ClusterPartitionCount])[partition] = true;

    /// <summary>The copy has caught up. What damage took and nobody else had is no row any more.</summary>
    public void OnComplete(ushort partition)
    {
        if (_wasDamaged?[partition] != true)
            return;
        _wasDamaged[partition] = false;
        OnReadable(Keyspace, partition);
    }

    /// <summary>Makes a key's entries show its row, at once, or by way of the stale keys when it <paramref name="defers"/>.</summary>
    /// <param name="key">Of the row.</param>
    /// <param name="partition">Of the key.</param>
    /// <param name="row">Loaded, unless it defers or no index takes it.</param>
    /// <param name="defers">Its value is not to be looked at now.</param>
    /// <param name="hasSameContent">The entries show it but for its expiry.</param>
    /// <param name="isOfBuild">Indexes that have the partition built have the row already.</param>
    internal void Take(ReadOnlySpan<byte> key, ushort partition, in RowView row, bool defers, bool hasSameContent = false, bool isOfBuild = false)
    {
        bool isTaken = false;
        DocumentVersion? version = null;
        long wallMs = _shard.Now.WallMs;
        foreach (ShardIndex index in _all)
        {
            if (!index.Follows(key, partition) || (isOfBuild && index.StateOf(partition) == BuildState.Built))
                continue;
            bool takes = index.Takes(row);
            isTaken |= takes;
            long stepsBefore = index.Part.PathSteps;
            if (!takes || (row.HasFieldDeadlines && !ElementReader.HasLive(row.Value, wallMs)))
                index.Part.Remove(key);
            else if (!defers && !(hasSameContent && index.Part.TryRestamp(key, version ??= RowDocuments.VersionOf(row), row.DeadlineMs)))
                index.Part.Put(partition, key, version ??= RowDocuments.VersionOf(row), row.DeadlineMs, Documents.Indexed(index.Entry.Definition, row, wallMs));
            PathSteps += index.Part.PathSteps - stepsBefore;
        }
        long endMs = isTaken && !defers ? RowDocuments.NextEndMs(row, wallMs) : 0;
        if (isTaken && (defers || (endMs != 0 && !(isOfBuild && Stale.Has(key)))))
            Stale.Set(key, partition, endMs);
        else if (!isOfBuild)
            Stale.Remove(key);
    }

    /// <summary>Brings some of the stale keys that are due up to date, as far as their rows are in memory.</summary>
    internal void RefreshSome()
    {
        if (!Stale.IsAnyDue(_shard.Now.WallMs))
            return;
        long stepsEnd = PathSteps + PathStepsInTurnMax;
        foreach (StaleKey stale in Stale.Due(_shard.Now.WallMs).Take(RefreshedAtOnceMax).ToArray())
        {
            if (PathSteps < stepsEnd)
                Refresh(stale, null, out _);
        }
    }

    /// <summary>The bytes that it has looked at. The key stays due while its row is on disk, or being loaded.</summary>
    internal int Refresh(StaleKey stale, ColdRead? finished, out ColdRead? cold)
    {
        var key = new RecordKey(Keyspace, stale.Partition, stale.Key);
        FindOutcome found = _shard.Rows.Read(key, finished, _shard.Outbox, out RowView row, out cold);
        if (found == FindOutcome.Cold)
            return 0;
        if (found == FindOutcome.Damaged && _shard.IsMemberOf(stale.Partition))
            _shard.OnDamagedRecord(stale.Partition);
        if (row.IsLoaded && PagedReader.IsPaged(row))
        {
            cold = RefreshPaged(stale, key, row);
            return 0;
        }
        Take(stale.Key, stale.Partition, row, defers: !row.IsLoaded);
        if (!row.IsLoaded && Stale.Has(stale.Key))
            _shard.Chunks.Load(key);
        return row.Kind == RowKind.Hash && row.Large is not null ? 0 : row.Length;
    }

    /// <summary>Gives up the largest parts until the others fit. To refuse writes instead would leave this copy behind the others.</summary>
    internal void KeepWithinMemory()
    {
        while (_all.Sum(static index => index.Part.Bytes) > BytesMax && _all.Where(static index => index.GivenUp is null).MaxBy(static index => index.Part.Bytes) is { } largest)
        {
            largest.Resets++;
            long roomBytes = Math.Min(BytesMax, largest.Part.Bytes);
            // The spare heap varies all the time, and a few more bytes must not start another build that cannot fit.
            roomBytes += IsLimitedByHeap ? roomBytes / 4 : 0;
            _all[Array.IndexOf(_all, largest)] =
                new ShardIndex(_shard, Keyspace, largest.Entry) { GivenUp = new GivenUp(roomBytes, LiveKeys()) };
        }
    }

    /// <summary>Returns the disk read to wait for, if any. After a fault the key is still due.</summary>
    private ColdRead? RefreshPaged(StaleKey stale, in RecordKey key, in RowView row)
    {
        stale.Pages ??= new PagedReader(_shard);
        PagedRead read = stale.Pages.Read(
            key, row, (ReadOnlySpan<byte> name, in RowView paged) => Take(name, stale.Partition, paged, defers: false));
        stale.Error = read.Error ?? stale.Error;
        return read.Wait?.Cold;
    }

    private ShardIndex Following(ShardIndex? known, IndexEntry entry)
    {
        if (known is null || (known.Entry.Revision != entry.Revision && known.Part.Redefine(entry.Definition)))
            return new ShardIndex(_shard, Keyspace, entry);
        known.Entry = entry;
        return known;
    }

    private void TryAgain()
    {
        for (int at = 0; at < _all.Length; at++)
        {
            if (_all[at].GivenUp is { } then && (BytesMax - _all.Sum(static index => index.Part.Bytes) > then.RoomBytes || LiveKeys() < then.Keys * 3 / 4))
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

    private void Publish() => Volatile.Write(ref _figures, new IndexFigures(
        _all.Sum(static index => index.Part.Bytes), _all.Sum(static index => (long)index.Part.Count),
        _all.Sum(static index => index.GivenUp is null ? index.Unbuilt : 0), _all.Count(static index => index.GivenUp is not null)));
}
