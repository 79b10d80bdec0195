using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Placement;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Core.Membership;

public class WhereaboutsTests
{
    private static readonly ClusterMap Map = Planner.Create(
        [.. Enumerable.Range(0, 3).Select(static id => SampleCluster.Node(id))], 8, 3, SampleCluster.Keyspaces, out _);

    [Fact]
    public void A_node_that_is_where_the_map_says_changes_nothing() =>
        AddressCorrection.Correct(Map, SampleCluster.Node(1), Told("x:1", "y:1"), Nobody)
            .ShouldBeNull("the first-nodes setting is irrelevant");

    [Fact]
    public void A_node_that_moved_changes_its_own_place_alone()
    {
        NodeInfo self = SampleCluster.Node(1) with { PeerAddress = "x:1", Host = "x", RespPort = 1, HttpPort = 2, DataCentre = "elsewhere", Weight = 7 };
        ClusterMap next = AddressCorrection.Correct(Map, self, Told("x:1", SampleCluster.Node(0).PeerAddress), Nobody)!;
        next.Epoch.ShouldBe(Map.Epoch + 1);
        next.Level.ShouldBe(Map.Level, "nodes of the previous release must be able to read the map");
        next.NodeOf(1).ShouldBe(SampleCluster.Node(1) with { PeerAddress = "x:1", Host = "x", RespPort = 1, HttpPort = 2 });
        next.NodeOf(0).ShouldBe(Map.NodeOf(0));
        next.NodeOf(2).ShouldBe(Map.NodeOf(2));
        AddressCorrection.Correct(next, self, Told(), Nobody).ShouldBeNull();
    }

    [Fact]
    public void A_port_for_clients_that_changed_is_told_too() =>
        AddressCorrection.Correct(Map, SampleCluster.Node(1) with { RespPort = 9 }, Told(), Nobody)!.NodeOf(1)!.RespPort.ShouldBe(9);

    [Fact]
    public void A_node_that_the_map_has_with_other_data_says_nothing() =>
        AddressCorrection.Correct(Map, SampleCluster.Node(1) with { PeerAddress = "x:1", Birth = 4711 }, Told(), Nobody).ShouldBeNull();

    /// <summary>A clone of the cluster must not connect to the original through the addresses in its map.</summary>
    [Fact]
    public void When_all_have_moved_the_map_forgets_where_the_others_were()
    {
        NodeInfo self = SampleCluster.Node(1) with { PeerAddress = "y:1" };
        AddressCorrection.HaveAllMoved(Map, self, Told("x:1", "y:1", "z:1")).ShouldBeTrue();
        ClusterMap next = AddressCorrection.Correct(Map, self, Told("x:1", "y:1", "z:1"), static of => of == 2 ? "z:1" : null)!;
        next.Nodes.Select(static node => node.PeerAddress).ShouldBe(["", "y:1", ""]);
        NodeInfo other = SampleCluster.Node(2) with { PeerAddress = "z:1" };
        AddressCorrection.Correct(next, other, Told("x:1", "y:1", "z:1"), static of => of == 1 ? "y:1" : null)!
            .Nodes.Select(static node => node.PeerAddress).ShouldBe(["", "y:1", "z:1"]);
    }

    [Fact]
    public void A_node_that_was_told_nobody_else_looks_where_the_others_were() =>
        AddressCorrection.HaveAllMoved(Map, SampleCluster.Node(1) with { PeerAddress = "y:1" }, Told("y:1")).ShouldBeFalse();

    /// <summary>
    /// The nodes move one at a time and keep their original <c>--first-nodes</c> list, so the last node to move finds
    /// none of the listed peers in the map. It must not conclude that it belongs to a clone of the cluster.
    /// </summary>
    [Fact]
    public void A_node_that_was_told_the_first_nodes_as_ever_looks_where_the_others_are()
    {
        string[] founders = [.. Map.Nodes.Select(static node => node.PeerAddress)];
        ClusterMap moved = Map;
        foreach (int id in (int[])[1, 2])
            moved = AddressCorrection.Correct(
                moved, SampleCluster.Node(id) with { PeerAddress = $"new:{id}" },
                Told(founders) with { Founders = founders }, Nobody)!;
        NodeInfo last = SampleCluster.Node(0) with { PeerAddress = "new:0" };
        AddressCorrection.HaveAllMoved(moved, last, Told(founders) with { Founders = founders }).ShouldBeFalse();
    }

    [Fact]
    public void Names_that_are_changed_one_by_one_take_no_others_place()
    {
        string[] founders = [.. Map.Nodes.Select(static node => node.PeerAddress)];
        FormationSettings told = Told("a:1", "b:1", "c:1") with { Founders = founders };
        ClusterMap next = AddressCorrection.Correct(Map, SampleCluster.Node(2) with { PeerAddress = "c:1" }, told, of => founders[of])!;
        next.Nodes.Select(static node => node.PeerAddress).ShouldBe([founders[0], founders[1], "c:1"]);
    }

    private static string? Nobody(ushort node) => null;

    private static FormationSettings Told(params string[] firstNodes) => new(firstNodes, 8, 3, SampleCluster.Keyspaces);
}
