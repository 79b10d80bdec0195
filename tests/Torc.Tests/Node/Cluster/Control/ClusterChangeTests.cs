using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Node;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Cluster.Control;

/// <summary>
/// Tests how the voters decide an operator's requests to change the cluster map. A node's birth is the random ID of its
/// data directory, so it changes when the node is wiped.
/// </summary>
public class ClusterChangeTests
{
    private static readonly KeyspaceSettings Strong = new(3, ConsistencyLevel.All, ConsistencyLevel.One);

    private readonly LoopCluster _cluster = new(nodes: 3, partitions: 4, shards: 1);
    private long _requests;

    [Fact]
    public void A_change_requested_on_one_node_is_decided_and_takes_effect_on_all()
    {
        Submit(1, new ChangeRequest.Keyspaces([Strong]));
        _cluster.Elapse(2_000);
        ReportOf(1).State.ShouldBe(ClusterRequestState.Decided);
        for (int node = 0; node < 3; node++)
        {
            MapOf(node).Epoch.ShouldBe(2UL);
            MapOf(node).KeyspaceOf(3).ShouldBe(Strong);
        }
    }

    [Fact]
    public void Requests_to_several_nodes_at_once_are_decided_one_after_another()
    {
        for (int node = 0; node < 3; node++)
            Submit(node, new ChangeRequest.Keyspaces([Strong with { Id = (byte)node }]));
        _cluster.Elapse(10_000);
        for (int node = 0; node < 3; node++)
        {
            ReportOf(node).State.ShouldBe(ClusterRequestState.Decided);
            MapOf(node).Epoch.ShouldBe(4UL);
            for (byte id = 0; id < 3; id++)
                MapOf(node).KeyspaceOf(id).ShouldBe(Strong with { Id = id });
        }
    }

    [Fact]
    public void A_change_is_refused_without_a_majority_of_the_voters()
    {
        _cluster.Kill(0);
        _cluster.Kill(2);
        Submit(1, new ChangeRequest.Keyspaces([Strong]));
        _cluster.Elapse(60_000);
        ReportOf(1).State.ShouldBe(ClusterRequestState.Refused);
        ReportOf(1).Text.ShouldContain("No majority of the voters (nodes 0, 1, 2)");
        MapOf(1).Epoch.ShouldBe(1UL);
    }

    [Fact]
    public void A_node_that_was_down_adopts_the_newer_map_when_it_returns()
    {
        _cluster.Kill(2);
        Submit(0, new ChangeRequest.Keyspaces([Strong]));
        _cluster.Elapse(5_000);
        ReportOf(0).State.ShouldBe(ClusterRequestState.Decided);
        MapOf(2).Epoch.ShouldBe(1UL);
        _cluster.RestartLinks(2);
        _cluster.Elapse(5_000);
        MapOf(2).KeyspaceOf(3).ShouldBe(Strong);
    }

    [Fact]
    public void A_wiped_voter_is_readmitted_and_can_vote_again()
    {
        _cluster.Kill(2);
        _cluster.RestartEmpty(2, losesIdentity: true);
        _cluster.Elapse(10_000);
        for (int node = 0; node < 3; node++)
        {
            MapOf(node).NodeOf(2)!.Birth.ShouldBe(999UL);
            MapOf(node).Epoch.ShouldBe(2UL);
        }
        _cluster.Kill(0);
        Submit(2, new ChangeRequest.Keyspaces([Strong]));
        _cluster.Elapse(10_000);
        ReportOf(2).State.ShouldBe(ClusterRequestState.Decided);
    }

    [Fact]
    public void An_operator_can_drop_permanently_lost_voters()
    {
        _cluster.Kill(0);
        _cluster.Kill(2);
        _cluster.Elapse(30_000);
        Submit(1, new OperatorRequest.RecoverVoters([0, 1]));
        ReportOf(1).Text.ShouldBe("Node 1 is up.");
        Submit(1, new OperatorRequest.RecoverVoters([0]));
        ReportOf(1).Text.ShouldContain("are a majority");
        Submit(1, new OperatorRequest.RecoverVoters([0, 2]));
        ReportOf(1).State.ShouldBe(ClusterRequestState.Decided);
        MapOf(1).Voters.ShouldBe([1]);
        _cluster.Events.ShouldContain(nodeEvent => nodeEvent.Kind == NodeEventKind.VotersRecovered);

        Submit(1, new ChangeRequest.Keyspaces([Strong]));
        _cluster.Elapse(2_000);
        ReportOf(1).State.ShouldBe(ClusterRequestState.Decided);
    }

    [Fact]
    public void Dropped_voters_can_be_removed_and_the_remaining_node_serves_requests()
    {
        _cluster[1].Call("SET", "a", "1").ShouldBe("+OK");
        _cluster.Kill(0);
        _cluster.Kill(2);
        _cluster.Elapse(30_000);
        Submit(1, new OperatorRequest.RecoverVoters([0, 2]));
        _cluster.Elapse(2_000);
        Submit(1, new ChangeRequest.Keyspaces([Strong]));
        _cluster.Elapse(2_000);
        MapOf(1).Voters.ShouldBe([1], "a later change must not make a dead node a voter");
        Submit(1, new ChangeRequest.Remove([0, 2]));
        _cluster.Elapse(10_000);
        ReportOf(1).State.ShouldBe(ClusterRequestState.Decided, ReportOf(1).Text);
        (MapOf(1).Nodes.Count, MapOf(1).IsChanging).ShouldBe((1, false));
        _cluster[1].Call("GET", "a").ShouldBe("$1 1");
        _cluster[1].Call("SET", "a", "2").ShouldBe("+OK");
    }

    [Fact]
    public void A_change_that_waits_for_a_dead_node_leaves_reads_and_writes_alone()
    {
        _cluster.Kill(2);
        _cluster.Elapse(10_000);
        _cluster[0].Call("TORC.CLUSTER", "PLAN", "LEAVE", "1").ShouldContain("Node 2 is down. Any data that must move to or from it will wait");
        Submit(0, new ChangeRequest.Leave([1]));
        _cluster.Elapse(10_000);
        ReportOf(0).State.ShouldBe(ClusterRequestState.Decided, ReportOf(0).Text);
        MapOf(0).IsChanging.ShouldBeTrue();
        for (int key = 0; key < 20; key++)
        {
            _cluster[0].Call("SET", $"key{key}", "1").ShouldBe("+OK");
            _cluster[1].Call("GET", $"key{key}").ShouldBe("$1 1");
        }
        _cluster[0].Call("TORC.CLUSTER", "STATUS").ShouldContain("Node 2 is down, and new replicas may be waiting for its data");
    }

    [Fact]
    public void A_wiped_voter_cannot_vote_before_readmission_and_can_be_dropped()
    {
        _cluster.Kill(2);
        _cluster.RestartEmpty(2, losesIdentity: true);
        _cluster.Kill(0);
        _cluster.Elapse(30_000);
        MapOf(1).Epoch.ShouldBe(1UL, "one voter of three decides nothing");
        Submit(1, new OperatorRequest.RecoverVoters([0, 2]));
        ReportOf(1).State.ShouldBe(ClusterRequestState.Decided, ReportOf(1).Text);
        _cluster.Elapse(10_000);
        MapOf(1).NodeOf(2)!.Birth.ShouldBe(999UL, "the wiped node is readmitted");
    }

    [Fact]
    public void Voter_recovery_refuses_to_drop_live_voters()
    {
        Submit(1, new OperatorRequest.RecoverVoters([0, 2]));
        ReportOf(1).Text.ShouldBe("Node 0 is up.");
        MapOf(1).Epoch.ShouldBe(1UL);
    }

    /// <summary>
    /// During topology discovery, cluster clients try the next node after a LOADING error, but give up on other errors.
    /// </summary>
    [Fact]
    public void A_node_that_has_left_answers_topology_commands_with_LOADING()
    {
        Submit(2, new ChangeRequest.Leave([2]));
        _cluster.Elapse(10_000);
        _cluster[2].Node.View.Membership.ShouldBe(MembershipState.Removed);
        foreach (bool isClusterClient in (bool[])[false, true])
        {
            _cluster[2].Reconnect(isClusterClient);
            foreach (string subcommand in (string[])["SLOTS", "SHARDS", "NODES"])
                _cluster[2].Call("CLUSTER", subcommand).ShouldStartWith("-LOADING ", Case.Sensitive, subcommand);
        }
    }

    [Fact]
    public void A_node_that_has_left_reports_that_it_was_removed()
    {
        Submit(2, new ChangeRequest.Leave([2]));
        _cluster.Elapse(10_000);
        MapOf(0).NodeOf(2).ShouldBeNull();
        _cluster[2].Node.View.Membership.ShouldBe(MembershipState.Removed);
        ReportOf(2).State.ShouldBe(ClusterRequestState.Decided);
        string status = _cluster[2].Call("TORC.CLUSTER", "STATUS");
        status.ShouldContain("self :2");
        status.ShouldContain("$7 removed");
        status.ShouldContain("changing :0");
        status.ShouldContain("this node was removed from the cluster");
        status.ShouldNotContain("cancel the change and remove the node");
        foreach (string[] command in (string[][])[
            ["TORC.CLUSTER", "CANCEL"], ["TORC.CLUSTER", "PLAN", "LEAVE", "1"],
            ["TORC.CLUSTER", "WEIGHT", "0", "50"], ["TORC.REPAIR", "START"]])
            _cluster[2].Call(command).ShouldStartWith("-UNAVAILABLE this node was removed from the cluster");
        Submit(2, new OperatorRequest.Cancel());
        ReportOf(2).State.ShouldBe(ClusterRequestState.Refused);
        ReportOf(2).Text.ShouldContain("was removed from the cluster");
    }

    [Theory]
    [InlineData("REPLICAS 2", "COPIES 2")]
    [InlineData("DATABASE 1 READ ONE", "KEYSPACE 1 READ ONE")]
    public void A_change_has_the_same_plan_under_its_old_name(string change, string oldChange)
    {
        string plan = _cluster[0].CallPipelined($"TORC.CLUSTER PLAN {change}");
        plan.ShouldStartWith("*");
        _cluster[0].CallPipelined($"TORC.CLUSTER PLAN {oldChange}").ShouldBe(plan);
    }

    [Theory]
    [InlineData("WEIGHT 0 99999999", "-ERR The weight must be from 1 to 10000, but is 99999999.")]
    [InlineData("WEIGHT 0 0", "-ERR The weight must be from 1 to 10000, but is 0.")]
    [InlineData("KEYSPACE 0 READ ONE READ TWO", "-ERR READ is given twice; expected DATABASE db [READ level] [WRITE level] "
        + "[PIPELINE-ORDER order] [SLOPPY-QUORUM on|off] [LOCAL-READS on|off]")]
    [InlineData("KEYSPACE 0 WRITE ONE WRITE ONE", "-ERR WRITE is given twice; expected DATABASE db [READ level] [WRITE level] "
        + "[PIPELINE-ORDER order] [SLOPPY-QUORUM on|off] [LOCAL-READS on|off]")]
    public void Invalid_arguments_are_refused_before_anything_is_decided(string arguments, string refusal)
    {
        _cluster[0].Call(["TORC.CLUSTER", .. arguments.Split(' ')]).ShouldBe(refusal);
        _cluster[0].Call(["TORC.CLUSTER", "PLAN", .. arguments.Split(' ')]).ShouldBe(refusal);
    }

    [Fact]
    public void A_change_that_cannot_be_planned_is_refused_with_an_explanation()
    {
        Submit(0, new ChangeRequest.Leave([7]));
        Submit(0, new OperatorRequest.Cancel());
        _cluster.Elapse(1_000);
        _cluster[0].Node.Control.Requests.Select(report =>
            report.Text).ShouldBe(["Node 7 is not a member of the cluster.", "No cluster change is in progress."]);
    }

    [Fact]
    public void Refused_requests_do_not_displace_the_reports_of_waiting_ones()
    {
        for (int request = 0; request < 300; request++)
            Submit(0, new ChangeRequest.Keyspaces([Strong]));
        _cluster[0].Node.Control.Requests.ShouldContain(static report => report.Number == 1);
        ReportOf(0).State.ShouldBe(ClusterRequestState.Refused);
    }

    private ClusterMap MapOf(int node) => _cluster[node].Node.View.Map!;

    private ClusterRequestReport ReportOf(int node) => _cluster[node].Node.Control.Requests[^1];

    private void Submit(int node, ChangeRequest change) => Submit(node, new OperatorRequest.Change(change));

    private void Submit(int node, OperatorRequest request) =>
        _cluster[node].ControlTurn((control, outbox) => control.Submit(new ClusterRequest(++_requests, request), _cluster.Now, outbox));
}
