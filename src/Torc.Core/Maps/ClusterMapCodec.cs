using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;
using Torc.Core.Feeds;
using Torc.Core.Replication;

namespace Torc.Core.Maps;

/// <summary>
/// The canonical encoding of a cluster map (docs/internals/formats/cluster-map.md). The numbers below are sizes in
/// bytes. Integers are little-endian, and a string is a 32-bit length followed by UTF-8.
/// <code>
///  header:         cluster level 1, cluster ID 8, epoch 8, partition count 4, replication factor 1
///                  (+ 128 if the cluster was created at level 10 or later)
///  data centers:   count 1, then for each: name, replica count 1                              from level 3 on
///  nodes:          count 2, then for each: ID 2, birth (data directory ID) 8, peer address, host, RESP port 2,
///                  HTTP port 2, data center, rack, weight 4, state 1
///  removed nodes:  count 2, then for each: ID 2, birth 8
///  voters:         a node set, which is count 1, then for each node: ID 2
///  databases:      count 1, then for each: ID 1, read level 1, write level 1, flags 1, fence epoch 8 if fenced,
///                  state of local reads 1 if they have ever been on
///                  flags = sloppy + 2 * policy + 16 if it was sloppy (level 10) + 32 * pipeline order (level 8)
///                  + 128 if fenced (level 6) + 8 if local reads have ever been on (level 10)
///  partitions:     for each: epoch of its last change 8, node set, move stage 1, target node set unless stage is 0
///  storage:        for each database: storage number 1. Present after SWAPDB or if more follows (level 5).
///  sections:       users, indexes, scaling, failovers and feeds, up to the last nonempty one: length 4, bytes
/// </code>
/// </summary>
internal static class ClusterMapCodec
{
    private const int FencedBit = 0x80, OrderBits = 0x60, OrderShift = 5, SkipsAbsentBit = 0x80;
    private const int WasSloppyBit = 0x10, LocalReadsBit = 0x08;

    public static void Write(ByteWriter to, ClusterMap map)
    {
        to.WriteByte(map.Level);
        to.WriteUInt64(map.ClusterId);
        to.WriteUInt64(map.Epoch);
        to.WriteUInt32((uint)map.PartitionCount);
        to.WriteByte((byte)(map.ReplicationFactor | (map.SkipsAbsentNodes ? SkipsAbsentBit : 0)));
        if (map.Level >= ClusterLevel.ReplicasByDataCenter)
            WriteByDataCenter(to, map.WantedReplicas);
        to.WriteUInt16((ushort)map.Nodes.Count);
        foreach (NodeInfo node in map.Nodes)
        {
            WriteNode(to, node);
            to.WriteByte((byte)node.State);
        }
        to.WriteUInt16((ushort)map.Removed.Count);
        foreach (RemovedNode node in map.Removed)
        {
            to.WriteUInt16(node.Id);
            to.WriteUInt64(node.Birth);
        }
        to.WriteByte((byte)map.Voters.Count);
        foreach (ushort voter in map.Voters)
            to.WriteUInt16(voter);
        to.WriteByte((byte)map.Keyspaces.Count);
        foreach (KeyspaceSettings keyspace in map.Keyspaces)
            WriteKeyspace(to, keyspace);
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            to.WriteUInt64(map.EpochOf(partition));
            WriteSet(to, map.ReplicasOf(partition));
            ReplicaMove? move = map.MoveOf(partition);
            to.WriteByte((byte)(move?.Stage ?? 0));
            if (move is not null)
                WriteSet(to, move.Replicas);
        }
        ReadOnlyMemory<byte>[] blobs =
            [map.Users, map.Indexes, map.Scaling, map.Failovers.Encode(), FeedTableCodec.Encode(map.Feeds)];
        int written = Array.FindLastIndex(blobs, static blob => !blob.IsEmpty) + 1;
        if (!map.StorageIds.IsIdentity || written > 0)
            to.Write(map.StorageIds.All);
        foreach (ReadOnlyMemory<byte> blob in blobs.AsSpan(0, written))
            to.WriteBlob(blob.Span);
    }

    public static void WriteNode(ByteWriter to, NodeInfo node)
    {
        to.WriteUInt16(node.Id);
        to.WriteUInt64(node.Birth);
        WriteText(to, node.PeerAddress);
        WriteText(to, node.Host);
        to.WriteUInt16((ushort)node.RespPort);
        to.WriteUInt16((ushort)node.HttpPort);
        WriteText(to, node.DataCenter);
        WriteText(to, node.Rack);
        to.WriteUInt32((uint)node.Weight);
    }

    public static void WriteKeyspace(ByteWriter to, KeyspaceSettings keyspace)
    {
        to.WriteByte(keyspace.Id);
        to.WriteByte((byte)keyspace.Read);
        to.WriteByte((byte)keyspace.Write);
        int fenced = keyspace.FenceEpoch == 0 ? 0 : FencedBit;
        int order = (int)keyspace.PipelineOrder << OrderShift;
        int sloppy = (keyspace.Sloppy ? 1 : 0) | (keyspace.WasSloppy ? WasSloppyBit : 0);
        int localReads = keyspace.LocalReads == LocalReadsState.Off ? 0 : LocalReadsBit;
        to.WriteByte((byte)(sloppy | (int)keyspace.Policy << 1 | order | fenced | localReads));
        if (fenced != 0)
            to.WriteUInt64(keyspace.FenceEpoch);
        if (localReads != 0)
            to.WriteByte((byte)keyspace.LocalReads);
    }

    public static ulong Digest(ClusterMap map)
    {
        using var bytes = new ByteWriter();
        Write(bytes, map);
        return StableHash.Hash64(bytes.Written);
    }

    public static bool TryRead(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out ClusterMap? map)
    {
        map = null;
        var from = new ByteReader(bytes);
        byte level = from.ReadByte();
        if (!ClusterLevel.IsKnown(level))
            return false;
        ulong clusterId = from.ReadUInt64(), epoch = from.ReadUInt64();
        uint partitionCount = from.ReadUInt32();
        int replicas = from.ReadByte();
        ReplicationFactor? factor = ReadFactor(ref from, level, replicas & ~SkipsAbsentBit);
        int nodeCount = from.ReadUInt16();
        if (from.Failed || factor is null || partitionCount is 0 or > ClusterMap.PartitionsMax || nodeCount is 0 or > ClusterMap.NodesMax)
            return false;

        var draft = new ClusterMapDraft
        {
            Level = level,
            ClusterId = clusterId,
            Epoch = epoch,
            WantedReplicas = factor,
            SkipsAbsentNodes = (replicas & SkipsAbsentBit) != 0,
            Nodes = new NodeInfo[nodeCount],
            Removed = [],
            Voters = [],
            Keyspaces = [],
            Replicas = new ushort[partitionCount][],
            Moves = new ReplicaMove?[partitionCount],
            PartitionEpochs = new ulong[partitionCount],
        };
        if (!TryReadNodes(ref from, draft))
            return false;
        draft.Keyspaces = new KeyspaceSettings[from.ReadByte()];
        for (int index = 0; index < draft.Keyspaces.Length; index++)
        {
            if (!TryReadKeyspace(ref from, out KeyspaceSettings? keyspace))
                return false;
            draft.Keyspaces[index] = keyspace;
        }
        for (int partition = 0; partition < partitionCount && !from.Failed; partition++)
        {
            draft.PartitionEpochs[partition] = from.ReadUInt64();
            draft.Replicas[partition] = ReadSet(ref from);
            byte stage = from.ReadByte();
            draft.Moves[partition] = stage == 0 ? null : new ReplicaMove((MoveStage)stage, ReadSet(ref from));
        }
        return TryReadEnd(ref from, draft) && from.IsFullyRead && draft.TryToMap(out map);
    }

    private static bool TryReadEnd(ref ByteReader from, ClusterMapDraft draft)
    {
        if (from.Failed || from.IsFullyRead)
            return true;
        if (!DatabaseMapping.TryOf(from.Take(KeyspaceSettings.UserKeyspacesMax), out DatabaseMapping? mapping))
            return false;
        draft.StorageIds = mapping;
        if (from.IsFullyRead)
            return !mapping.IsIdentity;
        draft.Users = from.ReadBlob().ToArray();
        if (from.IsFullyRead)
            return !draft.Users.IsEmpty;
        draft.Indexes = from.ReadBlob().ToArray();
        if (from.IsFullyRead)
            return !draft.Indexes.IsEmpty;
        draft.Scaling = from.ReadBlob().ToArray();
        if (from.IsFullyRead)
            return !draft.Scaling.IsEmpty;
        ReadOnlySpan<byte> history = from.ReadBlob();
        if (FailoverHistory.TryDecode(history, out FailoverHistory? failovers))
            draft.Failovers = failovers;
        else if (!history.IsEmpty)
            return false;
        if (from.IsFullyRead)
            return !history.IsEmpty;
        if (!FeedTableCodec.TryDecode(from.ReadBlob(), out FeedTable? feeds))
            return false;
        draft.Feeds = feeds;
        return true;
    }

    private static void WriteByDataCenter(ByteWriter to, ReplicationFactor factor)
    {
        to.WriteByte((byte)factor.ByDataCenter.Count);
        foreach ((string dataCenter, int number) in factor.ByDataCenter)
        {
            WriteText(to, dataCenter);
            to.WriteByte((byte)number);
        }
    }

    /// <summary>Reads the replication factor. Returns null if it is invalid or not in canonical form.</summary>
    private static ReplicationFactor? ReadFactor(ref ByteReader from, byte level, int total)
    {
        int dataCenters = level >= ClusterLevel.ReplicasByDataCenter ? from.ReadByte() : 0;
        if (dataCenters == 0)
            return total is > 0 and <= ReplicaSet.ReplicasMax ? ReplicationFactor.ClusterWide(total) : null;
        var listed = new List<DataCenterReplicas>();
        for (int left = dataCenters; left > 0; left--)
        {
            if (!TryReadText(ref from, out string? dataCenter))
                return null;
            listed.Add(new DataCenterReplicas(dataCenter, from.ReadByte()));
        }
        ReplicationFactor? factor = from.Failed ? null : ReplicationFactor.Of(listed, out _);
        return factor is not null && factor.Total == total && factor.ByDataCenter.SequenceEqual(listed) ? factor : null;
    }

    private static bool TryReadNodes(ref ByteReader from, ClusterMapDraft draft)
    {
        for (int index = 0; index < draft.Nodes.Length; index++)
        {
            if (!TryReadNode(ref from, out NodeInfo? node))
                return false;
            draft.Nodes[index] = node with { State = (NodeState)from.ReadByte() };
        }
        int removed = from.ReadUInt16();
        if (removed > ClusterMap.RemovedMax)
            return false;
        draft.Removed = new RemovedNode[removed];
        for (int index = 0; index < removed; index++)
            draft.Removed[index] = new RemovedNode(from.ReadUInt16(), from.ReadUInt64());
        draft.Voters = ReadSet(ref from);
        return !from.Failed;
    }

    public static bool TryReadNode(ref ByteReader from, [NotNullWhen(true)] out NodeInfo? node)
    {
        node = null;
        ushort id = from.ReadUInt16();
        ulong birth = from.ReadUInt64();
        if (!TryReadText(ref from, out string? peerAddress) || !TryReadText(ref from, out string? host))
            return false;
        int respPort = from.ReadUInt16(), httpPort = from.ReadUInt16();
        if (!TryReadText(ref from, out string? dataCenter) || !TryReadText(ref from, out string? rack))
            return false;
        uint weight = from.ReadUInt32();
        if (from.Failed || weight is 0 or > int.MaxValue)
            return false;
        node = new NodeInfo(id, peerAddress, host, respPort, httpPort, dataCenter, rack, (int)weight, birth);
        return true;
    }

    private static bool TryReadKeyspace(ref ByteReader from, [NotNullWhen(true)] out KeyspaceSettings? keyspace)
    {
        byte id = from.ReadByte(), read = from.ReadByte(), write = from.ReadByte(), flags = from.ReadByte();
        bool isFenced = (flags & FencedBit) != 0;
        ulong fenceEpoch = isFenced ? from.ReadUInt64() : 0;
        bool hasLocalReads = (flags & LocalReadsBit) != 0;
        var localReads = (LocalReadsState)(hasLocalReads ? from.ReadByte() : 0);
        var policy = (KeyspacePolicy)((flags & ~(FencedBit | OrderBits | WasSloppyBit | LocalReadsBit)) >> 1);
        keyspace = new KeyspaceSettings(id, (ConsistencyLevel)read, (ConsistencyLevel)write, (flags & 1) != 0, policy)
        {
            FenceEpoch = fenceEpoch,
            LocalReads = localReads,
            WasSloppy = (flags & WasSloppyBit) != 0,
            PipelineOrder = (PipelineOrder)((flags & OrderBits) >> OrderShift),
        };
        return !from.Failed && isFenced == (fenceEpoch != 0) && hasLocalReads == (localReads != LocalReadsState.Off);
    }

    private static void WriteSet(ByteWriter to, ReadOnlySpan<ushort> nodes)
    {
        to.WriteByte((byte)nodes.Length);
        foreach (ushort node in nodes)
            to.WriteUInt16(node);
    }

    private static ushort[] ReadSet(ref ByteReader from)
    {
        var nodes = new ushort[from.ReadByte()];
        for (int index = 0; index < nodes.Length; index++)
            nodes[index] = from.ReadUInt16();
        return nodes;
    }

    public static void WriteText(ByteWriter to, string text) => to.WriteBlob(Encoding.UTF8.GetBytes(text));

    public static bool TryReadText(ref ByteReader from, [NotNullWhen(true)] out string? text)
    {
        ReadOnlySpan<byte> bytes = from.ReadBlob();
        bool isText = !from.Failed && bytes.Length <= ClusterMapRules.TextBytesMax && Utf8.IsValid(bytes);
        text = isText ? Encoding.UTF8.GetString(bytes) : null;
        return isText;
    }
}
