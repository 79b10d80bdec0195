using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Core.Scaling;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Services.Backups.Repository;

namespace Torc.Tests.Core.Placement;

/// <summary>
/// Tests plans for the failover from a lost data center (site), and for the failback when it returns. Nodes 0 to 2 are
/// in east, which has the majority of the voters, and all others are in west.
/// </summary>
public sealed class FailoverPlannerTests
{
    [Theory]
    [InlineData("east:3,west:3", true)]
    [InlineData("east:3,west:2", true)]
    [InlineData("east:1,west:1", true)]
    [InlineData("east:3", true)]
    [InlineData("4", true)]
    [InlineData("east:2,west:3", false)]
    [InlineData("3", false)]
    public void Force_is_needed_if_the_lost_site_had_a_quorum_and_failback_restores_the_factor(
        string replicas, bool isSafe)
    {
        ClusterMap map = Map(replicas);
        (Plan(map, "west").Refusal is null).ShouldBe(isSafe);

        ClusterMap after = Finish(Plan(map, "west", isForced: true).FirstMap!);
        ClusterMap back = FailBack(after);

        after.Nodes.ShouldAllBe(node => node.DataCenter == "east");
        back.WantedReplicas.ShouldBe(map.WantedReplicas);
        back.Failovers.AwaitingFailback.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("3", 3, 3)]
    [InlineData("4", 3, 4)]
    [InlineData("2", 3, 3)]
    [InlineData("6", 2, 5)]
    public void A_failback_does_not_add_replicas_that_were_already_replaced(string before, int interim, int after)
    {
        ClusterMap map = Finish(Plan(Map(before), "west", isForced: true).FirstMap!);
        map = MoveAll(ChangePlanner.Plan(map, new ChangeRequest.ReplicationFactor(interim)));

        FailBack(map).WantedReplicas.Total.ShouldBe(after);
    }

    [Theory]
    [InlineData("east:2,west:2,third:1", "third west")]
    [InlineData("east:2,west:2,third:1", "west third")]
    [InlineData("3", "third west")]
    [InlineData("5", "west third")]
    public void Each_site_that_a_forced_failover_gives_up_can_fail_back(string replicas, string order)
    {
        ClusterMap before = Map(replicas, lastSite: "third");
        ClusterMap map = Finish(Plan(before, "west", isForced: true, alsoDown: "third").FirstMap!);

        foreach (string site in order.Split(' '))
        {
            NodeInfo[] nodes = site == "west" ? [Node(13), Node(14)] : [Node(15) with { DataCenter = site }];
            map = MoveAll(ChangePlanner.Plan(map, new ChangeRequest.Failback(site, nodes)));
        }

        map.WantedReplicas.ShouldBe(before.WantedReplicas);
        map.ReplicasPerPartition.ShouldBe(before.WantedReplicas.Total);
        map.Failovers.AwaitingFailback.ShouldBeEmpty();
    }

    [Fact]
    public void Failovers_of_one_site_with_different_survivors_have_different_histories()
    {
        ClusterMap map = Map("east:2,west:2,third:1", lastSite: "third");

        Plan(map, "west", isForced: true, alsoDown: "third").FirstMap!.Failovers.Id
            .ShouldNotBe(Plan(map, "west", isForced: true, alsoDown: "east").FirstMap!.Failovers.Id);
    }

    [Fact]
    public void Force_does_not_help_without_a_surviving_replica_or_below_the_cluster_level()
    {
        Plan(Map("west:3"), "west", isForced: true).Refusal!.ShouldContain("no replica");
        Plan(Map(level: 7), "west", isForced: true).Refusal!.ShouldContain("torc recover-voters");
    }

    [Fact]
    public void Survivors_without_the_voters_must_all_have_the_same_map()
    {
        Plan(Map(), "west", reportedEpoch: 2).FirstMap!.Epoch.ShouldBe(2UL);
        Plan(Map(), "east", reportedEpoch: 2).Refusal!.ShouldContain("Try again");
        Plan(Map(), "east").FirstMap!.Epoch.ShouldBe(1 + ChangeSteps.RecoveryEpochs);
    }

    [Fact]
    public void A_failover_replaces_a_failback_in_progress()
    {
        ClusterMap joining = ChangeSteps.Begin(FailBack(Finish(Plan(Map(), "west").FirstMap!)), [0, 1]);

        ClusterMap after = Finish(Plan(ChangeSteps.Complete(joining, [0]), "west").FirstMap!);

        after.ReplicasPerPartition.ShouldBe(3);
        after.Failovers.AwaitingFailback.ShouldHaveSingleItem().Replicas.ShouldBe(3);
    }

    [Theory]
    [InlineData("east:3,west:3")]
    [InlineData("4")]
    public void A_canceled_failback_can_be_resumed(string replicas)
    {
        ClusterMap map = Map(replicas);
        ClusterMap joining = ChangeSteps.Begin(FailBack(Finish(Plan(map, "west").FirstMap!)), [0, 1]);
        var again = new ChangeRequest.Failback("west", []);

        PlacementPlan resumed = ChangePlanner.Plan(ChangeSteps.Cancel(ChangeSteps.Complete(joining, [0])), again);

        ClusterMap after = MoveAll(resumed);
        Enumerable.Range(0, 16).Select(partition => after.ReplicasOf(partition).Length).Distinct()
            .ShouldBe([map.WantedReplicas.Total]);
        ChangePlanner.Plan(after, again).Refusal!.ShouldContain("not declared lost");
    }

    [Fact]
    public void A_failback_admits_no_node_that_the_autoscaler_may_be_deleting()
    {
        ClusterMap map = Finish(Plan(Map(), "west").FirstMap!);
        map = ScalingSteps.NextMapWith(map, ScalingState.Of(map) with { Task = ScalingTask.ReleasingUnjoined });

        ScalingSteps.PlanOperatorChange(map, new ChangeRequest.Failback("west", [Node(13), Node(14), Node(15)]))
            .Refusal.ShouldNotBeNull().ShouldContain("autoscaler");
    }

    [Fact]
    public void The_history_survives_encoding_and_a_truncated_one_is_refused()
    {
        ClusterMap map = Plan(Map(), "west").FirstMap!;
        using var bytes = new ByteWriter();
        map.Encode(bytes);

        ClusterMap.TryDecode(bytes.Written, out ClusterMap? decoded).ShouldBeTrue();

        decoded!.Failovers.Id.ShouldBe(map.Failovers.Id);
        decoded.Failovers.LostNodes.ShouldBe(map.Failovers.LostNodes);
        decoded.Failovers.All[0].FormerReplicationFactor.ShouldBe(6);
        byte[] history = map.Failovers.Encode();
        for (int length = 0; length < history.Length; length++)
            FailoverHistory.TryDecode(history.AsSpan(0, length), out _).ShouldBeFalse();
    }

    [Fact]
    public void A_node_that_joined_the_lost_site_is_not_mistaken_for_the_member_with_the_same_ID()
    {
        NodeInfo stranger = Node(99) with { Id = 6 };
        ClusterMap east = FailBack(Finish(Plan(Map(), "west").FirstMap!));
        ClusterMap west = ChangePlanner.Plan(Map(), new ChangeRequest.Join([stranger])).FirstMap!;
        var policy = new LinkPolicy(Node(0), MembershipState.Member, east, FirstNodes: 6);

        policy.IsGuest((policy with { Self = stranger, Map = west }).Greet(1, 0, 1, 0)).ShouldBeTrue();
        policy.IsGuest((policy with { Self = Node(1), Map = Map() }).Greet(1, 0, 1, 0)).ShouldBeFalse();
        FailoverFence.DeclaresLost(west, east, stranger, sender: Node(0)).ShouldBeTrue();
        AddressCorrection.FindOwnEntry(FailoverFence.MapToSave(east, stranger), stranger).ShouldBeNull();
    }

    [Fact]
    public void A_copy_of_the_cluster_forgets_the_addresses_of_the_lost_nodes()
    {
        ClusterMap copy = ChangeSteps.UpdateAddresses(Finish(Plan(Map(), "west").FirstMap!), Node(0), lost: [1, 2]);

        copy.Failovers.LostNodes.Select(node => node.PeerAddress).ShouldBe(["", "", ""]);
    }

    [Fact]
    public void A_restore_ignores_what_the_lost_side_archived_after_the_failover()
    {
        List<NodeSnapshot> logs = [LogOf(0, Plan(Map(), "west").FirstMap!), LogOf(1, Map()), LogOf(3, Map())];

        Coverage.WithoutLostNodes(logs).ShouldBe(logs[..2]);
        Coverage.WithoutLostNodes(logs[1..]).ShouldBe(logs[1..]);

        static NodeSnapshot LogOf(ushort id, ClusterMap map)
        {
            using var bytes = new ByteWriter();
            map.Encode(bytes);
            return new NodeSnapshot($"node-{id}", id, TakenMs: 0, SegmentBytes: 0, bytes.Written.ToArray(), []);
        }
    }

    private static NodeInfo Node(int id) =>
        new((ushort)id, $"db{id}:7379", $"db{id}", 6379, 8379, id < 3 ? "east" : "west", "", 1, (ulong)id + 1);

    private static ClusterMap Map(
        string replicas = "east:3,west:3", byte level = ClusterLevel.Newest, string lastSite = "west")
    {
        ReplicationFactor.TryParse(replicas, out ReplicationFactor? factor, out _).ShouldBeTrue();
        KeyspaceSettings database = new(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum);
        NodeInfo[] nodes = [.. Enumerable.Range(0, 5).Select(Node), Node(5) with { DataCenter = lastSite }];
        return Planner.Create(nodes, 16, factor!, [database], out _, level);
    }

    private static PlacementPlan Plan(
        ClusterMap map, string lost, bool isForced = false, ulong? reportedEpoch = null, string? alsoDown = null)
    {
        Dictionary<ushort, LiveMember> alive = map.Nodes
            .Where(node => node.DataCenter != lost && node.DataCenter != alsoDown)
            .ToDictionary(node => node.Id, node => new LiveMember(node.Birth, reportedEpoch ?? map.Epoch, _ => true));
        return new FailoverPlanner(map, lost, alive).Plan(isForced);
    }

    private static ClusterMap FailBack(ClusterMap map) =>
        ChangePlanner.Plan(map, new ChangeRequest.Failback("west", [Node(13), Node(14), Node(15)])).FirstMap!;

    private static ClusterMap MoveAll(PlacementPlan plan)
    {
        plan.Refusal.ShouldBeNull();
        int[] moving = [.. Enumerable.Range(0, 16).Where(partition => plan.FirstMap!.MoveOf(partition) is not null)];
        ClusterMap map = ChangeSteps.Complete(ChangeSteps.Begin(plan.FirstMap!, moving), moving);
        return map.IsChanging ? ChangeSteps.Finish(map) : map;
    }

    private static ClusterMap Finish(ClusterMap map) =>
        ChangeSteps.Finish(ChangeSteps.Complete(map, [.. Enumerable.Range(0, 16).Where(map.IsMoving)]));
}
