using Torc.Base;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: a peer's Merkle roots are replaced by this node's own, so anti-entropy never finds a difference.
/// </summary>
internal sealed class EchoedRoots(NodeHost host) : FrameTampering
{
    private const byte Depth = 1; // Any depth will do, because it is ignored if the roots match.
    private const int RootBytes = 10;
    private static readonly byte[] Keyspaces =
        [.. Enumerable.Range(0, KeyspaceSettings.DataKeyspacesMax).Select(id => (byte)id), KeyspaceSettings.SystemId];

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind != PeerMessageKind.TreeRootsReply || !TreeRootsReply.TryRead(message.Body, out TreeRootsReply reply))
        {
            Write(to, message, message.Body);
            return;
        }
        using var body = new ByteWriter();
        body.Write(message.Body[..^(reply.Rest.Length - BytesBeforeRoots(reply.Rest.Length))]);
        Shard shard = host.Shards[host.Node.ShardOf(message.Partition)].Shard;
        foreach (byte keyspace in Keyspaces)
            WriteOwn(body, shard, keyspace, message.Partition);
        Write(to, message, body.Written);
    }

    /// <summary>
    /// Returns the size of the optional fields (watermarks and a Paxos promise) before the roots. Their presence can
    /// only be inferred from the message length.
    /// </summary>
    private static int BytesBeforeRoots(int restBytes) =>
        ((int[])[0, 16, 32]).First(before => restBytes >= before && (restBytes - before) % RootBytes == 0);

    private static void WriteOwn(ByteWriter to, Shard shard, byte keyspace, int partition)
    {
        bool isBuilt = shard.TryGetTreeRoot(keyspace, partition, out ulong root);
        if (isBuilt && root == 0)
            return;
        to.WriteByte(keyspace);
        to.WriteByte(isBuilt ? Depth : (byte)0);
        to.WriteUInt64(root);
    }
}
