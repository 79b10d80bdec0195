using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

/// <summary>
/// Tests that each node shares partitions with only a few other nodes, its peers, so that its messages can be batched.
/// A partition's first replica coordinates the requests of Redis Cluster clients.
/// </summary>
public sealed class FewPeersTests
{
    [Fact]
    public void Five_nodes_form_a_ring_with_the_first_replica_in_the_middle()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(5), 16, 3, [], out _);

        Sets(map).Select(set => $"{set[0]}:{string.Concat(set[1..].Order())}").Distinct()
            .ShouldBe(["1:02", "2:13", "3:24", "4:03", "0:14"]);
    }

    [Fact]
    public void Equal_nodes_share_partitions_only_with_their_neighbors()
    {
        for (ulong seed = 0; seed < 100; seed++)
        {
            var random = new SeededRandom(seed);
            int factor = 2 + random.Below(4), racks = random.Chance(0.5) ? 1 : factor + random.Below(3);
            int count = racks * (1 + random.Below(100 / racks));
            NodeInfo[] nodes = [.. Enumerable.Range(0, count).Select(id =>
                SampleCluster.Node(id, rack: $"r{id * racks / count}"))];
            ClusterMap map = Planner.Create(nodes, 1024 << random.Below(2), factor, [], out _);

            // In an exact ring, a node has (replication factor - 1) peers on each side, and rounding can add one more.
            map.Nodes.Max(node => CountPeers(map, node.Id))
                .ShouldBeLessThanOrEqualTo(2 * factor, $"seed {seed}: {count} nodes, {racks} racks, {factor} copies");
        }
    }

    [Fact]
    public void The_number_of_replica_sets_depends_on_the_nodes_and_not_on_the_partitions()
    {
        for (ulong seed = 0; seed < 200; seed++)
        {
            ClusterMap map = ChangeSamples.Cluster(new SeededRandom(seed), out string context);
            int domains = map.DataCenterCount + map.Nodes.DistinctBy(node => (node.DataCenter, node.Rack)).Count();

            int sets = Sets(map).DistinctBy(set => string.Join(' ', set.Order())).Count();
            sets.ShouldBeLessThanOrEqualTo(
                map.Nodes.Count + domains + map.ReplicasPerPartition, $"seed {seed}: {context}");
        }
    }

    [Fact]
    public void Cluster_clients_make_a_node_talk_to_about_two_peers()
    {
        for (ulong seed = 0; seed < 40; seed++)
        {
            var random = new SeededRandom(seed);
            ClusterMap map = Planner.Create(SampleCluster.Nodes(5 + random.Below(60)), 1024, 3, [], out _);

            EffectivePeers(map).ShouldBeLessThan(2.5, $"seed {seed}: {map.Nodes.Count} nodes");
        }
    }

    [Fact]
    public void A_cluster_that_grows_keeps_few_peers_and_can_lose_any_node_evenly()
    {
        for (ulong seed = 0; seed < 6; seed++)
        {
            var random = new SeededRandom(seed);
            NodeInfo[] first = SampleCluster.Nodes(3 + random.Below(5));
            ClusterMap map = Planner.Create(first, 64 << random.Below(3), 3, [], out _);
            while (map.Nodes.Count < 16)
            {
                string context = $"seed {seed}: {map.Nodes.Count + 1} nodes, {map.PartitionCount} partitions";
                var join = new ChangeRequest.Join([ChangeSamples.Newcomer(random, map, map.Nodes.Count)]);
                map = ChangeSamples.Run(ChangePlanner.Plan(map, join), context);
                EffectivePeers(map).ShouldBeLessThan(5, context);

                var leave = new ChangeRequest.Leave([map.Nodes[random.Below(map.Nodes.Count)].Id]);
                PlacementPlan plan = ChangePlanner.Plan(map, leave);
                ChangeSamples.ShouldBeNearShares(ChangeSamples.Run(plan, context), plan, 2, context);
            }
        }
    }

    [Fact]
    public void Nodes_that_join_a_fully_replicated_cluster_together_form_a_ring_without_extra_moves()
    {
        for (ulong seed = 0; seed < 40; seed++)
        {
            var random = new SeededRandom(seed);
            int members = 1 + random.Below(3), joining = 4 + random.Below(20);
            string context = $"seed {seed}: {members} members, {joining} joining";
            ClusterMap map = Planner.Create(SampleCluster.Nodes(members), 1024, 3, [], out _);
            NodeInfo[] newcomers = [.. Enumerable.Range(members, joining).Select(id => SampleCluster.Node(id))];

            PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Join(newcomers));

            map = ChangeSamples.Run(plan, context);
            plan.ReplicasMoved.ShouldBe(Sets(map).Sum(set => set.Count(node => node >= members)), context);
            ChangeSamples.ShouldBeNearShares(map, plan, 1, context);
            map.Nodes.Max(node => CountPeers(map, node.Id)).ShouldBeLessThanOrEqualTo(6, context);
            EffectivePeers(map).ShouldBeLessThan(2.5, context);
        }
    }

    /// <summary>The price of few peers: the load of a dead node is split between two nodes, and not among all.</summary>
    [Fact]
    public void A_node_takes_over_at_most_half_of_the_requests_of_a_dead_neighbor()
    {
        for (int count = 5; count <= 64; count++)
        {
            ClusterMap map = Planner.Create(SampleCluster.Nodes(count), 1024, 3, [], out _);

            foreach (IGrouping<ushort, ushort> successors in Sets(map).GroupBy(set => set[0], set => set[1]))
            {
                successors.CountBy(node => node).Max(successor => successor.Value)
                    .ShouldBeLessThanOrEqualTo((successors.Count() + 1) / 2, $"node {successors.Key} of {count}");
            }
        }
    }

    [Fact]
    public void The_partitions_of_a_dead_node_have_four_sources_and_are_spread_evenly()
    {
        for (int count = 5; count <= 20; count++)
        {
            ClusterMap map = Planner.Create(SampleCluster.Nodes(count), 256, 3, [], out _);
            foreach (NodeInfo dead in map.Nodes)
            {
                string context = $"node {dead.Id} of {count}";
                CountPeers(map, dead.Id).ShouldBeGreaterThanOrEqualTo(4, context);

                PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Remove([dead.Id]));

                plan.ReplicasMoved.ShouldBe(Sets(map).Count(set => set.Contains(dead.Id)), context);
                ChangeSamples.ShouldBeNearShares(ChangeSamples.Run(plan, context), plan, 1, context);
            }
        }
    }

    private static IEnumerable<ushort[]> Sets(ClusterMap map) =>
        Enumerable.Range(0, map.PartitionCount).Select(partition => map.ReplicasOf(partition).ToArray());

    private static int CountPeers(ClusterMap map, ushort node) =>
        Sets(map).Where(set => set.Contains(node)).SelectMany(set => set).Distinct().Count() - 1;

    /// <summary>
    /// Returns the average number of peers per node, weighted by the traffic between each partition's first replica and
    /// its other replicas. Two peers with half of the messages each count as 2, and a peer with few messages adds
    /// little (the inverse Simpson index).
    /// </summary>
    private static double EffectivePeers(ClusterMap map) => Sets(map)
        .SelectMany(set => set[1..].SelectMany(other => new[] { (set[0], other), (other, set[0]) }))
        .GroupBy(link => link.Item1, link => link.Item2)
        .Average(peers => 1 / peers.CountBy(peer => peer).Sum(peer => Math.Pow(1.0 * peer.Value / peers.Count(), 2)));
}
