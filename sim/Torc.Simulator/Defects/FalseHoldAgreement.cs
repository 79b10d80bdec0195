using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: when a transaction holds (reserves) a key at its coordinator, the reply always claims that a
/// quorum of replicas agreed on the key's row.
/// </summary>
internal sealed class FalseHoldAgreement : FrameTampering
{
    /// <summary>The index of the "replicas agreed" flag in the reply to <see cref="HoldCommands.Hold"/>.</summary>
    private const int AgreedAt = 7;

    private readonly HashSet<(ushort Partition, ulong Operation)> _holds = [];

    protected override void OnSent(in PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.Forward && ForwardMessage.KindOf(message.Body) == CommandKind.Lock)
            _holds.Add((message.Partition, new ByteReader(message.Body).ReadUInt64()));
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind != PeerMessageKind.ForwardReply || !ForwardReply.TryRead(message.Body, out ForwardReply reply)
            || !_holds.Remove((message.Partition, reply.Operation)) || !reply.Reply.StartsWith("*9\r\n"u8))
        {
            Write(to, message, message.Body);
            return;
        }
        var fields = new ReplyReader(reply.Reply);
        using var agreed = new ByteWriter();
        int count = fields.ArrayHeader();
        agreed.ArrayHeader(count);
        for (int index = 0; index < count; index++)
        {
            ReadOnlySpan<byte> field = fields.Bulk();
            agreed.Bulk(index == AgreedAt ? "1"u8 : field);
        }
        var changed = new PeerBuffer();
        ForwardReply.Write(changed, message.Partition, reply.Operation, refused: false, agreed.Written);
        Write(to, message, changed);
    }
}
