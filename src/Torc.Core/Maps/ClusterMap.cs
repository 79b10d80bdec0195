using System.Diagnostics.CodeAnalysis;
using Torc.Core.Feeds;

namespace Torc.Core.Maps;

/// <summary>
/// Who owns what: an immutable value that is replaced, never mutated, and that every node of one epoch holds with the
/// same bytes. Nodes, removed nodes, voters and keyspaces are in ascending order of id; each partition has distinct replicas
/// in order of preference, and while a change is under way perhaps a set that it is to move to.
/// </summary>
public sealed class ClusterMap
{
    public const int PartitionsMax = Slots.Count;
    public const int NodesMax = 1024;
    public const int RemovedMax = 16384;
    public const ushort NodeIdMax = 0xFEFF; // above are numbers of links with nodes that are no members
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
    private readonly ushort[] _places; // by node id: 1 + its place in Nodes, or 0
    private readonly ushort[] _dataCentres;
    private readonly uint _placesWithSiblings;
    private readonly uint _activeActivePlaces;
    private readonly uint _fencedPlaces;
    private int[]? _replicaCounts; // in the order of Nodes, computed on first use
    private Tuple<ushort, ushort[]>? _lastPartitionsOf;

    /// <summary>Takes the parts of a draft that was checked.</summary>
    internal ClusterMap(ClusterMapDraft draft)
    {
        Level = draft.Level;
        ClusterId = draft.ClusterId;
        Epoch = draft.Epoch;
        Copies = draft.Copies;
        Nodes = draft.Nodes;
        Removed = draft.Removed;
        Voters = draft.Voters;
        Keyspaces = draft.Keyspaces;
        Places = draft.Places;
        LinearizablePlaces = PlacesWith(static keyspace => keyspace.Policy == KeyspacePolicy.Linearizable);
        _placesWithSiblings = PlacesWith(static keyspace => keyspace.Policy == KeyspacePolicy.Siblings);
        _activeActivePlaces = PlacesWith(static keyspace => keyspace.Policy == KeyspacePolicy.ActiveActive);
        _fencedPlaces = PlacesWith(static keyspace => keyspace.FenceEpoch != 0);
        Users = draft.Users;
        Indexes = draft.Indexes;
        Scaling = draft.Scaling;
        Failovers = draft.Failovers;
        Feeds = draft.Feeds;
        IsFailingOver = Nodes.Any(node => node.State == NodeState.Gone && Failovers.HasLost(node.Birth));
        _partitionEpochs = draft.PartitionEpochs;
        _moves = draft.Moves.Any(move => move is not null) ? draft.Moves : null;
        IsChanging = _moves is not null || Nodes.Any(static node => node.State != NodeState.Normal);
        _places = new ushort[draft.Nodes[^1].Id + 1];
        _dataCentres = new ushort[_places.Length];
        var names = new List<string>();
        int place = 0;
        foreach (NodeInfo node in draft.Nodes)
        {
            _places[node.Id] = (ushort)(++place);
            if (!names.Contains(node.DataCentre))
                names.Add(node.DataCentre);
            _dataCentres[node.Id] = (ushort)names.IndexOf(node.DataCentre);
        }
        DataCentreCount = names.Count;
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

    /// <summary>What all members know; see <see cref="ClusterLevel"/>.</summary>
    public byte Level { get; }

    public ulong ClusterId { get; }

    public ulong Epoch { get; }

    public int PartitionCount => _partitionEpochs.Length;

    /// <summary>The members.</summary>
    public IReadOnlyList<NodeInfo> Nodes { get; }

    /// <summary>Former members, fenced for ever.</summary>
    public IReadOnlyList<RemovedNode> Removed { get; }

    /// <summary>The members that decide the next map.</summary>
    public IReadOnlyList<ushort> Voters { get; }

    /// <summary>By the names that clients use.</summary>
    public IReadOnlyList<KeyspaceSettings> Keyspaces { get; }

    /// <summary>Where their keys are stored.</summary>
    public DatabaseMapping Places { get; }

    /// <summary>A bit for each place at which a linearizable keyspace is stored.</summary>
    public uint LinearizablePlaces { get; }

    /// <summary>Who may do what, in an encoding that nothing here looks into. Empty while the cluster has no users of its own.</summary>
    public ReadOnlyMemory<byte> Users { get; }

    /// <summary>The definitions of indexes and their aliases, in an encoding that nothing here looks into. Empty while there are none.</summary>
    public ReadOnlyMemory<byte> Indexes { get; }

    /// <summary>The policy and the state of the controller that scales the cluster, encoded likewise. Empty until an operator has told it anything.</summary>
    public ReadOnlyMemory<byte> Scaling { get; }

    public FailoverHistory Failovers { get; }

    public FeedTable Feeds { get; }

    /// <summary>The change in progress is a failover, so the map still lists the lost nodes, as gone.</summary>
    public bool IsFailingOver { get; }

    /// <summary>Copies wanted of each key, in all or in each data centre.</summary>
    public ReplicationFactor Copies { get; }

    /// <summary>Copies wanted of each key, in all data centres together.</summary>
    public int ReplicationFactor => Copies.Total;

    /// <summary>Copies that the partition with most of them has: fewer than wanted while there are fewer nodes; not the same for all during a change.</summary>
    public int ReplicasPerPartition { get; }

    /// <summary>
    /// The factor for limits that count partitions per tick or per step. They suit nodes with up to 256 replicas. With
    /// more replicas each one is smaller, so the same data would otherwise take longer to sweep, repair or move.
    /// </summary>
    public int PartitionScale => ((PartitionCount * ReplicasPerPartition) - 1) / (Nodes.Count * 256) + 1;

    /// <summary>A power of two, as the number of partitions is.</summary>
    public int SlotsPerPartition { get; }

    public int PartitionOf(int slot) => slot >> _partitionShift;

    /// <summary>First and last slot of a partition, both inclusive.</summary>
    public (int First, int Last) SlotsOf(int partition) =>
        (partition * SlotsPerPartition, (partition + 1) * SlotsPerPartition - 1);

    /// <summary>Node ids in order of preference.</summary>
    public ReadOnlySpan<ushort> ReplicasOf(int partition) =>
        _replicas.AsSpan(partition * ReplicasPerPartition, _counts[partition]);

    /// <summary>The set that a partition is moving to, in order of preference; empty unless the move has begun.</summary>
    public ReadOnlySpan<ushort> PendingOf(int partition) =>
        _moves?[partition] is { Stage: MoveStage.Pending } move ? move.Replicas : default;

    /// <summary>Whether a move of the partition has begun and not ended.</summary>
    public bool IsPending(int partition) => _members?[partition] is not null;

    /// <summary>All that requests go to: the replicas, and behind them, while a move is pending, those of the new set that are none yet.</summary>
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

    /// <summary>Whether a node is only becoming a replica of a partition: its copy may lack anything that was written before the move began.</summary>
    public bool IsNewcomer(int partition, ushort node) => IsPending(partition) && !IsReplica(partition, node) && PendingOf(partition).Contains(node);

    /// <summary>The move that a change plans for a partition or has begun, or null.</summary>
    public ReplicaMove? MoveOf(int partition) => _moves?[partition];

    /// <summary>A change is under way: it has moves left, or nodes that are joining or leaving.</summary>
    public bool IsChanging { get; }

    /// <summary>Whether hints count in the keyspace that is stored at a place. One that is not listed is strict.</summary>
    public bool IsSloppy(byte place)
    {
        byte keyspace = Places.NameOf(place);
        for (int index = 0; index < Keyspaces.Count; index++)
        {
            if (Keyspaces[index].Id == keyspace)
                return Keyspaces[index].Sloppy;
        }
        return false;
    }

    /// <summary>Of the keyspace that is stored at a place.</summary>
    public KeyspacePolicy PolicyAt(byte place) =>
        (LinearizablePlaces | _placesWithSiblings | _activeActivePlaces) == 0
            || place >= KeyspaceSettings.UserKeyspacesMax ? KeyspacePolicy.Lww
        : (LinearizablePlaces >> place & 1) != 0 ? KeyspacePolicy.Linearizable
        : (_placesWithSiblings >> place & 1) != 0 ? KeyspacePolicy.Siblings
        : (_activeActivePlaces >> place & 1) != 0 ? KeyspacePolicy.ActiveActive
        : KeyspacePolicy.Lww;

    public bool HasActiveActive => _activeActivePlaces != 0;

    public bool HasFences => _fencedPlaces != 0;

    /// <summary>Whether the policy of the database that is stored at a place is being changed.</summary>
    public bool IsFenced(byte place) => place < KeyspaceSettings.UserKeyspacesMax && (_fencedPlaces >> place & 1) != 0;

    public bool IsReplica(int partition, ushort node) => ReplicasOf(partition).Contains(node);

    /// <summary>Partitions of which the node is a replica.</summary>
    public int CountReplicasOn(ushort node) =>
        PlaceOf(node) is >= 0 and int place ? (_replicaCounts ??= CountReplicas())[place] : 0;

    private int[] CountReplicas()
    {
        var counts = new int[Nodes.Count];
        for (int partition = 0; partition < PartitionCount; partition++)
        {
            foreach (ushort node in ReplicasOf(partition))
                counts[PlaceOf(node)]++;
        }
        return counts;
    }

    /// <summary>The epoch at which this partition last changed: what requests for it carry.</summary>
    public ulong EpochOf(int partition) => _partitionEpochs[partition];

    /// <summary>The place of a member in <see cref="Nodes"/>, or -1. Ids have gaps: those of removed nodes are never given again.</summary>
    public int PlaceOf(ushort id) => id < _places.Length ? _places[id] - 1 : -1;

    public NodeInfo? NodeOf(ushort id) => PlaceOf(id) is >= 0 and int place ? Nodes[place] : null;

    public int DataCentreCount { get; }

    /// <summary>A number for the node's data centre: the same for nodes of the same one, in this map.</summary>
    public int DataCentreOf(ushort node) => _dataCentres[node];

    /// <summary>The node was a member once and may never take part again.</summary>
    public bool IsRemoved(ushort id) => Removed.Any(node => node.Id == id);

    /// <summary>Whether the failover in progress removes the node.</summary>
    public bool IsLost(ushort id) => IsFailingOver && NodeOf(id) is { State: NodeState.Gone };

    /// <summary>
    /// Whether the node's messages must be ignored. During a failover that includes unknown IDs, because the lost side
    /// may have admitted nodes.
    /// </summary>
    public bool IsFenced(ushort id) =>
        PlaceOf(id) >= 0 ? IsLost(id) : id <= NodeIdMax && (IsFailingOver || IsRemoved(id));

    /// <summary>Whether the map lists the node with this data directory, and has not declared it lost.</summary>
    public bool HasMember(ushort id, ulong birth) => NodeOf(id)?.Birth == birth && !IsLost(id);

    /// <summary>An id that no node ever had, or -1 when all were given.</summary>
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

    private uint PlacesWith(Func<KeyspaceSettings, bool> matches) => Keyspaces
        .Where(keyspace => matches(keyspace) && keyspace.Id < KeyspaceSettings.UserKeyspacesMax)
        .Aggregate(0u, (places, keyspace) => places | 1u << Places.PlaceOf(keyspace.Id));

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

    /// <summary>False for anything that is not the encoding of a valid map.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out ClusterMap? map) =>
        ClusterMapCodec.TryRead(bytes, out map);
}
