using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Notifies a replica of the outcome of a write batch: <c>batch ID | part u16 | committed u8 | client ID i64</c>. The
/// replica confirms a commit with the same body, as <see cref="PeerMessageKind.Resolved"/>.
/// </summary>
/// <param name="Batch">The batch.</param>
/// <param name="Part">The number of the batch's part that the replica has prepared.</param>
/// <param name="IsCommitted">Whether to apply or discard the part.</param>
/// <param name="WriterClientId">The client that wrote the batch (<see cref="Contracts.Writers"/>).</param>
internal readonly record struct ResolveMessage(BatchId Batch, ushort Part, bool IsCommitted, long WriterClientId)
{
    public static bool TryRead(ReadOnlySpan<byte> body, out ResolveMessage message)
    {
        var from = new ByteReader(body);
        message = new ResolveMessage(BatchId.Read(ref from), from.ReadUInt16(), from.ReadByte() != 0, from.ReadInt64());
        return from.IsFullyRead;
    }

    public void Write(ByteWriter to)
    {
        Batch.Write(to);
        to.WriteUInt16(Part);
        to.WriteByte(IsCommitted ? (byte)1 : (byte)0);
        to.WriteInt64(WriterClientId);
    }
}
