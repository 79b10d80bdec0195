using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

public sealed class ChangePlannerTests(ITestOutputHelper output)
{
    private const ulong Seeds = 40;

    [Fact]
    public void A_join_moves_replicas_only_to_the_joining_nodes()
    {
        for (ulong seed = 0; seed < Seeds; seed++)
        {
            var random = new SeededRandom(seed);
            ClusterMap map = ChangeSamples.Cluster(random, out string context);
            NodeInfo[] joining = [.. Enumerable.Range(0, 1 + random.Below(3)).Select(number => ChangeSamples.Newcomer(random, map, number))];
            PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Join(joining));
            ClusterMap after = ChangeSamples.Run(plan, context);
            ushort[] old = [.. map.Nodes.Select(node => node.Id)];
            int movedToOldNodes = plan.Moves.Sum(move => move.Added.Count(old.Contains));
            if (!ChangeSamples.HasFailureDomains(map.Nodes) && !ChangeSamples.HasFailureDomains(after.Nodes))
                movedToOldNodes.ShouldBe(0, context);
            ChangeSamples.ShouldSpreadReplicas(after, context);
            ChangeSamples.ShouldBeNearShares(after, plan, 2, context);
            after.Nodes.Select(node => node.Id).ShouldBe(old.Concat(Enumerable.Range(map.NextNodeId(), joining.Length).Select(id => (ushort)id)), context);
        }
    }

    /// <summary>
    /// A node that joins N equal nodes takes 1/(N+1) of the replicas. Prints the percentages that
    /// <c>docs/internals/topology-changes.md</c> quotes.
    /// </summary>
    [Theory]
    [InlineData(3, 256)]
    [InlineData(3, 1024)]
    [InlineData(5, 256)]
    [InlineData(5, 1024)]
    [InlineData(50, 256)]
    [InlineData(50, 1024)]
    public void A_node_that_joins_equally_weighted_nodes_receives_its_share_and_nothing_else_moves(int nodes, int partitions)
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(nodes), partitions, 3, SampleCluster.Keyspaces, out _);
        PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Join([SampleCluster.Node(99)]));
        ClusterMap after = ChangeSamples.Run(plan, $"{nodes} nodes, {partitions} partitions");
        int replicas = partitions * 3;
        int[] held = [.. after.Nodes.Select(node => ChangeSamples.ReplicasOn(after, node.Id))];
        output.WriteLine($"| {nodes} → {nodes + 1} | {partitions} | {plan.ReplicasMoved} of {replicas} | {plan.ShareMoved:P2} | {1.0 / (nodes + 1):P2} | "
            + $"{plan.Moves.Sum(move => move.Added.Count(id => id < nodes))} | {held.Min()} to {held.Max()} |");
        plan.ReplicasMoved.ShouldBeInRange(replicas / (nodes + 1), (replicas + nodes) / (nodes + 1));
        plan.Moves.ShouldAllBe(move => move.Added.Count == 1 && move.Added[0] == nodes && move.Dropped.Count == 1);
        (held.Max() - held.Min()).ShouldBeLessThanOrEqualTo(2);
        plan.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void A_leave_moves_what_the_leaving_nodes_held()
    {
        for (ulong seed = 0; seed < Seeds; seed++)
        {
            var random = new SeededRandom(seed);
            ClusterMap map = ChangeSamples.Cluster(random, out string context);
            ushort[] leaving = [.. map.Nodes.Where(_ => random.Chance(0.2)).Select(node => node.Id).Take(3).Take(map.Nodes.Count - 1)];
            if (leaving.Length == 0)
                continue;
            PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Leave(leaving));
            ClusterMap after = ChangeSamples.Run(plan, context);
            after.Removed.ShouldBe(leaving.Select(id => new RemovedNode(id, map.NodeOf(id)!.Birth)), context);
            if (!ChangeSamples.HasFailureDomains(map.Nodes))
                plan.Moves.ShouldAllBe(move => move.Added.Count <= move.Dropped.Count && move.Dropped.All(id => leaving.Contains(id)), context);
            ChangeSamples.ShouldSpreadReplicas(after, context);
            if (!ChangeSamples.HasFailureDomains(map.Nodes) && map.Nodes.All(node => node.Weight == 1))
                ChangeSamples.ShouldBeNearShares(after, plan, 2, context);
        }
    }

    [Fact]
    public void A_replacement_moves_exactly_the_replicas_of_the_replaced_node()
    {
        for (ulong seed = 0; seed < Seeds; seed++)
        {
            var random = new SeededRandom(seed);
            ClusterMap map = ChangeSamples.Cluster(random, out string context);
            NodeInfo old = map.Nodes[random.Below(map.Nodes.Count)];
            PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Replace(old.Id, old with { Birth = 7 }));
            ClusterMap after = ChangeSamples.Run(plan, context);
            ushort fresh = (ushort)map.NextNodeId();
            plan.Moves.Count.ShouldBe(ChangeSamples.ReplicasOn(map, old.Id), context);
            plan.Moves.ShouldAllBe(move => move.Added.Single() == fresh && move.Dropped.Single() == old.Id, context);
            after.IsRemoved(old.Id).ShouldBeTrue();
            after.NodeOf(fresh)!.PeerAddress.ShouldBe(old.PeerAddress, "a replacement may take over the address");
        }
    }

    [Fact]
    public void Changing_a_weight_or_the_replication_factor_gives_a_valid_balanced_placement()
    {
        for (ulong seed = 0; seed < Seeds; seed++)
        {
            var random = new SeededRandom(seed);
            ClusterMap map = ChangeSamples.Cluster(random, out string context);
            ChangeRequest request = random.Chance(0.5)
                ? new ChangeRequest.ReplicationFactor(1 + random.Below(5))
                : new ChangeRequest.Weight(map.Nodes[random.Below(map.Nodes.Count)].Id, 1 + random.Below(4));
            PlacementPlan plan = ChangePlanner.Plan(map, request);
            ClusterMap after = ChangeSamples.Run(plan, context);
            int replicaCount = Math.Min(after.ReplicationFactor, after.Nodes.Count);
            for (int partition = 0; partition < after.PartitionCount; partition++)
                after.ReplicasOf(partition).Length.ShouldBe(replicaCount, context);
            ChangeSamples.ShouldSpreadReplicas(after, context);
            if (!ChangeSamples.HasFailureDomains(map.Nodes))
                ChangeSamples.ShouldBeNearShares(after, plan, 2, context);
        }
    }

    [Fact]
    public void A_weight_that_doubles_moves_little_more_than_the_difference()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(5), 256, 3, [], out _);
        PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Weight(2, 2));
        ClusterMap after = ChangeSamples.Run(plan, "one of five twice as big");
        int gained = ChangeSamples.ReplicasOn(after, 2) - ChangeSamples.ReplicasOn(map, 2);
        gained.ShouldBeInRange(101, 103, "768 × 2/6 instead of 768 / 5");
        plan.ReplicasMoved.ShouldBeLessThanOrEqualTo(gained + 2);
    }

    [Fact]
    public void Lowering_the_replication_factor_copies_only_a_few_replicas_for_balance()
    {
        for (ulong seed = 0; seed < Seeds; seed++)
        {
            var random = new SeededRandom(seed);
            int nodes = 4 + random.Below(30), partitions = 64 << random.Below(3), replicaCount = 1 + random.Below(2);
            string context = $"seed {seed}: {nodes} nodes, {partitions} partitions, from 3 to {replicaCount} copies";
            ClusterMap map = Planner.Create(SampleCluster.Nodes(nodes), partitions, 3, [], out _);
            PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.ReplicationFactor(replicaCount));
            plan.ReplicasMoved.ShouldBeLessThanOrEqualTo(nodes / 4, context);
            ChangeSamples.ShouldBeNearShares(ChangeSamples.Run(plan, context), plan, 2, context);
        }
    }

    [Fact]
    public void First_replicas_stay_evenly_distributed_as_the_cluster_grows()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(3), 256, 3, [], out _);
        for (int number = 0; number < 9; number++)
        {
            map = ChangeSamples.Run(ChangePlanner.Plan(map, new ChangeRequest.Join([SampleCluster.Node(50 + number)])), "growing");
            foreach (NodeInfo node in map.Nodes)
            {
                int firstReplicas = Enumerable.Range(0, 256).Count(partition => map.ReplicasOf(partition)[0] == node.Id);
                firstReplicas.ShouldBeInRange(256 / map.Nodes.Count - 8, 256 / map.Nodes.Count + 8, $"node {node.Id} of {map.Nodes.Count}");
            }
        }
    }

    [Fact]
    public void After_a_join_each_node_is_within_two_of_its_share_of_first_replicas()
    {
        for (ulong seed = 0; seed < Seeds; seed++)
        {
            var random = new SeededRandom(seed);
            int nodes = 3 + random.Below(20), partitions = 64 << random.Below(3);
            string context = $"seed {seed}: {nodes} nodes, {partitions} partitions";
            ClusterMap map = Planner.Create(SampleCluster.Nodes(nodes), partitions, 3, [], out _);
            map = ChangeSamples.Run(ChangePlanner.Plan(map, new ChangeRequest.Join([SampleCluster.Node(99)])), context);
            foreach (NodeInfo node in map.Nodes)
            {
                double firstReplicas = Enumerable.Range(0, partitions).Count(at => map.ReplicasOf(at)[0] == node.Id);
                firstReplicas.ShouldBe(partitions / (nodes + 1.0), tolerance: 2, $"{context}: node {node.Id}");
            }
        }
    }

    [Fact]
    public void A_decoded_copy_of_a_map_gives_the_same_plan()
    {
        ClusterMap map = ChangeSamples.Cluster(new SeededRandom(5), out _);
        ClusterMap.TryDecode(map.Bytes(), out ClusterMap? read).ShouldBeTrue();
        var request = new ChangeRequest.Leave([map.Nodes[1].Id]);
        ChangePlanner.Plan(read!, request).FirstMap!.Bytes().ShouldBe(ChangePlanner.Plan(map, request).FirstMap!.Bytes());
    }

    [Fact]
    public void Changing_database_settings_moves_no_replicas()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(3), 8, 3, SampleCluster.Keyspaces, out _);
        KeyspaceSettings changed = SampleCluster.Keyspaces[1] with { Read = ConsistencyLevel.All };
        PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Keyspaces([changed]));
        plan.Moves.ShouldBeEmpty();
        plan.FirstMap!.IsChanging.ShouldBeFalse();
        plan.FirstMap.KeyspaceOf(1).ShouldBe(changed);
        plan.FirstMap.EpochOf(0).ShouldBe(1UL, "no partition changed");
    }

    [Fact]
    public void Invalid_requests_are_refused_with_a_reason()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(3), 8, 3, SampleCluster.Keyspaces, out _);
        Refusal(map, new ChangeRequest.Leave([0, 1, 2])).ShouldContain("must remain");
        Refusal(map, new ChangeRequest.Leave([7])).ShouldContain("not a member");
        Refusal(map, new ChangeRequest.Join([])).ShouldContain("No node");
        Refusal(map, new ChangeRequest.Join([SampleCluster.Node(1)])).ShouldContain("address of node 1");
        Refusal(map, new ChangeRequest.Join([SampleCluster.Node(9) with { Birth = 1_001 }])).ShouldContain("data directory");
        Refusal(map, new ChangeRequest.Weight(1, 0)).ShouldContain("weight");
        Refusal(map,
            new ChangeRequest.Keyspaces([SampleCluster.Keyspaces[0] with { Id = 9 }])).ShouldContain("does not exist");
        ClusterMap changing = ChangePlanner.Plan(map, new ChangeRequest.Join([SampleCluster.Node(9)])).FirstMap!;
        Refusal(changing, new ChangeRequest.Leave([0])).ShouldContain("in progress");

        ClusterMap without = ChangeSamples.Run(ChangePlanner.Plan(map, new ChangeRequest.Leave([2])), "two are left");
        Refusal(without, new ChangeRequest.Join([SampleCluster.Node(2)])).ShouldContain("former member");
        without.NextNodeId().ShouldBe(3, "node IDs are never reused");
    }

    [Fact]
    public void Joining_an_occupied_rack_is_planned_with_a_warning_that_suggests_a_fix()
    {
        ClusterMap map = Planner.Create([.. Enumerable.Range(0, 3).Select(id => SampleCluster.Node(id, 1, "dc1", $"rack{id + 1}"))], 256, 3, [], out _);

        PlacementPlan crowded = ChangePlanner.Plan(
            map, new ChangeRequest.Join([SampleCluster.Node(8, 1, "dc1", "rack1"), SampleCluster.Node(9, 1, "dc1", "rack1")]));
        crowded.Warnings.ShouldContain(warning => warning.StartsWith("Nodes 0, 3, 4 share rack dc1/rack1",
            StringComparison.Ordinal) && warning.Contains("its own --rack"));

        PlacementPlan spread = ChangePlanner.Plan(
            map, new ChangeRequest.Join([SampleCluster.Node(8, 1, "dc1", "rack4"), SampleCluster.Node(9, 1, "dc1", "rack5")]));
        spread.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void A_leave_that_drops_below_the_replication_factor_is_planned_with_a_warning()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(3), 8, 3, [], out _);
        PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Leave([2]));
        plan.Warnings.ShouldHaveSingleItem().ShouldContain("Replication factor 3 needs 3 nodes");
        plan.ReplicasMoved.ShouldBe(0, "the two others hold everything already");
    }

    private static string Refusal(ClusterMap map, ChangeRequest request)
    {
        PlacementPlan plan = ChangePlanner.Plan(map, request);
        plan.FirstMap.ShouldBeNull();
        return plan.Refusal.ShouldNotBeNull();
    }
}
