// The messages with which a node asks a member to admit it to the cluster.
//
//   JoinRequest | epoch u64 of the newest map seen, 0 for none | the node, as in a cluster map; its id is ignored |
//   JoinAnswer  | status u8 | id u16 | reason blob, UTF-8 |
//
// The node asks once per heartbeat interval. If the member has a newer map, a greeting with that map follows the
// answer. The node becomes a member only when a map lists its birth (the random ID of its data directory). It then
// saves that map, and takes the ID that it has in the map.

using System.Diagnostics.CodeAnalysis;
using System.Text;
using Torc.Core.Maps;

namespace Torc.Node.Cluster.Messages;

public sealed record JoinRequest(ulong Epoch, NodeInfo Node)
{
    public void Write(PeerBuffer to)
    {
        ByteWriter body = to.Begin(PeerMessageKind.JoinRequest, PeerFrame.ControlPartition);
        body.WriteUInt64(Epoch);
        Node.Encode(body);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, [NotNullWhen(true)] out JoinRequest? request)
    {
        var reader = new ByteReader(body);
        ulong epoch = reader.ReadUInt64();
        request = NodeInfo.TryDecode(ref reader, out NodeInfo? node) && reader.IsFullyRead ? new JoinRequest(epoch, node) : null;
        return request is not null;
    }
}

public enum JoinStatus : byte
{
    /// <summary>The request was received, and waits for an operator to admit the node.</summary>
    Waiting = 0,

    /// <summary>The cluster map lists the node, under the ID in the answer.</summary>
    Listed = 1,

    Refused = 2,
}

public sealed record JoinAnswer(JoinStatus Status, ushort Id, string Reason)
{
    private const int ReasonBytesMax = 1024;

    public void Write(PeerBuffer to)
    {
        ByteWriter body = to.Begin(PeerMessageKind.JoinAnswer, PeerFrame.ControlPartition);
        body.WriteByte((byte)Status);
        body.WriteUInt16(Id);
        body.WriteBlob(Encoding.UTF8.GetBytes(Reason));
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, [NotNullWhen(true)] out JoinAnswer? answer)
    {
        var reader = new ByteReader(body);
        var status = (JoinStatus)reader.ReadByte();
        ushort id = reader.ReadUInt16();
        ReadOnlySpan<byte> reason = reader.ReadBlob();
        bool valid = reader.IsFullyRead && Enum.IsDefined(status) && reason.Length <= ReasonBytesMax;
        answer = valid ? new JoinAnswer(status, id, Encoding.UTF8.GetString(reason)) : null;
        return valid;
    }
}
