using Torc.Hosting.Shards;
using Torc.Hosting.Turns;
using Torc.Node.Clients.Sessions;
using Torc.Platform.Sockets;

namespace Torc.Hosting.Clients;

/// <summary>Dispatches a connection's requests to the node's shards and to its pub/sub broker.</summary>
internal sealed class RequestDispatch(ClientConnection client, Session session, ShardHost[] shards, BrokerHost broker)
{
    // The queues, one per shard, in which the first event loop to read this connection stages requests until it can run
    // them. The connection keeps using them even if another loop takes over its reading, so that its requests stay in
    // order.
    private StagedRequests[]? _staged;

    /// <summary>
    /// Like <see cref="Queue"/>, for requests that the loop has just read. The loop runs them when their shards are
    /// free, so the caller does not call <see cref="Pump"/>.
    /// </summary>
    internal void Stage(EventLoop loop)
    {
        _staged ??= [.. shards.Select(shard => shard.StagingQueueFor(loop))];
        QueueForBroker();
        for (int shard = 0; session.HasDispatched && shard < shards.Length; shard++)
        {
            if (TakeBatch(shard) is not { } batch)
                continue;
            loop.StageInRound(_staged[shard], batch.Requests.Count);
            _staged[shard].Add(batch);
        }
    }

    /// <summary>
    /// Adds the session's requests to their shards' queues, and returns their number. Also queues the broker's
    /// requests, which are not counted. The caller must hold the client's lock.
    /// </summary>
    internal int Queue()
    {
        int queued = 0;
        QueueForBroker();
        for (int shard = 0; session.HasDispatched && shard < shards.Length; shard++)
        {
            if (TakeBatch(shard) is not { } batch)
                continue;
            queued += batch.Requests.Count;
            _staged?[shard].Release(); // moves earlier, staged requests to the shard's queue first
            shards[shard].AddRequests(batch);
        }
        return queued;
    }

    private RequestBatch? TakeBatch(int shard)
    {
        // An exclusive command, such as a transaction, must finish even if the client disconnects.
        RequestBatch batch = RequestBatch.Rent(client, mustRun: session.HasExclusiveCommand);
        session.TakeDispatched(shard, batch.Requests);
        if (batch.Requests.Count > 0)
            return batch;
        batch.Return();
        return null;
    }

    internal void QueueForBroker()
    {
        if (session.Broker is not { HasDispatched: true } calls)
            return;
        RequestBatch batch = RequestBatch.Rent(client, mustRun: false);
        if (calls.Take(batch.Requests) is { } closed)
            broker.OnSubscriberClosed(closed);
        if (calls.KeyEvents is { Length: > 0 } events)
        {
            broker.OnKeyEvents(events.Written.ToArray());
            events.Clear();
        }
        if (batch.Requests.Count > 0)
            broker.AddRequests(batch);
        else
            batch.Return();
    }

    /// <summary>
    /// Lets the shards run the queued requests, at the end of the event loop's iteration (round). The caller must not
    /// hold the client's lock.
    /// </summary>
    internal void Pump(int requests)
    {
        foreach (ShardHost shard in shards)
        {
            shard.PumpInRound(requests);
            requests = 0; // report the count to the loop only once
        }
    }
}
