using Torc.Core.Membership;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// Writes the messages of <see cref="Gossip"/> into peer frames. Each gossip kind is a control plane message kind with
/// the same number.
/// </summary>
internal sealed class GossipFrames : IGossipOutbox
{
    /// <summary>Collects the outgoing frames. The control plane sets it while it handles a batch of inputs.</summary>
    public Outbox? Outbox { get; set; }

    public ByteWriter Begin(ushort to, GossipKind kind) => Outbox!.Immediate(to).Begin((PeerMessageKind)kind, PeerFrame.ControlPartition);

    public void End(ushort to) => Outbox!.Immediate(to).End();
}
