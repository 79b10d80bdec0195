using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Node.Replication.Quorum;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Node.Replication.Quorum;

/// <summary>
/// Tests which of several equally near replicas a node prefers to read from. A higher grade means that the node already
/// exchanges more traffic with that peer.
/// </summary>
public sealed class PeerAffinitiesTests
{
    [Fact]
    public void Both_ring_neighbors_are_preferred_equally_except_in_a_small_cluster()
    {
        var affinities = new PeerAffinities();

        Grades(nodes: 10).ShouldBe([0, 0, 4, 0, 4, 0, 0, 0, 0, 0]);
        Grades(nodes: 5).ShouldBe([0, 0, 0, 0, 0]);

        int[] Grades(int nodes)
        {
            ClusterMap map = Planner.Create(SampleCluster.Nodes(nodes), 256, 3, [], out _);
            return [.. map.Nodes.Select(peer => affinities.GradeOf(map, self: 3, peer.Id))];
        }
    }
}
