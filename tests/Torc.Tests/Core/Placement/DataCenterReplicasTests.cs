using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

/// <summary>
/// Tests replication factors per data center. Each data center must have exactly its configured number of replicas, in
/// the initial map and after every change.
/// </summary>
public sealed class DataCenterReplicasTests(ITestOutputHelper output)
{
    private const ulong Seeds = 40;

    [Fact]
    public void Each_data_center_has_its_configured_number_of_replicas()
    {
        for (ulong seed = 0; seed < 200; seed++)
        {
            ClusterMap map = Cluster(new SeededRandom(seed), out IReadOnlyList<string> warnings, out string context);
            ShouldMatchFactor(map, context);
            foreach (DataCenterReplicas center in map.WantedReplicas.ByDataCenter)
            {
                NodeInfo[] nodes = [.. map.Nodes.Where(node => node.DataCenter == center.DataCenter)];
                bool isShort = nodes.Length < center.Replicas;
                warnings.Any(warning =>
                    warning.Contains($"Data center {center.DataCenter} should have")).ShouldBe(isShort, context);
                ShouldFollowWeights(map, nodes, Math.Min(center.Replicas, nodes.Length), warnings, 1, context);
            }
        }
    }

    [Fact]
    public void Changes_keep_the_replica_counts_and_move_nothing_between_data_centers()
    {
        for (ulong seed = 0; seed < Seeds; seed++)
        {
            var random = new SeededRandom(seed);
            ClusterMap map = Cluster(random, out _, out string context);
            for (int change = 0; change < 4; change++)
            {
                ChangeRequest request = RandomChange(random, map);
                PlacementPlan plan = ChangePlanner.Plan(map, request);
                if (plan.Refusal is not null)
                    continue;
                context += $"; {request.GetType().Name}";
                ClusterMap after = ChangeSamples.Run(plan, context);
                ShouldMatchFactor(after, context);
                after.WantedReplicas.ShouldBe(request is ChangeRequest.ReplicationFactor factor ? factor.Factor : map.WantedReplicas, context);
                if (request is not ChangeRequest.ReplicationFactor)
                    ShouldMoveWithinDataCenters(map, plan, context);
                map = after;
            }
        }
    }

    /// <summary>
    /// A node that joins N equal nodes in a data center takes 1/(N+1) of that data center's replicas, as
    /// <c>docs/internals/topology-changes.md</c> states.
    /// </summary>
    [Theory]
    [InlineData(3, 256)]
    [InlineData(5, 256)]
    [InlineData(50, 1024)]
    public void A_joining_node_receives_its_share_of_its_data_center_and_nothing_else_moves(int nodes, int partitions)
    {
        NodeInfo[] members =
            [.. Enumerable.Range(0, nodes).Select(id => SampleCluster.Node(id, 1, "dc1")),
            .. Enumerable.Range(0, 4).Select(id => SampleCluster.Node(100 + id, 1, "dc2"))];
        ClusterMap map = Planner.Create(members, partitions, ParseFactor("dc1:3,dc2:2"), [], out IReadOnlyList<string> warnings);
        warnings.ShouldBeEmpty();
        PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Join([SampleCluster.Node(200, 1, "dc1")]));
        ClusterMap after = ChangeSamples.Run(plan, $"{nodes} nodes");
        ushort joined = after.Nodes[^1].Id;
        int replicas = partitions * 3;
        output.WriteLine(
            $"| {nodes} → {nodes + 1} of dc1 beside 4 of dc2 | {partitions} | {plan.ReplicasMoved} of {replicas} "
            + $"in dc1 | {(double)plan.ReplicasMoved / replicas:P2} | {1.0 / (nodes + 1):P2} |");
        plan.ReplicasMoved.ShouldBeInRange(replicas / (nodes + 1), (replicas + nodes) / (nodes + 1));
        plan.Moves.ShouldAllBe(move => move.Added.Count == 1 && move.Added[0] == joined && map.NodeOf(move.Dropped.Single())!.DataCenter == "dc1");
        plan.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void The_planner_warns_of_too_few_nodes_and_of_a_data_center_without_replicas()
    {
        ClusterMap map = Planner.Create(ThreeNodesInTwoSites(), 8, ParseFactor("dc1:2,dc2:3"), [], out IReadOnlyList<string> few);
        few.ShouldHaveSingleItem().ShouldBe(
            "Data center dc2 should have 3 replicas of each key but its node count is 1, so each key has 1 there.");
        map.ReplicationFactor.ShouldBe(5);
        map.ReplicasPerPartition.ShouldBe(3);
        Planner.Create(ThreeNodesInTwoSites(), 8, ParseFactor("dc1:2"), [], out IReadOnlyList<string> none);
        none.ShouldHaveSingleItem().ShouldContain("dc2 has no replicas");
        PlacementPlan last = ChangePlanner.Plan(map, new ChangeRequest.Leave([2]));
        last.Warnings.ShouldHaveSingleItem().ShouldContain("its node count is 0, so each key has 0 there");
        last.ReplicasMoved.ShouldBe(0, "the replicas of dc2 are not recreated in another data center");
    }

    [Fact]
    public void Invalid_requests_are_refused_with_a_reason()
    {
        ClusterMap map = Planner.Create(ThreeNodesInTwoSites(), 8, ParseFactor("dc1:2"), [], out _);
        Refusal(map, new ChangeRequest.ReplicationFactor(ParseFactor("dc1:2,dc9:1"))).ShouldBe(
            "No node is in data center dc9. There are nodes in dc1, dc2.");
        Refusal(Planner.Create(ThreeNodesInTwoSites(), 8, 2, [], out _, ClusterLevel.Oldest),
            new ChangeRequest.ReplicationFactor(ParseFactor("dc1:2"))).ShouldContain("requires cluster level 3");
        Refusal(map, new ChangeRequest.Leave([0, 1])).ShouldContain(
            "No node would remain in a data center that stores replicas (dc1:2)");
        Refusal(map, new ChangeRequest.Replace(0, SampleCluster.Node(9, 1, "dc2"))).ShouldContain(
            "Node 0 is in data center dc1, but");
    }

    [Fact]
    public void A_global_replication_factor_can_be_changed_to_one_per_data_center_and_back()
    {
        NodeInfo[] nodes = [.. Enumerable.Range(0, 6).Select(id => SampleCluster.Node(id, 1, $"dc{id % 2 + 1}"))];
        ClusterMap map = Planner.Create(nodes, 64, 4, [], out _);
        PlacementPlan same = ChangePlanner.Plan(map, new ChangeRequest.ReplicationFactor(ParseFactor("dc1:2,dc2:2")));
        same.ReplicasMoved.ShouldBe(0, "the four replicas were already split two and two");
        PlacementPlan more = ChangePlanner.Plan(ChangeSamples.Run(same, "2 and 2"), new ChangeRequest.ReplicationFactor(ParseFactor("dc1:3,dc2:1")));
        more.Moves.ShouldAllBe(move => move.Added.Count == 1 && move.Added[0] % 2 == 0 && move.Dropped.Count == 1 && move.Dropped[0] % 2 == 1);
        ClusterMap back = ChangeSamples.Run(ChangePlanner.Plan(ChangeSamples.Run(more, "3 and 1"), new ChangeRequest.ReplicationFactor(4)), "4 again");
        back.WantedReplicas.IsByDataCenter.ShouldBeFalse();
        ChangeSamples.ShouldSpreadReplicas(back, "4 again");
    }

    private static ReplicationFactor ParseFactor(string text) =>
        ReplicationFactor.TryParse(text, out ReplicationFactor? factor, out string problem)
        ? factor : throw new ArgumentException(problem);

    private static NodeInfo[] ThreeNodesInTwoSites() => [SampleCluster.Node(0, 1, "dc1"), SampleCluster.Node(1, 1, "dc1"), SampleCluster.Node(2, 1, "dc2")];

    private static string Refusal(ClusterMap map, ChangeRequest request) => ChangePlanner.Plan(map, request).Refusal.ShouldNotBeNull();

    /// <summary>
    /// Creates 1 to 3 data centers, each with 1 to 9 nodes, 1 to 4 replicas and up to 4 racks. Half of the clusters
    /// have unequal weights, and in some a data center has no replicas.
    /// </summary>
    private static ClusterMap Cluster(SeededRandom random, out IReadOnlyList<string> warnings, out string context)
    {
        int centers = 1 + random.Below(3), racks = 1 + random.Below(4), weights = random.Chance(0.5) ? 1 : 4;
        var nodes = new List<NodeInfo>();
        for (int center = 0; center < centers; center++)
        {
            for (int left = 1 + random.Below(9); left > 0; left--)
                nodes.Add(SampleCluster.Node(nodes.Count * 2, 1 + random.Below(weights), $"dc{center}", $"r{random.Below(racks)}"));
        }
        ReplicationFactor factor = RandomFactor(random, centers);
        int partitions = 16 << random.Below(4);
        context = $"{nodes.Count} nodes, {partitions} partitions, {factor}, {racks} racks, weights to {weights}";
        return Planner.Create(nodes, partitions, factor, SampleCluster.Keyspaces, out warnings);
    }

    private static ReplicationFactor RandomFactor(SeededRandom random, int centers)
    {
        int without = centers > 1 && random.Chance(0.2) ? random.Below(centers) : -1;
        return ReplicationFactor.Of(
            Enumerable.Range(0, centers).Where(center => center != without)
            .Select(center => new DataCenterReplicas($"dc{center}", 1 + random.Below(4))), out _)!;
    }

    private static ChangeRequest RandomChange(SeededRandom random, ClusterMap map)
    {
        NodeInfo any = map.Nodes[random.Below(map.Nodes.Count)];
        return random.Below(5) switch
        {
            0 => new ChangeRequest.Join([.. Enumerable.Range(0, 1 + random.Below(3))
                .Select(_ => ChangeSamples.Newcomer(random, map, (int)random.Below(1 << 20)))]),
            1 => new ChangeRequest.Leave([any.Id]),
            2 => new ChangeRequest.Replace(any.Id, any with { Birth = random.Next() }),
            3 => new ChangeRequest.Weight(any.Id, 1 + random.Below(4)),
            _ => new ChangeRequest.ReplicationFactor(RandomFactor(random, map.Nodes.Select(node => node.DataCenter).Distinct().Count())),
        };
    }

    /// <summary>
    /// Asserts that each data center has its configured number of replicas, or one per node if it has fewer nodes, and
    /// that they are in distinct racks where possible.
    /// </summary>
    private static void ShouldMatchFactor(ClusterMap map, string context)
    {
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            NodeInfo[] replicas = [.. map.ReplicasOf(partition).ToArray().Select(id => map.NodeOf(id)!)];
            replicas.Distinct().Count().ShouldBe(replicas.Length, context);
            foreach (IGrouping<string, NodeInfo> center in map.Nodes.GroupBy(node => node.DataCenter))
            {
                NodeInfo[] local = [.. replicas.Where(node => node.DataCenter == center.Key)];
                local.Length.ShouldBe(Math.Min(map.WantedReplicas.ReplicasIn(center.Key), center.Count()), $"{context}: partition {partition} in {center.Key}");
                int racks = center.Select(node => node.Rack).Distinct().Count();
                if (local.Length <= racks)
                    local.Select(node => node.Rack).Distinct().Count().ShouldBe(local.Length, $"{context}: racks of partition {partition} in {center.Key}");
            }
        }
    }

    private static void ShouldFollowWeights(ClusterMap map, NodeInfo[] nodes, int factor, IReadOnlyList<string> warnings, int tolerance, string context)
    {
        if (nodes.Length == 0 || warnings.Any(warning => warning.Contains("over weights")))
            return;
        int[] shares = Apportionment.Divide(
            map.PartitionCount * factor, [.. nodes.Select(node => (long)node.Weight)],
            [.. nodes.Select(_ => (long)map.PartitionCount)]);
        for (int index = 0; index < nodes.Length; index++)
            Math.Abs(ChangeSamples.ReplicasOn(map, nodes[index].Id) - shares[index]).ShouldBeLessThanOrEqualTo(tolerance, $"{context}: node {nodes[index].Id}");
    }

    /// <summary>
    /// Asserts that a data center gains a replica only if it drops another one or had too few before.
    /// </summary>
    private static void ShouldMoveWithinDataCenters(ClusterMap before, PlacementPlan plan, string context)
    {
        foreach (PartitionChange move in plan.Moves)
        {
            foreach (string center in move.Added.Concat(move.Dropped).Select(id => plan.FirstMap!.NodeOf(id)!.DataCenter).Distinct())
            {
                int added = move.Added.Count(id => plan.FirstMap!.NodeOf(id)!.DataCenter == center),
                    dropped = move.Dropped.Count(id => plan.FirstMap!.NodeOf(id)!.DataCenter == center);
                int local = before.ReplicasOf(move.Partition).ToArray().Count(id => before.NodeOf(id)!.DataCenter == center);
                (local + added - dropped).ShouldBeLessThanOrEqualTo(before.WantedReplicas.ReplicasIn(center), context);
                if (local == before.WantedReplicas.ReplicasIn(center))
                    added.ShouldBeLessThanOrEqualTo(dropped, context);
            }
        }
    }
}
