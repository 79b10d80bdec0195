using System.Text;
using Torc.Base;
using Torc.Core.Cells;
using Torc.Node.Peers.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>What a read writes before it answers is acknowledged and not stored: a row that it found half done, or the end of one that expired. Such a write does not name who asked for its promise.</summary>
internal sealed class UnfinishedRegisters(Defect defect) : FrameTampering
{
    private readonly Dictionary<(ushort From, string Key), ChangeName> _promised = [];
    private readonly HashSet<(ushort From, ushort Partition, ulong Operation)> _reads = [];

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.Read && ReadMessage.TryRead(message.Body, out ReadMessage read))
            _reads.Add((from, message.Partition, read.Operation));
        if (message.Kind == PeerMessageKind.Promise && PromiseMessage.TryRead(message.Body, out PromiseMessage promise))
            _promised[(from, Encoding.UTF8.GetString(promise.Read.Key))] = promise.Change;
        if (message.Kind == PeerMessageKind.Write && WriteMessage.TryRead(message.Body, out WriteMessage write) && IsOfRead(from, message.Partition, write)
            && write.Delta.IsDeleted == (defect == Defect.ExpiryNotDecided))
            WriteNothing(to, message, write);
        else if (message.Kind == PeerMessageKind.WriteReply && WriteReply.TryRead(message.Body, out WriteReply reply) && reply.Status == WriteStatus.Superseded)
            Write(to, message, reply with { Status = WriteStatus.Applied });
        else
            Write(to, message, message.Body);
    }

    private bool IsOfRead(ushort from, ushort partition, in WriteMessage write) => _reads.Contains((from, partition, write.Operation))
        || (_promised.TryGetValue((from, Encoding.UTF8.GetString(write.Key)), out ChangeName name) && !RowChanges.TryFind(write.Delta.Changes, name, out _));
}
