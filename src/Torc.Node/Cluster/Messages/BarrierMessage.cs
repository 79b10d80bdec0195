namespace Torc.Node.Cluster.Messages;

/// <summary>
/// The steps that bring the replicas up to date with all earlier writes before a change feed starts. The numbers are
/// part of the wire format.
/// </summary>
public enum BarrierStep : byte
{
    /// <summary>
    /// The shard finishes its earlier writes, and delivers its hints (writes kept for replicas that were down).
    /// </summary>
    Drain = 1,

    /// <summary>The shard fetches the rows that it lacks from the other replicas.</summary>
    Pull = 2,
}

/// <summary>
/// Asks a shard to complete a step, or confirms that it has: <c>epoch u64 | step u8 | shard u16 | shards u16</c>. The
/// epoch, a cluster map version, identifies the barrier. Only a reply has the shard's index and the number of shards of
/// its node.
/// </summary>
public readonly record struct BarrierMessage(ulong Epoch, BarrierStep Step, ushort Shard = 0, ushort Shards = 0)
{
    public void Write(PeerBuffer to, PeerMessageKind kind, ushort partition)
    {
        ByteWriter body = to.Begin(kind, partition);
        body.WriteUInt64(Epoch);
        body.WriteByte((byte)Step);
        body.WriteUInt16(Shard);
        body.WriteUInt16(Shards);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out BarrierMessage message)
    {
        var from = new ByteReader(body);
        message = new(from.ReadUInt64(), (BarrierStep)from.ReadByte(), from.ReadUInt16(), from.ReadUInt16());
        return from.IsFullyRead && Enum.IsDefined(message.Step);
    }
}
