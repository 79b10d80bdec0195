using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Routing;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// Decodes the answers that <see cref="PeerInputs"/> receives, and delivers each to its operation in the
/// <see cref="OperationTable"/>. An answer is dropped if its operation has ended or has restarted under a new ID.
/// </summary>
internal sealed class PeerReplies(Shard shard)
{
    public void Handle(ushort from, in PeerMessage message)
    {
        switch (message.Kind)
        {
            case PeerMessageKind.WriteReply when WriteReply.TryRead(message.Body, out WriteReply write):
                if (!shard.RemoteWrites.IsEmpty) // measures the lag of other data centers
                    shard.RemoteWrites.Answered(write.Operation, from);
                if (!shard.Relays.IsEmpty) // writes sent through a node of another data center
                    shard.Relays.Answered(write.Operation, from);
                if (write.Status == WriteStatus.NeedsFullRow) // the replica lacked the base row of a diff
                    shard.LaggingReplicas.MarkLagging(from, shard.Now);
                Operation? writing = shard.Operations.Find(write.Operation);
                writing?.OnWriteReply(from, write);
                shard.Pool.Return(writing);
                break;
            // A replica has refused a Paxos proposal that tried to commit in one round trip.
            case PeerMessageKind.ProposalRefusal when ProposalRefusal.TryRead(message.Body, out ProposalRefusal reply):
                shard.OneRound.OnRefusal(reply.Acceptor ?? from, message.Partition, reply);
                break;
            case PeerMessageKind.HintReply when HintReply.TryRead(message.Body, out HintReply hint):
                OnHintReply(from, hint);
                break;
            case PeerMessageKind.ReadReply when ReadReply.TryRead(message.Body, out ReadReply read):
                Operation? reading = shard.Operations.Find(read.Operation);
                reading?.OnReadReply(from, read);
                shard.Pool.ReturnAnswered(reading);
                break;
            case PeerMessageKind.ScanReply when ScanReply.TryRead(message.Body, out ScanReplyView scan):
                shard.Operations.Find(scan.Operation)?.OnScanReply(from, scan);
                break;
            case PeerMessageKind.ListReply when ListReply.TryRead(message.Body, out ListReply list):
                shard.Operations.Find(list.Operation)?.OnListReply(from, list);
                break;
            case PeerMessageKind.TreeRootsReply when TreeRootsReply.TryRead(message.Body, out TreeRootsReply roots):
                shard.Operations.Find(roots.Operation)?.OnTreeRootsReply(from, roots);
                break;
            case PeerMessageKind.TreeNodesReply when TreeNodesReply.TryRead(message.Body, out TreeNodesReply nodes):
                shard.Operations.Find(nodes.Operation)?.OnTreeNodesReply(from, nodes);
                break;
            // "Floor" is the message name for the watermark of tombstone collection.
            case PeerMessageKind.FloorReply when WatermarkReply.TryRead(message.Body, out WatermarkReply watermark):
                shard.Operations.Find(watermark.Operation)?.OnWatermarkReply(from, watermark);
                break;
            case PeerMessageKind.ForwardReply when ForwardReply.TryRead(message.Body, out ForwardReply forward):
                Operation? forwarding = shard.Operations.Find(forward.Operation);
                forwarding?.OnForwardReply(from, forward);
                shard.Pool.ReturnAnswered(forwarding);
                break;
            default:
                shard.Emit(new NodeEvent(
                    NodeEventKind.PeerRefused, message.Partition, Node: from,
                    Detail: $"malformed message of kind {(byte)message.Kind}"));
                break;
        }
    }

    /// <summary>
    /// Gets the operation ID from the answer to a write, a read or a forwarded request. Returns false for other
    /// messages.
    /// </summary>
    public static bool TryOperationOf(in PeerMessage message, out ulong operation)
    {
        bool isAnswer = message.Body.Length >= sizeof(ulong)
            && message.Kind is PeerMessageKind.WriteReply or PeerMessageKind.ReadReply or PeerMessageKind.ForwardReply;
        operation = isAnswer ? new ByteReader(message.Body).ReadUInt64() : 0;
        return isAnswer;
    }

    private void OnHintReply(ushort from, in HintReply reply)
    {
        if (reply.Status == WriteStatus.Refused)
            shard.Fallbacks.OnRefused(from, reply.Target); // the sender could not store a hint for the target
        Operation? writing = shard.Operations.Find(reply.Operation);
        writing?.OnHintReply(from, reply);
        shard.Pool.Return(writing);
    }
}
