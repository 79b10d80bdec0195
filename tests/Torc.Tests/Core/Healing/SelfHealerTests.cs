using Torc.Base;
using Torc.Core.Healing;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Scaling;
using Torc.Core.Topology;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Core.Healing;

/// <summary>
/// Tests the self-healer, which removes or replaces a node that stays down, by giving it one cluster snapshot per
/// second. Node 1 fails. An inquiry asks the hosting platform, played by this class, whether a node's machine is
/// permanently gone.
/// </summary>
public sealed class SelfHealerTests : IMachineCheck
{
    private const ushort Dead = 1;
    private const int DelaySeconds = 60;

    private readonly SelfHealer _healer = new();
    private readonly List<MachineInquiry> _inquiries = [];
    private readonly HashSet<ushort> _down = [Dead];
    private readonly List<NodeInfo> _spares = [];
    private ClusterMap _map = MapOf(nodes: 5, replicas: 3);
    private Func<MemberSnapshot, MemberSnapshot> _alter = static member => member;
    private bool? _answer = true;
    private long _seconds;

    public bool RebuildsInPlace { get; private set; }

    void IMachineCheck.Begin(MachineInquiry inquiry)
    {
        _inquiries.Add(inquiry);
        if (_answer is { } isGone)
            inquiry.Answer(isGone);
    }

    [Fact]
    public void A_node_is_removed_only_after_the_delay()
    {
        Run(DelaySeconds).ShouldBeNull();
        _healer.Status.ShouldBe(new HealingStatus(59, "In 1 s, self-healing will remove node 1 if its machine is gone."));
        _inquiries.ShouldBeEmpty();

        Run(1).ShouldNotBeNull().NodeOf(Dead)!.State.ShouldBe(NodeState.Gone);
    }

    [Fact]
    public void A_node_that_comes_back_restarts_the_delay_and_invalidates_the_inquiry()
    {
        _answer = null;
        Run(DelaySeconds + 1).ShouldBeNull();
        _down.Clear();
        Run(1).ShouldBeNull();
        _inquiries.ShouldHaveSingleItem().Answer(isGone: true);
        _down.Add(Dead);

        Run(2 * DelaySeconds).ShouldBeNull();

        _inquiries.Count.ShouldBe(2);
    }

    [Fact]
    public void A_topology_change_restarts_the_delay()
    {
        ClusterMap before = _map;
        _map = Run(DelaySeconds + 1).ShouldNotBeNull();
        Run(5).ShouldBeNull();
        _map = before;

        Run(DelaySeconds).ShouldBeNull();
        Run(1).ShouldNotBeNull();
    }

    [Fact]
    public void A_check_that_does_not_confirm_is_repeated_every_30_seconds()
    {
        _answer = false;
        Run(DelaySeconds + 90).ShouldBeNull();
        _inquiries.Count.ShouldBe(3);
    }

    [Fact]
    public void A_pause_of_this_node_neither_counts_as_waiting_nor_restarts_the_delay()
    {
        Run(DelaySeconds - 10).ShouldBeNull();
        _seconds += 1_000;

        Run(11).ShouldBeNull();
        Run(1).ShouldNotBeNull();
    }

    [Fact]
    public void An_inquiry_is_revoked_when_another_node_fails()
    {
        _answer = null;
        Run(DelaySeconds + 1).ShouldBeNull();
        _down.Add(2);
        Run(1).ShouldBeNull();
        _inquiries.ShouldHaveSingleItem().IsRevoked.ShouldBeTrue();
        _inquiries[0].Answer(isGone: true);
        _down.Remove(2);

        Run(29).ShouldBeNull();
        _inquiries.Count.ShouldBe(1, "after a network partition, node 1 may be about to return too");
        Run(1).ShouldBeNull();

        _inquiries.Count.ShouldBe(2);
    }

    [Fact]
    public void A_spare_of_the_same_rack_is_preferred_and_one_of_another_data_center_is_not_used()
    {
        _spares.Add(SampleCluster.Node(7, dataCenter: "elsewhere"));
        Run(1);
        _healer.Status.Plan.ShouldContain("remove node 1");
        _spares.AddRange([SampleCluster.Node(8, rack: "other"), SampleCluster.Node(9)]);

        ClusterMap next = Run(DelaySeconds).ShouldNotBeNull();

        next.Nodes.Single(static node => node.State == NodeState.Joining).PeerAddress.ShouldBe("10.0.0.9:7379");
    }

    [Fact]
    public void A_platform_that_rebuilds_in_place_needs_no_spare_and_no_new_map()
    {
        (_map, RebuildsInPlace) = (MapOf(nodes: 3, replicas: 3), true);
        Run(DelaySeconds + 1).ShouldBeNull();
        _inquiries.ShouldHaveSingleItem().Node.Id.ShouldBe(Dead);
    }

    [Fact]
    public void A_full_node_does_not_block_the_removal_that_frees_its_tombstones()
    {
        _alter = static member => member with { Load = new NodeLoad { MemoryFill = 1 }, IsFull = member.Id == 3 };
        Run(DelaySeconds + 1).ShouldNotBeNull();
    }

    [Theory]
    [InlineData("second down", "node 3 is unreachable too")]
    [InlineData("second unlinked", "node 3 is unreachable too")]
    [InlineData("catching up", "node 3 has replicas that are not in sync")]
    [InlineData("changing", "another cluster change is in progress")]
    [InlineData("one replica", "node 1 has the only replica of some keys")]
    [InlineData("three nodes", "too few nodes would remain")]
    [InlineData("little space", "node 3 has too little space")]
    public void Nothing_is_asked_or_done_while_it_is_unsafe(string situation, string reason)
    {
        _map = situation switch
        {
            "changing" => ChangePlanner.Plan(_map, new ChangeRequest.Weight(0, 2)).FirstMap!,
            "one replica" => MapOf(nodes: 5, replicas: 1),
            "three nodes" => MapOf(nodes: 3, replicas: 3),
            _ => _map,
        };
        _alter = member => (member.Id, situation) switch
        {
            (3, "second down") => member with { IsAlive = false, Load = null },
            (3, "second unlinked") => member with { Load = null },
            (3, "catching up") => member with { IsInSync = false },
            (3, "little space") => member with { Load = new NodeLoad { DiskFill = 0.8 } },
            _ => member,
        };

        Run(2 * DelaySeconds).ShouldBeNull();

        _healer.Status.Plan.ShouldStartWith($"Self-healing cannot act, because {reason}");
        _inquiries.ShouldBeEmpty();
    }

    private static ClusterMap MapOf(int nodes, int replicas) =>
        Planner.Create(SampleCluster.Nodes(nodes), 64, replicas, SampleCluster.Keyspaces, out _);

    /// <summary>
    /// Runs the healer for the given time, and returns the first cluster map that it proposes, or null.
    /// </summary>
    private ClusterMap? Run(int seconds)
    {
        for (long end = _seconds + seconds; _seconds < end;)
        {
            var now = new Instant(++_seconds * 1_000_000, wallMs: 0);
            var cluster = new ClusterSnapshot(_map, [.. _map.Nodes.Select(SnapshotOf).Select(_alter)], _spares, now);
            _healer.Observe(_map, node => !_down.Contains(node), now);
            if (_healer.HasOutage && _healer.Decide(cluster, DelaySeconds * 1_000_000L, this) is { } next)
                return next;
        }
        return null;
    }

    private MemberSnapshot SnapshotOf(NodeInfo node)
    {
        bool isAlive = !_down.Contains(node.Id);
        return new MemberSnapshot(node.Id, isAlive ? new NodeLoad() : null, isAlive, true, HasProvisioner: false);
    }
}
