// Evicts the keys that the store selects. It runs at the end of a turn (the shard's handling of one batch of inputs),
// when no code holds a view of a row. docs/internals/eviction.md explains why this is safe.
//
// In a single-node cluster, the key is simply removed. Otherwise the row is replaced with a tombstone that keeps the
// row's timestamp, as on expiry, so it cannot delete a newer write that this replica has missed. The tombstone is sent
// to the replicas that are up without waiting for answers, and repair brings it to the others.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paxos;
using Torc.Storage;
using Torc.Storage.Eviction;

namespace Torc.Node.Replication.Eviction;

/// <summary>Keeps a shard within its share of the node's memory.</summary>
public sealed class ShardEviction : IKeyOwner
{
    private readonly ShardForEviction _shard;
    private readonly ByteWriter _delete = new();
    private long _bytesMax, _usedBytes, _largeBytes;
    private long _largeBytesMax = long.MaxValue;
    private long _spareHeapBytes = long.MaxValue;
    private bool _needsExpiry, _expectsTotals, _isConfigured; // _needsExpiry: only keys with a TTL may be evicted

    internal ShardEviction(ShardForEviction shard) => _shard = shard;

    /// <summary>
    /// The memory limit of this shard's store from the next tick on, or 0 for the limit in the store's options. Any
    /// thread may set it.
    /// </summary>
    public long BytesMax
    {
        get => Volatile.Read(ref _bytesMax);
        set => Volatile.Write(ref _bytesMax, value);
    }

    /// <summary>Room on the runtime's heap for large rows, from the next tick on. Any thread may set it.</summary>
    public long LargeBytesMax
    {
        get => Volatile.Read(ref _largeBytesMax);
        set => Volatile.Write(ref _largeBytesMax, value);
    }

    /// <summary>Room on the runtime's heap for this shard's search indexes. Any thread may set it.</summary>
    public long SpareHeapBytes
    {
        get => Volatile.Read(ref _spareHeapBytes);
        set => Volatile.Write(ref _spareHeapBytes, value);
    }

    /// <summary>The store's usage of <see cref="BytesMax"/> at the end of the last turn. Thread-safe.</summary>
    public long UsedBytes => Volatile.Read(ref _usedBytes);

    /// <summary>
    /// The share of <see cref="UsedBytes"/> for large rows, which are on the managed heap. Thread-safe.
    /// </summary>
    public long LargeBytes => Volatile.Read(ref _largeBytes);

    long IKeyOwner.MsToLive(Unsigned128 version, ReadOnlySpan<byte> row)
    {
        // Under a volatile-* policy, never evict a counter that keeps a total per node. Another replica may have
        // just removed or extended its TTL. That newer write would win over the eviction, but does not contain the
        // totals, so the key would survive without its count.
        if (!RowView.TryDecode(Version.FromNumber(version), row, out RowView view) || !view.HasExpiry
            || (_needsExpiry && MayBeCounter(view, isMoving: false)))
            return long.MaxValue;
        return Math.Max(0, view.ExpiryMs - _shard.Now.WallMs);
    }

    /// <summary>
    /// Exempts the keys and streams of change feeds, because feeds capture only transactions, and so could not record
    /// an eviction.
    /// </summary>
    bool IKeyOwner.IsExempt(byte keyspace, ReadOnlySpan<byte> key) => _shard.View.Map?.Feeds is { IsEmpty: false } feeds
        && (feeds.Covers(keyspace, key) || feeds.TryFindStream(keyspace, key, out _, out _));

    bool IKeyOwner.TryEvict(in RecordKey key)
    {
        // Do not evict a key that a running operation holds.
        if (_shard.View is not { NotMemberError: null, Map: { } map } || !_shard.IsMemberOf(key.Partition)
            || _shard.KeyGate.HolderOf(Promises.DbKeyHashOf(key)) is not null)
            return false;
        if (map.PolicyAt(key.Keyspace) == KeyspacePolicy.Linearizable
            || _shard.Rows.FindValue(key, null, _shard.Outbox, out RowView row, out RecordLocation place)
                != FindOutcome.Found)
            return false;
        if (_needsExpiry && map.IsMoving(key.Partition) && MayBeCounter(row, isMoving: true))
            return false;
        bool isExpired = row.IsExpired(_shard.Now.EarliestMs);
        _delete.Clear();
        Version version = RowWriter.ExpiredTombstone(_delete, row);
        if (!RowView.TryDecode(version, _delete.Written, out RowView delete))
            throw new InvariantException("the delete of an evicted row does not decode");
        // TurnLog is the redo record of the last transaction. Its keys need a tombstone, or replaying it after a
        // restart would bring them back.
        bool skipsTombstone = map is { ReplicasPerPartition: 1, Nodes.Count: 1 }
            && !_shard.TurnLog.Contains(Promises.DbKeyHashOf(key));
        if (!_shard.Rows.TryEvict(key, row, place, delete, isAlone: skipsTombstone, _shard.Outbox))
            return false;
        foreach (ushort node in map.MembersOf(key.Partition))
        {
            if (node != _shard.View.Self && _shard.View.IsUp(node))
                WriteMessage.Write(
                    _shard.Outbox.Immediate(node), key.Partition, HintMessage.NoReplyWanted, key.Keyspace, key.Key,
                    version, _delete.Written);
        }
        if (isExpired)
            _shard.KeyStats.CountExpiry();
        else
            _shard.KeyStats.CountEviction();
        _shard.Notify(key.Keyspace, key.Key, KeyEvents.OfEviction(isExpired));
        return true;
    }

    /// <summary>
    /// Whether the row has counter totals, or may have missed some. In one data center, the latter counts only if a
    /// database writes at a local level, because a cache of ordinary counters could otherwise evict nothing.
    /// </summary>
    private bool MayBeCounter(in RowView row, bool isMoving) => row.HasCounterTotals
        || (_expectsTotals && ExpiryRules.MayHaveCounterTotals(_shard.View.Map, row, isMoving));

    internal void OnTick()
    {
        EvictionPolicy policy = _shard.Options.Eviction;
        (_needsExpiry, _isConfigured) = (policy.OnlyKeysWithTtl, true);
        _expectsTotals = _needsExpiry && _shard.View.Map is { } map
            && (map.DataCenterCount > 1 || map.Keyspaces.Any(static keyspace => Levels.IsLocal(keyspace.Write)));
        _shard.Store.Cache.LimitHeap(LargeBytesMax);
        _shard.Store.Cache.Configure(
            BytesMax, policy.Rule with { ExemptKeyspaces = _shard.View.Map?.LinearizableMask ?? 0 }, _shard.Now);
        // A running Paxos update may be about to build on its key's value, so do not evict keys whose Paxos promise is
        // younger than the operation timeout.
        ulong inFlightFrom = (ulong)Math.Max(0, _shard.Now.WallMs - _shard.Options.OperationTimeoutMs) << Version.CounterBits;
        _shard.Promises.ProtectsValuesFrom = _shard.Store.Cache.Evicts ? inFlightFrom : null;
    }

    /// <summary>
    /// Evicts keys now that no row views are in use, and resumes the writes that were waiting for memory.
    /// </summary>
    internal void OnTurnEnded()
    {
        StoreCache cache = _shard.Store.Cache;
        if (!_isConfigured)
            OnTick(); // apply the memory limit before the store's background work first loads log segments
        _shard.Tombstones.Collector.OnTurnEnded(); // frees memory before any key is evicted
        if (!cache.IsSweepDisabled && cache.MakeRoom(this) && _shard.IsWaitingForLogSpace)
            _shard.OnStorageProgress();
        Volatile.Write(ref _usedBytes, cache.UsedBytes);
        Volatile.Write(ref _largeBytes, cache.LargeBytes);
    }
}
