using System.Buffers.Binary;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// A write for several replicas in another data center. It is sent to only one of them, the relay, which sends the
/// others a <see cref="PassedWriteMessage"/>: <c>count u8 | node u16 for each other replica | write message</c>.
/// </summary>
public readonly ref struct RelayMessage
{
    private readonly ReadOnlySpan<byte> _nodes;

    private RelayMessage(ReadOnlySpan<byte> nodes, ReadOnlySpan<byte> write)
    {
        _nodes = nodes;
        WriteBody = write;
    }

    /// <summary>The number of replicas to which the relay forwards the write.</summary>
    public int Count => _nodes.Length / sizeof(ushort);

    /// <summary>The body of a <see cref="WriteMessage"/>, which the relay handles like a direct write.</summary>
    public ReadOnlySpan<byte> WriteBody { get; }

    public ushort NodeAt(int index) => BinaryPrimitives.ReadUInt16LittleEndian(_nodes[(index * sizeof(ushort))..]);

    public static void Write(PeerBuffer to, ushort partition, ReadOnlySpan<ushort> others, ReadOnlySpan<byte> writeBody)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Relay, partition);
        body.WriteByte((byte)others.Length);
        foreach (ushort node in others)
            body.WriteUInt16(node);
        body.Write(writeBody);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out RelayMessage message)
    {
        var reader = new ByteReader(body);
        int count = reader.ReadByte();
        ReadOnlySpan<byte> nodes = reader.Take(count * sizeof(ushort));
        message = new RelayMessage(nodes, reader.TakeRest());
        return !reader.Failed && count is > 0 and < Torc.Core.Replication.ReplicaSet.ReplicasMax
            && WriteMessage.TryRead(message.WriteBody, out _);
    }
}

/// <summary>
/// A write that the relay forwards to another replica in its data center: <c>coordinator u16 | write message</c>. That
/// replica answers the coordinator directly.
/// </summary>
public readonly ref struct PassedWriteMessage
{
    public ushort Coordinator { get; private init; }

    /// <summary>The body of a <see cref="WriteMessage"/>, which is handled as if the coordinator had sent it.</summary>
    public ReadOnlySpan<byte> WriteBody { get; private init; }

    public static void Write(PeerBuffer to, ushort partition, ushort coordinator, ReadOnlySpan<byte> writeBody)
    {
        ByteWriter body = to.Begin(PeerMessageKind.PassedWrite, partition);
        body.WriteUInt16(coordinator);
        body.Write(writeBody);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out PassedWriteMessage message)
    {
        var reader = new ByteReader(body);
        message = new PassedWriteMessage { Coordinator = reader.ReadUInt16(), WriteBody = reader.TakeRest() };
        return !reader.Failed && WriteMessage.TryRead(message.WriteBody, out _);
    }
}
