using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;
using Torc.Services.Health;

namespace Torc.Services.Monitoring;

/// <summary>
/// The readiness checks that depend on a member's peers. Each returns the reason why the node is not ready, or null.
/// </summary>
internal static class PeerReadiness
{
    /// <summary>
    /// For this long after startup, the node is not ready until it is connected to every member that may be alive,
    /// because a rolling restart proceeds as soon as the node is ready.
    /// </summary>
    public static readonly TimeSpan ConnectGrace = TimeSpan.FromSeconds(10);

    /// <summary>Within this time, a node hears of every live member, at least through gossip.</summary>
    public static readonly TimeSpan GossipGrace = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Checks whether too few nodes are up for any quorum. If the default consistency levels are local, only this
    /// node's data center counts.
    /// </summary>
    public static string? QuorumShortage(ClusterView view)
    {
        ClusterMap map = view.Map!;
        KeyspaceSettings? defaults = map.KeyspaceOf(0);
        bool isLocal = defaults is not null && Levels.IsLocal(defaults.Read) && Levels.IsLocal(defaults.Write);
        NodeInfo[] nodes = [.. map.Nodes.Where(node => !isLocal || map.DataCenterOf(node.Id) == map.DataCenterOf(view.Self))];
        int replicas = isLocal && map.WantedReplicas.IsByDataCenter ? map.WantedReplicas.ReplicasIn(map.NodeOf(view.Self)!.DataCenter) : map.ReplicasPerPartition;
        if (replicas == 0)
            return "this data center has no replicas, but the default consistency levels are local";
        int needed = Levels.Required(ConsistencyLevel.Quorum, Math.Min(replicas, nodes.Length));
        int up = nodes.Count(node => view.IsUp(node.Id));
        return up >= needed
            ? null
            : $"{up} of {nodes.Length} nodes{(isLocal ? " in this data center" : "")} are up, and a quorum needs "
                + $"{needed}";
    }

    /// <summary>
    /// Checks whether the default consistency levels cannot be met for most partitions, or for one whose replica on
    /// this node is out of sync. Other partitions do not count, even if this node stores them: any two of five nodes
    /// share partitions with each of the other three, so a load balancer would turn the loss of two nodes into a total
    /// outage.
    /// </summary>
    public static string? Unservable(ClusterView view, Func<int, bool> isInSyncHere)
    {
        ClusterMap map = view.Map!;
        int[] partitions = ClusterSummaries.UnavailablePartitions(view, isInSyncHere);
        bool affectsThisNode = partitions.Length > map.PartitionCount / 2
            || Array.Exists(partitions, at => map.IsReplica(at, view.Self) && !isInSyncHere(at));
        return affectsThisNode ? Describe(partitions, map) : null;
    }

    /// <summary>Checks whether the default consistency levels cannot be met for some partition on any node.</summary>
    public static string? PartlyUnservable(ClusterView view, Func<int, bool> isInSyncHere) =>
        ClusterSummaries.UnavailablePartitions(view, isInSyncHere) is { Length: > 0 } partitions
            ? Describe(partitions, view.Map!)
            : null;

    private static string Describe(int[] partitions, ClusterMap map) =>
        $"{partitions.Length} of {map.PartitionCount} partitions have too few replicas that are up and in sync "
        + "for the default consistency levels; start the nodes that are down, and let them catch up";

    /// <summary>Checks whether a member that may be alive is not connected yet.</summary>
    public static string? UnconnectedPeer(ClusterView view, TimeSpan uptime)
    {
        if (uptime > ConnectGrace)
            return null;
        PeerState? missing = view.Peers.FirstOrDefault(peer => !view.IsUp(peer.Node.Id) && (peer.IsAlive || uptime < GossipGrace));
        return missing is null ? null : $"node {missing.Node.Id} is not connected yet";
    }

    /// <summary>
    /// Checks for partitions that lack a quorum because peers that are up last reported their replicas as catching up.
    /// In a newly formed cluster, all nodes report that at first, and this node would refuse requests until their next
    /// report.
    /// </summary>
    public static string? AwaitingSyncReports(ClusterView view, Func<int, bool> isInSyncHere, TimeSpan uptime)
    {
        if (uptime > ConnectGrace)
            return null;
        ClusterMap map = view.Map!;
        int waiting = 0;
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
            int inSync = 0, catchingUp = 0;
            foreach (ushort replica in replicas)
            {
                bool isInSync = replica == view.Self ? isInSyncHere(partition) : view.IsPeerInSync(replica, partition);
                if (view.IsUp(replica))
                    _ = isInSync ? inSync++ : catchingUp++;
            }
            waiting += catchingUp > 0 && inSync < Levels.Required(ConsistencyLevel.Quorum, replicas.Length) ? 1 : 0;
        }
        return waiting == 0
            ? null
            : $"{waiting} of {map.PartitionCount} partitions are waiting for other nodes to confirm that their "
                + "replicas are in sync";
    }
}
