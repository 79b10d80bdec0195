using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Core.Changes;

/// <summary>
/// Decides when the replicas that remain in a partition's set must catch up before a move ends. An acknowledged write
/// is on a quorum of the current set, and must end up on a quorum of the new set. New replicas have it because they are
/// in sync, but the remaining replicas may be exactly those that missed it. So if the new quorum leaves out fewer
/// replicas than the current quorum, they must first pull all missing writes from the current set.
/// </summary>
/// <remarks>
/// This happens only when a set shrinks, for example from 3 to 2 or from 5 to 3. The rule is applied to the entire set
/// and to each data center, so that local consistency levels keep their guarantees too.
/// </remarks>
public static class StayerRule
{
    /// <summary>Whether the node stays in the set of a partition with a pending move, and has to catch up before the move ends.</summary>
    public static bool MustCatchUp(ClusterMap map, int partition, ushort node)
    {
        ReadOnlySpan<ushort> present = map.ReplicasOf(partition), then = map.PendingOf(partition);
        if (!present.Contains(node) || !then.Contains(node))
            return false;
        int dataCentre = map.DataCentreOf(node);
        return MayLack(map, present, then, null) || MayLack(map, present, then, dataCentre);
    }

    private static bool MayLack(ClusterMap map, ReadOnlySpan<ushort> present, ReadOnlySpan<ushort> then, int? dataCentre)
    {
        int now = 0, later = 0, stay = 0;
        foreach (ushort node in present)
            now += IsIn(map, node, dataCentre) ? 1 : 0;
        foreach (ushort node in then)
        {
            later += IsIn(map, node, dataCentre) ? 1 : 0;
            stay += IsIn(map, node, dataCentre) && present.Contains(node) ? 1 : 0;
        }
        return Math.Min(stay, Levels.LeftOutByQuorum(now)) > Levels.LeftOutByQuorum(later);
    }

    private static bool IsIn(ClusterMap map, ushort node, int? dataCentre) => dataCentre is null || map.DataCentreOf(node) == dataCentre;
}
