using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Plans the join of several nodes to members that each store every partition, such as three nodes with three replicas.
/// Any placement then copies data only to the new nodes, so a ring (<see cref="RingOrder"/>), in which each partition
/// is stored on neighboring nodes, costs no additional moves.
/// </summary>
/// <remarks>
/// Other joins use <see cref="IncrementalPlacement"/> and do not keep the ring, because a new node that takes its share
/// from every member must share partitions with most of them. <see cref="RingRebalance"/> restores the ring.
/// </remarks>
internal static class RingJoin
{
    /// <param name="part">The members and the joining nodes.</param>
    /// <param name="current">The replicas of each partition, in order of preference.</param>
    /// <param name="level">The cluster's level.</param>
    /// <returns>The new replicas of each partition, or null if the change is not such a join.</returns>
    public static int[][]? TryPlan(PlacementPart part, int[][] current, byte level)
    {
        int members = part.Nodes.Count(node => node.State == NodeState.Normal);
        int joining = part.Nodes.Count(node => node.State == NodeState.Joining);
        if (level < ClusterLevel.RingPlacement || joining < 2 || members + joining < part.Nodes.Length
            || !Array.TrueForAll(current, set => set.Length == members))
            return null;
        int[][] ring = new ReplicaPlacement(part, current.Length).Choose(level);
        if (Array.Find(ring, HasOnlyMembers) is not [_, ..] unmoved)
            return ring;

        // A partition that does not move keeps its first replica, which should be the middle one of its ring neighbors.
        // So the partitions that already have that node first are the ones that stay.
        var shared = new SharedPartitions(ring, part.Nodes.Length);
        int middle = unmoved.MaxBy(node => shared.SharedWithSet(node, unmoved));
        IEnumerable<int> partitions =
            Enumerable.Range(0, current.Length).OrderByDescending(partition => current[partition][0] == middle);
        var planned = new int[current.Length][];
        foreach ((int partition, int[] set) in partitions.Zip(ring.OrderByDescending(HasOnlyMembers)))
            planned[partition] = set;
        return planned;

        bool HasOnlyMembers(int[] set) => Array.TrueForAll(set, node => part.Nodes[node].State == NodeState.Normal);
    }
}
