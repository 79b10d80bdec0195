using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Cluster.Control;

/// <summary>Tests that the cluster map is updated automatically when a member restarts at another address.</summary>
public class MovedNodeTests
{
    private readonly LoopCluster _cluster = new(nodes: 3, partitions: 4, shards: 1);

    [Fact]
    public void A_moved_node_dials_the_others_and_the_map_gets_its_new_address()
    {
        _cluster.Kill(2);
        _cluster.StartAt(2, "10.9.8.7:7000");
        TargetsOf(2).ShouldBe([(0, "127.0.0.1:7001"), (1, "127.0.0.1:7002")], ignoreOrder: true);
        _cluster.RestartLinks(2);
        _cluster.Elapse(3_000);

        ShouldAllHave(2, "10.9.8.7:7000");
        TargetsOf(0).ShouldContain((2, "10.9.8.7:7000"));
        TargetsOf(2).ShouldBeEmpty("from now on the others dial it");
        MapOf(0).Epoch.ShouldBe(2UL, "one change is enough");
    }

    [Fact]
    public void A_node_moves_while_a_voter_is_down()
    {
        _cluster.Kill(0);
        _cluster.Kill(1);
        _cluster.StartAt(1, "10.9.8.7:7000");
        _cluster.Elapse(30_000);
        MapOf(1).Epoch.ShouldBe(1UL, "no other voter is reachable");
        _cluster.Link(1, 2);
        _cluster.Link(2, 1);
        _cluster.Elapse(10_000);
        MapOf(1).NodeOf(1)!.PeerAddress.ShouldBe("10.9.8.7:7000");
        MapOf(2).NodeOf(1)!.PeerAddress.ShouldBe("10.9.8.7:7000");

        _cluster.RestartLinks(0);
        _cluster.Elapse(5_000);
        ShouldAllHave(1, "10.9.8.7:7000");
    }

    [Fact]
    public void Two_nodes_can_swap_addresses()
    {
        string first = _cluster.AddressOf(1), second = _cluster.AddressOf(2);
        _cluster.Kill(1);
        _cluster.Kill(2);
        _cluster.StartAt(1, second);
        _cluster.StartAt(2, first);
        TargetsOf(1).ShouldBe([(0, "127.0.0.1:7001")]);
        TargetsOf(2).ShouldBe([(0, "127.0.0.1:7001")]);
        foreach (int moved in new[] { 1, 2 })
        {
            _cluster.Link(moved, 0);
            _cluster.Link(0, moved);
        }
        _cluster.Elapse(10_000);
        ShouldAllHave(1, second);
        ShouldAllHave(2, first);
    }

    [Fact]
    public void A_node_moves_in_the_middle_of_a_change()
    {
        _cluster.Kill(2);
        _cluster[0].ControlTurn((control, outbox) => control.Submit(
            new ClusterRequest(1, new OperatorRequest.Change(new ChangeRequest.Leave([1]))), _cluster.Now, outbox));
        _cluster.Elapse(3_000);
        MapOf(0).IsChanging.ShouldBeTrue();
        _cluster.StartAt(2, "10.9.8.7:7000");
        _cluster.RestartLinks(2);
        _cluster.Elapse(30_000);
        MapOf(0).NodeOf(2)!.PeerAddress.ShouldBe("10.9.8.7:7000");
        (MapOf(0).Nodes.Count, MapOf(0).IsChanging).ShouldBe((2, false));
    }

    [Fact]
    public void A_single_node_cluster_can_change_its_address()
    {
        var alone = new LoopCluster(nodes: 1, partitions: 4, shards: 1);
        alone.StartAt(0, "10.9.8.7:7000");
        alone.Elapse(1_000);
        alone[0].Node.View.Map!.Nodes[0].PeerAddress.ShouldBe("10.9.8.7:7000");
        alone[0].Call("SET", "a", "1").ShouldBe("+OK");
    }

    /// <summary>
    /// The node's disk is replaced, and later the old disk is put back. The old log is intact, but lacks the writes
    /// that were acknowledged in between. The birth (the ID of the data directory) shows which disk is in use.
    /// </summary>
    [Fact]
    public void A_node_that_returns_to_its_old_disk_treats_its_log_as_rolled_back()
    {
        ClusterMap old = MapOf(2);
        _cluster.Kill(2);
        _cluster.RestartEmpty(2, losesIdentity: true);
        _cluster.Elapse(10_000);
        MapOf(0).NodeOf(2)!.Birth.ShouldBe(999UL);
        _cluster[2].Node.View.LogRolledBack.ShouldBeFalse("a wiped node already knows that it must catch up");
        _cluster.Kill(2);
        _cluster.StartAt(2, _cluster.AddressOf(2), old);
        _cluster.RestartLinks(2);
        _cluster.Elapse(10_000);
        _cluster[2].Node.View.LogRolledBack.ShouldBeTrue();
        MapOf(0).NodeOf(2)!.Birth.ShouldBe(102UL);
    }

    private ClusterMap MapOf(int node) => _cluster[node].Node.View.Map!;

    private (int?, string)[] TargetsOf(int node) => [.. _cluster[node].Node.Control.Targets.Select(static target => ((int?)target.Node, target.Address))];

    private void ShouldAllHave(ushort node, string address)
    {
        for (int at = 0; at < 3; at++)
            MapOf(at).NodeOf(node)!.PeerAddress.ShouldBe(address, $"on node {at}");
    }
}
