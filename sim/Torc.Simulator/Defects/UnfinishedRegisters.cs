using System.Text;
using Torc.Base;
using Torc.Core.Cells;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// What a read writes before it answers is stored by no other copy, and counts as acknowledged. That is a row that it found half done: a repair, or a row that does not name who asked for its promise.
/// Or it is the end of one that expired, so clients must not delete.
/// </summary>
/// <param name="defect">Which of the two.</param>
/// <param name="unstored">Those writes, of all nodes.</param>
internal sealed class UnfinishedRegisters(Defect defect, HashSet<Unsigned128> unstored) : FrameTampering
{
    private readonly Dictionary<string, RequestId> _promised = [];
    private readonly HashSet<(ushort Partition, ulong Operation)> _acknowledged = [], _reads = [];

    protected override void OnSent(in PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.Read && ReadMessage.TryRead(message.Body, out ReadMessage read))
            _reads.Add((message.Partition, read.Operation));
        if (message.Kind == PeerMessageKind.Promise && PromiseMessage.TryRead(message.Body, out PromiseMessage promise))
            _promised[Encoding.UTF8.GetString(promise.Read.Key)] = promise.Change;
        if (message.Kind != PeerMessageKind.Write || !WriteMessage.TryRead(message.Body, out WriteMessage write) || !IsOfRead(message.Partition, write))
            return;
        unstored.Add(write.Delta.MaxVersion.ToNumber());
        _acknowledged.Add((message.Partition, write.Operation));
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.Write && WriteMessage.TryRead(message.Body, out WriteMessage write) && unstored.Contains(write.Delta.MaxVersion.ToNumber()))
            WriteNothing(to, message, write);
        else if (message.Kind == PeerMessageKind.WriteReply && WriteReply.TryRead(message.Body, out WriteReply reply) && _acknowledged.Contains((message.Partition, reply.Operation)))
            Write(to, message, reply with { Status = WriteStatus.Applied });
        else
            Write(to, message, message.Body);
    }

    private bool IsOfRead(ushort partition, in WriteMessage write) => defect == Defect.ExpiryNotDecided
        ? write.Delta.IsDeleted
        : _reads.Contains((partition, write.Operation))
            || (_promised.TryGetValue(Encoding.UTF8.GetString(write.Key), out RequestId name) && !RowChanges.TryFind(write.Delta.Changes, name, out _));
}
