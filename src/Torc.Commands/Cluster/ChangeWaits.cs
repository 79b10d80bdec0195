using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Node.Cluster.Control;

namespace Torc.Commands.Cluster;

/// <summary>Explains to the operator what a cluster change is waiting for, as far as this node can see.</summary>
public static class ChangeWaits
{
    public static IReadOnlyList<string> Describe(ClusterView view)
    {
        ClusterMap map = view.Map!;
        // Removed and all later states mean that this node is no longer a member.
        if (view.Membership >= MembershipState.Removed)
            return [MembershipErrors.ForFormerMember(view.Membership)];
        var waits = new List<string>();
        if (!map.IsChanging)
            return waits;
        foreach (NodeInfo node in map.Nodes)
        {
            bool isUp = view.IsUp(node.Id);
            if (!isUp && ReceivesReplicas(map, node.Id))
                waits.Add($"Node {node.Id} must receive replicas but is down. Start it, or cancel the change.");
            else if (!isUp && node.State != NodeState.Gone && map.IsFailingOver)
                waits.Add($"Node {node.Id} is down, and may have the only surviving copy of some writes. Start it or, "
                    + "if it is permanently lost, run torc failover again with --force.");
            else if (!isUp && node.State != NodeState.Gone)
                waits.Add($"Node {node.Id} is down, and new replicas may be waiting for its data. Start it or, if it "
                    + "is permanently lost, cancel the change and remove the node.");
            if (isUp && node.State == NodeState.Leaving && view.PeerOf(node.Id) is { HasHints: true })
                waits.Add($"Node {node.Id} is leaving but still holds hints for a node that is down. Start that node, "
                    + "or cancel the change.");
            if (isUp && view.PeerOf(node.Id) is { MapEpoch: > 0 } peer && peer.MapEpoch < map.Epoch)
                waits.Add($"Node {node.Id} still uses the cluster map of epoch {peer.MapEpoch}, but the newest epoch "
                    + $"is {map.Epoch}. If this persists, check its log and whether its disk is full.");
        }
        waits.AddRange(NodesWithoutSpace(view).Select(static node =>
            $"Node {node} must receive replicas but is out of memory or disk space. Tombstones are collected "
                + "automatically; if the change still waits after a minute, delete keys or give the node more space."));
        int votersUp = map.Voters.Count(view.IsUp);
        if (votersUp <= map.Voters.Count / 2)
            waits.Add($"Only {votersUp} of {map.Voters.Count} voters are up. Start the others; the voters are nodes "
                + $"{string.Join(", ", map.Voters)}.");
        return waits;
    }

    /// <summary>Nodes that the change under way cannot move replicas to, because they are full.</summary>
    public static IEnumerable<ushort> NodesWithoutSpace(ClusterView view) =>
        from peer in view.Peers
        where peer.HasFullDisk && view.IsUp(peer.Node.Id) && ReceivesReplicas(view.Map!, peer.Node.Id)
        select peer.Node.Id;

    /// <summary>Returns warnings about down nodes that a planned change would have to wait for.</summary>
    public static IEnumerable<string> WarningsFor(ClusterView view, PlacementPlan plan) =>
        from node in view.Map!.Nodes
        where plan.Moves.Count > 0 && !view.IsUp(node.Id) && plan.FirstMap!.NodeOf(node.Id) is { State: not NodeState.Gone }
        select $"Node {node.Id} is down. Any data that must move to or from it will wait until it is back.";

    private static bool ReceivesReplicas(ClusterMap map, ushort node)
    {
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            if (map.MoveOf(partition) is { } move && move.Replicas.Contains(node) && !map.IsReplica(partition, node))
                return true;
        }
        return false;
    }
}
