using Torc.Core.Replication;

namespace Torc.Core.Maps;

/// <summary>
/// Translates a consistency level into a quorum rule for a partition that is not moving. Replicas are identified by
/// their index in the preference list.
/// </summary>
public static class LevelRules
{
    /// <param name="map">The cluster map that the operation uses.</param>
    /// <param name="level">
    /// The consistency level. A local level counts the replicas in <paramref name="coordinator"/>'s data center, and
    /// cannot be met if there are none.
    /// </param>
    /// <param name="partition">The partition of the key.</param>
    /// <param name="coordinator">The node that runs the operation.</param>
    public static QuorumRule Of(ClusterMap map, ConsistencyLevel level, int partition, ushort coordinator)
    {
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        QuorumRule rule = default;
        Require(ref rule, map, level, replicas, ReplicaSet.FirstN(replicas.Length), coordinator);
        return rule;
    }

    /// <summary>Adds the requirement that a set of replicas meets a consistency level.</summary>
    /// <param name="rule">The rule to extend.</param>
    /// <param name="map">The cluster map that the operation uses.</param>
    /// <param name="level">The consistency level.</param>
    /// <param name="members">The node ID for each replica index.</param>
    /// <param name="set">The replicas that must meet the level.</param>
    /// <param name="coordinator">The node that runs the operation.</param>
    internal static void Require(
        ref QuorumRule rule, ClusterMap map, ConsistencyLevel level, ReadOnlySpan<ushort> members, ReplicaSet set, ushort coordinator)
    {
        switch (level)
        {
            case ConsistencyLevel.LocalOne or ConsistencyLevel.LocalQuorum:
                ReplicaSet local = InDataCenter(map, members, set, map.DataCenterOf(coordinator));
                rule.Require(local, Levels.Required(level, Math.Max(1, local.Count)));
                break;
            case ConsistencyLevel.EachQuorum:
                for (ReplicaSet left = set; !left.IsEmpty;)
                {
                    ReplicaSet together = InDataCenter(map, members, left, map.DataCenterOf(members[left.First]));
                    rule.Require(together, Levels.Required(ConsistencyLevel.Quorum, together.Count));
                    left = left.Except(together);
                }
                break;
            default:
                rule.Require(set, Levels.Required(level, set.Count));
                break;
        }
    }

    /// <summary>Returns the replicas of a set that are in a data center.</summary>
    /// <param name="map">The cluster map.</param>
    /// <param name="members">The node ID for each replica index.</param>
    /// <param name="set">The replicas to filter.</param>
    /// <param name="dataCenter">An index from <see cref="ClusterMap.DataCenterOf"/>.</param>
    public static ReplicaSet InDataCenter(ClusterMap map, ReadOnlySpan<ushort> members, ReplicaSet set, int dataCenter)
    {
        ReplicaSet found = ReplicaSet.Empty;
        foreach (int replica in set)
        {
            if (map.DataCenterOf(members[replica]) == dataCenter)
                found = found.With(replica);
        }
        return found;
    }
}
