using Torc.Hosting.Turns;
using Torc.Platform.Sockets;

namespace Torc.Hosting.Shards;

/// <summary>
/// Holds the requests that one event loop has read for one shard, until the shard is free and that loop can run them.
/// </summary>
/// <remarks>
/// A shard runs everything in its queue on the thread that currently owns it. If requests went straight to that queue,
/// another loop would often run them, and each request, its session and its reply would travel to the other core's
/// cache and back. Moving the shard's own state once per batch of requests is much cheaper.
/// </remarks>
internal sealed class StagedRequests(ShardHost shard) : IStagedWork
{
    // Other threads also release the requests, because a connection's later requests must not overtake these.
    private readonly Lock _gate = new();
    private RequestBatch? _first;
    private RequestBatch? _last;

    internal void Add(RequestBatch batch)
    {
        lock (_gate)
        {
            if (_last is null)
                _first = batch;
            else
                _last.Following = batch;
            _last = batch;
        }
    }

    /// <summary>
    /// Moves the requests to the shard's queue. The caller must then call <c>Pump</c> on the shard to run them.
    /// </summary>
    internal void Release()
    {
        lock (_gate)
        {
            if (_first is not null)
                shard.AddRequests(_first);
            _first = _last = null;
        }
    }

    bool IStagedWork.IsBlocked => shard.IsRunning;

    /// <summary>Called by the event loop during an iteration (round).</summary>
    void IRoundWork.RunInRound()
    {
        Release();
        shard.Pump();
    }
}
