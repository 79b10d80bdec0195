using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// A request on a whole partition or shard that waits for the transactions' write batches that had locks there when it
/// arrived (<see cref="PreparedParts.WaitForLocks"/>). Requests on one key wait in <see cref="KeyQueues"/> instead.
/// </summary>
internal sealed class WaitingScan(ShardForCommits shard, Request request) : IBatchWaiter
{
    public void Resume(ColdRead? finished)
    {
        // The partition may have moved, or this replica may have fallen out of sync, during the wait. Router.None then
        // lets the router choose another coordinator.
        bool isStillHere = shard.IsReplicaOf(request.Partition) && shard.CanServe(request);
        shard.Route(request, isStillHere ? shard.View.Self : Router.None);
    }

    public void GiveUp() => shard.Replies.Error(request, shard.Queues.UnfinishedBatchError, refused: true);
}
