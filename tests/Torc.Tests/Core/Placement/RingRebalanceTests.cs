using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

/// <summary>
/// Tests rebalancing a cluster into a ring, in which each node shares partitions only with a few neighbors.
/// </summary>
public sealed class RingRebalanceTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(6)]
    [InlineData(10)]
    [InlineData(30)]
    public void A_grown_cluster_becomes_a_ring_and_keeps_most_replicas_in_place(int nodes)
    {
        ClusterMap grown = Grow(Planner.Create(SampleCluster.Nodes(3), 256, 3, [], out _), nodes);

        PlacementPlan plan = Rebalance(grown);

        ClusterMap ring = ChangeSamples.Run(plan, "rebalance");
        PlacementPlan afterJoin = Rebalance(Grow(ring, nodes + 1));
        output.WriteLine($"{nodes} nodes: {plan.Peers}, {plan.ShareMoved:P0} copied; "
            + $"after one more join: {afterJoin.Peers}, {afterJoin.ShareMoved:P0} copied");
        Shape(ring).ShouldBe(Shape(Planner.Create(ring.Nodes, 256, 3, [], out _)));
        plan.Peers!.After.ShouldBeLessThan(Math.Min(2.5, plan.Peers.Before));
        plan.ShareMoved.ShouldBeLessThan(0.35);
        afterJoin.ShareMoved.ShouldBeLessThan(2.0 / nodes);
        plan.Warnings.ShouldHaveSingleItem().ShouldContain("% more data");
    }

    [Fact]
    public void The_work_of_planning_does_not_grow_with_nodes_times_partitions()
    {
        AllocatedBytes(nodes: 500).ShouldBeLessThan(2 * AllocatedBytes(nodes: 25));

        static long AllocatedBytes(int nodes)
        {
            NodeInfo[] members = [.. Enumerable.Range(0, nodes).Select(id => SampleCluster.Node(id, rack: $"r{id}"))];
            var draft = ClusterMapDraft.SuccessorOf(Planner.Create(members, 4_096, 3, [], out _));
            Array.Fill(draft.Replicas, draft.Replicas[^1], 0, 100);
            ClusterMap uneven = draft.ToMap();
            long before = GC.GetAllocatedBytesForCurrentThread();
            Rebalance(uneven).Moves.ShouldNotBeEmpty();
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Fact]
    public void An_upgraded_cluster_keeps_its_failure_domains_and_weights_and_is_rebalanced_only_once()
    {
        int moved = 0;
        for (ulong seed = 0; seed < 40; seed++)
        {
            ClusterMap sample = ChangeSamples.Cluster(new SeededRandom(seed), out string context);
            context = $"seed {seed}: {context}";
            ReplicationFactor factor = sample.WantedReplicas;
            if (sample.DataCenterCount == 3 && ReplicationFactor.TryParse("dc0:3,dc1:2", out var byCenter, out _))
                factor = byCenter;
            ClusterMap old = Planner.Create(sample.Nodes, 64, factor, [], out _, ClusterLevel.RingPlacement - 1);
            ClusterMap fresh = Planner.Create(sample.Nodes, 64, factor, [], out _);

            PlacementPlan plan = Rebalance(ChangeSteps.RaiseLevel(old, ClusterLevel.Rebalancing));

            ClusterMap ring = ChangeSamples.Run(plan, context);
            Rebalance(ring).Moves.ShouldBeEmpty(context);
            Rebalance(fresh).Moves.ShouldBeEmpty(context);
            if (plan.Moves.Count == 0)
                continue;
            moved++;
            Shape(ring).ShouldBe(Shape(fresh), context);
            if (!factor.IsByDataCenter)
                ChangeSamples.ShouldSpreadReplicas(ring, context);
        }
        moved.ShouldBeGreaterThan(15);
    }

    [Fact]
    public void A_ring_with_two_replicas_in_one_rack_is_corrected()
    {
        NodeInfo[] nodes = [.. Enumerable.Range(0, 12).Select(id => SampleCluster.Node(id, rack: $"r{id % 4}"))];
        var replace = new ChangeRequest.Replace(0, SampleCluster.Node(12, rack: "r1"));
        ClusterMap map = ChangeSamples.Run(ChangePlanner.Plan(Planner.Create(nodes, 64, 3, [], out _), replace), "");

        ChangeSamples.ShouldSpreadReplicas(ChangeSamples.Run(Rebalance(map), "rebalance"), "rebalance");
    }

    [Fact]
    public void A_rebalance_is_refused_until_all_nodes_are_upgraded() =>
        Rebalance(Planner.Create(SampleCluster.Nodes(6), 64, 3, [], out _, level: 7)).Refusal!
            .ShouldStartWith("Rebalancing requires cluster level 9, but the cluster is at level 7.");

    [Fact]
    public void No_assignment_of_the_same_sets_copies_fewer_replicas()
    {
        for (ulong seed = 0; seed < 200; seed++)
        {
            var random = new SeededRandom(seed);
            int nodes = 3 + random.Below(6), factor = 1 + random.Below(3);
            int[][] current = RandomSets(), sets = RandomSets();

            int[][] assigned = SetAssignment.Solve(current, sets);

            assigned.Select(set => string.Concat(set)).Order().ShouldBe(sets.Select(set => string.Concat(set)).Order());
            assigned.Zip(current, (newSet, oldSet) => newSet.Except(oldSet).Count()).Sum()
                .ShouldBe(FewestCopies(current, sets), $"seed {seed}");

            int[][] RandomSets() => [.. Enumerable.Range(0, 6).Select(_ =>
                Enumerable.Range(0, nodes).OrderBy(_ => random.Next()).Take(factor).ToArray())];
        }
    }

    private static PlacementPlan Rebalance(ClusterMap map) => ChangePlanner.Plan(map, new ChangeRequest.Rebalance());

    private static ClusterMap Grow(ClusterMap map, int nodes)
    {
        for (int id = map.Nodes.Count; id < nodes; id++)
            map = ChangeSamples.Run(ChangePlanner.Plan(map, new ChangeRequest.Join([SampleCluster.Node(id)])), "join");
        return map;
    }

    private static int FewestCopies(int[][] current, int[][] sets) => sets.Length == 0 ? 0 : sets.Min(set =>
        set.Except(current[0]).Count() + FewestCopies(current[1..], Array.FindAll(sets, other => other != set)));

    /// <summary>
    /// Describes a placement without node IDs: each node's rack and weight, and its numbers of replicas, first replicas
    /// and peers.
    /// </summary>
    private static string[] Shape(ClusterMap map)
    {
        ushort[][] sets = [.. Enumerable.Range(0, map.PartitionCount).Select(index => map.ReplicasOf(index).ToArray())];
        return [.. map.Nodes.Select(node => $"{node.DataCenter} {node.Rack} {node.Weight} "
            + $"{map.CountReplicasOn(node.Id)} {sets.Count(set => set[0] == node.Id)} "
            + $"{sets.Where(set => set.Contains(node.Id)).SelectMany(set => set).Distinct().Count()}").Order()];
    }
}
