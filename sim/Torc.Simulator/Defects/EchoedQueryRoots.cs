using Torc.Base;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Protocols.Resp;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect in which the replicas that a query compares always seem to agree. The other replica's Merkle roots
/// are replaced by this node's own, so no stale key is repaired.
/// </summary>
internal sealed class EchoedQueryRoots(NodeHost host) : FrameTampering
{
    private readonly HashSet<(ushort Partition, ulong Operation)> _asked = [];

    protected override void OnSent(in PeerMessage message)
    {
        var request = new Request();
        if (message.Kind == PeerMessageKind.Forward && ForwardMessage.TryRead(message, host.Node.Commands, host.Node.View.Map!, request)
            && request.Kind == CommandKind.ShardTask && (TaskPurpose)request.Arguments[1][0] == TaskPurpose.MerkleRoots)
            _asked.Add((message.Partition, request.OriginOperation));
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind != PeerMessageKind.ForwardReply || !ForwardReply.TryRead(message.Body, out ForwardReply reply)
            || !_asked.Remove((message.Partition, reply.Operation)))
        {
            Write(to, message, message.Body);
            return;
        }
        using var answer = new ByteWriter();
        answer.WriteByte((byte)GatherStatus.Done);
        answer.WriteBlob(EncodeOwnRoots());
        using var bulk = new ByteWriter();
        bulk.Bulk(answer.Written);
        var replacement = new PeerBuffer();
        ForwardReply.Write(replacement, message.Partition, reply.Operation, refused: false, bulk.Written);
        Write(to, message, replacement);
    }

    /// <summary>Encodes this node's Merkle root for every partition, followed by an empty list of digests.</summary>
    private byte[] EncodeOwnRoots()
    {
        using var roots = new ByteWriter();
        roots.WriteUInt16((ushort)host.Node.PartitionCount);
        for (ushort partition = 0; partition < host.Node.PartitionCount; partition++)
        {
            host.Shards[host.Node.ShardOf(partition)].Shard.TryGetTreeRoot(0, partition, out ulong root);
            roots.WriteUInt16(partition);
            roots.WriteUInt64(root);
        }
        roots.Write([0, 0, 0]);
        return roots.Written.ToArray();
    }
}
