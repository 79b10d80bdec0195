using Torc.Commands.Cluster;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Scaling;
using Torc.Node.Cluster.Control;

namespace Torc.Services.Health;

/// <summary>Builds a <see cref="ClusterSummary"/> from a member's view of the cluster.</summary>
internal static class ClusterSummaries
{
    /// <summary>Returns the summary, or null if the node is not a member.</summary>
    internal static ClusterSummary? Of(ClusterView view, Func<int, bool> isInSyncHere)
    {
        if (view is not { Membership: MembershipState.Member, Map: { } map })
            return null;
        int unavailable = 0, atRisk = 0, degraded = 0;
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            (int spare, bool areAllUsable) = SpareReplicasOf(view, partition, isInSyncHere);
            unavailable += spare < 0 ? 1 : 0;
            atRisk += spare == 0 && !areAllUsable ? 1 : 0;
            degraded += Array.TrueForAll(map.ReplicasOf(partition).ToArray(), view.IsUp) ? 0 : 1;
        }
        ScalingPolicy scaling = ScalingState.Of(map).Policy;
        return new ClusterSummary
        {
            Members = [.. map.Nodes.Select(node =>
                new MemberStatus(node.Id, node.State.ToString().ToLowerInvariant(), view.IsUp(node.Id),
                    map.Voters.Contains(node.Id), view.HasSlowDisk(node.Id)))],
            PartitionsShort = unavailable, // short of usable replicas
            PartitionsAtRisk = atRisk,
            PartitionsDegraded = degraded,
            // New nodes that are waiting to join.
            Candidates = [.. view.Candidates.Select(static node => node.PeerAddress)],
            IsFailingOver = map.IsFailingOver,
            FailoverCandidates = map.Level < ClusterLevel.Failovers ? []
                : [.. DataCenterOutage.Unreachable(view).Where(dc => DataCenterOutage.IsNeededForMajority(map, dc))],
            LostDataCentres = [.. map.Failovers.AwaitingFailback.Select(static failover => failover.DataCenter)],
            Scaling = new ScalingSummary(scaling.StatusText, scaling.NodesMin, scaling.NodesMax),
            IsChanging = map.IsChanging,
            // The reasons why the current topology change is blocked.
            WaitsForSpace = ChangeWaits.NodesWithoutSpace(view).Any(),
            Waits = ChangeWaits.Describe(view),
        };
    }

    /// <summary>Partitions for which this node cannot meet the default consistency levels of database 0.</summary>
    internal static int[] UnavailablePartitions(ClusterView view, Func<int, bool> isInSyncHere) =>
    [
        .. Enumerable.Range(0, view.Map!.PartitionCount)
            .Where(partition => SpareReplicasOf(view, partition, isInSyncHere).Spare < 0),
    ];

    private static (int Spare, bool AreAllUsable) SpareReplicasOf(ClusterView view, int partition, Func<int, bool> isInSyncHere)
    {
        ClusterMap map = view.Map!;
        ushort[] nodes = map.ReplicasOf(partition).ToArray();
        KeyspaceSettings defaults = map.Keyspaces[0];
        return (Math.Min(SpareAt(defaults.Read), SpareAt(defaults.Write)), Array.TrueForAll(nodes, IsUsable));

        int SpareAt(ConsistencyLevel level) => Spare(
            level,
            Array.ConvertAll(nodes, node => (map.DataCenterOf(node), IsUsable(node) || IsUsableLocally(node, level))),
            map.DataCenterOf(view.Self));

        bool IsUsableLocally(ushort node, ConsistencyLevel level) =>
            Levels.IsLocal(level) && view.IsUp(node) && view.PeerOf(node)!.IsLocallyInSync(partition);

        bool IsUsable(ushort node) =>
            node == view.Self ? isInSyncHere(partition) : view.IsUp(node) && view.IsPeerInSync(node, partition);
    }

    /// <summary>
    /// Returns by how many the usable replicas of a partition exceed the number that a consistency level requires, for
    /// a client in the data center <paramref name="localDataCenter"/>. A replica counts as usable if it is up and in sync. A
    /// negative result means that there are too few.
    /// </summary>
    internal static int Spare(ConsistencyLevel level, (int DataCentre, bool Counts)[] replicas, int localDataCenter) =>
        replicas.Where(replica => !Levels.IsLocal(level) || replica.DataCentre == localDataCenter)
            .GroupBy(replica => level == ConsistencyLevel.EachQuorum ? replica.DataCentre : 0)
            .Select(replicaGroup => replicaGroup.Count(static replica => replica.Counts) - Levels.Required(level, replicaGroup.Count()))
            .DefaultIfEmpty(-1)
            .Min();
}
