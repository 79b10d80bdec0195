// A shard's prefix indexes. They list the keys that prefix watches and time series queries ask about, so that those
// need not scan all rows. See docs/internals/prefix-watches.md.
//
// Invariant: once a partition's index is ready, each entry reflects its key's current row. All writes go through
// LocalRows, which reports each change in the step that makes it.
//
// The indexes exist only in memory. Each is built on first use, and dropped when it has been idle for a while.

using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Commands.PrefixIndexes;

internal sealed class ShardPrefixIndexes(Shard shard) : IRowObserver
{
    /// <summary>
    /// The maximum number of indexes per type of scope. Every write is compared with the prefix of every index.
    /// </summary>
    public const int IndexesMax = 256;

    /// <summary>
    /// The maximum number of keys in all indexes together. A key costs about 100 bytes plus its name.
    /// </summary>
    public const int KeysMax = 2_000_000;

    private const long UnusedMicrosMax = 600_000_000, CleanupIntervalMicros = 1_000_000;

    /// <summary>
    /// An index that has been idle this long may be evicted for a new one. An abandoned index may be rebuilt after the
    /// same time.
    /// </summary>
    private const long EvictableAfterMicros = 60_000_000;

    private readonly List<PrefixIndex> _all = [];
    private readonly HashSet<ushort> _damaged = [];
    private long _nextCleanupMicros;

    public WatchValueCache WatchValues { get; } = new();

    /// <summary>
    /// Gets or creates the index for a scope, which may still be under construction. Returns null if there are too many
    /// indexes.
    /// </summary>
    public PrefixIndex? GetOrCreate(byte keyspace, PrefixIndexScope scope)
    {
        PrefixIndex? index = _all.Find(known => known.Keyspace == keyspace
            && known.Scope.GetType() == scope.GetType()
            && known.Scope.Prefix.AsSpan().SequenceEqual(scope.Prefix));
        if (index is null && _all.Count >= IndexesMax)
            DropIdle(EvictableAfterMicros);
        if (index is null && _all.Count(known => known.Scope.GetType() == scope.GetType()) < IndexesMax)
            _all.Add(index = new PrefixIndex(shard, keyspace, scope));
        if (index is { AbandonReason: null })
            index.LastUsedMicros = shard.Now.MonotonicMicros;
        index?.Build();
        return index;
    }

    public bool Observes(byte keyspace) => _all.Count > 0;

    public void OnEmptied(byte keyspace, ushort partition) => Reset(keyspace, partition);

    public void OnReadable(byte keyspace, ushort partition) => Reset(keyspace, partition);

    public void OnTick()
    {
        if (shard.Now.MonotonicMicros < _nextCleanupMicros)
            return;
        _nextCleanupMicros = shard.Deadline(0) + CleanupIntervalMicros;
        WatchValues.DropUnused(shard.Now);
        if (_all.Count == 0)
            return;
        DropIdle(UnusedMicrosMax);
        while (_all.Sum(static index => index.Keys) > KeysMax)
            _all.MaxBy(static index => index.Keys)!.Abandon($"ERR watched prefixes and series have more than "
                + $"{KeysMax} keys in one shard: watch a longer prefix, or add nodes");
    }

    /// <summary>
    /// Updates the indexes after a write. The row already reflects any FLUSHDB, and may be a tombstone.
    /// </summary>
    public void OnStored(in RecordKey key, in RowView row, bool hasSameContent)
    {
        foreach (PrefixIndex index in _all)
        {
            if (index.Keyspace != key.Keyspace || index.AbandonReason is not null || !key.Key.StartsWith(index.Scope.Prefix))
                continue;
            if (row.Large is LargeEdit && index.Scope.HasPayloads && index.Scope.Includes(row.Kind))
                UpdateFromStore(index, key);
            else
                index.Update(key.Partition, key.Key, row);
        }
    }

    /// <summary>
    /// Records that a partition has an unreadable record, whose key may be unknown. The key's entry stays until the
    /// replica has caught up.
    /// </summary>
    public void OnDamaged(ushort partition) => _damaged.Add(partition);

    public void OnCaughtUp(ushort partition)
    {
        if (_damaged.Remove(partition))
            Reset(null, partition);
    }

    /// <summary>
    /// Forces a rebuild for a partition whose rows may have changed without a write, for example by a flush.
    /// </summary>
    /// <param name="keyspace">The affected keyspace, or null for all.</param>
    /// <param name="partition">A partition of this shard.</param>
    private void Reset(byte? keyspace, ushort partition)
    {
        foreach (PrefixIndex index in _all)
        {
            if (index.AbandonReason is null && index.Keyspace == (keyspace ?? index.Keyspace))
                index[partition].Reset();
        }
    }

    /// <summary>
    /// Rereads a row from the store and indexes it, because an edit of a large row carries only the row's header.
    /// </summary>
    private void UpdateFromStore(PrefixIndex index, in RecordKey key)
    {
        if (shard.Store.Find(key, null, out RecordView record, out _) == FindOutcome.Found && LocalRows.TryDecode(record, out RowView row))
            index.Update(key.Partition, key.Key, row);
        else
            index.Defer(key.Partition, key.Key);
    }

    private void DropIdle(long unusedMicros)
    {
        foreach (PrefixIndex unused in _all.FindAll(index =>
            shard.Now.MonotonicMicros - index.LastUsedMicros
            > (index.AbandonReason is null ? unusedMicros : EvictableAfterMicros)))
        {
            unused.Abandon("UNAVAILABLE the query took too long; try again");
            _all.Remove(unused);
        }
    }
}
