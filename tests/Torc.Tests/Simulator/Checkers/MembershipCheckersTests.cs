using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Simulator.Checkers;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Tests the invariants that the simulator checks while a cluster's members and replica sets change. They include that
/// no acknowledged write is lost (invariant 1) and that removed nodes never return (invariant 9).
/// </summary>
public class MembershipCheckersTests
{
    private const int Partition = 7;
    private static readonly PartitionReplicaSets Moving = new([1, 2, 3], [3, 4, 5], [1, 2, 3, 4, 5], node => node % 2);

    [Theory]
    [InlineData(true, 1, 3, 4)]
    [InlineData(true, 1, 2, 4, 5)]
    [InlineData(false, 1, 2, 3)]
    [InlineData(false, 3, 4, 5)]
    [InlineData(false, 1, 4, 5)]
    public void A_write_to_a_moving_partition_needs_a_quorum_in_both_replica_sets(bool isMet, params int[] counted)
    {
        var checker = new QuorumChecker();
        foreach (int node in Moving.Present)
            checker.SetInSync(node, Partition, true, 0);
        checker.Decided(new WriteDecided(100, 200, 1, Partition, ConsistencyLevel.Quorum, counted) { Sets = Moving });
        checker.Violations.Any().ShouldBe(!isMet);
    }

    [Fact]
    public void An_out_of_sync_replica_of_the_old_set_does_not_count_during_a_move()
    {
        var checker = new QuorumChecker();
        checker.SetInSync(1, Partition, true, 0);
        checker.Decided(new WriteDecided(100, 200, 1, Partition, ConsistencyLevel.Quorum, [1, 3, 4]) { Sets = Moving });
        checker.Violations.Count.ShouldBe(1);
    }

    [Fact]
    public void A_removed_node_must_stay_on_the_removed_list_and_never_be_a_member_again()
    {
        ClusterMap first = Planner.Create(SampleCluster.Nodes(4), 8, 2, SampleCluster.Keyspaces, out _);
        ClusterMap removed = With(first, 9, Remove);
        var checker = new FenceChecker();
        checker.Decided(first);
        checker.Decided(removed);
        checker.Violations.ShouldBeEmpty();
        checker.Decided(With(first, 10, _ => { }));
        checker.Violations.Select(violation => violation.Invariant).ShouldBe([9, 9]);
    }

    [Fact]
    public void A_node_must_not_act_after_learning_that_it_was_removed()
    {
        var checker = new FenceChecker();
        checker.Acted(1, node: 3, incarnation: 5, "stamped a write");
        checker.Learned(3, 5);
        checker.Acted(2, node: 2, incarnation: 5, "stamped a write");
        checker.Violations.ShouldBeEmpty();
        checker.Acted(2, node: 3, incarnation: 5, "stamped a write");
        checker.Violations.Count.ShouldBe(1);
    }

    [Theory]
    [InlineData(ConsistencyLevel.Quorum, true)]
    [InlineData(ConsistencyLevel.All, true)]
    [InlineData(ConsistencyLevel.One, false)]
    public void A_write_must_survive_a_partition_move_if_a_majority_acknowledged_it(ConsistencyLevel level, bool isKept)
    {
        var scenario = new Scenario();
        scenario.Do(OperationKind.Write, 0, 1, level: level);
        Operation read = scenario.ReadAt(ConsistencyLevel.All, 20, 21);
        foreach (Operation operation in scenario.History.Operations)
            (operation.MovedMicros, operation.ReplicasMin) = (10_000, 2);
        read.MayHaveMoved.ShouldBeTrue();
        scenario.ViolatedInvariants(StaleReadChecker.Check).Length.ShouldBe(isKept ? 1 : 0);
    }

    [Fact]
    public void Losing_the_only_replica_excuses_a_stale_read()
    {
        var scenario = new Scenario();
        scenario.Write(0, 1);
        scenario.Read(20, 21);
        foreach (Operation operation in scenario.History.Operations)
            (operation.MovedMicros, operation.ReplicasMin) = (10_000, 1);
        scenario.ViolatedInvariants(StaleReadChecker.Check).ShouldBe([1]);
        scenario.Lost(1, 5);
        scenario.ViolatedInvariants(StaleReadChecker.Check).ShouldBeEmpty("the only replica lost its data");
    }

    private static void Remove(ClusterMapDraft draft)
    {
        draft.Removed = [new RemovedNode(3, draft.Nodes[3].Birth)];
        draft.Nodes = draft.Nodes[..3];
        Array.Fill(draft.Replicas, [0, 1]);
    }

    private static ClusterMap With(ClusterMap map, ulong epoch, Action<ClusterMapDraft> change)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Epoch = epoch;
        change(draft);
        return draft.ToMap();
    }
}
