using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;

namespace Torc.Tests.Node.Cluster.Peers;

/// <summary>
/// Tests which peers a node accepts in the link handshake. A birth is the random ID of a node's data directory. A guest
/// is a peer that is not a member, and may link only to ask to join or to learn of its removal.
/// </summary>
public class LinkPolicyTests
{
    private static readonly NodeInfo[] Nodes = [Info(0), Info(5), Info(1023)];
    private static readonly ClusterMap Map = MakeMap();

    [Theory]
    [InlineData(5, 105, true, null)]
    [InlineData(1023, 9, true, null)] // a wiped member, which has a new birth and is readmitted
    [InlineData(7, 107, true, null)] // a member that only a newer map lists
    [InlineData(7, 107, false, "the peer claims to be node 7, which is this node or an unknown ID")]
    [InlineData(0, 100, true, "the peer claims to be node 0, which is this node or an unknown ID")]
    public void A_member_accepts_links_from_other_members(int node, int birth, bool isMember, string? problem) =>
        ShouldBe(Member().FindProblem(Own(), Peer(node, birth, isMember ? Map.ClusterId : 0)), problem);

    [Fact]
    public void A_member_refuses_nodes_of_another_cluster() =>
        ShouldBe(Member().FindProblem(Own(), Peer(5, 105, 4711)), "node 5 belongs to a different cluster");

    /// <summary>
    /// A development cluster may be started next to another cluster whose node 5 is down. The new node must not be
    /// mistaken for that member returning without its data.
    /// </summary>
    [Fact]
    public void An_empty_node_is_accepted_as_a_member_only_if_the_cluster_name_matches()
    {
        FormationSettings settings = new(["a:1", "b:1"], 8, 3, []);
        ulong own = (settings with { Name = "one" }).Digest(), other = (settings with { Name = "another" }).Digest();
        PeerGreeting member = Own() with { SettingsDigest = own }, fresh = Peer(5, 4711, 0);
        Member().FindProblem(member, fresh with { SettingsDigest = own }).ShouldBeNull();
        foreach (ulong digest in new[] { other, settings.Digest() })
            ShouldBe(Member().FindProblem(member, fresh with { SettingsDigest = digest }), "node 5 was started with different first nodes");
    }

    [Theory]
    // an older version that asks to join
    [InlineData(2, 2, 0, "the cluster is at level 10 but node 5 supports at most level 2")]
    [InlineData(2, 11, 10, null)] // the next version
    [InlineData(11, 12, 11,
        "node 5 supports cluster levels 11 to 12 and this node 2 to 10; their versions are too far apart")]
    [InlineData(2, 11, 11, "the cluster is at level 11 but this node supports at most level 10")]
    public void Versions_are_compatible_if_both_support_the_cluster_level(int oldest, int newest, int clusterLevel, string? problem)
    {
        PeerGreeting peer = Peer(5, 105, Map.ClusterId) with { OldestLevel = (byte)oldest, NewestLevel = (byte)newest, LevelOfCluster = (byte)clusterLevel };
        ShouldBe(Member().FindProblem(Own(), peer), problem);
    }

    [Fact]
    public void A_node_advertises_the_level_of_its_cluster_even_above_its_configured_maximum() =>
        (Member() with { LevelMax = ClusterLevel.Oldest }).Greet(1, 7, 1, default).NewestLevel.ShouldBe(Map.Level);

    [Theory]
    [InlineData(3, 103)] // the removed node
    [InlineData(3, 999)] // its ID, which is never reused
    [InlineData(NodeInfo.NoId, 103)] // its data directory
    [InlineData(NodeInfo.NoId, 999)] // a node that wants to join
    public void Removed_nodes_and_those_without_id_are_guests(int node, int birth)
    {
        PeerGreeting peer = Peer(node, birth, node == NodeInfo.NoId ? 0 : Map.ClusterId);
        if (node == NodeInfo.NoId)
            Member().FindProblem(Own(), peer).ShouldBeNull();
        Member().IsGuest(peer).ShouldBeTrue();
        Member().IsGuest(Peer(5, 105, Map.ClusterId)).ShouldBeFalse();
    }

    /// <summary>
    /// A removed node's old data is started at the address of a current member. The node must learn of its removal,
    /// even though the dialer expected a different node.
    /// </summary>
    [Fact]
    public void A_removed_node_at_the_address_of_a_member_is_a_guest()
    {
        var handshake = new LinkHandshake(Own(), null, expected: 5, Member());
        using var bytes = new ByteWriter();
        Peer(3, 103, Map.ClusterId).Encode(bytes);
        ReadOnlySpan<byte> input = bytes.Written;
        using var output = new ByteWriter();
        handshake.Step(ref input, output).ShouldBe(LinkHandshakeOutcome.Done);
        handshake.IsGuest.ShouldBeTrue();
    }

    [Fact]
    public void A_node_that_joins_talks_to_members_only()
    {
        var policy = new LinkPolicy(Info(NodeInfo.NoId), MembershipState.Joining, null, 0);
        PeerGreeting own = policy.Greet(1, 0, 1, default);
        policy.FindProblem(own, Peer(5, 105, Map.ClusterId)).ShouldBeNull();
        ShouldBe(policy.FindProblem(own, Peer(NodeInfo.NoId, 9, 0)), "the peer is not a member of a cluster");
    }

    [Fact]
    public void A_removed_node_talks_to_nobody()
    {
        var policy = new LinkPolicy(Info(3), MembershipState.Removed, Map, 3);
        ShouldBe(policy.FindProblem(policy.Greet(1, 7, 1, default), Peer(5, 105, Map.ClusterId)), "this node was removed from its cluster");
    }

    [Fact]
    public void Ids_may_have_gaps()
    {
        Map.IndexOf(1023).ShouldBe(2);
        Map.IndexOf(4).ShouldBe(-1);
        Map.IndexOf(NodeInfo.NoId).ShouldBe(-1);
        Map.NextNodeId().ShouldBe(1024);
        var peers = Map.Nodes.Select(node => new PeerState(node, IsUp: node.Id != 5, [], 10)).ToList();
        var view = new ClusterView(0, Map, [.. peers], clockIsTrusted: true, MembershipState.Member);
        view.PeerOf(1023)!.Node.Id.ShouldBe((ushort)1023);
        view.PeerOf(4).ShouldBeNull();
        view.IsUp(1023).ShouldBeTrue();
        view.IsUp(5).ShouldBeFalse();
        view.IsUp(6).ShouldBeFalse();
        view.IsFenced(3).ShouldBeTrue();
        view.IsFenced(5).ShouldBeFalse();
        for (int partition = 0; partition < Map.PartitionCount; partition++)
        {
            Router.Coordinator(view, CommandKind.Read, partition, isSelfInSync: false, isLocal: false).ShouldBe(1023);
            Router.Coordinator(view, CommandKind.Read, partition, isSelfInSync: false, isLocal: false, [1023]).ShouldBe(-1);
        }
    }

    private static LinkPolicy Member() => new(Nodes[0], MembershipState.Member, Map, 2);

    private static PeerGreeting Own() => Member().Greet(1, 7, 1, default);

    private static PeerGreeting Peer(int node, int birth, ulong cluster) =>
        new((ushort)node, 1, node == NodeInfo.NoId ? 0UL : 7UL, 1) { ClusterId = cluster, Birth = (ulong)birth };

    private static void ShouldBe(string? found, string? start)
    {
        if (start is null)
            found.ShouldBeNull();
        else
            found.ShouldNotBeNull().ShouldStartWith(start);
    }

    private static NodeInfo Info(int id) => new((ushort)id, $"10.0.0.1:{7000 + id % 1000}", "h", 6379, 8379, "", "", 1, (ulong)(100 + id));

    private static ClusterMap MakeMap()
    {
        ClusterMap first = Planner.Create(Nodes, 4, 3, [new KeyspaceSettings(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum)], out _);
        var draft = ClusterMapDraft.SuccessorOf(first);
        draft.Removed = [new RemovedNode(3, 103)];
        return draft.ToMap();
    }
}
