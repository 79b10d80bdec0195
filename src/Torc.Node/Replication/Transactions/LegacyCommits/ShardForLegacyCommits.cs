using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// What a shard provides for the commit protocol below cluster level 7, besides <see cref="ShardCore"/>.
/// </summary>
internal sealed class ShardForLegacyCommits(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public PendingBatches LegacyBatches => Shard.LegacyBatches;

    // Other components of the shard.
    public CommandTable Commands => Shard.Commands;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks;
    public InDoubtRequests InDoubt => Shard.InDoubt;
    public Promises Promises => Shard.Promises;
    public KeyQueues Queues => Shard.Queues;
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests;
    public RequestReplies Replies => Shard.Replies;

    // The shard's state and functions.
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);
    public void RunHere(Request request) => Shard.RunHere(request);

    // Only for passing to the protocols that this one calls.
    public ShardForCommits ForCommits => Shard.For.Commits;
    public ShardForHolds ForHolds => Shard.For.Holds;
}
