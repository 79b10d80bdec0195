using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>Partitions of one shard of one node, in ascending order.</summary>
/// <param name="Node">The node that receives the task.</param>
/// <param name="Partitions">The partitions, of which there is at least one.</param>
/// <param name="IsIncomingReplica">
/// Whether the partitions are still moving to the node. It may lack any row, so it only confirms that it knows of no
/// later change to their replica sets.
/// </param>
internal sealed record TaskLocation(ushort Node, ushort[] Partitions, bool IsIncomingReplica = false);

/// <summary>
/// The partitions that one shard (the worker) computes, and the additional replicas (witnesses) whose data the
/// consistency level requires to match. KnownEpoch is the version of this node's cluster map, and NeededEpoch is the
/// last version that changed the placement of one of the partitions.
/// </summary>
internal sealed record TaskAssignment(TaskLocation Worker, TaskLocation[] Witnesses, ulong NeededEpoch, ulong KnownEpoch);

/// <summary>
/// The replicas that have refused a query's tasks and are not asked again, and the slow nodes, which are asked last.
/// </summary>
internal sealed class AvoidedReplicas
{
    public HashSet<(ushort Node, ushort Partition)> Workers { get; } = [];

    public HashSet<(ushort Node, ushort Partition)> Witnesses { get; } = [];

    public HashSet<ushort> Slow { get; } = [];
}

/// <summary>
/// Chooses the replicas that run a <see cref="ScatterGatherQuery"/>, based on one <see cref="ClusterView"/>. Each
/// partition is in exactly one <see cref="TaskAssignment"/>, or is left over.
/// </summary>
internal sealed class TaskLayout
{
    private readonly TorcNode _node;
    private readonly ClusterView _view;
    private readonly AvoidedReplicas? _refusals;
    private readonly Dictionary<ushort, int>? _loads; // partitions per worker node, if the work is balanced
    private readonly SortedDictionary<(ushort Node, int Shard), List<(ushort Partition, ReplicaSet Witnesses)>> _work = [];

    public TaskLayout(
        TorcNode node, ClusterView view, ConsistencyLevel level, IEnumerable<ushort> partitions,
        GatherOptions options, AvoidedReplicas? refusals)
    {
        (_node, _view, _refusals, _loads) = (node, view, refusals, options.BalancesAcrossReplicas ? [] : null);
        foreach (ushort partition in partitions)
            // While a partition moves, a quorum is needed among both its old and its new replicas (a joint quorum).
            Assign(partition, JointRules.Of(Map, level, partition, view.Self));
        foreach (((ushort worker, _), List<(ushort Partition, ReplicaSet Witnesses)> work) in _work)
        {
            foreach ((ushort Partition, ReplicaSet Witnesses)[] batch in work.Chunk(Math.Min(options.PartitionsMax, work.Count)))
                Assignments.Add(AssignmentOf(worker, batch));
        }
    }

    public List<TaskAssignment> Assignments { get; } = [];

    /// <summary>
    /// The partitions that have enough live, in-sync replicas, but for which too many of those have refused the task.
    /// </summary>
    public List<ushort> Unassigned { get; } = [];

    /// <summary>
    /// The number of replicas that the level requires for a partition that has too few live, in-sync replicas, or 0 if
    /// all partitions have enough.
    /// </summary>
    public int UnmetQuorumSize { get; private set; }

    /// <summary>
    /// Whether a local replica was skipped because it is catching up. That can change without a new view, so such a
    /// layout must not be cached.
    /// </summary>
    public bool LacksLocalReplica { get; private set; }

    private ClusterMap Map => _view.Map!;

    private void Assign(ushort partition, in QuorumRule rule)
    {
        ReadOnlySpan<ushort> members = Map.MembersOf(partition);
        ReplicaSet usable = ReplicaSet.Empty;
        foreach (int member in rule.Members)
        {
            ushort node = members[member];
            bool isInSync = node == _view.Self ? _node.IsInSyncHere(partition) : _view.IsPeerInSync(node, partition);
            LacksLocalReplica |= node == _view.Self && !isInSync;
            if (_view.IsUp(node) && JointRules.CountsTowardQuorum(Map, partition, node, isInSync))
                usable = usable.With(member);
        }
        if (!rule.IsMetBy(usable))
        {
            UnmetQuorumSize = rule.Required;
            return;
        }
        int worker = Best(partition, usable.And(ReplicaSet.FirstN(Map.ReplicasOf(partition).Length)), _refusals?.Workers, _loads);
        ReplicaSet asked = ReplicaSet.Empty;
        for (int next = worker;
            next >= 0;
            next = Best(partition, rule.StillUseful(asked).And(usable), _refusals?.Witnesses, null))
            asked = asked.With(next);
        if (!rule.IsMetBy(asked))
        {
            Unassigned.Add(partition);
            return;
        }
        _loads?[members[worker]] = _loads.GetValueOrDefault(members[worker]) + 1;
        Add(_work, (members[worker], ShardOf(members[worker], partition)), (partition, asked.Without(worker)));
    }

    /// <summary>
    /// Returns the index of the best candidate, or -1. Ties go to the node whose ID follows this node's, so that each
    /// node's queries use few peers and different nodes use different peers.
    /// </summary>
    private int Best(ushort partition, ReplicaSet candidates, HashSet<(ushort, ushort)>? refused, Dictionary<ushort, int>? loads)
    {
        int best = -1;
        (bool, bool, int, int, ushort) bestRank = default;
        foreach (int member in candidates)
        {
            ushort node = Map.MembersOf(partition)[member];
            if (refused?.Contains((node, partition)) == true)
                continue;
            bool isFar = Map.DataCenterOf(node) != Map.DataCenterOf(_view.Self);
            int distance = node == _view.Self ? -1 : _view.PeerOf(node)!.Distance;
            bool isSlow = _refusals?.Slow.Contains(node) == true || _view.PeerOf(node) is { IsAvoided: true };
            (bool, bool, int, int, ushort) rank =
                (isSlow, isFar, loads?.GetValueOrDefault(node) ?? 0, distance, (ushort)(node - _view.Self));
            if (best < 0 || rank.CompareTo(bestRank) < 0)
                (best, bestRank) = (member, rank);
        }
        return best;
    }

    private TaskAssignment AssignmentOf(ushort worker, (ushort Partition, ReplicaSet Witnesses)[] work)
    {
        SortedDictionary<(ushort Node, int Shard, bool IsNewcomer), List<ushort>> witnesses = [];
        foreach ((ushort partition, ReplicaSet asked) in work)
        {
            foreach (int member in asked)
            {
                ushort node = Map.MembersOf(partition)[member];
                Add(witnesses, (node, ShardOf(node, partition), Map.IsIncomingReplica(partition, node)), partition);
            }
        }
        return new TaskAssignment(
            new TaskLocation(worker, [.. work.Select(static entry => entry.Partition)]),
            [.. witnesses.Select(static entry => new TaskLocation(entry.Key.Node, [.. entry.Value], entry.Key.IsNewcomer))],
            work.Max(entry => Map.EpochOf(entry.Partition)),
            Map.Epoch);
    }

    private int ShardOf(ushort node, ushort partition) => node == _view.Self
        ? _node.ShardOf(partition)
        : partition % (_node.TaskLayouts.ShardCountOf(node) ?? _node.Shards.Count);

    private static void Add<TKey, TValue>(SortedDictionary<TKey, List<TValue>> lists, TKey key, TValue value)
        where TKey : notnull
    {
        if (!lists.TryGetValue(key, out List<TValue>? list))
            lists.Add(key, list = []);
        list.Add(value);
    }
}
