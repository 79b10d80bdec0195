using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

/// <summary>Random clusters for tests of topology changes, and assertions on the resulting cluster maps.</summary>
internal static class ChangeSamples
{
    /// <summary>
    /// Creates a cluster with 2 to 60 nodes, 64 to 512 partitions and 1 to 5 replicas. About half of the clusters have
    /// several data centers or racks, and half have unequal weights.
    /// </summary>
    public static ClusterMap Cluster(SeededRandom random, out string context)
    {
        int nodes = random.Chance(0.5) ? 2 + random.Below(8) : 2 + random.Below(59);
        int partitions = 64 << random.Below(4), replicaCount = 1 + random.Below(5);
        int centers = random.Chance(0.5) ? 1 : 1 + random.Below(3),
            racks = centers == 1 && random.Chance(0.6) ? 1 : 1 + random.Below(4);
        int weights = random.Chance(0.5) ? 1 : 4;
        context = $"{nodes} nodes, {partitions} partitions, {replicaCount} copies, {centers} centres, "
            + $"{racks} racks, weights to {weights}";
        NodeInfo[] members = [.. Enumerable.Range(0, nodes).Select(id =>
            SampleCluster.Node(id * 2, 1 + random.Below(weights), $"dc{random.Below(centers)}", $"r{random.Below(racks)}"))];
        return Planner.Create(members, partitions, replicaCount, SampleCluster.Keyspaces, out _);
    }

    /// <summary>Creates a node to join, with the weight, data center and rack of a random member.</summary>
    public static NodeInfo Newcomer(SeededRandom random, ClusterMap map, int number)
    {
        NodeInfo template = map.Nodes[random.Below(map.Nodes.Count)];
        return SampleCluster.Node(0, template.Weight, template.DataCenter, template.Rack) with
        {
            PeerAddress = $"new{number}:1",
            Birth = (ulong)number + 50_000 // the unique ID of the node's data directory
        };
    }

    public static bool HasFailureDomains(IEnumerable<NodeInfo> nodes) =>
        nodes.Select(node => (node.DataCenter, node.Rack)).Distinct().Count() > 1;

    public static int ReplicasOn(ClusterMap map, ushort node) =>
        Enumerable.Range(0, map.PartitionCount).Count(partition => map.IsReplica(partition, node));

    /// <summary>
    /// Runs a plan to completion in batches of moves. Every intermediate map is built, which also validates it.
    /// </summary>
    public static ClusterMap Run(PlacementPlan plan, string context)
    {
        plan.Refusal.ShouldBeNull(context);
        ClusterMap map = plan.FirstMap!;
        foreach (PartitionChange[] batch in plan.Moves.Chunk(256))
        {
            int[] partitions = [.. batch.Select(move => move.Partition)];
            ulong epoch = map.Epoch;
            map = ChangeSteps.Begin(map, partitions);
            map.EpochOf(partitions[0]).ShouldBe(epoch + 1, context);
            map.MoveTargetsOf(partitions[0]).Length.ShouldBePositive(context);
            map = ChangeSteps.Complete(map, partitions);
            map.EpochOf(partitions[0]).ShouldBe(epoch + 2, context);
        }
        if (map.IsChanging)
            map = ChangeSteps.Finish(map);
        map.IsChanging.ShouldBeFalse(context);
        return map;
    }

    /// <summary>
    /// Asserts that each partition's replicas are in distinct data centers and racks, where there are enough of them.
    /// </summary>
    public static void ShouldSpreadReplicas(ClusterMap map, string context)
    {
        int replicaCount = map.ReplicasOf(0).Length;
        int centers = map.Nodes.Select(node => node.DataCenter).Distinct().Count();
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            NodeInfo[] replicas = [.. map.ReplicasOf(partition).ToArray().Select(id => map.NodeOf(id)!)];
            if (replicaCount <= centers)
                replicas.Select(node => node.DataCenter).Distinct().Count()
                    .ShouldBe(replicaCount, $"{context}: data centres of partition {partition}");
            foreach (IGrouping<string, NodeInfo> center in replicas.GroupBy(node => node.DataCenter))
            {
                int racks = map.Nodes.Where(node => node.DataCenter == center.Key).Select(node => node.Rack).Distinct().Count();
                if (center.Count() <= racks)
                    center.Select(node => node.Rack).Distinct().Count()
                        .ShouldBe(center.Count(), $"{context}: racks of partition {partition} in {center.Key}");
            }
        }
    }

    /// <summary>
    /// Asserts that each node's replica count is within the tolerance of its share by weight. Clusters with several
    /// failure domains are exempt, because spreading replicas takes priority over weights.
    /// </summary>
    public static void ShouldBeNearShares(ClusterMap map, PlacementPlan plan, int tolerance, string context)
    {
        if (plan.Warnings.Any(warning => warning.Contains("over weights")))
        {
            HasFailureDomains(map.Nodes).ShouldBeTrue($"{context}: {plan.Warnings[0]}");
            return;
        }
        int replicaCount = map.ReplicasOf(0).Length;
        long[] caps = [.. map.Nodes.Select(_ => (long)map.PartitionCount)];
        int[] shares = Apportionment.Divide(
            map.PartitionCount * replicaCount, [.. map.Nodes.Select(node => (long)node.Weight)], caps);
        if (HasFailureDomains(map.Nodes))
            return;
        for (int index = 0; index < shares.Length; index++)
            Math.Abs(ReplicasOn(map, map.Nodes[index].Id) - shares[index])
                .ShouldBeLessThanOrEqualTo(tolerance, $"{context}: node {map.Nodes[index].Id}");
    }
}
