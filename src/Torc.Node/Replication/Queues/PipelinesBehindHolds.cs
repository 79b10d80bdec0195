using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Queues;

/// <summary>
/// Keeps a connection's commands in order on the only shard of a standalone node, while one of them waits for a key
/// that a transaction may hold. A hold reserves a key, so that other requests queue until the transaction ends.
/// </summary>
/// <remarks>
/// The session sends such a node a whole pipeline at once. That is normally enough, because a command that waits has
/// entered its key's queue, so nobody can read the key ahead of it. But a transaction that holds the key has already
/// read it, and could then read a key that a later command of the pipeline has written. It would see the later write
/// without the earlier one.
/// </remarks>
internal sealed class PipelinesBehindHolds(ShardForQueues shard) : IReplyListener
{
    private readonly Dictionary<long, List<Request>> _bySession = []; // the requests behind the waiting one
    private readonly Queue<long> _answered = new();

    /// <summary>A cheap precheck. If it is false, <see cref="TryTake"/> would return false for any request.</summary>
    public bool IsActive => shard.Operations.HoldCount > 0 || _bySession.Count > 0;

    /// <summary>
    /// Takes over a request that must wait for a held key, or that follows such a request in its pipeline. Returns
    /// false if the request can take its usual route.
    /// </summary>
    public bool TryTake(Request request)
    {
        Request call = request.ClientCommand ?? request; // the command that this request is a part of
        if (request is not { KeepsKeyOrder: true, Session.Id: long session } || call.Plan is { IsExclusive: true })
            return false;
        if (_bySession.TryGetValue(session, out List<Request>? later))
        {
            later.Add(request);
            return true;
        }
        // Nothing to do if the connection needs only per-key order, or if no operation holds the key's queue (gate).
        if (call.Order == PipelineOrder.Key || !shard.View.IsStandalone || shard.ShardCount > 1
            || shard.KeyGate.HolderOf(request.DbKeyHash) is null)
            return false;
        _bySession.Add(session, []);
        request.ReplyListener = this;
        shard.Route(request);
        return true;
    }

    public void OnReply(Request request, ReadOnlySpan<byte> reply, bool isReady) =>
        _answered.Enqueue(request.Session!.Id);

    /// <summary>Continues the pipelines whose waiting command was answered. Returns false if there were none.</summary>
    public bool Advance()
    {
        bool hasWork = _answered.Count > 0;
        while (_answered.TryDequeue(out long session))
        {
            _bySession.Remove(session, out List<Request>? later);
            later!.ForEach(shard.Execute);
        }
        return hasWork;
    }
}
