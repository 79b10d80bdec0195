using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Cluster.Control;

/// <summary>
/// Voters are the nodes that agree on each cluster map by consensus. These tests cover the driver, the voter that
/// advances a topology change by proposing the next map. A node's birth is the random ID of its data directory, so it
/// changes when the node is wiped. The cluster level is the feature version that all nodes use.
/// </summary>
public class ChangeDriverTests
{
    private const int MovesPerNodeMax = 2;
    private readonly FakeNodeReports _reports = new();

    private static ClusterMap FourNodes => MapAtLevel(ClusterLevel.Newest);

    private static ClusterMap MapAtLevel(byte level, int nodes = 4) => Planner.Create(
        [.. Enumerable.Range(0, nodes).Select(id => new NodeInfo((ushort)id, $"10.0.0.{id}:7379", $"10.0.0.{id}", 6379, 8379, "", "", 1, (ulong)id + 1))],
        16, 3, [new KeyspaceSettings(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum)], out _, level);

    private static ClusterMap NodeThreeLeaving => ChangePlanner.Plan(FourNodes, new ChangeRequest.Leave([3])).FirstMap!;

    [Fact]
    public void The_first_live_voter_is_the_driver()
    {
        ClusterMap map = FourNodes;
        ChangeDriver.IsDriver(map, 0, _reports).ShouldBeTrue();
        ChangeDriver.IsDriver(map, 1, _reports).ShouldBeFalse();
        _reports.Dead.Add(0);
        ChangeDriver.IsDriver(map, 1, _reports).ShouldBeTrue();
        map.Voters.ShouldNotContain((ushort)3);
        _reports.Dead.Add(1);
        _reports.Dead.Add(2);
        ChangeDriver.IsDriver(map, 3, _reports).ShouldBeFalse("node 3 is not a voter");
    }

    [Fact]
    public void After_a_failover_a_wiped_node_is_readmitted_only_when_it_has_the_map()
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(FourNodes);
        draft.Failovers = draft.Failovers.Add(new Failover(1, "west", 3, []));
        ClusterMap map = draft.ToMap();
        _reports.Births[3] = 99;
        Next(map).ShouldBeNull();

        _reports.Epoch = map.Epoch;

        Next(map).ShouldNotBeNull().HasMember(3, 99).ShouldBeTrue();
    }

    [Fact]
    public void Voters_that_leave_do_not_decide_their_own_removal()
    {
        ClusterMap map = ChangePlanner.Plan(MapAtLevel(ClusterLevel.Newest, nodes: 6), new ChangeRequest.Leave([4, 5])).FirstMap!, before = map;
        for (; map.Nodes.Count == 6; map = Next(map).ShouldNotBeNull())
        {
            // Once all data has moved, make the leaving nodes voters again. This imitates a voter that stores no data:
            // voters are normally replaced as their data moves, so it would still be one just before its removal.
            bool haveMoved = Enumerable.Range(0, map.PartitionCount).All(partition => map.MoveOf(partition) is null);
            before = map = haveMoved && before.Voters is not [0, 4, 5] ? ChangeSteps.SetVoters(map, [0, 4, 5]) : map;
            _reports.Epoch = map.Epoch;
        }
        before.Voters.ShouldAllBe(static voter => voter < 4);
    }

    [Fact]
    public void A_voter_without_replicas_does_not_decide_its_own_removal()
    {
        ClusterMap map = Planner.Create(FourNodes.Nodes, 1, 1, FourNodes.Keyspaces, out _);
        ushort idle = map.Nodes.First(node => !map.IsReplica(0, node.Id)).Id;
        ClusterMap first = ChangePlanner.Plan(ChangeSteps.SetVoters(map, [idle]), new ChangeRequest.Leave([idle])).FirstMap!;

        first.NodeOf(idle).ShouldNotBeNull();
        first.Voters.ShouldNotContain(idle);
        _reports.Epoch = first.Epoch;
        Next(first).ShouldNotBeNull().NodeOf(idle).ShouldBeNull();
    }

    [Fact]
    public void A_change_moves_a_limited_number_of_replicas_at_a_time()
    {
        ClusterMap map = NodeThreeLeaving;
        var begun = new List<int>();
        while (map.Nodes.Count == 4)
        {
            _reports.Epoch = map.Epoch;
            ClusterMap next = Next(map).ShouldNotBeNull();
            next.Epoch.ShouldBe(map.Epoch + 1);
            for (ushort node = 0; node < 3; node++)
                Enumerable.Range(0, next.PartitionCount).Count(partition => next.IsIncomingReplica(partition, node)).ShouldBeLessThanOrEqualTo(MovesPerNodeMax);
            begun.AddRange(Enumerable.Range(0, next.PartitionCount).Where(partition => map.MoveTargetsOf(partition).IsEmpty && !next.MoveTargetsOf(partition).IsEmpty));
            map = next;
        }
        begun.ShouldBeUnique();
        begun.Count.ShouldBe(12, "each of the node's replicas");
        map.IsChanging.ShouldBeFalse();
        map.IsRemoved(3).ShouldBeTrue();
        Next(map).ShouldBeNull();
    }

    [Fact]
    public void A_move_waits_until_the_new_replica_is_in_sync()
    {
        ClusterMap begun = Next(NodeThreeLeaving)!;
        _reports.Epoch = begun.Epoch;
        _reports.HasSynced = false;
        ClusterMap? next = Next(begun);
        next.ShouldBeNull();
    }

    [Fact]
    public void A_move_begins_when_its_new_replicas_respond_and_a_majority_of_the_new_set_is_alive()
    {
        ClusterMap map = NodeThreeLeaving;
        _reports.Silent.Add(0);
        ClusterMap begun = Next(map)!;
        Enumerable.Range(0, 16).ShouldNotContain(partition => begun.IsIncomingReplica(partition, 0));
        _reports.Silent.Clear();
        _reports.Dead.Add(0);
        _reports.Dead.Add(1);
        Next(map).ShouldBeNull("each new replica set would have only one live node");
        map.IsChanging.ShouldBeTrue();
    }

    [Fact]
    public void A_move_is_postponed_while_its_new_replica_set_has_no_live_majority()
    {
        ClusterMap begun = ChangeDriver.Next(
            ChangePlanner.Plan(MapAtLevel(ClusterLevel.Newest, nodes: 6), new ChangeRequest.Leave([5])).FirstMap!,
            _reports, 16, mayPostpone: false)!;
        _reports.Epoch = begun.Epoch;
        _reports.HasSynced = false;
        int moved = Enumerable.Range(0, 16).First(begun.IsMoving);
        ushort[] set = begun.MoveTargetsOf(moved).ToArray();
        _reports.Dead.Add(set[0]);
        Next(begun).ShouldBeNull("two of three are enough");
        _reports.Dead.Add(set[1]);
        ChangeDriver.Next(begun, _reports, MovesPerNodeMax, mayPostpone: false).ShouldBeNull("the outage may be brief");
        ClusterMap postponed = Next(begun)!;
        postponed.IsMoving(moved).ShouldBeFalse();
        postponed.MoveOf(moved)!.Stage.ShouldBe(MoveStage.Planned);
        postponed.EpochOf(moved).ShouldBe(postponed.Epoch, "requests that also needed the new replica set must restart");
        Next(postponed)?.IsMoving(moved).ShouldBeFalse();
        _reports.Dead.Clear();
        Next(postponed)!.IsMoving(moved).ShouldBeTrue();
    }

    [Fact]
    public void A_driver_that_is_cut_off_from_the_other_voters_postpones_no_move()
    {
        ClusterMap begun = Next(NodeThreeLeaving)!;
        _reports.HasSynced = false;
        _reports.Dead.Add(1);
        _reports.Dead.Add(2);
        ChangeDriver.IsStuck(begun, _reports).ShouldBeFalse();
    }

    [Fact]
    public void Voters_are_added_once_all_the_candidates_are_alive()
    {
        ClusterMap alone = ChangeSteps.RecoverVoters(FourNodes, [0, 1]);
        alone.Voters.Count.ShouldBe(1);
        _reports.Dead.Add(0);
        Next(alone).ShouldBeNull();
        _reports.Dead.Clear();
        ClusterMap more = Next(alone)!;
        more.Voters.Count.ShouldBe(3);
        Next(more).ShouldBeNull();
    }

    [Fact]
    public void A_change_does_not_finish_while_the_only_remaining_voter_is_dead()
    {
        ClusterMap map = Planner.Create([.. FourNodes.Nodes.Take(3)], 16, 2, FourNodes.Keyspaces, out _);
        map = ChangePlanner.Plan(map, new ChangeRequest.Leave([2])).FirstMap!;
        int[] moving = [.. Enumerable.Range(0, 16).Where(partition => map.MoveOf(partition) is not null)];
        map = ChangeSteps.SetVoters(ChangeSteps.Complete(ChangeSteps.Begin(map, moving), moving), [0, 1, 2]);
        _reports.Epoch = map.Epoch;

        _reports.Dead.Add(0);
        Next(map).ShouldBeNull();

        _reports.Dead.Clear();
        Next(map).ShouldNotBeNull().Voters.ShouldBe([0]);
    }

    [Fact]
    public void A_change_that_would_make_a_dead_node_the_only_voter_is_refused()
    {
        var cluster = new LoopCluster(2, shards: 1, replicas: 1);
        ClusterMap before = cluster[0].Node.View.Map!;
        before.Voters.ShouldBe([0]);
        cluster.Kill(1);
        cluster.Elapse(10_000);

        cluster.Submit(new OperatorRequest.Change(new ChangeRequest.Leave([0])), elapseMs: 1_000);

        cluster[0].Node.View.Map!.Epoch.ShouldBe(before.Epoch);
    }

    [Fact]
    public void A_node_that_leaves_delivers_its_hints_first_unless_it_is_dead()
    {
        ClusterMap map = NodeThreeLeaving;
        while (map.Nodes.Any(node => map.MoveOf(0) is not null) || Enumerable.Range(0, 16).Any(partition => map.MoveOf(partition) is not null))
        {
            _reports.Epoch = map.Epoch;
            map = Next(map)!;
        }
        _reports.Epoch = map.Epoch;
        _reports.KeepingHints.Add(3);
        Next(map).ShouldBeNull();
        _reports.Dead.Add(3);
        Next(map)!.IsRemoved(3).ShouldBeTrue();
        _reports.Dead.Clear();
        _reports.KeepingHints.Clear();
        Next(map)!.IsRemoved(3).ShouldBeTrue();
    }

    [Fact]
    public void A_wiped_member_is_readmitted_before_any_other_step()
    {
        _reports.Births[2] = 77;
        Next(NodeThreeLeaving)!.NodeOf(2)!.Birth.ShouldBe(77UL);
        _reports.Dead.Add(2);
        Next(FourNodes).ShouldBeNull();
    }

    [Fact]
    public void The_cluster_level_rises_when_every_member_has_reported_support_for_it()
    {
        ClusterMap old = MapAtLevel(ClusterLevel.Oldest);
        _reports.Levels[1] = ClusterLevel.Oldest;
        Next(old).ShouldBeNull("node 1 runs the previous version");
        _reports.Levels[1] = 0;
        Next(old).ShouldBeNull("node 1 has not reported its level");
        _reports.Levels[1] = ClusterLevel.Newest;
        ClusterMap raised = Next(old)!;
        (raised.Level, raised.Epoch).ShouldBe((ClusterLevel.Newest, old.Epoch + 1));
        raised.EpochOf(0).ShouldBe(old.EpochOf(0), "no request has to restart");
        _reports.Levels[2] = ClusterLevel.Oldest;
        Next(raised).ShouldBeNull("the level never goes down");
    }

    [Fact]
    public void A_dead_member_that_is_being_removed_does_not_hold_back_the_cluster_level()
    {
        ClusterMap removing = ChangePlanner.Plan(MapAtLevel(ClusterLevel.Oldest), new ChangeRequest.Remove([3])).FirstMap!;
        removing.NodeOf(3)!.State.ShouldBe(NodeState.Leaving, "maps at that level have no Gone state");
        _reports.Levels[3] = 0;
        Next(removing)!.Level.ShouldBe(ClusterLevel.Oldest);
        _reports.Dead.Add(3);
        Next(removing)!.Level.ShouldBe(ClusterLevel.Newest);
    }

    private ClusterMap? Next(ClusterMap map) => ChangeDriver.Next(map, _reports, MovesPerNodeMax, ChangeDriver.IsStuck(map, _reports));

    /// <summary>The status that the nodes report to the driver. By default, all are alive and in sync.</summary>
    private sealed class FakeNodeReports : ChangeDriver.IReports
    {
        public ulong Epoch { get; set; } = 1;

        public bool HasSynced { get; set; } = true;

        public HashSet<ushort> Dead { get; } = [];

        /// <summary>The nodes that have no link to the driver.</summary>
        public HashSet<ushort> Silent { get; } = [];

        public HashSet<ushort> KeepingHints { get; } = [];

        public Dictionary<ushort, ulong> Births { get; } = [];

        public Dictionary<ushort, byte> Levels { get; } = [];

        public bool IsAlive(ushort node) => !Dead.Contains(node);

        public bool KeepsHints(ushort node) => KeepingHints.Contains(node);

        public bool HasFullDisk(ushort node) => false;

        public ulong BirthOf(ushort node) => Births.GetValueOrDefault(node, (ulong)node + 1);

        public byte LevelOf(ushort node) => Levels.GetValueOrDefault(node, ClusterLevel.Newest);

        public ulong MapEpochOf(ushort node) => Silent.Contains(node) ? 0 : Epoch;

        public bool IsInSync(ushort node, int partition) => HasSynced;

        public bool IsBehind(ushort node, int partition) => false;
    }
}
