using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Node.Cluster.Control;

/// <summary>Finds unreachable data centers in a node's view, and says what can be done about them.</summary>
public static class DataCenterOutage
{
    /// <summary>
    /// The data centers in which no member is alive, ignoring members that an operator has declared permanently lost
    /// (Gone).
    /// </summary>
    public static IEnumerable<string> Unreachable(ClusterView view) =>
        from node in view.Map!.Nodes
        where node.State != NodeState.Gone
        group node by node.DataCenter into members
        where !members.Any(member => IsReachable(view, member.Id))
        select members.Key;

    /// <summary>
    /// Whether some partition has no majority without the data center. An active-active database (one that each data
    /// center writes independently) needs a majority in every data center that has replicas.
    /// </summary>
    public static bool IsNeededForMajority(ClusterMap map, string dataCenter) =>
        Enumerable.Range(0, map.PartitionCount).Select(partition => map.ReplicasOf(partition).ToArray())
            .Any(set => 2 * set.Count(node => map.NodeOf(node)!.DataCenter == dataCenter)
                >= (map.HasActiveActive ? 1 : set.Length));

    /// <summary>Plans a failover from what the node knows about the members at this moment. Thread-safe.</summary>
    public static PlacementPlan PlanFailover(TorcNode node, ClusterMap map, string dataCenter, bool isForced)
    {
        ClusterView view = node.View;
        // A node's birth is the random ID of its data directory.
        Dictionary<ushort, LiveMember> alive = view.Peers.Where(peer => IsReachable(view, peer.Node.Id)).ToDictionary(
            peer => peer.Node.Id,
            peer => new LiveMember(
                peer.Node.Birth, peer.MapEpoch, peer.Node.Id == view.Self ? node.IsInSyncHere : peer.IsInSync));
        return new FailoverPlanner(map, dataCenter, alive).Plan(isForced);
    }

    /// <summary>
    /// Returns the advice that errors include during an outage (<see cref="ClusterView.OutageAdvice"/>), or an empty
    /// string.
    /// </summary>
    internal static string Advice(ClusterView view)
    {
        if (view.Map is not { DataCenterCount: > 1 } map)
            return "";
        if (map.IsFailingOver)
            return $"the failover from data center {map.Failovers.All[^1].DataCenter} is in progress, so try again";

        // Requests fail as soon as the links are down, which is a moment before the nodes count as dead.
        string? missing = map.Nodes.GroupBy(static node => node.DataCenter)
            .Where(members => !members.Any(member => view.IsUp(member.Id)))
            .Select(static members => members.Key)
            .FirstOrDefault(name => IsNeededForMajority(map, name));
        if (missing is null)
            return "";
        string remedy = map.Level >= ClusterLevel.Failovers ? $"torc failover --lost {missing}" : "torc remove";
        return $"a majority of all replicas is needed, and data center {missing} is unreachable; wait for it to come "
            + $"back (if it is lost, run {remedy})";
    }

    // Up means that this node can send it requests, and alive that it is believed to be running.
    private static bool IsReachable(ClusterView view, ushort node) => view.IsUp(node) || view.IsAlive(node);
}
