// A shard's prefix indexes. They list the keys that prefix watches and time series queries ask about, so that those
// need not scan all rows. See docs/internals/prefix-watches.md.
//
// Invariant: once a partition's index is ready, each entry reflects its key's current row. All writes go through
// LocalRows, which reports each change in the step that makes it.
//
// The indexes exist only in memory. Each is built on first use, and dropped when it has been idle for a while.

using Torc.Core.Cells;
using Torc.Core.Cells.Large;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Commands.PrefixIndexes;

internal sealed class ShardPrefixIndexes(Shard shard) : IRowObserver
{
    /// <summary>
    /// The maximum number of indexes per type of scope. Every write is compared with the prefix of every index.
    /// </summary>
    public const int RostersMax = 256;

    /// <summary>
    /// The maximum number of keys in all indexes together. A key costs about 100 bytes plus its name.
    /// </summary>
    public const int KeysMax = 2_000_000;

    private const long UnusedMicrosMax = 600_000_000, TendedMicros = 1_000_000;

    /// <summary>
    /// An index that has been idle this long may be evicted for a new one. An abandoned index may be rebuilt after the
    /// same time.
    /// </summary>
    private const long RestedMicros = 60_000_000;

    private readonly List<PrefixIndex> _all = [];
    private readonly HashSet<ushort> _damaged = [];
    private long _nextTendedMicros;

    /// <summary>
    /// Gets or creates the index for a scope, which may still be under construction. Returns null if there are too many
    /// indexes.
    /// </summary>
    public PrefixIndex? Use(byte keyspace, PrefixIndexScope subject)
    {
        PrefixIndex? roster = _all.Find(known => known.Keyspace == keyspace
            && known.Subject.GetType() == subject.GetType()
            && known.Subject.Prefix.AsSpan().SequenceEqual(subject.Prefix));
        if (roster is null && _all.Count >= RostersMax)
            Drop(RestedMicros);
        if (roster is null && _all.Count(known => known.Subject.GetType() == subject.GetType()) < RostersMax)
            _all.Add(roster = new PrefixIndex(shard, keyspace, subject));
        if (roster is { GivenUp: null })
            roster.UsedMicros = shard.Now.MonotonicMicros;
        roster?.Build();
        return roster;
    }

    public bool Observes(byte keyspace) => _all.Count > 0;

    public void OnEmptied(byte keyspace, ushort partition) => Reset(keyspace, partition);

    public void OnReadable(byte keyspace, ushort partition) => Reset(keyspace, partition);

    public void OnTick()
    {
        if (_all.Count == 0 || shard.Now.MonotonicMicros < _nextTendedMicros)
            return;
        _nextTendedMicros = shard.Deadline(0) + TendedMicros;
        Drop(UnusedMicrosMax);
        while (_all.Sum(static roster => roster.Keys) > KeysMax)
            _all.MaxBy(static roster => roster.Keys)!.GiveUp($"ERR watched prefixes and series have more than "
                + $"{KeysMax} keys in one shard: watch a longer prefix, or add nodes");
    }

    /// <summary>
    /// Updates the indexes after a write. The row already reflects any FLUSHDB, and may be a tombstone.
    /// </summary>
    public void OnStored(in RecordKey key, in RowView row, bool hasSameContent)
    {
        foreach (PrefixIndex roster in _all)
        {
            if (roster.Keyspace != key.Keyspace || roster.GivenUp is not null || !key.Key.StartsWith(roster.Subject.Prefix))
                continue;
            if (row.Large is LargeEdit && roster.Subject.HasNotes && roster.Subject.Takes(row.Kind))
                TakeStored(roster, key);
            else
                roster.Take(key.Partition, key.Key, row);
        }
    }

    /// <summary>
    /// Records that a partition has an unreadable record, whose key may be unknown. The key's entry stays until the
    /// replica has caught up.
    /// </summary>
    public void OnDamaged(ushort partition) => _damaged.Add(partition);

    public void OnComplete(ushort partition)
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
        foreach (PrefixIndex roster in _all)
        {
            if (roster.GivenUp is null && roster.Keyspace == (keyspace ?? roster.Keyspace))
                roster[partition].Reset();
        }
    }

    /// <summary>
    /// Rereads a row from the store and indexes it, because an edit of a large row carries only the row's header.
    /// </summary>
    private void TakeStored(PrefixIndex roster, in RecordKey key)
    {
        if (shard.Store.Find(key, null, out RecordView record, out _) == FindOutcome.Found && LocalRows.TryDecode(record, out RowView row))
            roster.Take(key.Partition, key.Key, row);
        else
            roster.Defer(key.Partition, key.Key);
    }

    private void Drop(long unusedMicros)
    {
        foreach (PrefixIndex unused in _all.FindAll(roster =>
            shard.Now.MonotonicMicros - roster.UsedMicros
            > (roster.GivenUp is null ? unusedMicros : RestedMicros)))
        {
            unused.GiveUp("UNAVAILABLE the query took too long; try again");
            _all.Remove(unused);
        }
    }
}
