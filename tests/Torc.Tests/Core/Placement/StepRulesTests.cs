using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

/// <summary>
/// Tests when the move of a partition from an old to a new replica set may end. A replica is fenced once it has adopted
/// the cluster map that announces the move, because it then refuses requests that are based on an older map. A node is
/// gone if an operator has declared it permanently lost.
/// </summary>
public sealed class StepRulesTests
{
    private const int Partition = 0;

    [Fact]
    public void A_move_ends_when_both_sets_are_fenced_and_the_new_replica_is_in_sync()
    {
        ClusterMap map = Pending([0, 1, 2], [0, 1, 3]);
        var reports = new Reports();
        reports.Report(0, map.Epoch, inSync: true);
        reports.Report(1, map.Epoch, inSync: true);
        reports.Report(3, map.Epoch, inSync: false);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse("the new replica is still copying");
        reports.Report(3, map.Epoch - 1, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse("the new replica's report is for an older map");
        reports.Report(3, map.Epoch, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeTrue();
        reports.Report(1, map.Epoch - 1, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse("1 and 2 are still a quorum under the old map");
        reports.Report(2, map.Epoch, inSync: false);
        StepRules.MayComplete(map, Partition, reports).ShouldBeTrue("0 and 2 are fenced, and 0 and 3 are in sync");
    }

    [Fact]
    public void Every_new_replica_must_be_in_sync_even_if_the_others_are_a_majority()
    {
        ClusterMap map = Pending([0, 1, 2], [0, 1, 2, 3]);
        var reports = new Reports();
        foreach (ushort node in new ushort[] { 0, 1, 2 })
            reports.Report(node, map.Epoch, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse();
    }

    [Fact]
    public void The_old_set_must_be_fenced_even_without_new_replicas()
    {
        ClusterMap map = Pending([0, 1, 2, 3, 4], [0]);
        var reports = new Reports();
        reports.Report(0, map.Epoch, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse("1 to 4 are still a quorum under the old map");
        reports.Report(1, map.Epoch, inSync: false);
        reports.Report(2, map.Epoch, inSync: false);
        StepRules.MayComplete(map, Partition, reports).ShouldBeTrue();
        reports.Behind.Add(0);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse("the leaving nodes may have writes that 0 lacks");
    }

    [Fact]
    public void One_silent_replica_of_two_does_not_block_a_move()
    {
        ClusterMap map = Pending([0, 1], [0, 3]);
        var reports = new Reports();
        reports.Report(3, map.Epoch, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse("0 and 1 are still a quorum under the old map");
        reports.Report(0, map.Epoch, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeTrue("1 alone is not a quorum of two");
    }

    /// <summary>If a data center's only replica is gone, it can never confirm that it is fenced.</summary>
    [Fact]
    public void A_data_center_whose_replicas_are_all_gone_does_not_block_a_move()
    {
        ClusterMap map = Pending([0, 1, 2, 6], [0, 1, 2, 7]);
        var reports = new Reports();
        foreach (ushort node in new ushort[] { 0, 1, 2, 7 })
            reports.Report(node, map.Epoch, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse("6 could serve LOCAL_QUORUM under the old map");
        StepRules.MayComplete(Pending([0, 1, 2, 6], [0, 1, 2, 7], gone: 6), Partition, reports).ShouldBeTrue();
    }

    /// <summary>
    /// The operator's claim that a node is gone is trusted only when necessary. Here the other two replicas can still
    /// confirm that they are fenced.
    /// </summary>
    [Fact]
    public void A_gone_replica_does_not_count_as_fenced_while_enough_others_can_confirm()
    {
        ClusterMap map = Pending([0, 1, 2], [0, 1, 3], gone: 2);
        var reports = new Reports();
        reports.Report(0, map.Epoch, inSync: true);
        reports.Report(3, map.Epoch, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse("1 and 2 are a quorum if 2 is in fact alive");
        reports.Report(1, map.Epoch, inSync: false);
        StepRules.MayComplete(map, Partition, reports).ShouldBeTrue();
    }

    [Fact]
    public void A_majority_of_a_shrinking_set_must_catch_up()
    {
        ClusterMap map = Pending([0, 1, 2, 3, 4], [0, 1, 2]);
        var reports = new Reports();
        foreach (ushort node in new ushort[] { 0, 1, 2, 3, 4 })
            reports.Report(node, map.Epoch, inSync: true);
        reports.Behind.UnionWith([0, 1]);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse();
        reports.Behind.Remove(1);
        StepRules.MayComplete(map, Partition, reports).ShouldBeTrue("1 and 2 hold everything");
    }

    [Fact]
    public void Each_data_center_needs_its_own_fenced_majority()
    {
        ClusterMap map = Pending([0, 1, 2, 6, 7, 8], [0, 1, 2, 6, 7, 9]);
        var reports = new Reports();
        foreach (ushort node in new ushort[] { 0, 1, 2, 6, 9 })
            reports.Report(node, map.Epoch, inSync: true);
        StepRules.MayComplete(map, Partition, reports).ShouldBeFalse("7 and 8 serve LOCAL_QUORUM under the old map");
        reports.Report(7, map.Epoch, inSync: false);
        StepRules.MayComplete(map, Partition, reports).ShouldBeTrue();
    }

    [Fact]
    public void A_change_ends_when_enough_replicas_of_each_partition_have_adopted_its_final_map()
    {
        ClusterMap pending = Pending([0, 1, 2], [0, 1, 3]);
        StepRules.MayFinish(pending, new Reports()).ShouldBeFalse("a move is left");
        ClusterMap map = ChangeSteps.Complete(pending, [Partition]);
        var reports = new Reports();
        reports.Report(0, map.Epoch, inSync: true);
        reports.Report(2, map.Epoch, inSync: true);
        StepRules.MayFinish(map, reports).ShouldBeFalse("2 is no longer a replica");
        reports.Report(3, map.Epoch, inSync: false);
        StepRules.MayFinish(map, reports).ShouldBeTrue();
    }

    private static ClusterMap Pending(ushort[] oldSet, ushort[] newSet, int gone = -1)
    {
        NodeInfo[] nodes = [.. Enumerable.Range(0, 10).Select(id => SampleCluster.Node(id, 1, id < 6 ? "near" : "far"))];
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(Planner.Create(nodes, 1, 3, [], out _));
        draft.Replicas[Partition] = oldSet;
        draft.Moves[Partition] = new ReplicaMove(MoveStage.Planned, newSet);
        draft.Nodes = [.. draft.Nodes.Select(node =>
            node.Id == 5 ? node with { State = NodeState.Joining }
            : node.Id == gone ? node with { State = NodeState.Gone } : node)];
        return ChangeSteps.Begin(draft.ToMap(), [Partition]);
    }

    private sealed class Reports : IPlacementReports
    {
        private readonly Dictionary<ushort, (ulong Epoch, bool Complete)> _reports = [];

        public HashSet<ushort> Behind { get; } = [];

        public void Report(ushort node, ulong epoch, bool inSync) => _reports[node] = (epoch, inSync);

        public ulong MapEpochOf(ushort node) => _reports.GetValueOrDefault(node).Epoch;

        public bool IsBehind(ushort node, int partition) => Behind.Contains(node);

        public bool IsInSync(ushort node, int partition) => _reports.GetValueOrDefault(node).Complete;
    }
}
