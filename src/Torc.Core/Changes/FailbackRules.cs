using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;

namespace Torc.Core.Changes;

/// <summary>
/// Takes back or gives up a data center that a failover declared lost. The methods that edit a draft map return an
/// error message, or null on success.
/// </summary>
public static class FailbackRules
{
    /// <summary>Whether the data center is back but replicas are missing, as after a canceled failback.</summary>
    public static bool IsUnfinished(ClusterMap map, string dataCentre)
    {
        if (map.IsChanging || map.Nodes.All(node => node.DataCentre != dataCentre)
            || map.Failovers.All.LastOrDefault(past => past.DataCentre == dataCentre) is not { AwaitsFailback: false })
            return false;
        int wanted = PlacementPart.CopiesOf(PlacementPart.Of([.. map.Nodes], map.Copies));
        return Enumerable.Range(0, map.PartitionCount).Any(partition => map.ReplicasOf(partition).Length < wanted);
    }

    /// <summary>Restores the former replica count. The draft must already list the joining nodes.</summary>
    internal static string? Restore(ClusterMap map, ClusterMapDraft draft, string dataCentre)
    {
        if (draft.Failovers.Find(dataCentre) is not { } failover)
            return IsUnfinished(map, dataCentre) ? null : NotLost(dataCentre);
        int nodes = draft.Nodes.Count(node => node.DataCentre == dataCentre);
        int needed = Math.Clamp(failover.Replicas, 1, failover.Nodes.Count);
        if (nodes < needed)
        {
            return $"Too few nodes of data center {dataCentre} are waiting to join: {nodes} of at least {needed}. Stop "
                + "its nodes, move their data directories aside, and start them with the same commands. Start new "
                + $"machines with --dc {dataCentre} and --seeds.";
        }
        if (WithReplicasOf(failover, draft.Copies) is not { } copies)
            return $"A key can have at most {ReplicaSet.ReplicasMax} replicas. Lower the count with 'torc copies'.";
        draft.Copies = copies;
        return Forget(draft, dataCentre);
    }

    internal static string? Forget(ClusterMapDraft draft, string dataCentre)
    {
        if (draft.Failovers.Find(dataCentre) is null)
            return NotLost(dataCentre);
        draft.Failovers = draft.Failovers.Close(dataCentre);
        return null;
    }

    private static ReplicationFactor? WithReplicasOf(Failover failover, ReplicationFactor copies)
    {
        // The operator may have raised a cluster-wide factor since the failover, to make up for the lost replicas.
        if (!copies.IsByDataCentre)
            return copies.Total + Math.Clamp(failover.FormerTotal - copies.Total, 0, failover.Replicas);
        return failover.Replicas == 0
            ? copies
            : ReplicationFactor.Of([.. copies.ByDataCentre, new(failover.DataCentre, failover.Replicas)], out _);
    }

    private static string NotLost(string dataCentre) =>
        $"Data center {dataCentre} is not declared lost. 'torc status' lists the data centers that are.";
}
