using Torc.Core.Maps;
using Torc.Core.Scaling;
using Torc.Core.Topology;

namespace Torc.Core.Healing;

/// <summary>
/// Moves a member to the rack that it was started with, for example after Kubernetes rebuilt its pod in another zone.
/// Otherwise some keys could have two replicas in that zone, and would lose their quorum with it.
/// </summary>
/// <remarks>
/// The first map of the change already has the new rack, so a change that the operator cancels is not proposed again.
/// </remarks>
public static class RackCorrection
{
    /// <summary>How many replicas the first node of a rack may get, relative to the fullest member.</summary>
    private const double GrowthMax = 1.5;

    /// <summary>Whether the map lists this node, with its current birth (data directory ID), in another rack.</summary>
    public static bool IsNeeded(ClusterMap map, NodeInfo self) =>
        map.NodeOf(self.Id) is { } listed && listed.Birth == self.Birth && listed.Rack != self.Rack;

    /// <summary>Returns the first map of the change, or null unless the cluster is healthy and idle.</summary>
    public static ClusterMap? Plan(ClusterSnapshot cluster, NodeInfo self)
    {
        ClusterMap map = cluster.Map;
        bool mayMove = IsNeeded(map, self) && ScalingState.Of(map).Task == ScalingTask.None
            && cluster.Members.All(static member => member is { IsAlive: true, IsInSync: true, IsFull: false });
        ClusterMap? first = mayMove ? ChangePlanner.Plan(map, new ChangeRequest.Rack(self.Id, self.Rack)).FirstMap : null;
        return first is null || OverloadsNewRack(map, first, self) ? null : first;
    }

    /// <summary>
    /// Whether the move would give this node far too many replicas. Every partition gets a replica in each rack, so the
    /// first node of a new rack would store all partitions. That happens when a large cluster gets racks for the first
    /// time, because its members move one at a time.
    /// </summary>
    private static bool OverloadsNewRack(ClusterMap map, ClusterMap planned, NodeInfo self)
    {
        int replicas = Enumerable.Range(0, planned.PartitionCount).Count(partition =>
            planned.MoveOf(partition) is { } move
                ? move.Replicas.Contains(self.Id)
                : planned.IsReplica(partition, self.Id));
        return map.Nodes.All(node => node.Rack != self.Rack)
            && replicas > map.Nodes.Max(node => map.CountReplicasOn(node.Id)) * GrowthMax;
    }
}
