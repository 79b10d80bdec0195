using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

/// <summary>
/// Tests joint quorums: while a partition moves, a request must satisfy its consistency level in both the old and the
/// new replica set.
/// </summary>
public sealed class JointRulesTests
{
    private static readonly ConsistencyLevel[] GlobalLevels = [ConsistencyLevel.One, ConsistencyLevel.Two, ConsistencyLevel.Quorum, ConsistencyLevel.All];

    [Fact]
    public void A_joint_quorum_needs_a_quorum_of_both_sets()
    {
        ClusterMap map = Moving([0, 1, 2], [0, 3, 4]);
        QuorumRule rule = JointRules.Of(map, ConsistencyLevel.Quorum, 0, 0);
        map.MembersOf(0).ToArray().ShouldBe([0, 1, 2, 3, 4]);
        map.IsIncomingReplica(0, 3).ShouldBeTrue();
        map.IsIncomingReplica(0, 1).ShouldBeFalse();
        rule.IsMetBy(Set(0, 1)).ShouldBeFalse("only one member of the new set");
        rule.IsMetBy(Set(0, 3, 4)).ShouldBeFalse("only one member of the old set");
        rule.IsMetBy(Set(1, 2, 3, 4)).ShouldBeTrue();
        rule.IsMetBy(Set(0, 1, 3)).ShouldBeTrue("one node counts in both");
    }

    /// <summary>
    /// A read that uses the old set, the new set or both must see every write that a joint quorum acknowledged.
    /// </summary>
    [Fact]
    public void A_joint_quorum_intersects_every_quorum_of_either_set()
    {
        for (ulong seed = 0; seed < 60; seed++)
        {
            var random = new SeededRandom(seed);
            ushort[] oldSet = Pick(random), newSet = Pick(random);
            if (oldSet.SequenceEqual(newSet))
                continue;
            ClusterMap map = Moving(oldSet, newSet);
            ushort[] nodes = map.MembersOf(0).ToArray();
            int count = nodes.Length;
            QuorumRule joint = JointRules.Of(map, ConsistencyLevel.Quorum, 0, 0);
            foreach (ushort[] set in new[] { oldSet, newSet })
            {
                ReplicaSet members = Set([.. set.Select(node => Array.IndexOf(nodes, node, 0, count))]);
                QuorumRule single = QuorumRule.Of(members, members.Count / 2 + 1);
                for (int mask = 0; mask < 1 << count; mask++)
                {
                    var written = new ReplicaSet((ushort)mask);
                    if (joint.IsMetBy(written))
                        single.IsMetBy(ReplicaSet.FirstN(count).Except(written))
                            .ShouldBeFalse($"seed {seed}: the replicas that missed a write must not form a quorum");
                }
            }
        }
    }

    [Fact]
    public void Every_global_level_applies_to_both_sets()
    {
        ClusterMap map = Moving([0, 1, 2], [3, 4, 5]);
        foreach (ConsistencyLevel level in GlobalLevels)
        {
            int each = Levels.Required(level, 3);
            QuorumRule rule = JointRules.Of(map, level, 0, 0);
            rule.IsMetBy(Set([.. Enumerable.Range(0, each).Concat(Enumerable.Range(3, each))])).ShouldBeTrue($"{level}");
            rule.IsMetBy(Set([.. Enumerable.Range(0, 3).Concat(Enumerable.Range(3, each - 1))])).ShouldBeFalse($"{level}");
            rule.IsMetBy(Set([.. Enumerable.Range(0, each - 1).Concat(Enumerable.Range(3, 3))])).ShouldBeFalse($"{level}");
        }
    }

    [Fact]
    public void Data_center_levels_apply_to_both_sets_in_each_data_center()
    {
        ClusterMap map = Moving([0, 1, 2, 6, 7, 8], [0, 1, 3, 6, 7, 8]);
        QuorumRule local = JointRules.Of(map, ConsistencyLevel.LocalQuorum, 0, 0);
        local.IsMetBy(Set(1, 2)).ShouldBeFalse("only node 1 is in the new set");
        local.IsMetBy(Set(0, 1)).ShouldBeTrue();
        QuorumRule each = JointRules.Of(map, ConsistencyLevel.EachQuorum, 0, 0);
        each.IsMetBy(Set(0, 1, 3, 4)).ShouldBeTrue();
        each.IsMetBy(Set(0, 2, 3, 4)).ShouldBeFalse();
        each.Required.ShouldBe(6, "the far data center does not change, so it counts once");
    }

    [Fact]
    public void Without_a_pending_move_only_the_current_set_counts()
    {
        ClusterMap map = Planner.Create(Nodes(), 1, 3, [], out _);
        QuorumRule joint = JointRules.Of(map, ConsistencyLevel.Quorum, 0, 0), single = LevelRules.Of(map, ConsistencyLevel.Quorum, 0, 0);
        for (int replicas = 0; replicas < 1 << 3; replicas++)
            joint.IsMetBy(new ReplicaSet((ushort)replicas)).ShouldBe(single.IsMetBy(new ReplicaSet((ushort)replicas)));
        ClusterMap planned = ChangePlanner.Plan(map, new ChangeRequest.ReplicationFactor(2)).FirstMap!;
        JointRules.Of(planned, ConsistencyLevel.All, 0, 0).Required.ShouldBe(3, "a move that has not begun changes nothing");
    }

    private static ReplicaSet Set(params int[] replicas) => replicas.Aggregate(ReplicaSet.Empty, (set, replica) => set.With(replica));

    private static ushort[] Pick(SeededRandom random) =>
        [.. Enumerable.Range(0, 7).OrderBy(_ => random.Next()).Take(1 + random.Below(5)).Select(node => (ushort)node)];

    /// <summary>Nodes 0 to 5 are in one data center, 6 to 9 in another.</summary>
    private static NodeInfo[] Nodes() => [.. Enumerable.Range(0, 10).Select(id => SampleCluster.Node(id, 1, id < 6 ? "near" : "far"))];

    private static ClusterMap Moving(ushort[] oldSet, ushort[] newSet)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(Planner.Create(Nodes(), 1, 3, [], out _));
        draft.Replicas[0] = oldSet;
        draft.Moves[0] = new ReplicaMove(MoveStage.Pending, newSet);
        return draft.ToMap();
    }
}
