using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Tests.Core.Placement;

/// <summary>Tests the choice of voters, the nodes that agree on each new cluster map.</summary>
public sealed class VoterChoiceTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 1)]
    [InlineData(3, 3)]
    [InlineData(4, 3)]
    [InlineData(5, 5)]
    [InlineData(60, 5)]
    public void The_number_of_voters_is_odd_and_at_most_five(int nodes, int voters) =>
        Choose(SampleCluster.Nodes(nodes), []).Length.ShouldBe(voters);

    [Fact]
    public void Voters_are_spread_evenly_across_data_centers_and_racks()
    {
        for (ulong seed = 0; seed < 200; seed++)
        {
            NodeInfo[] nodes = SampleCluster.Random(new SeededRandom(seed));
            ushort[] voters = Choose(nodes, []);
            voters.ShouldBe(voters.Order());
            int[] perCenter = [.. nodes.GroupBy(node => node.DataCenter).Select(center => center.Count(node => voters.Contains(node.Id)))];
            foreach (IGrouping<string, NodeInfo> center in nodes.GroupBy(node => node.DataCenter))
            {
                int localVoters = center.Count(node => voters.Contains(node.Id));
                (localVoters == center.Count() || localVoters >= perCenter.Max() - 1)
                    .ShouldBeTrue($"seed {seed}: {center.Key} has too few voters");
                int racks = center.Where(node => voters.Contains(node.Id)).Select(node => node.Rack).Distinct().Count();
                racks.ShouldBe(Math.Min(localVoters, center.Select(node => node.Rack).Distinct().Count()), $"seed {seed}: racks of {center.Key}");
            }
        }
    }

    [Fact]
    public void Current_voters_are_kept_and_joining_or_leaving_nodes_do_not_vote()
    {
        NodeInfo[] nodes = SampleCluster.Nodes(7);
        Choose(nodes, [2, 3, 4, 5, 6]).ShouldBe([2, 3, 4, 5, 6]);
        nodes[3] = nodes[3] with { State = NodeState.Leaving };
        nodes[0] = nodes[0] with { State = NodeState.Joining };
        Choose(nodes, [2, 3, 4, 5, 6]).ShouldBe([1, 2, 4, 5, 6]);
    }

    [Fact]
    public void A_leaving_node_keeps_voting_if_three_voters_would_otherwise_shrink_to_one()
    {
        NodeInfo[] nodes = SampleCluster.Nodes(4);
        nodes[0] = nodes[0] with { State = NodeState.Leaving };
        nodes[3] = nodes[3] with { State = NodeState.Joining };
        Choose(nodes, [0, 1, 2]).ShouldBe([0, 1, 2]);
        Choose(nodes[..2], [0]).ShouldBe([1], "two voters tolerate no more failures than one");
    }

    [Fact]
    public void A_permanently_lost_node_never_becomes_a_voter()
    {
        NodeInfo[] nodes = SampleCluster.Nodes(3);
        nodes[1] = nodes[1] with { State = NodeState.Gone };
        nodes[2] = nodes[2] with { State = NodeState.Gone };
        Choose(nodes, [0]).ShouldBe([0]);
    }

    [Fact]
    public void Voting_moves_to_the_remaining_nodes_before_a_change_ends()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(1), 8, 1, SampleCluster.Keyspaces, out _);
        PlacementPlan plan = ChangePlanner.Plan(map, new ChangeRequest.Replace(0, SampleCluster.Node(7)));
        int[] partitions = [.. plan.Moves.Select(move => move.Partition)];
        ClusterMap pending = ChangeSteps.Begin(plan.FirstMap!, partitions);
        pending.Voters.ShouldBe([0]);
        ChangeSteps.Complete(pending, partitions[1..]).Voters.ShouldBe([0]);
        ClusterMap moved = ChangeSteps.Complete(pending, partitions);
        moved.Voters.ShouldBe([1], "the replaced node must not be the one that decides its removal");
        ChangeSteps.Finish(moved).Voters.ShouldBe([1]);
    }

    [Theory]
    [InlineData("eeewt", 3)]
    [InlineData("eewwt", 5)]
    [InlineData("eeeeewwt", 5)]
    public void A_majority_of_the_voters_survives_the_loss_of_any_of_three_sites(string sites, int count)
    {
        NodeInfo[] nodes =
            [.. SampleCluster.Nodes(sites.Length).Select(node => node with { DataCenter = $"{sites[node.Id]}" })];

        ushort[] voters = Choose(nodes, []);

        voters.Length.ShouldBe(count);
        voters.CountBy(voter => sites[voter]).Max(static site => site.Value).ShouldBe(count / 2);
    }

    private static ushort[] Choose(NodeInfo[] nodes, ushort[] currentVoters) =>
        VoterChoice.Choose(nodes, currentVoters, ClusterLevel.Newest);
}
