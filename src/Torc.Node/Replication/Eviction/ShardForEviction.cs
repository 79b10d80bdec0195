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
    public KeyGate KeyGate => Shard.KeyGate;
    public KeyCounters KeyStats => Shard.KeyStats;
    public Promises Promises => Shard.Promises;
    public Tombstones Tombstones => Shard.Tombstones;
    public TurnLog TurnLog => Shard.TurnLog;

    // The shard's state and functions.
    public bool IsWaitingForLogSpace => Shard.IsWaitingForLogSpace;
    public void Notify(byte keyspace, ReadOnlySpan<byte> key, KeyEventList events) =>
        Shard.Notify(keyspace, key, events);
    public void OnStorageProgress() => Shard.OnStorageProgress();
}
