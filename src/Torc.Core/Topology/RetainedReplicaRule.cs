using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Core.Topology;

/// <summary>
/// Decides when the replicas that remain in a partition's set must catch up before a move ends. An acknowledged write
/// is on a quorum of the current set, and must end up on a quorum of the new set. New replicas have it because they are
/// in sync, but the remaining replicas may be exactly those that missed it. So if the new quorum leaves out fewer
/// replicas than the current quorum, they must first pull all missing writes from the current set.
/// </summary>
/// <remarks>
/// This happens only when a set shrinks, for example from 3 to 2 or from 5 to 3. The rule is applied to the entire set
/// and to each data center, so that local consistency levels keep their guarantees too. They also catch up if a
/// data center loses all its replicas, because its writes at local levels may not have reached any other.
/// </remarks>
public static class RetainedReplicaRule
{
    /// <summary>Whether the node stays in the set of a partition with a pending move, and has to catch up before the move ends.</summary>
    public static bool MustCatchUp(ClusterMap map, int partition, ushort node)
    {
        ReadOnlySpan<ushort> current = map.ReplicasOf(partition), target = map.MoveTargetsOf(partition);
        if (!current.Contains(node) || !target.Contains(node))
            return false;
        int dataCenter = map.DataCenterOf(node);
        return MayMissWrites(map, current, target, null) || MayMissWrites(map, current, target, dataCenter)
            || RetiringDataCenters(map, partition).Length > 0;
    }

    /// <summary>
    /// Returns the data centers that a pending move leaves without a replica. Nodes that are gone do not count, because
    /// nothing can be pulled from them.
    /// </summary>
    public static int[] RetiringDataCenters(ClusterMap map, int partition)
    {
        int[] retiring = []; // almost always stays empty, and then nothing is allocated
        ReadOnlySpan<ushort> target = map.MoveTargetsOf(partition);
        if (target.IsEmpty)
            return retiring;
        foreach (ushort node in map.ReplicasOf(partition))
        {
            int dataCenter = map.DataCenterOf(node);
            if (map.NodeOf(node)!.State != NodeState.Gone && CountIn(map, target, dataCenter) == 0
                && !retiring.Contains(dataCenter))
                retiring = [.. retiring, dataCenter];
        }
        return retiring;
    }

    private static bool MayMissWrites(ClusterMap map, ReadOnlySpan<ushort> current, ReadOnlySpan<ushort> target, int? dataCenter)
    {
        int currentCount = CountIn(map, current, dataCenter), targetCount = CountIn(map, target, dataCenter);
        int retainedCount = 0;
        foreach (ushort node in target)
            retainedCount += IsIn(map, node, dataCenter) && current.Contains(node) ? 1 : 0;
        return Math.Min(retainedCount, Levels.LeftOutByQuorum(currentCount)) > Levels.LeftOutByQuorum(targetCount);
    }

    private static int CountIn(ClusterMap map, ReadOnlySpan<ushort> nodes, int? dataCenter)
    {
        int count = 0;
        foreach (ushort node in nodes)
            count += IsIn(map, node, dataCenter) ? 1 : 0;
        return count;
    }

    private static bool IsIn(ClusterMap map, ushort node, int? dataCenter) => dataCenter is null || map.DataCenterOf(node) == dataCenter;
}
