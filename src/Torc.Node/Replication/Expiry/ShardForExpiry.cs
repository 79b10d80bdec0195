using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Expiry;

/// <summary>What a shard provides for removing expired keys, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForExpiry(Shard shard) : ShardCore(shard)
{
    // Other components of the shard.
    public CommandTable Commands => Shard.Commands;
    // Runs writes to keys with a change feed as transactions, which also write the feed entry.
    public DivertedWrites DivertedWrites => Shard.DivertedWrites;
    public KeyGate KeyGate => Shard.KeyGate; // orders the operations on each key at its coordinator
    public KeyCounters KeyStats => Shard.KeyStats; // hits, misses, expirations and so on
    public KeyLocks Locks => Shard.Locks; // keys locked by prepared transactions
    public Promises Promises => Shard.Promises; // Paxos promises to reject older writes of a key
    public Tombstones Tombstones => Shard.Tombstones; // tombstone garbage collection
    public TurnLog TurnLog => Shard.TurnLog; // the redo record of the last transaction on unreplicated keys

    // The shard's state and functions.
    public KeyEventKinds WantedEvents => Shard.WantedEvents; // the enabled keyspace notifications
    public void RunHere(Request request) => Shard.RunHere(request); // with this node as the coordinator

    // Shared by all shards of the node.
    public bool DeletesExpired => Shard.Node.DeletesExpired; // false after DEBUG SET-ACTIVE-EXPIRE 0
    public bool HasFullDisk => Shard.Node.HasFullDisk;
    public WriterPause TtlPause => Shard.Node.TtlPause; // slows down the clients that set TTLs
}
