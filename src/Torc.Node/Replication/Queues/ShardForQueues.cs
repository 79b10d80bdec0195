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
    // This protocol's own state.
    public KeyGate KeyGate => Shard.KeyGate;
    public KeyQueues Queues => Shard.Queues;

    // Other components of the shard.
    public ShardCommits Commits => Shard.Commits;
    public PendingBatches LegacyBatches => Shard.LegacyBatches;
    public KeyLocks Locks => Shard.Locks;
    public RequestReplies Replies => Shard.Replies;

    // The shard's state and functions.
    public bool CanServe(Request request) => Shard.CanServe(request);
    public void Execute(Request request) => Shard.Execute(request);
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);

    // Only for passing to the protocols that this one calls.
    public ShardForHolds ForHolds => Shard.For.Holds;
}
