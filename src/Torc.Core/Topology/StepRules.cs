using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Core.Topology;

/// <summary>The state that each node last reported, relative to the cluster map that it used at the time.</summary>
public interface IPlacementReports
{
    /// <summary>
    /// The epoch of the map that the node has persisted and that all its shards use, or 0 if it has not reported since
    /// it started.
    /// </summary>
    ulong MapEpochOf(ushort node);

    /// <summary>Whether the node's replica of a partition is in sync, as of that epoch.</summary>
    bool IsInSync(ushort node, int partition);

    /// <summary>
    /// Whether a replica that remains in a shrinking set still has to catch up (<see cref="RetainedReplicaRule"/>), as of that
    /// epoch.
    /// </summary>
    bool IsBehind(ushort node, int partition);
}

/// <summary>
/// The preconditions for proposing the next map of a topology change. <see cref="ChangeSteps"/> explains the reasons.
/// Each rule is applied to every data center separately. That is stricter than applying it to the entire replica set,
/// and also protects writes that were acknowledged at a local consistency level.
/// </summary>
public static class StepRules
{
    /// <summary>
    /// Whether a pending move may end. Enough current replicas must refuse requests from before the move that the rest
    /// cannot form a quorum. Every new replica must be in sync. A majority of the new set must be in sync and have
    /// finished any catch-up that <see cref="RetainedReplicaRule"/> requires.
    /// </summary>
    public static bool MayComplete(ClusterMap map, int partition, IPlacementReports reports)
    {
        ReadOnlySpan<ushort> current = map.ReplicasOf(partition), target = map.MoveTargetsOf(partition);
        if (target.IsEmpty || !IsFenced(map, partition, current, reports) || !HasMajorities(map, partition, target, reports))
            return false;
        foreach (ushort node in target)
        {
            if (!current.Contains(node) && !IsConfirmedInSync(map, partition, node, reports))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Whether the new set of a planned or pending move has a live majority in each data center. Requests need that set
    /// as soon as the move begins, so the partition would otherwise be unavailable.
    /// </summary>
    public static bool CanServe(ClusterMap map, int partition, Func<ushort, bool> isAlive)
    {
        ReadOnlySpan<ushort> target = map.MoveOf(partition)!.Replicas;
        foreach (ushort node in target)
        {
            (int members, int alive) = Count(map, target, node, isAlive);
            if (alive < members - Levels.LeftOutByQuorum(members))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Whether a change may end: no moves are left, and in every partition too few replicas accept requests with an old
    /// epoch to form a quorum.
    /// </summary>
    public static bool MayFinish(ClusterMap map, IPlacementReports reports)
    {
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            if (map.MoveOf(partition) is not null || !IsFenced(map, partition, map.ReplicasOf(partition), reports))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Whether, in each data center, the replicas that lack the partition's current epoch are too few for a quorum. If
    /// too many are permanently gone to prove that, it is enough that all the others have the epoch, because the
    /// operator has declared that gone nodes serve no requests.
    /// </summary>
    private static bool IsFenced(ClusterMap map, int partition, ReadOnlySpan<ushort> set, IPlacementReports reports)
    {
        foreach (ushort node in set)
        {
            (int members, int fenced) = Count(map, set, node, other => HasCurrentEpoch(map, partition, other, reports));
            int gone = Count(map, set, node, other => map.NodeOf(other)!.State == NodeState.Gone).Matching;
            if (fenced < Math.Min(Levels.LeftOutByQuorum(members) + 1, members - gone))
                return false;
        }
        return true;
    }

    private static bool HasMajorities(ClusterMap map, int partition, ReadOnlySpan<ushort> set, IPlacementReports reports)
    {
        foreach (ushort node in set)
        {
            (int members, int inSync) = Count(map, set, node, other => IsConfirmedInSync(map, partition, other, reports) && !reports.IsBehind(other, partition));
            if (inSync < members - Levels.LeftOutByQuorum(members))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Counts the members of a set in the node's data center, and how many of them match a predicate.
    /// </summary>
    private static (int Members, int Matching) Count(ClusterMap map, ReadOnlySpan<ushort> set, ushort node, Func<ushort, bool> matches)
    {
        int members = 0, matching = 0;
        foreach (ushort other in set)
        {
            if (map.DataCenterOf(other) != map.DataCenterOf(node))
                continue;
            members++;
            matching += matches(other) ? 1 : 0;
        }
        return (members, matching);
    }

    private static bool HasCurrentEpoch(ClusterMap map, int partition, ushort node, IPlacementReports reports) =>
        reports.MapEpochOf(node) >= map.EpochOf(partition);

    private static bool IsConfirmedInSync(ClusterMap map, int partition, ushort node, IPlacementReports reports) =>
        HasCurrentEpoch(map, partition, node, reports) && reports.IsInSync(node, partition);
}
