using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Replication.Quorum;

/// <summary>Explains, for an UNAVAILABLE error, why the replicas of a partition cannot meet a quorum rule.</summary>
/// <remarks>
/// Totals would be misleading. A rule can consist of several sets (one per data center for EACH_QUORUM, and the current
/// and future replicas during a move), and a replica that is up may still have failed this request. So the text
/// describes one set that falls short, and counts only the replicas that the request could use.
/// </remarks>
/// <param name="Map">The cluster map that the rule was built from.</param>
/// <param name="Partition">The partition. Each replica set below holds indexes into its list of nodes.</param>
/// <param name="InSync">The replicas that are up and in sync now.</param>
/// <param name="Failed">The replicas that this request has given up on.</param>
/// <param name="Hintable">
/// Down replicas for which a hint (the write, kept on another node) would count. Null if hints do not count.
/// </param>
internal readonly record struct ReplicaShortage(
    ClusterMap Map, ushort Partition, ReplicaSet InSync, ReplicaSet Failed, ReplicaSet? Hintable = null)
{
    /// <summary>For example "2 of 3 replicas, but only 1 is up and in sync".</summary>
    public string Describe(in QuorumRule rule)
    {
        ReplicaSet usable = InSync.Except(Failed);
        (ReplicaSet set, int required) = rule.FirstUnmetBy(usable.Or(Hintable ?? ReplicaSet.Empty));
        if (set.IsEmpty)
            return "more replicas than it could reach";
        int failed = InSync.And(Failed).And(set).Count;
        string state = failed switch
        {
            0 => "up and in sync",
            1 => "available (1 more is up, but was unreachable or refused this request)",
            _ => $"available ({failed} more are up, but were unreachable or refused this request)",
        };
        string available = usable.And(set).Count switch
        {
            0 => "none is",
            1 => "only 1 is",
            int count => $"only {count} are",
        };
        string hints = Hintable?.And(set).Count switch
        {
            null => "",
            0 => ", and no other node can store hints",
            int hinted => $", and hints can stand in for only {hinted} more",
        };
        return $"{required} of {set.Count} replicas{ScopeOf(set)}, but {available} {state}{hints}";
    }

    /// <summary>What the client can do without changing its consistency level.</summary>
    public string Remedy(in QuorumRule rule, ClusterView view)
    {
        if (rule.IsMetBy(InSync))
            return "try again";
        ReadOnlySpan<ushort> members = Map.MembersOf(Partition);
        ReplicaSet local = LevelRules.InDataCenter(Map, members, ReplicaSet.FirstN(members.Length), Map.DataCenterOf(view.Self));
        return (rule.IsMetBy(local) ? null : view.OutageAdvice) ?? "wait for nodes to come back";
    }

    private string ScopeOf(ReplicaSet set)
    {
        ReadOnlySpan<ushort> members = Map.MembersOf(Partition);
        ushort first = members[set.First];
        bool isInOneDataCenter = Map.DataCenterCount > 1
            && LevelRules.InDataCenter(Map, members, set, Map.DataCenterOf(first)).Count == set.Count;
        string dataCenter = isInOneDataCenter ? $" in data center {Map.NodeOf(first)?.DataCenter}" : "";
        bool isTarget = !set.Except(ReplicaSet.FirstN(Map.ReplicasOf(Partition).Length)).IsEmpty;
        return isTarget ? $"{dataCenter} among the nodes that the partition is moving to" : dataCenter;
    }
}
