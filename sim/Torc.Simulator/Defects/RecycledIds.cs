using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect in which operation IDs lack a generation number: a late acknowledgment for a finished operation
/// counts for the operation that has reused its slot.
/// </summary>
internal sealed class RecycledIds(NodeHost host) : FrameTampering
{
    private readonly Dictionary<(int Shard, uint Slot), ulong> _newest = [];

    protected override void OnSent(in PeerMessage message)
    {
        if (CarriedWrite.TryRead(message, out CarriedWrite write))
            _newest[SlotOf(message, write.Operation)] = write.Operation;
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.WriteReply && WriteReply.TryRead(message.Body, out WriteReply reply)
            && _newest.TryGetValue(SlotOf(message, reply.Operation), out ulong newest))
            Write(to, message, reply with { Operation = newest });
        else
            Write(to, message, message.Body);
    }

    private (int Shard, uint Slot) SlotOf(in PeerMessage message, ulong operation) => (host.Node.ShardOf(message.Partition), (uint)operation);
}
