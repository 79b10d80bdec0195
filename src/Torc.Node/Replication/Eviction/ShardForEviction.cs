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
    public KeyGate KeyGate => Shard.KeyGate; // orders the operations on each key at its coordinator
    public KeyCounters KeyStats => Shard.KeyStats; // counts hits, misses, changes, expirations and evictions
    public Promises Promises => Shard.Promises; // Paxos promises to reject older writes of a key
    public Tombstones Tombstones => Shard.Tombstones; // garbage collection of delete markers
    public TurnLog TurnLog => Shard.TurnLog; // the redo record of the last transaction on unreplicated keys

    // The shard's state and functions.
    public bool IsWaitingForLogSpace => Shard.IsWaitingForLogSpace;
    // Publishes keyspace notifications.
    public void Notify(byte keyspace, ReadOnlySpan<byte> key, KeyEventList events) =>
        Shard.Notify(keyspace, key, events);
    public void OnStorageProgress() => Shard.OnStorageProgress(); // retries work that waits for log space or memory
}
