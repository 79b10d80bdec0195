using Torc.Node.Commands;
using Torc.Node.Shards;
using Torc.Storage;

namespace Torc.Node.ChangeSets;

/// <summary>A request on a key of a set that is not over.</summary>
internal sealed class DeferredRequest : ISetWaiter
{
    private readonly Shard _shard;
    private readonly Request _request;

    public DeferredRequest(Shard shard, Request request)
    {
        (_shard, _request) = (shard, request);
        shard.Hot.Tamed.Deferred++;
    }

    public void Resume(ColdRead? finished)
    {
        _shard.Hot.Tamed.Deferred--;
        _shard.Route(_request);
    }

    public void GiveUp()
    {
        _shard.Hot.Tamed.Deferred--;
        _shard.Replies.Error(_request, "UNAVAILABLE a unit of commands was left half done on this key, and too few replicas answer to finish it; try again later", refused: true);
    }
}
