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
/// What a shard provides for the commit protocol of older releases, besides <see cref="ShardCore"/>. The protocol is
/// used while the cluster level (the feature version that all nodes support) is below 7.
/// </summary>
internal sealed class ShardForLegacyCommits(Shard shard) : ShardCore(shard)
{
    // This protocol's own state.
    public PendingBatches LegacyBatches => Shard.LegacyBatches; // write batches that are stored here and unfinished

    // Other components of the shard.
    public CommandTable Commands => Shard.Commands;
    public GcWatermarks GcWatermarks => Shard.GcWatermarks; // timestamps up to which tombstones may be collected
    public InDoubtRequests InDoubt => Shard.InDoubt; // assigns request IDs, and tracks those that may still run
    public Promises Promises => Shard.Promises; // Paxos promises to reject older writes of a key
    public KeyQueues Queues => Shard.Queues; // requests that wait for their key
    public ReplicaRequests ReplicaRequests => Shard.ReplicaRequests; // handles peers' reads and writes of rows
    public RequestReplies Replies => Shard.Replies; // delivers the replies to finished requests

    // The shard's state and functions.
    // Runs the request here, forwards it to its coordinator, or refuses it.
    public void Route(Request request, int coordinator = Router.None) => Shard.Route(request, coordinator);
    public void RunHere(Request request) => Shard.RunHere(request); // with this node as the coordinator

    // The same shard as other protocols see it. This protocol only passes these on when it calls those protocols.
    public ShardForCommits ForCommits => Shard.For.Commits; // the current commit protocol
    public ShardForHolds ForHolds => Shard.For.Holds; // holds are a transaction's key locks at the coordinator
}
