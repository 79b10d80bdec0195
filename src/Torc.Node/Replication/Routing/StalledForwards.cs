using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Routing;

/// <summary>
/// Finds the forwarded requests whose coordinator has stalled (stopped answering, but is not down yet), and gives them
/// to another one. Reads and locks simply move. Updates and most SETs are hedged, that is, sent to both
/// (<see cref="HedgedWrites"/>). Any other write has to wait, because the stalled node could apply it a second time.
/// </summary>
internal sealed class StalledForwards(ShardForRouting shard, RequestRouting routing)
{
    private readonly Queue<(ulong Operation, bool Refused, bool MayBeApplied, byte[] Reply)> _localReplies = new();

    public void OnTick()
    {
        if (!shard.View.HasStalledPeer || shard.Operations.Count == 0)
            return;
        ForwardOperation[] forwards = [.. shard.Operations.Forwards().OrderBy(static forward => forward.Number)];
        foreach (ForwardOperation forward in forwards)
        {
            if (IsStuck(forward) && forward.ChangesNothing)
                forward.LeaveStalledCoordinator();
        }
        IEnumerable<ForwardOperation> ordered =
            forwards.Where(static forward => forward.IsRegistered && forward.KeyRequest!.KeepsKeyOrder);
        foreach (IGrouping<ForwardSequence, ForwardOperation> sequence in ordered.GroupBy(static forward => forward.Sequence))
            Hedge([.. sequence]);
    }

    /// <summary>Whether a coordinator that is not stalled could take the request.</summary>
    public bool CanAvoidStalls(Request request)
    {
        int node = Router.Coordinator(
            shard.View, request.RoutedKind, request.Partition, shard.CanServe(request), request.HasLocalLevel);
        return node != Router.None && !shard.View.IsStalled((ushort)node);
    }

    /// <summary>
    /// Sends a hedge (a second attempt). If this node is the new coordinator, it decodes the message as if a peer had
    /// sent it. That creates a second request object, which is needed because the first attempt still uses the
    /// original.
    /// </summary>
    public void SendHedge(ushort node, ushort partition, ReadOnlySpan<byte> body)
    {
        if (node == shard.View.Self)
        {
            routing.OnForward(node, new PeerMessage(PeerMessageKind.IdentifiedForward, partition, 0, body));
            return;
        }
        PeerBuffer to = shard.Outbox.Immediate(node);
        to.Begin(PeerMessageKind.IdentifiedForward, partition).Write(body);
        to.End();
    }

    /// <summary>
    /// Queues the reply to a hedge that ran on this node. Delivering it at once could start the next hedge while the
    /// replying operation is still on the stack.
    /// </summary>
    public void OnLocalReply(ulong operation, bool refused, bool mayBeApplied, ReadOnlySpan<byte> reply) =>
        _localReplies.Enqueue((operation, refused, mayBeApplied, reply.ToArray()));

    /// <summary>Delivers those replies at the end of the shard's batch of inputs.</summary>
    public void OnTurnEnding()
    {
        while (_localReplies.TryDequeue(out (ulong Operation, bool Refused, bool MayBeApplied, byte[] Reply) next))
        {
            var reply =
                new ForwardReply { Refused = next.Refused, MayBeApplied = next.MayBeApplied, Reply = next.Reply };
            shard.Operations.Find(next.Operation)?.OnForwardReply(shard.View.Self, reply);
        }
    }

    private bool IsStuck(ForwardOperation forward) => forward is { IsRegistered: true, IsWaiting: false }
        && shard.View.IsStalled(forward.Coordinator) && CanAvoidStalls(forward.KeyRequest!);

    /// <summary>
    /// Hedges all or none of one connection's in-flight requests on a key, so that they stay in order.
    /// </summary>
    private void Hedge(ForwardOperation[] sequence)
    {
        ForwardOperation[] sent = sequence[..(Array.FindLastIndex(sequence, static forward => !forward.IsWaiting) + 1)];
        if (sent is [{ AgeMs: >= HedgedWrites.DelayMs }, ..] && sent.All(write => IsStuck(write) && write.CanHedge))
            new HedgedWrites(shard, new Queue<ForwardOperation>(sent)).Begin();
    }
}
