using System.Diagnostics.CodeAnalysis;
using Torc.Core.Feeds;

namespace Torc.Core.Maps;

/// <summary>
/// The cluster's members, partition placement and shared settings. A map is immutable, and all nodes have identical
/// bytes for an epoch. Nodes, removed nodes, voters and databases are sorted by ID. Each partition has distinct
/// replicas in order of preference, and may have a target replica set during a topology change.
/// </summary>
public sealed class ClusterMap
{
    public const int PartitionsMax = Slots.Count;
    public const int NodesMax = 1024;
    public const int RemovedMax = 16384;
    public const ushort NodeIdMax = 0xFEFF; // higher numbers identify links to nodes that are not members
    public const int VotersMax = 5;
    public const int UsersBytesMax = 1 << 20;

    public const int IndexesBytesMax = 1 << 20;
    public const int ScalingBytesMax = 1 << 20;

    private readonly ushort[] _replicas;
    private readonly byte[] _counts;
    private readonly ReplicaMove?[]? _moves;
    private readonly ushort[]?[]? _members;
    private readonly int _partitionShift;
    private readonly ulong[] _partitionEpochs;
    private readonly ushort[] _indexById; // by node ID: its index in Nodes plus 1, or 0
    private readonly ushort[] _dataCenters;
    private readonly uint _siblingsMask;
    private readonly uint _activeActiveMask;
    private readonly uint _fencedMask;
    private readonly uint _localReadsMask;
    private int[]? _replicaCounts; // in the order of Nodes, computed on first use
    private Tuple<ushort, ushort[]>? _lastPartitionsOf;

    /// <summary>Takes ownership of the contents of a validated draft.</summary>
    internal ClusterMap(ClusterMapDraft draft)
    {
        Level = draft.Level;
        ClusterId = draft.ClusterId;
        Epoch = draft.Epoch;
        WantedReplicas = draft.WantedReplicas;
        SkipsAbsentNodes = draft.SkipsAbsentNodes;
        Nodes = draft.Nodes;
        Removed = draft.Removed;
        Voters = draft.Voters;
        Keyspaces = draft.Keyspaces;
        StorageIds = draft.StorageIds;
        LinearizableMask = MaskOf(static keyspace => keyspace.Policy == KeyspacePolicy.Linearizable);
        _siblingsMask = MaskOf(static keyspace => keyspace.Policy == KeyspacePolicy.Siblings);
        _activeActiveMask = MaskOf(static keyspace => keyspace.Policy == KeyspacePolicy.ActiveActive);
        _fencedMask = MaskOf(static keyspace => keyspace.FenceEpoch != 0);
        _localReadsMask = MaskOf(static keyspace =>
            keyspace is { LocalReads: LocalReadsState.On, Policy: KeyspacePolicy.Lww, FenceEpoch: 0 });
        Users = draft.Users;
        Indexes = draft.Indexes;
        Scaling = draft.Scaling;
        Failovers = draft.Failovers;
        Feeds = draft.Feeds;
        IsFailingOver = Nodes.Any(node => node.State == NodeState.Gone && Failovers.HasLost(node.Birth));
        _partitionEpochs = draft.PartitionEpochs;
        _moves = draft.Moves.Any(move => move is not null) ? draft.Moves : null;
        IsChanging = _moves is not null || Nodes.Any(static node => node.State != NodeState.Normal);
        _indexById = new ushort[draft.Nodes[^1].Id + 1];
        _dataCenters = new ushort[_indexById.Length];
        var names = new List<string>();
        int index = 0;
        foreach (NodeInfo node in draft.Nodes)
        {
            _indexById[node.Id] = (ushort)(++index);
            if (!names.Contains(node.DataCenter))
                names.Add(node.DataCenter);
            _dataCenters[node.Id] = (ushort)names.IndexOf(node.DataCenter);
        }
        DataCenterCount = names.Count;
        ReplicasPerPartition = draft.Replicas.Max(replicas => replicas.Length);
        _replicas = new ushort[PartitionCount * ReplicasPerPartition];
        _counts = new byte[PartitionCount];
        for (int partition = 0; partition < PartitionCount; partition++)
        {
            draft.Replicas[partition].CopyTo(_replicas, partition * ReplicasPerPartition);
            _counts[partition] = (byte)draft.Replicas[partition].Length;
        }
        _members = MembersOfPending(draft);
        SlotsPerPartition = Slots.Count / PartitionCount;
        _partitionShift = System.Numerics.BitOperations.Log2((uint)SlotsPerPartition);
    }

    /// <summary>The feature version that all members support. See <see cref="ClusterLevel"/>.</summary>
    public byte Level { get; }

    public ulong ClusterId { get; }

    public ulong Epoch { get; }

    public int PartitionCount => _partitionEpochs.Length;

    /// <summary>
    /// Whether tombstones are collected without absent nodes by default. That can drop a write whose connection lowered
    /// its own level, so an upgrade does not turn it on.
    /// </summary>
    public bool SkipsAbsentNodes { get; }

    /// <summary>The members.</summary>
    public IReadOnlyList<NodeInfo> Nodes { get; }

    /// <summary>The former members, which are permanently fenced: their messages are ignored.</summary>
    public IReadOnlyList<RemovedNode> Removed { get; }

    /// <summary>The members that decide the next map.</summary>
    public IReadOnlyList<ushort> Voters { get; }

    /// <summary>The settings of each database, identified by the number that clients select.</summary>
    public IReadOnlyList<KeyspaceSettings> Keyspaces { get; }

    /// <summary>Maps each database to the storage number of its rows, which SWAPDB changes.</summary>
    public DatabaseMapping StorageIds { get; }

    /// <summary>A bit for the storage number of each linearizable database.</summary>
    public uint LinearizableMask { get; }

    /// <summary>The ACL users, which are opaque to this layer. Empty until users are configured.</summary>
    public ReadOnlyMemory<byte> Users { get; }

    /// <summary>The index definitions and aliases, which are opaque to this layer. Empty if there are none.</summary>
    public ReadOnlyMemory<byte> Indexes { get; }

    /// <summary>
    /// The autoscaler's policy and state, which are opaque to this layer. Empty until autoscaling is configured.
    /// </summary>
    public ReadOnlyMemory<byte> Scaling { get; }

    public FailoverHistory Failovers { get; }

    public FeedTable Feeds { get; }

    /// <summary>The change in progress is a failover, so the map still lists the lost nodes, as gone.</summary>
    public bool IsFailingOver { get; }

    /// <summary>The configured replication factor, either cluster-wide or per data center.</summary>
    public ReplicationFactor WantedReplicas { get; }

    /// <summary>The configured number of replicas of each key, summed over all data centers.</summary>
    public int ReplicationFactor => WantedReplicas.Total;

    /// <summary>
    /// The largest actual replica count of any partition. It is below the replication factor if there are too few
    /// nodes, and partitions can differ during a topology change.
    /// </summary>
    public int ReplicasPerPartition { get; }

    /// <summary>
    /// The multiplier for limits that count partitions per tick or per step. Those limits are tuned for nodes with up
    /// to 256 replicas. With more replicas each one is smaller, so the same data would otherwise take longer to sweep,
    /// repair or move.
    /// </summary>
    public int PartitionLimitMultiplier => ((PartitionCount * ReplicasPerPartition) - 1) / (Nodes.Count * 256) + 1;

    /// <summary>Always a power of two, like the number of partitions.</summary>
    public int SlotsPerPartition { get; }

    public int PartitionOf(int slot) => slot >> _partitionShift;

    /// <summary>First and last slot of a partition, both inclusive.</summary>
    public (int First, int Last) SlotsOf(int partition) =>
        (partition * SlotsPerPartition, (partition + 1) * SlotsPerPartition - 1);

    /// <summary>Node ids in order of preference.</summary>
    public ReadOnlySpan<ushort> ReplicasOf(int partition) =>
        _replicas.AsSpan(partition * ReplicasPerPartition, _counts[partition]);

    /// <summary>The set that a partition is moving to, in order of preference; empty unless the move has begun.</summary>
    public ReadOnlySpan<ushort> MoveTargetsOf(int partition) =>
        _moves?[partition] is { Stage: MoveStage.Pending } move ? move.Replicas : default;

    /// <summary>Whether a move of the partition has begun and not ended.</summary>
    public bool IsMoving(int partition) => _members?[partition] is not null;

    /// <summary>
    /// All nodes that receive the partition's requests: its replicas, followed by the new replicas of a pending move.
    /// </summary>
    public ReadOnlySpan<ushort> MembersOf(int partition) => _members?[partition] is { } members ? members : ReplicasOf(partition);

    public bool IsMember(int partition, ushort node) => MembersOf(partition).Contains(node);

    /// <summary>The partitions of which a node is a member, in order. The last result is cached.</summary>
    public ReadOnlySpan<ushort> PartitionsOf(ushort node)
    {
        if (_lastPartitionsOf is { } last && last.Item1 == node)
            return last.Item2;
        List<ushort> partitions = [];
        for (ushort partition = 0; partition < PartitionCount; partition++)
        {
            if (IsMember(partition, node))
                partitions.Add(partition);
        }
        return (_lastPartitionsOf = new(node, [.. partitions])).Item2;
    }

    /// <summary>
    /// Whether a node is a new replica in a pending move, and so may lack writes from before the move.
    /// </summary>
    public bool IsIncomingReplica(int partition, ushort node) => IsMoving(partition) && !IsReplica(partition, node) && MoveTargetsOf(partition).Contains(node);

    /// <summary>The move that a change plans for a partition or has begun, or null.</summary>
    public ReplicaMove? MoveOf(int partition) => _moves?[partition];

    /// <summary>Whether a topology change is in progress: moves remain, or nodes are joining or leaving.</summary>
    public bool IsChanging { get; }

    /// <summary>
    /// Whether the database with a storage number uses sloppy quorums, in which hints count. Returns false for an
    /// unknown database.
    /// </summary>
    public bool IsSloppy(byte storageId)
    {
        byte keyspace = StorageIds.DatabaseOf(storageId);
        for (int index = 0; index < Keyspaces.Count; index++)
        {
            if (Keyspaces[index].Id == keyspace)
                return Keyspaces[index].Sloppy;
        }
        return false;
    }

    /// <summary>Returns the conflict policy of the database with a storage number.</summary>
    public KeyspacePolicy PolicyAt(byte storageId) =>
        (LinearizableMask | _siblingsMask | _activeActiveMask) == 0
            || storageId >= KeyspaceSettings.UserKeyspacesMax ? KeyspacePolicy.Lww
        : (LinearizableMask >> storageId & 1) != 0 ? KeyspacePolicy.Linearizable
        : (_siblingsMask >> storageId & 1) != 0 ? KeyspacePolicy.Siblings
        : (_activeActiveMask >> storageId & 1) != 0 ? KeyspacePolicy.ActiveActive
        : KeyspacePolicy.Lww;

    public bool HasActiveActive => _activeActiveMask != 0;

    public bool HasFences => _fencedMask != 0; // some database's conflict policy is being changed

    /// <summary>Whether the conflict policy of the database with a storage number is being changed.</summary>
    public bool IsFenced(byte storageId) => storageId < KeyspaceSettings.UserKeyspacesMax && (_fencedMask >> storageId & 1) != 0;

    /// <summary>Whether local reads are on and in effect for the database with a storage number.</summary>
    public bool HasLocalReadsAt(byte storageId) => storageId < KeyspaceSettings.UserKeyspacesMax
        && (_localReadsMask >> storageId & 1) != 0 && DataCenterCount == 1;

    public bool HasHadLocalReads => Keyspaces.Any(static keyspace => keyspace.LocalReads != LocalReadsState.Off);

    public bool IsReplica(int partition, ushort node) => ReplicasOf(partition).Contains(node);

    /// <summary>Counts the partitions that have a replica on the node.</summary>
    public int CountReplicasOn(ushort node) =>
        IndexOf(node) is >= 0 and int index ? (_replicaCounts ??= CountReplicas())[index] : 0;

    private int[] CountReplicas()
    {
        var counts = new int[Nodes.Count];
        for (int partition = 0; partition < PartitionCount; partition++)
        {
            foreach (ushort node in ReplicasOf(partition))
                counts[IndexOf(node)]++;
        }
        return counts;
    }

    /// <summary>The epoch at which the partition last changed. Requests for the partition carry this epoch.</summary>
    public ulong EpochOf(int partition) => _partitionEpochs[partition];

    /// <summary>
    /// Returns a member's index in <see cref="Nodes"/>, or -1. IDs have gaps, because they are never reused.
    /// </summary>
    public int IndexOf(ushort id) => id < _indexById.Length ? _indexById[id] - 1 : -1;

    public NodeInfo? NodeOf(ushort id) => IndexOf(id) is >= 0 and int index ? Nodes[index] : null;

    public int DataCenterCount { get; }

    /// <summary>Returns the index of the node's data center, which is valid only within this map.</summary>
    public int DataCenterOf(ushort node) => _dataCenters[node];

    /// <summary>Whether the node is a former member, which may never return.</summary>
    public bool IsRemoved(ushort id) => Removed.Any(node => node.Id == id);

    /// <summary>Whether the failover in progress removes the node.</summary>
    public bool IsLost(ushort id) => IsFailingOver && NodeOf(id) is { State: NodeState.Gone };

    /// <summary>
    /// Whether the node's messages must be ignored. During a failover that includes unknown IDs, because the lost side
    /// may have admitted nodes.
    /// </summary>
    public bool IsFenced(ushort id) =>
        IndexOf(id) >= 0 ? IsLost(id) : id <= NodeIdMax && (IsFailingOver || IsRemoved(id));

    /// <summary>
    /// Whether the map lists the node with this birth (data directory ID), and has not declared it lost.
    /// </summary>
    public bool HasMember(ushort id, ulong birth) => NodeOf(id)?.Birth == birth && !IsLost(id);

    /// <summary>Returns an ID that was never used, or -1 if the IDs are exhausted.</summary>
    public int NextNodeId()
    {
        int highest = Math.Max(Nodes[^1].Id, Removed.Count == 0 ? -1 : Removed[^1].Id);
        return highest < NodeIdMax ? highest + 1 : -1;
    }

    public KeyspaceSettings? KeyspaceOf(byte id)
    {
        foreach (KeyspaceSettings keyspace in Keyspaces)
        {
            if (keyspace.Id == id)
                return keyspace;
        }
        return null;
    }

    public void Encode(ByteWriter to) => ClusterMapCodec.Write(to, this);

    private uint MaskOf(Func<KeyspaceSettings, bool> matches) => Keyspaces
        .Where(keyspace => matches(keyspace) && keyspace.Id < KeyspaceSettings.UserKeyspacesMax)
        .Aggregate(0u, (mask, keyspace) => mask | 1u << StorageIds.StorageIdOf(keyspace.Id));

    private static ushort[]?[]? MembersOfPending(ClusterMapDraft draft)
    {
        ushort[]?[]? members = null;
        for (int partition = 0; partition < draft.Moves.Length; partition++)
        {
            if (draft.Moves[partition] is { Stage: MoveStage.Pending } move)
                (members ??= new ushort[]?[draft.Moves.Length])[partition] = [.. draft.Replicas[partition].Union(move.Replicas.ToArray())];
        }
        return members;
    }

    /// <summary>Returns false if the bytes are not a valid encoded map.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out ClusterMap? map) =>
        ClusterMapCodec.TryRead(bytes, out map);
}
