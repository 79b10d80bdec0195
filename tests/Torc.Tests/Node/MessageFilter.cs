using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Defects;

namespace Torc.Tests.Node;

/// <summary>Loses some kinds of messages on their way to a node's shards. Heartbeats still arrive.</summary>
internal sealed class MessageFilter(Func<PeerMessageKind, bool> isDelivered) : FrameTampering
{
    public static MessageFilter Only(params PeerMessageKind[] kinds) =>
        new(kind => kinds.Contains(kind) || kind is PeerMessageKind.Ping or PeerMessageKind.Pong);

    public static MessageFilter Without(params PeerMessageKind[] kinds) => new(kind => !kinds.Contains(kind));

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        if (isDelivered(message.Kind))
            shard.OnPeerMessage(from, message);
    }
}
