using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Scaling;
using Torc.Core.Topology;

namespace Torc.Core.Healing;

/// <summary>How to give up a dead node, or why that is not safe.</summary>
internal abstract record HealingPlan
{
    /// <param name="Why">Completes the sentence "Self-healing cannot act, because".</param>
    public sealed record Blocked(string Why) : HealingPlan;

    /// <param name="Action">Completes the sentence "Self-healing will".</param>
    /// <param name="FirstMap">The first map of the change, or null if the node is rebuilt in place.</param>
    public sealed record Ready(string Action, ClusterMap? FirstMap) : HealingPlan;
}

/// <summary>Decides from one snapshot of the cluster whether a dead node can be given up safely, and how.</summary>
internal sealed class HealingRules
{
    /// <summary>The share of its memory or disk that a node may be expected to use after a removal.</summary>
    private const double FillMax = 0.9;

    private const int CachedPlansMax = 16;

    /// <summary>
    /// Caches plans by dead node and spare, because the rules run every second and planning a large cluster is slow.
    /// </summary>
    private readonly Dictionary<(ushort Dead, NodeInfo? Spare), PlacementPlan> _placements = [];
    private ClusterMap? _planned; // the map that the cached plans are based on

    public HealingPlan Plan(ClusterSnapshot cluster, ushort dead, bool rebuildsInPlace)
    {
        if (FindRisk(cluster, dead) is { } risk)
            return new HealingPlan.Blocked(risk);
        if (rebuildsInPlace)
            return new HealingPlan.Ready($"rebuild node {dead} on an empty volume", null);
        return Replacement(cluster, dead) ?? Removal(cluster, dead);
    }

    private static string? FindRisk(ClusterSnapshot cluster, ushort dead)
    {
        ClusterMap map = cluster.Map;
        if (map.IsChanging || ScalingState.Of(map).Task != ScalingTask.None)
            return "another cluster change is in progress";
        if (map.Level < ClusterLevel.Scaling)
            return $"it requires cluster level {ClusterLevel.Scaling}";
        if (map.Voters.Count(voter => voter != dead) <= map.Voters.Count / 2)
            return "the remaining voters are not a majority";
        foreach (MemberSnapshot member in cluster.Members.Where(member => member.Id != dead))
        {
            if (!member.IsAlive || member.Load is null)
                return $"node {member.Id} is unreachable too, which may be a network partition";
            if (!member.IsInSync)
                return $"node {member.Id} has replicas that are not in sync";
        }
        bool hasOnlyReplica = Enumerable.Range(0, map.PartitionCount)
            .Any(partition => map.ReplicasOf(partition).Length == 1 && map.IsReplica(partition, dead));
        return hasOnlyReplica ? $"node {dead} has the only replica of some keys" : null;
    }

    /// <summary>
    /// Plans to replace the dead node with a spare, which is a node that is waiting to join. The spare must be in the
    /// same data center, and preferably in the same rack.
    /// </summary>
    private HealingPlan.Ready? Replacement(ClusterSnapshot cluster, ushort dead)
    {
        NodeInfo old = cluster.Map.NodeOf(dead)!;
        IEnumerable<NodeInfo> spares = cluster.Candidates
            .Where(spare => spare.DataCenter == old.DataCenter)
            .OrderBy(spare => spare.Rack != old.Rack);
        foreach (NodeInfo spare in spares)
        {
            if (Place(cluster.Map, dead, spare).FirstMap is { } first)
                return new HealingPlan.Ready($"replace node {dead} with {spare.PeerAddress}", first);
        }
        return null;
    }

    private HealingPlan Removal(ClusterSnapshot cluster, ushort dead)
    {
        PlacementPlan plan = Place(cluster.Map, dead, spare: null);
        const string Advice = "; start a spare node with --seeds";
        if (plan.FirstMap is null || plan.Moves.Any(static move => move.Added.Count < move.Dropped.Count))
            return new HealingPlan.Blocked($"too few nodes would remain for the replication factor{Advice}");
        // Skip the space check if a node is already full. It may be full of tombstones, which cannot be collected until
        // the dead node is removed.
        if (!cluster.Members.Any(static member => member.IsFull) && FindOverfilled(cluster, plan) is { } member)
            return new HealingPlan.Blocked($"node {member.Id} has too little space for more replicas{Advice}");
        return new HealingPlan.Ready($"remove node {dead}", plan.FirstMap);
    }

    private PlacementPlan Place(ClusterMap map, ushort dead, NodeInfo? spare)
    {
        if (map != _planned || _placements.Count >= CachedPlansMax)
            _placements.Clear();
        _planned = map;
        if (_placements.TryGetValue((dead, spare), out PlacementPlan? known))
            return known;
        return _placements[(dead, spare)] = ChangePlanner.Plan(
            map, spare is null ? new ChangeRequest.Remove([dead]) : new ChangeRequest.Replace(dead, spare, IsGone: true));
    }

    private static MemberSnapshot? FindOverfilled(ClusterSnapshot cluster, PlacementPlan plan)
    {
        ILookup<ushort, ushort> added = plan.Moves.SelectMany(static move => move.Added).ToLookup(static node => node);
        ILookup<ushort, ushort> held = Enumerable.Range(0, cluster.Map.PartitionCount)
            .SelectMany(partition => cluster.Map.ReplicasOf(partition).ToArray())
            .ToLookup(static node => node);
        return cluster.Members.FirstOrDefault(member =>
        {
            if (member.Load is not { } load || !added.Contains(member.Id) || !held.Contains(member.Id))
                return false;
            double growth = 1 + (double)added[member.Id].Count() / held[member.Id].Count();
            return Math.Max(load.MemoryFill, load.DiskFill) * growth > FillMax;
        });
    }
}
