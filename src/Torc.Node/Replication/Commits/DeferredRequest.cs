using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Operations;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Commits;

/// <summary>
/// A request that waits because its key is in an unfinished write batch (<see cref="PreparedPart"/>). It is routed
/// again when the batch finishes, or refused if that takes too long.
/// </summary>
internal sealed class DeferredRequest(Shard shard, Request request) : IBatchWaiter
{
    /// <summary>
    /// Stays with this coordinator if possible, so that later requests on the key cannot overtake it.
    /// </summary>
    public void Resume(ColdRead? finished)
    {
        bool isStillHere = shard.IsReplicaOf(request.Partition) && shard.IsInSync(request.Partition);
        shard.Route(Leave(), isStillHere ? shard.View.Self : Router.None);
    }

    public void GiveUp() => Refuse(
        "UNAVAILABLE this key belongs to an unfinished transaction, and too few replicas respond to finish it; "
        + "try again later");

    public void Refuse(string error) => shard.Replies.Error(Leave(), error, refused: true);

    /// <summary>It begins to wait.</summary>
    public static DeferredRequest Of(Shard shard, Request request)
    {
        shard.Coalescing.Deferred.Add(request);
        return new DeferredRequest(shard, request);
    }

    private Request Leave()
    {
        shard.Coalescing.Deferred.Remove(request);
        return request;
    }
}
