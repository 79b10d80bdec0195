using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Tests the simulator's checker for invariant 9: each epoch has one cluster map, and no node returns to an earlier
/// map.
/// </summary>
public class MapCheckerTests
{
    private static readonly ClusterMap First = FormedWith(1, 2, 3);

    private readonly MapChecker _checker = new();

    [Fact]
    public void Nodes_may_adopt_the_same_maps_at_different_times()
    {
        foreach (int node in new[] { 0, 1, 2 })
            _checker.Persisted(node, 1, First);
        _checker.Persisted(1, 1, With(ConsistencyLevel.One));
        _checker.Persisted(0, 1, With(ConsistencyLevel.One));
        _checker.Violations.ShouldBeEmpty();
    }

    [Fact]
    public void Two_different_maps_with_the_same_epoch_are_reported()
    {
        _checker.Persisted(0, 1, With(ConsistencyLevel.One));
        _checker.Persisted(1, 1, With(ConsistencyLevel.All));
        _checker.Violations.Select(violation => violation.Invariant).ShouldBe([9]);
    }

    [Fact]
    public void A_node_that_reverts_to_an_older_map_is_reported_unless_its_disk_was_wiped()
    {
        _checker.Persisted(0, 1, With(ConsistencyLevel.One));
        _checker.Persisted(0, 2, First);
        _checker.Violations.ShouldBeEmpty();
        _checker.Persisted(1, 1, With(ConsistencyLevel.One));
        _checker.Persisted(1, 1, First);
        _checker.Violations.Select(violation => violation.Invariant).ShouldBe([9]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_second_first_map_is_reported_unless_all_disks_with_the_earlier_one_were_wiped(bool hasSpread)
    {
        _checker.Persisted(0, 1, First);
        if (hasSpread)
            _checker.Persisted(1, 2, First);

        _checker.Persisted(0, 4, FormedWith(4, 2, 3));

        _checker.Violations.Count.ShouldBe(hasSpread ? 1 : 0);
    }

    private static ClusterMap FormedWith(params ulong[] births) => Planner.Create(
        [.. births.Select(static (birth, id) =>
            new NodeInfo((ushort)id, $"10.0.0.{id}:7379", $"10.0.0.{id}", 6379, 8379, "", "", 1, birth))],
        4, 3, [new KeyspaceSettings(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum)], out _);

    private static ClusterMap With(ConsistencyLevel level) =>
        ChangePlanner.Plan(First, new ChangeRequest.Keyspaces([new KeyspaceSettings(0, level, ConsistencyLevel.Quorum)])).FirstMap!;
}
