using Torc.Core.Changes;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Cluster.Control;

/// <summary>
/// Tests the driver, the voter that advances a topology change by proposing each next cluster map. A node's birth is
/// the random ID of its data directory, so it changes when the node is wiped.
/// </summary>
public class ChangeDriverTests
{
    private const int CopiesMax = 2;
    private readonly World _world = new();

    private static ClusterMap Four => OfLevel(ClusterLevel.Newest);

    private static ClusterMap OfLevel(byte level, int nodes = 4) => Planner.Create(
        [.. Enumerable.Range(0, nodes).Select(id => new NodeInfo((ushort)id, $"10.0.0.{id}:7379", $"10.0.0.{id}", 6379, 8379, "", "", 1, (ulong)id + 1))],
        16, 3, [new KeyspaceSettings(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum)], out _, level);

    private static ClusterMap LeavingThree => ChangePlanner.Plan(Four, new ChangeRequest.Leave([3])).First!;

    [Fact]
    public void The_first_voter_that_lives_drives()
    {
        ClusterMap map = Four;
        ChangeDriver.IsDriver(map, 0, _world).ShouldBeTrue();
        ChangeDriver.IsDriver(map, 1, _world).ShouldBeFalse();
        _world.Dead.Add(0);
        ChangeDriver.IsDriver(map, 1, _world).ShouldBeTrue();
        map.Voters.ShouldNotContain((ushort)3);
        _world.Dead.Add(1);
        _world.Dead.Add(2);
        ChangeDriver.IsDriver(map, 3, _world).ShouldBeFalse("node 3 is not a voter");
    }

    [Fact]
    public void After_a_failover_a_wiped_node_is_readmitted_only_when_it_has_the_map()
    {
        ClusterMapDraft draft = ClusterMapDraft.After(Four);
        draft.Failovers = draft.Failovers.Add(new Failover(1, "west", 3, []));
        ClusterMap map = draft.ToMap();
        _world.Births[3] = 99;
        Next(map).ShouldBeNull();

        _world.Epoch = map.Epoch;

        Next(map).ShouldNotBeNull().HasMember(3, 99).ShouldBeTrue();
    }

    [Fact]
    public void Voters_that_leave_do_not_decide_their_own_removal()
    {
        ClusterMap map = ChangePlanner.Plan(OfLevel(ClusterLevel.Newest, nodes: 6), new ChangeRequest.Leave([4, 5])).First!, before = map;
        for (; map.Nodes.Count == 6; map = Next(map).ShouldNotBeNull())
        {
            // Make the leaving nodes voters once their data has moved. A node without replicas leaves without a move,
            // so no earlier map has replaced it as a voter.
            bool haveMoved = Enumerable.Range(0, map.PartitionCount).All(partition => map.MoveOf(partition) is null);
            before = map = haveMoved && before.Voters is not [0, 4, 5] ? ChangeSteps.Vote(map, [0, 4, 5]) : map;
            _world.Epoch = map.Epoch;
        }
        before.Voters.ShouldAllBe(static voter => voter < 4);
    }

    [Fact]
    public void Nor_do_they_when_they_hold_nothing()
    {
        ClusterMap map = Planner.Create(Four.Nodes, 1, 1, Four.Keyspaces, out _);
        ushort idle = map.Nodes.First(node => !map.IsReplica(0, node.Id)).Id;
        ClusterMap first = ChangePlanner.Plan(ChangeSteps.Vote(map, [idle]), new ChangeRequest.Leave([idle])).First!;

        first.NodeOf(idle).ShouldNotBeNull();
        first.Voters.ShouldNotContain(idle);
        _world.Epoch = first.Epoch;
        Next(first).ShouldNotBeNull().NodeOf(idle).ShouldBeNull();
    }

    [Fact]
    public void A_change_is_carried_out_some_copies_at_a_time()
    {
        ClusterMap map = LeavingThree;
        var begun = new List<int>();
        while (map.Nodes.Count == 4)
        {
            _world.Epoch = map.Epoch;
            ClusterMap next = Next(map).ShouldNotBeNull();
            next.Epoch.ShouldBe(map.Epoch + 1);
            for (ushort node = 0; node < 3; node++)
                Enumerable.Range(0, next.PartitionCount).Count(partition => next.IsNewcomer(partition, node)).ShouldBeLessThanOrEqualTo(CopiesMax);
            begun.AddRange(Enumerable.Range(0, next.PartitionCount).Where(partition => map.PendingOf(partition).IsEmpty && !next.PendingOf(partition).IsEmpty));
            map = next;
        }
        begun.ShouldBeUnique();
        begun.Count.ShouldBe(12, "each of the node's replicas");
        map.IsChanging.ShouldBeFalse();
        map.IsRemoved(3).ShouldBeTrue();
        Next(map).ShouldBeNull();
    }

    [Fact]
    public void A_newcomer_that_is_not_whole_is_waited_for()
    {
        ClusterMap begun = Next(LeavingThree)!;
        _world.Epoch = begun.Epoch;
        _world.IsWhole = false;
        ClusterMap? next = Next(begun);
        next.ShouldBeNull();
    }

    [Fact]
    public void A_move_begins_when_its_newcomers_answer_and_a_majority_of_the_new_set_lives()
    {
        ClusterMap map = LeavingThree;
        _world.Silent.Add(0);
        ClusterMap begun = Next(map)!;
        Enumerable.Range(0, 16).ShouldNotContain(partition => begun.IsNewcomer(partition, 0));
        _world.Silent.Clear();
        _world.Dead.Add(0);
        _world.Dead.Add(1);
        Next(map).ShouldBeNull("each new replica set would have only one live node");
        map.IsChanging.ShouldBeTrue();
    }

    [Fact]
    public void A_move_whose_new_set_lost_its_majority_is_put_off_until_it_has_one()
    {
        ClusterMap begun = ChangeDriver.Next(
            ChangePlanner.Plan(OfLevel(ClusterLevel.Newest, nodes: 6), new ChangeRequest.Leave([5])).First!,
            _world, 16, mayPutOff: false)!;
        _world.Epoch = begun.Epoch;
        _world.IsWhole = false;
        int moved = Enumerable.Range(0, 16).First(begun.IsPending);
        ushort[] set = begun.PendingOf(moved).ToArray();
        _world.Dead.Add(set[0]);
        Next(begun).ShouldBeNull("two of three are enough");
        _world.Dead.Add(set[1]);
        ChangeDriver.Next(begun, _world, CopiesMax, mayPutOff: false).ShouldBeNull("the outage may be brief");
        ClusterMap putOff = Next(begun)!;
        putOff.IsPending(moved).ShouldBeFalse();
        putOff.MoveOf(moved)!.Stage.ShouldBe(MoveStage.Planned);
        putOff.EpochOf(moved).ShouldBe(putOff.Epoch, "requests that also needed the new replica set must restart");
        Next(putOff)?.IsPending(moved).ShouldBeFalse();
        _world.Dead.Clear();
        Next(putOff)!.IsPending(moved).ShouldBeTrue();
    }

    [Fact]
    public void Who_is_cut_off_from_the_other_voters_puts_nothing_off()
    {
        ClusterMap begun = Next(LeavingThree)!;
        _world.IsWhole = false;
        _world.Dead.Add(1);
        _world.Dead.Add(2);
        ChangeDriver.IsStuck(begun, _world).ShouldBeFalse();
    }

    [Fact]
    public void More_nodes_vote_once_all_who_are_to_live()
    {
        ClusterMap alone = ChangeSteps.RecoverVoters(Four, [0, 1]);
        alone.Voters.Count.ShouldBe(1);
        _world.Dead.Add(0);
        Next(alone).ShouldBeNull();
        _world.Dead.Clear();
        ClusterMap more = Next(alone)!;
        more.Voters.Count.ShouldBe(3);
        Next(more).ShouldBeNull();
    }

    [Fact]
    public void A_node_that_leaves_delivers_its_hints_first_unless_it_is_dead()
    {
        ClusterMap map = LeavingThree;
        while (map.Nodes.Any(node => map.MoveOf(0) is not null) || Enumerable.Range(0, 16).Any(partition => map.MoveOf(partition) is not null))
        {
            _world.Epoch = map.Epoch;
            map = Next(map)!;
        }
        _world.Epoch = map.Epoch;
        _world.KeepingHints.Add(3);
        Next(map).ShouldBeNull();
        _world.Dead.Add(3);
        Next(map)!.IsRemoved(3).ShouldBeTrue();
        _world.Dead.Clear();
        _world.KeepingHints.Clear();
        Next(map)!.IsRemoved(3).ShouldBeTrue();
    }

    [Fact]
    public void A_member_with_another_birth_is_taken_in_again_before_all_else()
    {
        _world.Births[2] = 77;
        Next(LeavingThree)!.NodeOf(2)!.Birth.ShouldBe(77UL);
        _world.Dead.Add(2);
        Next(Four).ShouldBeNull();
    }

    [Fact]
    public void The_level_rises_when_the_last_member_has_told_that_it_agrees()
    {
        ClusterMap old = OfLevel(ClusterLevel.Oldest);
        _world.Levels[1] = ClusterLevel.Oldest;
        Next(old).ShouldBeNull("node 1 runs the previous version");
        _world.Levels[1] = 0;
        Next(old).ShouldBeNull("node 1 has not reported its level");
        _world.Levels[1] = ClusterLevel.Newest;
        ClusterMap raised = Next(old)!;
        (raised.Level, raised.Epoch).ShouldBe((ClusterLevel.Newest, old.Epoch + 1));
        raised.EpochOf(0).ShouldBe(old.EpochOf(0), "no request has to restart");
        _world.Levels[2] = ClusterLevel.Oldest;
        Next(raised).ShouldBeNull("the level never goes down");
    }

    [Fact]
    public void A_dead_member_that_is_to_go_does_not_hold_the_level()
    {
        ClusterMap removing = ChangePlanner.Plan(OfLevel(ClusterLevel.Oldest), new ChangeRequest.Remove([3])).First!;
        removing.NodeOf(3)!.State.ShouldBe(NodeState.Leaving, "maps at that level have no Gone state");
        _world.Levels[3] = 0;
        Next(removing)!.Level.ShouldBe(ClusterLevel.Oldest);
        _world.Dead.Add(3);
        Next(removing)!.Level.ShouldBe(ClusterLevel.Newest);
    }

    private ClusterMap? Next(ClusterMap map) => ChangeDriver.Next(map, _world, CopiesMax, ChangeDriver.IsStuck(map, _world));

    /// <summary>The status that the nodes report to the driver. By default, all are alive and in sync.</summary>
    private sealed class World : ChangeDriver.IReports
    {
        public ulong Epoch { get; set; } = 1;

        public bool IsWhole { get; set; } = true;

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

        public bool IsComplete(ushort node, int partition) => IsWhole;

        public bool IsBehind(ushort node, int partition) => false;
    }
}
