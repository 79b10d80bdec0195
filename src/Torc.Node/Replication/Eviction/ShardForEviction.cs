using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Eviction;

/// <summary>What a shard provides for eviction, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForEviction(Shard shard) : ShardCore(shard)
{
    // Other components of the shard.
    public KeyGate Gate => Shard.Gate;
    public KeyCounters Keys => Shard.Keys;
    public Promises Promises => Shard.Promises;
    public Tombstones Tombstones => Shard.Tombstones;
    public TurnLog Turns => Shard.Turns;

    // The shard's state and functions.
    public bool HasStalled => Shard.HasStalled;
    public void Notify(byte keyspace, ReadOnlySpan<byte> key, KeyEventList events) =>
        Shard.Notify(keyspace, key, events);
    public void OnStorageProgress() => Shard.OnStorageProgress();
}
