using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: while a partition moves, only its old replica set has to meet the consistency level. The new
/// replicas discard the writes that they receive, but are counted as having stored them.
/// </summary>
internal sealed class IgnoredNewReplicas(NodeHost host) : FrameTampering
{
    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.WriteReply && IsNewcomer(from, message.Partition) && WriteReply.TryRead(message.Body, out WriteReply reply))
            Write(to, message, reply with { Status = WriteStatus.Applied });
        else if (message.Kind == PeerMessageKind.Write && IsNewcomer(host.Node.Identity.Self.Id, message.Partition)
            && WriteMessage.TryRead(message.Body, out WriteMessage write))
            WriteNothing(to, message, write);
        else
            Write(to, message, message.Body);
    }

    private bool IsNewcomer(ushort node, ushort partition) => host.Node.View.Map is { } map && map.IsIncomingReplica(partition, node);
}
