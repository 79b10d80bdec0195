using Torc.Core.Membership;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// Writes the messages of <see cref="Gossip"/> into peer frames. They are addressed to the peer's control plane (its
/// membership logic) by a reserved partition number. Each GossipKind has a PeerMessageKind with the same number.
/// </summary>
internal sealed class GossipFrames : IGossipOutbox
{
    /// <summary>Collects the outgoing frames. The control plane sets it while it handles a batch of inputs.</summary>
    public Outbox? Outbox { get; set; }

    public ByteWriter Begin(ushort to, GossipKind kind) =>
        Outbox!.Immediate(to).Begin((PeerMessageKind)kind, PeerFrame.ControlPartition);

    public void End(ushort to) => Outbox!.Immediate(to).End();
}
