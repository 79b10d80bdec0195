using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;
using Torc.Node;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Node;

public sealed class NodeIdentityTests
{
    private static readonly NodeInfo[] Nodes =
        [.. Enumerable.Range(0, 3).Select(static id => SampleCluster.Node(id, weight: 100, "dc"))];

    [Fact]
    public void A_node_has_an_only_replica_with_a_replication_factor_of_one()
    {
        HasOnlyReplica(null).ShouldBeFalse();
        HasOnlyReplica(MapWith(replicas: 1)).ShouldBeTrue();
        HasOnlyReplica(MapWith(replicas: 2)).ShouldBeFalse();
    }

    [Theory]
    [InlineData(1, 2, true)]
    [InlineData(2, 1, true)]
    [InlineData(3, 2, false)]
    public void Both_sides_of_a_pending_move_count(int from, int to, bool expected)
    {
        ClusterMap map = ChangePlanner.Plan(MapWith(from), new ChangeRequest.ReplicationFactor(to)).FirstMap!;
        HasOnlyReplica(ChangeSteps.Begin(map, [.. Enumerable.Range(0, map.PartitionCount)])).ShouldBe(expected);
    }

    [Fact]
    public void A_replica_on_a_node_that_is_permanently_lost_does_not_count()
    {
        HasOnlyReplica(ChangePlanner.Plan(MapWith(2), new ChangeRequest.Remove([1])).FirstMap!).ShouldBeTrue();
    }

    private static ClusterMap MapWith(int replicas) =>
        Planner.Create(Nodes, 16, replicas, SampleCluster.Keyspaces, out _);

    private static bool HasOnlyReplica(ClusterMap? map) => new NodeIdentity(Nodes[0], 1, map, 1).HasOnlyReplica;
}
