using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// A group of nodes whose replicas are placed independently of all other nodes. With a cluster-wide replication factor,
/// this is the entire cluster. With a factor per data center, each data center is a separate part, so replicas never
/// move between data centers.
/// </summary>
/// <param name="DataCenter">Null for the whole cluster.</param>
/// <param name="Members">The indices of the part's nodes in the cluster's node list, in ascending order.</param>
/// <param name="Nodes">The nodes themselves.</param>
/// <param name="Wanted">The configured number of replicas per partition.</param>
/// <param name="ReplicaCount">
/// The achievable number of replicas per partition, which is limited by the number of nodes.
/// </param>
internal sealed record PlacementPart(string? DataCenter, int[] Members, NodeInfo[] Nodes, int Wanted, int ReplicaCount)
{
    /// <summary>Splits the nodes into disjoint parts, in a deterministic order.</summary>
    public static List<PlacementPart> Of(NodeInfo[] nodes, ReplicationFactor wanted)
    {
        int[] all = [.. Enumerable.Range(0, nodes.Length)];
        if (!wanted.IsByDataCenter)
            return [Make(null, all, nodes, wanted.Total)];
        List<PlacementPart> parts =
        [
            .. all.GroupBy(index => nodes[index].DataCenter)
                .Select(center => Make(center.Key, [.. center], nodes, wanted.ReplicasIn(center.Key)))
        ];
        IEnumerable<DataCenterReplicas> empty = wanted.ByDataCenter.Where(center => parts.TrueForAll(part => part.DataCenter != center.DataCenter));
        parts.AddRange([.. empty.Select(center => Make(center.DataCenter, [], nodes, center.Replicas))]);
        return parts;
    }

    /// <summary>The achievable number of replicas per partition, summed over all parts.</summary>
    public static int TotalReplicas(IEnumerable<PlacementPart> parts) => parts.Sum(part => part.ReplicaCount);

    /// <summary>
    /// Restricts replica sets to this part's nodes, and converts cluster indices to indices within the part.
    /// </summary>
    public int[][] Restrict(IReadOnlyList<IReadOnlyList<int>> sets) =>
        [.. sets.Select(set => set.Select(node => Array.BinarySearch(Members, node)).Where(index => index >= 0).ToArray())];

    /// <summary>Returns warnings about the requirements that this part's placement does not meet.</summary>
    public List<string> Warnings(IReadOnlyList<IReadOnlyCollection<int>> sets, int[] byWeight, int tolerance, string priorityReason)
    {
        if (DataCenter is null)
            return PlacementWarnings.Of(Nodes, sets, Wanted, ReplicaCount, byWeight, tolerance, priorityReason);
        var warnings = new List<string>();
        if (Wanted == 0)
            warnings.Add($"Data center {DataCenter} has no replicas: "
                + "its nodes store no data and reject local consistency levels.");
        else if (ReplicaCount < Wanted)
            warnings.Add($"Data center {DataCenter} should have {Wanted} replicas of each key but its node count is "
                + $"{Nodes.Count(node => !node.IsDeparting)}, so each key has {ReplicaCount} there.");
        if (ReplicaCount > 0)
            warnings.AddRange(PlacementWarnings.Of(Nodes, sets, ReplicaCount, ReplicaCount, byWeight, tolerance, priorityReason)
                .Select(warning => $"Data center {DataCenter}: {warning}"));
        return warnings;
    }

    private static PlacementPart Make(string? dataCenter, int[] members, NodeInfo[] nodes, int wanted)
    {
        NodeInfo[] own = [.. members.Select(member => nodes[member])];
        return new PlacementPart(dataCenter, members, own, wanted, Math.Min(wanted, own.Count(node => !node.IsDeparting)));
    }
}
