using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Simulator.Checkers;

/// <summary>
/// The replica sets of a partition in one cluster map, as node IDs. A write must meet its consistency level in each
/// set.
/// </summary>
/// <param name="Present">The current replicas.</param>
/// <param name="Pending">The replicas that the partition is moving to. Empty if it is not moving.</param>
/// <param name="Members">
/// The nodes of both sets. Coordinators report the replicas that they counted as indexes into this list.
/// </param>
/// <param name="DataCenterOf">Maps a node to the number of its data center.</param>
public sealed record PartitionReplicaSets(IReadOnlyList<int> Present, IReadOnlyList<int> Pending, IReadOnlyList<int> Members, Func<int, int> DataCenterOf)
{
    /// <summary>
    /// Returns whether the node is only in the pending set. It counts toward that set even while it is catching up,
    /// because the current replicas have any data that it lacks.
    /// </summary>
    public bool IsNewcomer(int node) => Pending.Contains(node) && !Present.Contains(node);
}

/// <summary>
/// Records every cluster map of a run when the first node persists it. For each partition, it also tracks when the
/// replica set first changed, and the lowest number of replicas.
/// </summary>
public sealed class PlacementLog
{
    private readonly SortedDictionary<ulong, ClusterMap> _maps = [];
    private readonly Dictionary<(ulong Epoch, int Partition), PartitionReplicaSets> _sets = [];
    private long[] _movedMicros = [];
    private int[] _replicasMin = [];

    /// <summary>The map with the highest epoch, or null until the cluster has formed.</summary>
    public ClusterMap? Newest { get; private set; }

    /// <summary>Whether any map enabled sloppy quorums, in which hints count as replicas.</summary>
    public bool WasSloppy { get; private set; }

    /// <summary>The number of topology changes that have finished or were canceled.</summary>
    public int ChangesEnded { get; private set; }

    public int MapCount => _maps.Count;

    /// <summary>Records a map that a node has persisted. Returns true if it is newer than all maps so far.</summary>
    public bool TryAdd(ClusterMap map, long atMicros)
    {
        if (!_maps.TryAdd(map.Epoch, map))
            return false;
        if (_movedMicros.Length == 0)
        {
            _movedMicros = new long[map.PartitionCount];
            Array.Fill(_movedMicros, long.MaxValue);
            _replicasMin = new int[map.PartitionCount];
            Array.Fill(_replicasMin, int.MaxValue);
        }
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            if (map.EpochOf(partition) != Planner.FirstEpoch)
                _movedMicros[partition] = Math.Min(_movedMicros[partition], atMicros);
            int replicas = map.IsMoving(partition)
                ? Math.Min(map.ReplicasOf(partition).Length, map.MoveTargetsOf(partition).Length)
                : map.ReplicasOf(partition).Length;
            _replicasMin[partition] = Math.Min(_replicasMin[partition], replicas);
        }
        WasSloppy |= map.IsSloppy(0);
        if (Newest is not null && map.Epoch < Newest.Epoch)
            return false;
        ChangesEnded += Newest is { IsChanging: true } && !map.IsChanging ? 1 : 0;
        Newest = map;
        return true;
    }

    /// <summary>Returns the map of an epoch. Some node must have persisted that map.</summary>
    public ClusterMap MapOf(ulong epoch) => _maps[epoch];

    /// <summary>
    /// Returns the time at which the partition's replica set first changed, or <see cref="long.MaxValue"/> if it never
    /// did.
    /// </summary>
    public long MovedMicros(int partition) => _movedMicros.Length == 0 ? long.MaxValue : _movedMicros[partition];

    /// <summary>Returns the lowest number of replicas that the partition had in any map.</summary>
    public int ReplicasMin(int partition) => _replicasMin[partition];

    public PartitionReplicaSets SetsOf(ulong epoch, int partition)
    {
        ClusterMap map = _maps[epoch];
        (ulong, int) key = (map.EpochOf(partition), partition);
        if (!_sets.TryGetValue(key, out PartitionReplicaSets? sets))
        {
            sets = new PartitionReplicaSets(
                Ids(map.ReplicasOf(partition)), Ids(map.MoveTargetsOf(partition)), Ids(map.MembersOf(partition)), node => map.DataCenterOf((ushort)node));
            _sets.Add(key, sets);
        }
        return sets;
    }

    private static int[] Ids(ReadOnlySpan<ushort> nodes)
    {
        var ids = new int[nodes.Length];
        for (int index = 0; index < ids.Length; index++)
            ids[index] = nodes[index];
        return ids;
    }
}
