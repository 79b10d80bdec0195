using System.Buffers.Binary;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// A Paxos proposal that passes through several replicas and collects their promises on the way: <c>count u8 | node u16
/// ... | kind u8 | proposal</c>. The nodes are a majority of the replicas, from the coordinator to the acceptor. The
/// kind is <see cref="PeerMessageKind.Proposal"/> or <see cref="PeerMessageKind.EditProposal"/>.
/// </summary>
public readonly ref struct ProposalChain
{
    private const int NodesMin = 3;

    public PeerMessage Proposal { get; private init; }

    /// <summary>The number of nodes, which is 0 in the default value.</summary>
    public int Count => Nodes.Length / sizeof(ushort);

    public ushort Coordinator => this[0];

    public ushort Acceptor => this[Count - 1];

    private ReadOnlySpan<byte> Nodes { get; init; }

    public ushort this[int index] => BinaryPrimitives.ReadUInt16LittleEndian(Nodes[(index * sizeof(ushort))..]);

    public static void Write(PeerBuffer to, ReadOnlySpan<ushort> nodes, in PeerMessage proposal)
    {
        ByteWriter body = to.Begin(PeerMessageKind.ProposalChain, proposal.Partition);
        body.WriteByte((byte)nodes.Length);
        foreach (ushort node in nodes)
            body.WriteUInt16(node);
        body.WriteByte((byte)proposal.Kind);
        body.Write(proposal.Body);
        to.End();
    }

    public static bool TryRead(PeerMessage message, out ProposalChain chain)
    {
        var reader = new ByteReader(message.Body);
        ReadOnlySpan<byte> nodes = reader.Take(reader.ReadByte() * sizeof(ushort));
        var kind = (PeerMessageKind)reader.ReadByte();
        chain = new ProposalChain
        {
            Nodes = nodes,
            Proposal = new PeerMessage(kind, message.Partition, message.Epoch, reader.TakeRest()),
        };
        return !reader.Failed && chain.Count >= NodesMin
            && kind is PeerMessageKind.Proposal or PeerMessageKind.EditProposal;
    }

    /// <summary>Returns the node's position in the chain, or -1.</summary>
    public int IndexOf(ushort node)
    {
        int index = Count - 1;
        while (index >= 0 && this[index] != node)
            index--;
        return index;
    }
}
