using Torc.Core.Feeds;
using Torc.Core.Maps;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Marks the change feeds as broken when removed nodes or lost disks may have taken committed writes with them.
/// <see cref="ChangeDriver"/>, which advances cluster changes, runs this check first, because readmitting a node or
/// finishing a partition move erases the evidence. A lost disk shows as a new birth (the random ID of a data
/// directory).
/// </summary>
internal static class FeedLoss
{
    /// <summary>The map to propose, or null if no intact feed is affected.</summary>
    public static ClusterMap? Next(ClusterMap map, ChangeDriver.IReports reports)
    {
        if (!map.Feeds.All.Any(static feed => feed.IsIntact))
            return null;
        foreach (NodeInfo node in map.Nodes)
        {
            if (!HasLostData(node, reports))
                continue;
            foreach (ushort partition in map.PartitionsOf(node.Id))
            {
                if (map.IsReplica(partition, node.Id) && HasLostMajority(map, partition, reports))
                    return FeedSteps.RecordLostWrites(map);
            }
        }
        return null;
    }

    /// <summary>
    /// Whether an operator has declared the node permanently lost (Gone), or it has a new data directory.
    /// </summary>
    private static bool HasLostData(NodeInfo node, ChangeDriver.IReports reports) =>
        node.State == NodeState.Gone || (reports.IsAlive(node.Id) && reports.BirthOf(node.Id) != node.Birth);

    /// <summary>
    /// Whether a majority of the partition's replicas has lost data. A replica that is merely down does not count as
    /// lost, because the replicas that are catching up wait for its data.
    /// </summary>
    private static bool HasLostMajority(ClusterMap map, int partition, ChangeDriver.IReports reports)
    {
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        int lost = 0;
        foreach (ushort node in replicas)
        {
            bool isOutOfSync = reports.IsAlive(node) && reports.MapEpochOf(node) >= map.EpochOf(partition)
                && !reports.IsInSync(node, partition);
            lost += isOutOfSync || HasLostData(map.NodeOf(node)!, reports) ? 1 : 0;
        }
        return 2 * lost > replicas.Length;
    }
}
