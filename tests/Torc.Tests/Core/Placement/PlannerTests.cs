using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Tests.Core.Placement;

public sealed class PlannerTests
{
    private const byte LevelBeforeRing = ClusterLevel.RingPlacement - 1;

    [Theory]
    [InlineData(LevelBeforeRing)]
    [InlineData(ClusterLevel.Newest)]
    public void Every_plan_is_valid_balanced_and_spread_across_failure_domains(byte level)
    {
        for (ulong seed = 0; seed < 300; seed++)
        {
            var random = new SeededRandom(seed);
            NodeInfo[] nodes = SampleCluster.Random(random);
            int partitions = 1 << random.Below(8), wanted = 1 + random.Below(5);
            ClusterMap map = Planner.Create(
                nodes, partitions, wanted, SampleCluster.Keyspaces, out IReadOnlyList<string> warnings, level);
            string context = $"seed {seed}: {nodes.Length} nodes, {partitions} partitions, {wanted} copies";

            map.ReplicasPerPartition.ShouldBe(Math.Min(wanted, nodes.Length), context);
            for (int partition = 0; partition < partitions; partition++)
                map.ReplicasOf(partition).ToArray().Distinct().Count().ShouldBe(map.ReplicasPerPartition, context);
            CheckSpread(map, "data center", node => node.DataCenter, warnings, context);
            CheckFirstReplicasBalanced(map, context);
            if (!warnings.Any(warning => warning.Contains("over weights")))
                CheckWeights(map, context);
        }
    }

    [Theory]
    [InlineData(LevelBeforeRing)]
    [InlineData(ClusterLevel.Newest)]
    public void Replicas_are_in_distinct_racks_whenever_there_are_enough_racks(byte level)
    {
        for (ulong seed = 0; seed < 200; seed++)
        {
            var random = new SeededRandom(seed);
            int racks = 2 + random.Below(4);
            var nodes = new List<NodeInfo>();
            for (int rack = 0; rack < racks; rack++)
            {
                for (int count = 1 + random.Below(3); count > 0; count--)
                    nodes.Add(SampleCluster.Node(nodes.Count, 1 + random.Below(4), "", $"r{rack}"));
            }
            int factor = 1 + random.Below(racks);
            ClusterMap map = Planner.Create(nodes, 64, factor, [], out IReadOnlyList<string> warnings, level);
            for (int partition = 0; partition < 64; partition++)
                map.ReplicasOf(partition).ToArray().Select(id => map.NodeOf(id)!.Rack).Distinct().Count().ShouldBe(factor, $"seed {seed}");
            warnings.ShouldNotContain(warning => warning.Contains("in the same rack"), $"seed {seed}");
        }
    }

    [Fact]
    public void Three_equal_nodes_store_everything_and_each_is_first_replica_for_a_third()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(3), 256, 3, SampleCluster.Keyspaces, out IReadOnlyList<string> warnings);
        warnings.ShouldBeEmpty();
        int[] firstReplicas = [.. Enumerable.Range(0, 256).GroupBy(partition => map.ReplicasOf(partition)[0]).Select(group => group.Count())];
        firstReplicas.Order().ShouldBe([85, 85, 86]);
    }

    [Fact]
    public void Below_the_level_of_ring_placement_a_node_shares_partitions_with_all_others()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(9), 256, 3, [], out _, LevelBeforeRing);
        var partners = new HashSet<(ushort, ushort)>();
        for (int partition = 0; partition < 256; partition++)
        {
            foreach (ushort one in map.ReplicasOf(partition))
            {
                foreach (ushort other in map.ReplicasOf(partition))
                    partners.Add((one, other));
            }
        }
        partners.Count.ShouldBe(81);
    }

    [Fact]
    public void The_order_of_the_input_does_not_matter()
    {
        for (ulong seed = 0; seed < 50; seed++)
        {
            var random = new SeededRandom(seed);
            NodeInfo[] nodes = SampleCluster.Random(random);
            NodeInfo[] shuffled = [.. nodes.OrderBy(_ => random.Next())];
            byte[] one = Planner.Create(nodes, 32, 3, SampleCluster.Keyspaces, out _).Bytes();
            byte[] other = Planner.Create(shuffled, 32, 3, [.. SampleCluster.Keyspaces.Reverse()], out _).Bytes();
            one.ShouldBe(other, $"seed {seed}");
        }
    }

    /// <summary>
    /// The nodes of a new cluster compute the plan independently, so the algorithm must not change unnoticed between
    /// releases.
    /// </summary>
    [Fact]
    public void Plans_are_frozen()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(5), 8, 3, SampleCluster.Keyspaces, out _, ClusterLevel.Oldest);
        string.Join(' ', Enumerable.Range(0, 8).Select(partition => string.Concat(map.ReplicasOf(partition).ToArray())))
            .ShouldBe("023 134 201 302 413 041 230 124");
        map.ClusterId.ShouldBe(13948907918932960895UL);
    }

    /// <summary>
    /// The founding nodes compute the initial map independently, at their common cluster level, even if they run
    /// different releases.
    /// </summary>
    [Theory]
    [InlineData(5, 3081112136594939073UL)]
    [InlineData(6, 15623985783994390763UL)]
    [InlineData(7, 17356981580841728527UL)]
    public void Plans_with_racks_and_weights_are_frozen_at_each_level(byte level, ulong expected)
    {
        ulong digest = 0;
        for (ulong seed = 0; seed < 100; seed++)
        {
            var random = new SeededRandom(seed);
            NodeInfo[] nodes = SampleCluster.Random(random);
            ClusterMap map = Planner.Create(nodes, 1 << random.Below(9), 1 + random.Below(5), [], out _, level);
            digest = StableHash.Combine(digest, map.ClusterId);
        }
        digest.ShouldBe(expected);
    }

    [Fact]
    public void The_cluster_ID_depends_on_the_data_directory_IDs()
    {
        NodeInfo[] nodes = SampleCluster.Nodes(3);
        ulong one = Planner.Create(nodes, 8, 3, [], out _).ClusterId;
        nodes[1] = nodes[1] with { Birth = 77 };
        Planner.Create(nodes, 8, 3, [], out _).ClusterId.ShouldNotBe(one);
    }

    [Fact]
    public void The_planner_warns_of_constraints_that_it_cannot_meet()
    {
        Planner.Create(SampleCluster.Nodes(2), 8, 3, [], out IReadOnlyList<string> few);
        few.ShouldHaveSingleItem().ShouldContain("Replication factor 3");
        Planner.Create([SampleCluster.Node(0, 1, "", "a"), SampleCluster.Node(1, 1, "", "a"), SampleCluster.Node(2, 1, "", "b")], 8, 3, [],
            out IReadOnlyList<string> racks);
        racks.ShouldHaveSingleItem().ShouldContain("in the same rack");
        Planner.Create(
            [SampleCluster.Node(0, 1, "", "a"), SampleCluster.Node(1, 1, "", "a"),
            SampleCluster.Node(2, 1, "", "a"), SampleCluster.Node(3, 1, "", "b")], 8, 2, [],
            out IReadOnlyList<string> weights);
        weights.ShouldAllBe(warning => warning.Contains("racks and data centers take priority over weights")
            || warning.StartsWith("Nodes 0, 1, 2 share rack /a"));
        weights.Count.ShouldBeGreaterThan(1);
    }

    private static void CheckSpread(ClusterMap map, string domainName, Func<NodeInfo, string> domainOf, IReadOnlyList<string> warnings, string context)
    {
        int possible = Math.Min(map.ReplicasPerPartition, map.Nodes.Select(domainOf).Distinct().Count());
        bool isShared = false;
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            int domains = map.ReplicasOf(partition).ToArray().Select(id => domainOf(map.NodeOf(id)!)).Distinct().Count();
            if (possible == map.ReplicasPerPartition)
                domains.ShouldBe(possible, $"{context}: partition {partition} and {domainName}");
            isShared |= domains < map.ReplicasPerPartition;
        }
        if (isShared && map.Nodes.Select(domainOf).Distinct().Count() > 1)
            warnings.ShouldContain(warning => warning.Contains($"in the same {domainName}"), context);
    }

    private static void CheckFirstReplicasBalanced(ClusterMap map, string context)
    {
        foreach (NodeInfo node in map.Nodes)
        {
            int held = 0, firstReplicas = 0;
            for (int partition = 0; partition < map.PartitionCount; partition++)
            {
                held += map.IsReplica(partition, node.Id) ? 1 : 0;
                firstReplicas += map.ReplicasOf(partition)[0] == node.Id ? 1 : 0;
            }
            int factor = map.ReplicasPerPartition;
            firstReplicas.ShouldBeInRange(
                held / factor, (held + factor - 1) / factor, $"{context}: first replicas on node {node.Id}");
        }
    }

    /// <summary>
    /// Asserts that each node's replica count is within one of its share by weight, where a share is capped at one
    /// replica of every partition.
    /// </summary>
    private static void CheckWeights(ClusterMap map, string context)
    {
        double remainingReplicas = map.PartitionCount * map.ReplicasPerPartition, weight = map.Nodes.Sum(node => node.Weight);
        var full = new HashSet<ushort>();
        while (map.Nodes.FirstOrDefault(node => !full.Contains(node.Id) && remainingReplicas * node.Weight / weight >= map.PartitionCount) is { } big)
        {
            full.Add(big.Id);
            remainingReplicas -= map.PartitionCount;
            weight -= big.Weight;
        }
        foreach (NodeInfo node in map.Nodes)
        {
            double share = full.Contains(node.Id) ? map.PartitionCount : remainingReplicas * node.Weight / weight;
            int held = Enumerable.Range(0, map.PartitionCount).Count(partition => map.IsReplica(partition, node.Id));
            Math.Abs(held - share).ShouldBeLessThanOrEqualTo(1, $"{context}: node {node.Id} holds {held} of {share}");
        }
    }
}
