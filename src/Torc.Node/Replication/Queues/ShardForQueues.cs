using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Node.Replication.Queues;

/// <summary>What a shard provides for requests that wait for their key, besides <see cref="ShardCore"/>.</summary>
internal sealed class ShardForQueues(Shard shard) : ShardCore(shard)
{
    // The queues.
    public KeyGate KeyGate => Shard.KeyGate; // queues the started operations of each key
    public KeyQueues Queues => Shard.Queues; // requests that cannot start yet because of their key

    // Other components of the shard.
    public ShardCommits Commits => Shard.Commits; // the commit protocol for transactions
    public PendingBatches LegacyBatches => Shard.LegacyBatches; // unfinished batches of the older commit protocol
    public KeyLocks Locks => Shard.Locks; // keys locked by prepared transactions
    public RequestReplies Replies => Shard.Replies; // sends replies to clients and forwarding nodes

    // The shard's state and functions.
    public bool CanServe(Request request) => Shard.CanServe(request); // in sync for the request's consistency level
    public void Execute(Request request) => Shard.Execute(request); // the entry point for a local client's request
    // Runs the request here, or forwards it to its coordinator.
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);

    // A view of the same shard, to pass as an argument to the code that manages holds.
    public ShardForHolds ForHolds => Shard.For.Holds; // a hold is a transaction's lock at a key's coordinator
}
