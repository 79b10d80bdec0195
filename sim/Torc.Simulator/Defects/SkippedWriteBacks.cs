using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects into reads of linearizable keys (registers). Before it replies, such a read must write back a partly
/// replicated row, or delete an expired row. Here the other replicas acknowledge that write without storing it.
/// A write-back is recognized as a read repair, or as a row that lacks the request ID of the preceding promise request.
/// Every delete is assumed to be an expiry, so the workload must not delete keys.
/// </summary>
/// <param name="defect">Selects whether write-backs or the deletes of expired rows are dropped.</param>
/// <param name="unstored">The versions of the writes to drop, shared by all nodes.</param>
internal sealed class SkippedWriteBacks(Defect defect, HashSet<Unsigned128> unstored) : FrameTampering
{
    private readonly Dictionary<string, RequestId> _promised = [];
    private readonly HashSet<(ushort Partition, ulong Operation)> _acknowledged = [], _reads = [];

    protected override void OnSent(in PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.Read && ReadMessage.TryRead(message.Body, out ReadMessage read))
            _reads.Add((message.Partition, read.Operation));
        if (message.Kind == PeerMessageKind.Promise && PromiseMessage.TryRead(message.Body, out PromiseMessage promise))
            _promised[Encoding.UTF8.GetString(promise.Read.Key)] = promise.RequestId;
        if (message.Kind != PeerMessageKind.Write || !WriteMessage.TryRead(message.Body, out WriteMessage write) || !IsIssuedByRead(message.Partition, write))
            return;
        unstored.Add(write.Delta.MaxVersion.ToNumber());
        _acknowledged.Add((message.Partition, write.Operation));
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.Write && WriteMessage.TryRead(message.Body, out WriteMessage write)
            && unstored.Contains(write.Delta.MaxVersion.ToNumber()))
            WriteNothing(to, message, write);
        else if (message.Kind == PeerMessageKind.WriteReply && WriteReply.TryRead(message.Body, out WriteReply reply)
            && _acknowledged.Contains((message.Partition, reply.Operation)))
            Write(to, message, reply with { Status = WriteStatus.Applied });
        else
            Write(to, message, message.Body);
    }

    private bool IsIssuedByRead(ushort partition, in WriteMessage write) => defect == Defect.ExpiryNotDecided
        ? write.Delta.IsDeleted
        : _reads.Contains((partition, write.Operation))
            || (_promised.TryGetValue(Encoding.UTF8.GetString(write.Key), out RequestId requestId) && !RowRequestIds.TryFind(write.Delta.RequestIds, requestId, out _));
}
