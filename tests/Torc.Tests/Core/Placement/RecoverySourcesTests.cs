using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

/// <summary>Tests from which surviving replicas the partitions of a dead node are copied.</summary>
public sealed class RecoverySourcesTests
{
    [Fact]
    public void The_first_moves_already_use_all_four_neighbors_evenly()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(16), 1024, 3, [], out _);

        FirstSources(map, dead: 8, moves: 24).CountBy(node => (int)node).OrderBy(source => source.Key)
            .Select(source => (source.Key, source.Value)).ShouldBe([(6, 6), (7, 6), (9, 6), (10, 6)]);
    }

    [Fact]
    public void Data_is_copied_within_the_data_center()
    {
        NodeInfo[] nodes = [.. Enumerable.Range(0, 12).Select(id => SampleCluster.Node(id, 1, $"dc{id % 2}"))];
        ClusterMap map = Planner.Create(nodes, 64, 6, [], out _);

        FirstSources(map, dead: 5, moves: 64).Select(node => map.NodeOf(node)!.DataCenter).Distinct().ShouldBe(["dc1"]);
    }

    private static IEnumerable<ushort> FirstSources(ClusterMap map, ushort dead, int moves)
    {
        PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Remove([dead]));
        List<int> order = RecoverySources.Interleave(plan.FirstMap!, plan.Moves.Select(move => move.Partition));
        ClusterMap begun = ChangeSteps.Begin(plan.FirstMap!, [.. order.Take(moves)]);
        return plan.Moves.Where(move => begun.IsMoving(move.Partition))
            .Select(move => RecoverySources.FirstSource(begun, move.Partition, move.Added[0])!.Value);
    }
}
