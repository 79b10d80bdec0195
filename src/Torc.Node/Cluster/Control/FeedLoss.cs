using Torc.Core.Feeds;
using Torc.Core.Maps;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Breaks the change feeds when removed nodes or lost disks may have taken committed writes with them. This comes
/// before the driver's other steps, because a readmission or a finished move erases the evidence.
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

    private static bool HasLostData(NodeInfo node, ChangeDriver.IReports reports) =>
        node.State == NodeState.Gone || (reports.IsAlive(node.Id) && reports.BirthOf(node.Id) != node.Birth);

    /// <summary>A replica that is only down does not count, because a catch-up waits for its data.</summary>
    private static bool HasLostMajority(ClusterMap map, int partition, ChangeDriver.IReports reports)
    {
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        int lost = 0;
        foreach (ushort node in replicas)
        {
            bool isOutOfSync = reports.IsAlive(node) && reports.MapEpochOf(node) >= map.EpochOf(partition)
                && !reports.IsComplete(node, partition);
            lost += isOutOfSync || HasLostData(map.NodeOf(node)!, reports) ? 1 : 0;
        }
        return 2 * lost > replicas.Length;
    }
}
