using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Placement;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Core.Membership;

public class AddressCorrectionTests
{
    private static readonly ClusterMap Map = Planner.Create(
        [.. Enumerable.Range(0, 3).Select(static id => SampleCluster.Node(id))], 8, 3, SampleCluster.Keyspaces, out _);

    [Fact]
    public void A_node_at_its_listed_address_changes_nothing() =>
        AddressCorrection.Correct(Map, SampleCluster.Node(1), FirstNodes("x:1", "y:1"), NoLinks)
            .ShouldBeNull("the first-nodes setting is irrelevant");

    [Fact]
    public void A_node_that_moved_updates_only_its_own_address()
    {
        NodeInfo self = SampleCluster.Node(1) with { PeerAddress = "x:1", Host = "x", RespPort = 1, HttpPort = 2, DataCenter = "elsewhere", Weight = 7 };
        ClusterMap next = AddressCorrection.Correct(Map, self, FirstNodes("x:1", SampleCluster.Node(0).PeerAddress), NoLinks)!;
        next.Epoch.ShouldBe(Map.Epoch + 1);
        next.Level.ShouldBe(Map.Level, "nodes of the previous release must be able to read the map");
        next.NodeOf(1).ShouldBe(SampleCluster.Node(1) with { PeerAddress = "x:1", Host = "x", RespPort = 1, HttpPort = 2 });
        next.NodeOf(0).ShouldBe(Map.NodeOf(0));
        next.NodeOf(2).ShouldBe(Map.NodeOf(2));
        AddressCorrection.Correct(next, self, FirstNodes(), NoLinks).ShouldBeNull();
    }

    [Fact]
    public void A_changed_client_port_is_updated_too() =>
        AddressCorrection.Correct(Map, SampleCluster.Node(1) with { RespPort = 9 }, FirstNodes(), NoLinks)!.NodeOf(1)!.RespPort.ShouldBe(9);

    [Fact]
    public void A_node_that_the_map_lists_with_another_data_directory_changes_nothing() =>
        AddressCorrection.Correct(Map, SampleCluster.Node(1) with { PeerAddress = "x:1", Birth = 4711 }, FirstNodes(), NoLinks).ShouldBeNull();

    /// <summary>A clone of the cluster must not connect to the original through the addresses in its map.</summary>
    [Fact]
    public void When_all_nodes_have_moved_the_old_addresses_are_cleared()
    {
        NodeInfo self = SampleCluster.Node(1) with { PeerAddress = "y:1" };
        AddressCorrection.HaveAllMoved(Map, self, FirstNodes("x:1", "y:1", "z:1")).ShouldBeTrue();
        ClusterMap next = AddressCorrection.Correct(Map, self, FirstNodes("x:1", "y:1", "z:1"), static peer => peer == 2 ? "z:1" : null)!;
        next.Nodes.Select(static node => node.PeerAddress).ShouldBe(["", "y:1", ""]);
        NodeInfo other = SampleCluster.Node(2) with { PeerAddress = "z:1" };
        AddressCorrection.Correct(next, other, FirstNodes("x:1", "y:1", "z:1"), static peer => peer == 1 ? "y:1" : null)!
            .Nodes.Select(static node => node.PeerAddress).ShouldBe(["", "y:1", "z:1"]);
    }

    [Fact]
    public void A_moved_node_with_no_other_configured_peers_uses_the_addresses_in_the_map() =>
        AddressCorrection.HaveAllMoved(Map, SampleCluster.Node(1) with { PeerAddress = "y:1" }, FirstNodes("y:1")).ShouldBeFalse();

    /// <summary>
    /// The nodes move one at a time and keep their original <c>--first-nodes</c> list, so the last node to move finds
    /// none of the listed peers in the map. It must not conclude that it belongs to a clone of the cluster.
    /// </summary>
    [Fact]
    public void A_moved_node_with_the_original_first_nodes_list_uses_the_addresses_in_the_map()
    {
        string[] originalAddresses = [.. Map.Nodes.Select(static node => node.PeerAddress)];
        ClusterMap moved = Map;
        foreach (int id in (int[])[1, 2])
            moved = AddressCorrection.Correct(
                moved, SampleCluster.Node(id) with { PeerAddress = $"new:{id}" },
                FirstNodes(originalAddresses) with { OriginalFirstNodes = originalAddresses }, NoLinks)!;
        NodeInfo last = SampleCluster.Node(0) with { PeerAddress = "new:0" };
        AddressCorrection.HaveAllMoved(moved, last, FirstNodes(originalAddresses) with { OriginalFirstNodes = originalAddresses }).ShouldBeFalse();
    }

    [Fact]
    public void Changing_addresses_one_at_a_time_keeps_those_of_the_other_nodes()
    {
        string[] originalAddresses = [.. Map.Nodes.Select(static node => node.PeerAddress)];
        FormationSettings settings = FirstNodes("a:1", "b:1", "c:1") with { OriginalFirstNodes = originalAddresses };
        ClusterMap next = AddressCorrection.Correct(Map, SampleCluster.Node(2) with { PeerAddress = "c:1" }, settings, peer => originalAddresses[peer])!;
        next.Nodes.Select(static node => node.PeerAddress).ShouldBe([originalAddresses[0], originalAddresses[1], "c:1"]);
    }

    private static string? NoLinks(ushort node) => null;

    private static FormationSettings FirstNodes(params string[] firstNodes) => new(firstNodes, 8, 3, SampleCluster.Keyspaces);
}
