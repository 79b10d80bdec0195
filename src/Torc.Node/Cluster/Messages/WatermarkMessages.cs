using Torc.Core.Repair;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// One step of raising a partition's GC watermark (also called its floor), the timestamp up to which tombstones may be
/// collected: <c>operation u64 | step u8 | stamp u64 | excluded node u16 ...</c>. Nodes are listed from cluster level 5
/// on. The answer is a <see cref="WatermarkReply"/>. See docs/internals/tombstones.md.
/// </summary>
/// <param name="Operation">The ID of the operation on the replica that leads the attempt.</param>
/// <param name="Step">
/// The step that the recipient should perform. In order, the nodes stop issuing older writes (Close), fetch each
/// other's rows, and adopt the new watermark (Raise).
/// </param>
/// <param name="Stamp">The timestamp that is proposed as the new watermark.</param>
/// <param name="ExcludedNodes">
/// The nodes that are excluded from the agreement. Null or empty if all replicas take part.
/// </param>
public readonly record struct WatermarkMessage(ulong Operation, WatermarkStep Step, ulong Stamp, ushort[]? ExcludedNodes = null)
{
    private const int HeadBytes = 17;

    public void Write(PeerBuffer to, ushort partition)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Floor, partition);
        body.WriteUInt64(Operation);
        body.WriteByte((byte)Step);
        body.WriteUInt64(Stamp);
        foreach (ushort node in ExcludedNodes ?? [])
            body.WriteUInt16(node);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out WatermarkMessage message)
    {
        var reader = new ByteReader(body);
        message = new WatermarkMessage(reader.ReadUInt64(), (WatermarkStep)reader.ReadByte(), reader.ReadUInt64());
        if (body.Length > HeadBytes)
            message = message with { ExcludedNodes = new ushort[(body.Length - HeadBytes) / sizeof(ushort)] };
        foreach (ref ushort node in message.ExcludedNodes.AsSpan())
            node = reader.ReadUInt16();
        return reader.IsFullyRead && message.Step is >= WatermarkStep.Close and <= WatermarkStep.Raise
            && message.Stamp is > 0 and <= Version.StampMax;
    }
}

/// <summary>
/// The result of a step, which is sent once it is in the log: <c>operation u64 | step u8 | answer u8</c>.
/// </summary>
public readonly record struct WatermarkReply(ulong Operation, WatermarkStep Step, WatermarkAnswer Answer)
{
    public void Write(PeerBuffer to, ushort partition)
    {
        ByteWriter body = to.Begin(PeerMessageKind.FloorReply, partition);
        body.WriteUInt64(Operation);
        body.WriteByte((byte)Step);
        body.WriteByte((byte)Answer);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out WatermarkReply message)
    {
        var reader = new ByteReader(body);
        message = new WatermarkReply(reader.ReadUInt64(), (WatermarkStep)reader.ReadByte(), (WatermarkAnswer)reader.ReadByte());
        return reader.IsFullyRead && message.Step is >= WatermarkStep.Close and <= WatermarkStep.Raise
            && message.Answer is >= WatermarkAnswer.Done and <= WatermarkAnswer.Refused;
    }
}
