// The door by which work enters a shard. Some of it is sampled, which finds hot keys (Finding). Requests of this node's clients for a hot key wait for each other, and
// share their way to the replicas (Taming). Anything else passes at the cost of a subtraction and a few comparisons.

using Torc.Node.Commands;
using Torc.Node.HotKeys.Finding;
using Torc.Node.HotKeys.Taming;
using Torc.Node.Peers.Messages;
using Torc.Node.Shards;

namespace Torc.Node.HotKeys;

internal sealed class ShardHotKeys
{
    private readonly Shard _shard;
    private readonly PeerInputs _peers;

    public ShardHotKeys(Shard shard, PeerInputs peers)
    {
        (_shard, _peers) = (shard, peers);
        Watch = new KeyWatch(shard);
        Tamed = new TamedKeys(shard, Watch);
    }

    public KeyWatch Watch { get; }

    public TamedKeys Tamed { get; }

    public void Execute(Request request)
    {
        if (Watch.IsDue())
            ExecuteSampled(request);
        else
            Run(request);
    }

    public void OnPeerMessage(ushort from, in PeerMessage message)
    {
        if (!Watch.IsDue())
        {
            _peers.Handle(from, message);
            return;
        }
        Sample sample = Watch.Begin(message);
        _peers.Handle(from, message);
        Watch.End(sample);
    }

    /// <summary>A request that <see cref="Request.IsWatched"/> is answered. True: no client waits for this reply.</summary>
    /// <param name="request">Of this node.</param>
    /// <param name="reply">Valid during the call.</param>
    /// <param name="isReady">Another node coordinated it: it tells of no record here.</param>
    public bool Takes(Request request, ReadOnlySpan<byte> reply, bool isReady)
    {
        if (request.SampleWeight > 0)
            Watch.OnReply(request, reply.Length);
        IReplyTaker? taker = request.Taker;
        request.Taker = null;
        taker?.OnReply(request, reply, isReady);
        return request.IsForMany;
    }

    public void OnTick()
    {
        Watch.OnTick();
        Tamed.OnTick();
    }

    private void ExecuteSampled(Request request)
    {
        Sample sample = Watch.Begin(request, out Heat heat);
        if (heat != Heat.None)
            Tamed.OnHot(request, heat);
        Run(request);
        Watch.End(sample);
    }

    private void Run(Request request)
    {
        if (request.IsCrowded)
            Tamed.OnHot(request, Heat.Changes);
        if ((Tamed.IsEmpty && !request.IsAhead) || !Tamed.TryTake(request))
            _shard.Route(request);
    }
}
