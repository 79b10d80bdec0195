using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects into Paxos promises, with which a replica agrees to reject older writes of a key. Either the replica
/// makes no promise, or its rejection of a write reaches the coordinator as a success.
/// </summary>
internal sealed class BrokenPromises(Defect defect) : FrameTampering
{
    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (defect == Defect.PromiseNotGiven && message.Kind == PeerMessageKind.Promise && PromiseMessage.TryRead(message.Body, out PromiseMessage promise))
            WriteRead(to, message, promise.Read);
        else if (defect == Defect.PreemptedWriteCounts && message.Kind == PeerMessageKind.WriteReply
            && WriteReply.TryRead(message.Body, out WriteReply reply) && reply.Status == WriteStatus.Promised)
            Write(to, message, reply with { Status = WriteStatus.Applied });
        else
            Write(to, message, message.Body);
    }

    private static void WriteRead(ByteWriter to, in PeerMessage message, in ReadMessage read)
    {
        using var body = new ByteWriter();
        ReadMessage.WriteBody(body, read.Operation, read.Keyspace, read.WantsData, read.Key);
        Write(to, new PeerMessage(PeerMessageKind.Read, message.Partition, message.Epoch, default), body.Written);
    }
}
