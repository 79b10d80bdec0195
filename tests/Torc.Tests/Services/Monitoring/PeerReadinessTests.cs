using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;
using Torc.Services.Monitoring;

namespace Torc.Tests.Services.Monitoring;

public class PeerReadinessTests
{
    private static readonly TimeSpan JustNow = TimeSpan.FromSeconds(1);
    private static readonly NodeInfo[] Nodes = [.. Enumerable.Range(0, 3)
        .Select(static id => new NodeInfo((ushort)id, "host:1", "host", 1, 2, "", "", 1, (ulong)id + 100))];
    private static readonly ClusterMap Map = Planner.Create(Nodes, 8, 3, [new KeyspaceSettings(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum)], out _);

    /// <summary>
    /// After three nodes form a cluster, a node learns that its own replicas are in sync before it learns the same
    /// about its peers.
    /// </summary>
    [Theory]
    [InlineData(true, true, "8 of 8 partitions are waiting for other nodes to confirm that their replicas are in sync")]
    [InlineData(true, false, null)]
    [InlineData(false, false, null)]
    public void A_starting_node_waits_a_limited_time_for_a_quorum_to_report_being_in_sync(
        bool firstCatchesUp, bool secondCatchesUp, string? problem)
    {
        ClusterView view = View(firstCatchesUp, secondCatchesUp, isSecondUp: true);
        PeerReadiness.AwaitingSyncReports(view, static _ => true, JustNow).ShouldBe(problem);
        PeerReadiness.AwaitingSyncReports(view, static _ => true, PeerReadiness.ConnectGrace + JustNow).ShouldBeNull();
    }

    [Fact]
    public void A_down_peer_is_not_awaited_like_a_peer_that_is_catching_up()
    {
        PeerReadiness.AwaitingSyncReports(View(false, true, isSecondUp: false), static _ => true, JustNow).ShouldBeNull();
        PeerReadiness.AwaitingSyncReports(View(true, false, isSecondUp: false), static _ => true, JustNow).ShouldNotBeNull();
    }

    [Theory]
    [InlineData(false, true, true)]
    [InlineData(true, true, true)]
    [InlineData(false, false, true)]
    [InlineData(true, false, false)]
    public void A_node_serves_while_a_quorum_is_up_and_in_sync(bool firstCatchesUp, bool isSecondUp, bool serves) =>
        (PeerReadiness.Unservable(View(firstCatchesUp, false, isSecondUp), static _ => true) is null)
            .ShouldBe(serves);

    /// <summary>
    /// If the surviving nodes reported that they are not ready, a load balancer would drop them all, although they can
    /// serve most requests.
    /// </summary>
    [Theory]
    [InlineData(5)]
    [InlineData(8)]
    [InlineData(20)]
    public void Two_dead_nodes_leave_the_others_ready_while_most_partitions_have_a_quorum(int nodes)
    {
        foreach (ClusterView view in ViewsWithTwoDead(nodes))
        {
            PeerReadiness.Unservable(view, static _ => true).ShouldBeNull();
            PeerReadiness.PartlyUnservable(view, static _ => true).ShouldNotBeNull();
        }
    }

    [Fact]
    public void A_node_is_unready_while_its_own_replica_of_a_partition_without_a_quorum_is_out_of_sync()
    {
        ClusterView view = ViewsWithTwoDead(20).Single(static view => view.Map!.IsReplica(0, view.Self));
        PeerReadiness.Unservable(view, static partition => partition != 0).ShouldNotBeNull();
    }

    private static IEnumerable<ClusterView> ViewsWithTwoDead(int nodes)
    {
        ClusterMap map = Torc.Tests.Services.Health.VerdictTests.Map(nodes);
        ushort[] dead = map.ReplicasOf(0)[1..].ToArray();
        PeerState[] peers = [.. map.Nodes.Select(node => new PeerState(node, !dead.Contains(node.Id), [], 0))];
        return map.Nodes.Where(self => !dead.Contains(self.Id))
            .Select(self => new ClusterView(self.Id, map, [.. peers], clockIsTrusted: true, MembershipState.Member));
    }

    private static ClusterView View(bool firstCatchesUp, bool secondCatchesUp, bool isSecondUp) => new(
        0,
        Map,
        [Peer(0, false, true), Peer(1, firstCatchesUp, true), Peer(2, secondCatchesUp, isSecondUp)],
        clockIsTrusted: true,
        MembershipState.Member);

    private static PeerState Peer(int node, bool catchesUp, bool isUp) =>
        new(Map.Nodes[node], isUp, [.. Enumerable.Repeat(catchesUp, Map.PartitionCount)], 10);
}
