using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

/// <summary>
/// Tests when the replicas that stay in a shrinking replica set must catch up before the move ends. They may be exactly
/// the replicas that missed an acknowledged write.
/// </summary>
public sealed class StayerRuleTests
{
    [Theory]
    // A write on {1, 2} would be left only on node 1 of {0, 1}, and shrinking the set again could lose it.
    [InlineData(3, 2, 0, true)]
    [InlineData(3, 1, 0, true)]
    [InlineData(5, 3, 0, true)]
    [InlineData(5, 4, 0, true)]
    [InlineData(4, 3, 0, false)]
    [InlineData(2, 1, 0, false)]
    [InlineData(3, 2, 1, false)]
    [InlineData(3, 3, 2, false)]
    [InlineData(3, 0, 3, false)]
    public void Staying_replicas_catch_up_if_the_new_quorum_tolerates_fewer_stale_replicas(int current, int staying, int joining, bool expected)
    {
        ClusterMap map = Pending(current, staying, joining, dataCenters: 1);
        for (ushort node = 0; node < staying; node++)
            RetainedReplicaRule.MustCatchUp(map, 0, node).ShouldBe(expected);
        for (int node = staying; node < current + joining; node++)
            RetainedReplicaRule.MustCatchUp(map, 0, (ushort)node).ShouldBeFalse("the node leaves, or joins with all data");
    }

    /// <summary>Each of two data centers has 3 replicas, and the second goes down to 1.</summary>
    [Fact]
    public void The_rule_also_applies_within_each_data_center()
    {
        ClusterMap map = Pending([0, 2, 4, 1, 3, 5], [0, 2, 4, 1], dataCenters: 2);
        RetainedReplicaRule.MustCatchUp(map, 0, 1).ShouldBeTrue();
        map = Pending([0, 2, 4, 1, 3, 5], [0, 2, 4, 6, 1], dataCenters: 2);
        RetainedReplicaRule.MustCatchUp(map, 0, 1).ShouldBeTrue("the set loses one replica, but this data center loses two");
    }

    /// <summary>
    /// Shows that the rule is sufficient. A write starts on a random quorum, and the replica set changes repeatedly. If
    /// only new replicas and those that must catch up receive the write, a quorum of each set still holds it.
    /// </summary>
    [Fact]
    public void A_quorum_of_every_later_set_holds_what_was_acknowledged()
    {
        for (ulong seed = 0; seed < 2_000; seed++)
        {
            var random = new SeededRandom(seed);
            int[] set = RandomNodes(random, 1 + random.Below(6));
            HashSet<int> holders = [.. set.OrderBy(_ => random.Next()).Take(Levels.Required(ConsistencyLevel.Quorum, set.Length))];
            for (int step = 0; step < 5; step++)
            {
                int[] next = RandomNodes(random, 1 + random.Below(6));
                ClusterMap map = Pending(set, next, dataCenters: 1);
                holders.IntersectWith(next);
                holders.UnionWith(next.Except(set));
                foreach (int node in next.Where(node => RetainedReplicaRule.MustCatchUp(map, 0, (ushort)node)))
                    holders.Add(node);
                set = next;
                holders.Count.ShouldBeGreaterThanOrEqualTo(Levels.Required(ConsistencyLevel.Quorum, set.Length), $"seed {seed}, step {step}");
            }
        }
    }

    private static int[] RandomNodes(SeededRandom random, int count) => [.. Enumerable.Range(0, 10).OrderBy(_ => random.Next()).Take(count)];

    private static ClusterMap Pending(int current, int staying, int joining, int dataCenters) =>
        Pending([.. Enumerable.Range(0, current)], [.. Enumerable.Range(0, staying), .. Enumerable.Range(current, joining)], dataCenters);

    private static ClusterMap Pending(int[] current, int[] next, int dataCenters)
    {
        NodeInfo[] nodes = [.. Enumerable.Range(0, 10).Select(id => SampleCluster.Node(id, 1, $"dc{id % dataCenters}"))];
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(Planner.Create(nodes, 1, 3, [], out _));
        draft.Replicas[0] = [.. current.Select(id => (ushort)id)];
        if (current.ToHashSet().SetEquals(next))
            return draft.ToMap();
        draft.Moves[0] = new ReplicaMove(MoveStage.Planned, [.. next.Select(id => (ushort)id)]);
        return ChangeSteps.Begin(draft.ToMap(), [0]);
    }
}
