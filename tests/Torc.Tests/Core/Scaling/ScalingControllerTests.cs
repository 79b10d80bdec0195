using Torc.Core.Maps;
using Torc.Core.Scaling;
using Torc.Core.Topology;
using Torc.Tests.Core.Placement;
using static Torc.Tests.Core.Scaling.ModelCluster;

namespace Torc.Tests.Core.Scaling;

/// <summary>
/// Tests that each autoscaling decision is carried out exactly once, despite crashes, failures and operator actions.
/// The controller is the node that runs the autoscaler. It sends orders for new nodes to a provisioner, which starts
/// and stops machines.
/// </summary>
public sealed class ScalingControllerTests
{
    [Theory]
    [InlineData(ScalingTask.Ordering)]
    [InlineData(ScalingTask.AwaitingNodes)]
    [InlineData(ScalingTask.Joining)]
    [InlineData(ScalingTask.Draining)]
    [InlineData(ScalingTask.Releasing)]
    public void A_new_controller_finishes_the_task_of_the_old_one_without_repeating_it(ScalingTask task)
    {
        ModelCluster cluster = ClusterInTask(task);
        cluster.Down.Add(0);
        cluster.RunUntil(() => cluster.State.Task == ScalingTask.None);
        cluster.State.Controller.ShouldBe((ushort)1);
        cluster.Down.Clear();
        cluster.Run(3 * CoolDown);

        ShouldHaveDoneOnce(cluster, task);
        cluster.State.Controller.ShouldBe((ushort)1);
    }

    [Theory]
    [InlineData(ScalingTask.Ordering)]
    [InlineData(ScalingTask.Joining)]
    [InlineData(ScalingTask.Releasing)]
    public void A_task_finishes_even_after_a_restart_with_autoscaling_turned_off(ScalingTask task)
    {
        ModelCluster cluster = ClusterInTask(task);
        cluster.SetPolicy(static policy => policy with { Mode = ScalingMode.Off });
        cluster.RestartAll();
        cluster.Run(3 * CoolDown);
        ShouldHaveDoneOnce(cluster, task);
    }

    [Fact]
    public void An_order_whose_reply_was_lost_in_a_restart_is_retried_with_the_same_ID()
    {
        var cluster = new ModelCluster(3) { Demand = 2.7 };
        cluster.CallHandler = call => cluster.Fulfill(call with { });
        cluster.RunUntil(() => cluster.Calls.Count == 1);
        cluster.CallHandler = null;
        cluster.RestartAll();
        cluster.Run(2 * CoolDown);

        cluster.Calls.Count.ShouldBe(2);
        ShouldHaveDoneOnce(cluster, ScalingTask.Ordering);
    }

    [Fact]
    public void A_controller_without_a_voter_majority_does_not_call_the_provisioner()
    {
        ModelCluster cluster = ClusterInTask(ScalingTask.Releasing);
        cluster.HasNoVoters = true;
        cluster.Run(3 * CoolDown);
        cluster.Calls.ShouldAllBe(static call => call.NodesToAdd > 0);
    }

    [Fact]
    public void The_controller_is_a_member_with_a_provisioner()
    {
        var cluster = new ModelCluster(3) { Demand = 2.7, HasProvisioner = static node => node == 2 };
        cluster.Down.Add(2);
        cluster.Run(2);
        cluster.State.Controller.ShouldBe((ushort)0);
        cluster.Down.Clear();
        cluster.Run(CoolDown);
        (cluster.State.Controller, cluster.Nodes).ShouldBe(((ushort)2, 4));
    }

    [Fact]
    public void The_controller_admits_only_nodes_that_it_ordered()
    {
        var cluster = new ModelCluster(3);
        NodeInfo unordered = SampleCluster.Node(50);
        cluster.Candidates.Add(unordered);
        cluster.GrowUnder(2.7).Nodes.ShouldBe(4);
        cluster.Candidates.ShouldBe([unordered]);
    }

    [Fact]
    public void Ordered_nodes_that_never_ask_to_join_are_released()
    {
        var cluster = new ModelCluster(3) { Demand = 3 };
        cluster.RunUntil(() => cluster.Candidates.Count == 2);
        cluster.Candidates.RemoveAt(1);
        cluster.Demand = 2.5;
        cluster.Run(2 * CoolDown);
        (cluster.Nodes, cluster.Reason).ShouldBe((4, "Waiting for 10.0.0.101:7379 to ask to join."));
        cluster.RunUntil(() => cluster.State.Task == ScalingTask.None);

        cluster.Calls[^1].AddressesToRemove.ShouldBe(["10.0.0.101:7379"]);
        cluster.State.Notes[^2].Text.ShouldStartWith("10.0.0.101:7379 did not ask to join within 10 minutes");
    }

    [Theory]
    [InlineData(null, "no quota")]
    [InlineData("", "it returned 0 nodes, but was asked for 1.")]
    [InlineData("a:1,b:1", "it returned 2 nodes, but was asked for 1.")]
    [InlineData("10.0.0.1:7379", "it returned 10.0.0.1:7379, which is already a member.")]
    public void A_provisioner_that_fails_is_tried_five_times_and_again_after_a_cool_down(string? started, string why)
    {
        var cluster = new ModelCluster(3) { Demand = 2.7 };
        cluster.CallHandler = started is null ? call => call.Fail(why) : call => call.Succeed(started.Split(',', StringSplitOptions.RemoveEmptyEntries));
        cluster.RunUntil(() => cluster.Calls.Count == 5);
        cluster.CallHandler = null;
        cluster.Run(CoolDown - 5);
        cluster.State.Notes[^1].Text.ShouldBe($"Gave up asking for 1 node. The provisioner failed: {why}");
        cluster.Reason.ShouldEndWith("but is cooling down after a provisioner failure.");
        cluster.Run(CoolDown);

        cluster.Calls.Count.ShouldBe(6);
        cluster.Sizes.ShouldBe([3, 4]);
        cluster.Calls.DistinctBy(static call => call.OrderId).Count().ShouldBe(why.Contains("member", StringComparison.Ordinal) ? 2 : 1);
        cluster.Candidates.ShouldBeEmpty();
    }

    [Fact]
    public void The_controller_waits_for_an_operator_change_and_a_cool_down_after_it()
    {
        var cluster = new ModelCluster(4) { Demand = 2.7, IsStalled = true };
        cluster.ApplyOperatorChange(new ChangeRequest.Leave([3]));
        cluster.Run(2 * CoolDown);
        cluster.Reason.ShouldBe("Waiting for the operator's change to finish.");
        cluster.IsStalled = false;
        cluster.Run(CoolDown - 2);
        cluster.Reason.ShouldEndWith("Would add 1 node, but is cooling down after the operator's change.");
        cluster.Calls.ShouldBeEmpty();
    }

    [Fact]
    public void Canceling_a_drain_pauses_autoscaling_and_stops_no_node()
    {
        ModelCluster cluster = ClusterInTask(ScalingTask.Draining);
        cluster.Map = ScalingSteps.Cancel(cluster.Map, wallMs: 0);
        cluster.Run(4 * CoolDown);

        (cluster.Nodes, cluster.State.Policy.StatusText).ShouldBe((4, "paused"));
        cluster.Calls.ShouldAllBe(static call => call.NodesToAdd > 0);
    }

    [Fact]
    public void An_ordered_node_that_the_operator_admits_still_belongs_to_the_autoscaler()
    {
        ModelCluster cluster = ClusterInTask(ScalingTask.AwaitingNodes);
        cluster.ApplyOperatorChange(new ChangeRequest.Join([.. cluster.Candidates]));
        cluster.Run(CoolDown);
        cluster.State.AddedNodes.ShouldBe([(ushort)3]);
        ShouldHaveDoneOnce(cluster, ScalingTask.AwaitingNodes);
    }

    [Fact]
    public void A_node_that_the_operator_admitted_under_another_address_is_not_stopped()
    {
        var cluster = new ModelCluster(3) { Demand = 2.7, CallHandler = static call => call.Succeed(["db4:7379"]) };
        cluster.Candidates.Add(SampleCluster.Node(4, weight: 100, "dc0"));
        cluster.RunUntil(() => cluster.State.Task == ScalingTask.AwaitingNodes);
        cluster.Run(1);
        cluster.Reason.ShouldBe("Waiting for db4:7379 to ask to join. 10.0.0.4:7379 is asking to join: "
            + "if that is the new node, make the provisioner return this address.");
        cluster.ApplyOperatorChange(new ChangeRequest.Join([.. cluster.Candidates]));
        cluster.RunUntil(() => cluster.State.Task == ScalingTask.None);

        cluster.Calls.ShouldAllBe(static call => call.NodesToAdd > 0);
        cluster.State.Notes[^1].Text.ShouldStartWith("Leaving db4:7379 running: it may be node 3,");
    }

    [Theory]
    [InlineData(ScalingTask.Releasing)]
    [InlineData(ScalingTask.ReleasingUnjoined)]
    public void A_node_that_the_provisioner_may_be_stopping_cannot_join(ScalingTask task)
    {
        ModelCluster cluster = ClusterInTask(task == ScalingTask.Releasing ? task : ScalingTask.AwaitingNodes);
        cluster.CallHandler = static _ => { };
        cluster.Candidates.Clear();
        cluster.RunUntil(() => cluster.Calls[^1].NodesToAdd == 0);
        NodeInfo other = SampleCluster.Node(50), late = other with { PeerAddress = cluster.State.Addresses.Single() };

        Refusal(new ChangeRequest.Join([late]))!.ShouldStartWith("The autoscaler is shutting down 10.0.0.100:7379");
        Refusal(new ChangeRequest.Replace(2, late)).ShouldNotBeNull();
        (Refusal(new ChangeRequest.Join([other])) is null).ShouldBe(task == ScalingTask.Releasing);
        cluster.Calls[^1].Succeed([]);
        cluster.Run(1);
        Refusal(new ChangeRequest.Join([late])).ShouldBeNull();

        string? Refusal(ChangeRequest request) => ScalingSteps.PlanOperatorChange(cluster.Map, request).Refusal;
    }

    [Fact]
    public void A_controller_that_was_paused_checks_with_the_voters_before_stopping_a_node()
    {
        ModelCluster cluster = ClusterInTask(ScalingTask.Releasing);
        cluster.RunUntil(() => cluster.State.Attempts == 1);
        cluster.Sleep(600);
        cluster.HasNoVoters = true;
        cluster.Run(CoolDown);
        cluster.Calls.ShouldAllBe(static call => call.NodesToAdd > 0);
        cluster.HasNoVoters = false;
        cluster.Run(CoolDown);
        ShouldHaveDoneOnce(cluster, ScalingTask.Releasing);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_isolated_or_replaced_controller_revokes_its_call_to_stop_nodes(bool isCutOff)
    {
        ModelCluster cluster = ClusterInTask(ScalingTask.Releasing);
        cluster.CallHandler = static _ => { };
        cluster.Run(CoolDown);
        ProvisionerCall call = cluster.Calls[^1];
        (call.NodesToAdd, call.IsRevoked).ShouldBe((0, false));
        if (isCutOff)
            cluster.Down.UnionWith([1, 2]);
        else
            cluster.Map = ScalingSteps.NextMapWith(cluster.Map, cluster.State with { Controller = 1 });
        cluster.Run(1);
        call.IsRevoked.ShouldBeTrue();
    }

    [Theory]
    [InlineData(10, 5, 1)]
    [InlineData(4, 4, 2)]
    public void An_abandoned_order_is_retried_at_its_original_size_unless_that_exceeds_the_node_limit(int bound, int nodes, int orders)
    {
        var cluster = new ModelCluster(3) { Demand = 3 };
        cluster.CallHandler = call =>
        {
            cluster.Fulfill(call with { });
            call.Fail("too late");
        };
        cluster.RunUntil(() => cluster.Calls.Count == 5);
        (cluster.CallHandler, cluster.Demand) = (null, 2.7);
        cluster.SetPolicy(policy => policy with { NodesMax = bound });
        cluster.RunUntil(() => cluster.Nodes > 3);

        (cluster.Nodes, cluster.Calls.DistinctBy(static call => call.OrderId).Count()).ShouldBe((nodes, orders));
    }

    [Fact]
    public void A_task_is_abandoned_if_no_node_has_a_provisioner_anymore()
    {
        ModelCluster cluster = ClusterInTask(ScalingTask.Releasing);
        cluster.HasProvisioner = static _ => false;
        cluster.RestartAll();
        cluster.RunUntil(() => cluster.State.Task == ScalingTask.None);
        cluster.State.Notes[^1].Text.ShouldBe(
            "Gave up releasing 10.0.0.100:7379: shut it down manually. No node has a provisioner.");
    }

    [Fact]
    public void Shortening_the_cool_down_takes_effect_immediately()
    {
        var cluster = new ModelCluster(4) { Demand = 2.7 };
        cluster.SetPolicy(static policy => policy with { CoolDownSeconds = ScalingPolicy.CoolDownSecondsMax });
        cluster.ApplyOperatorChange(new ChangeRequest.Leave([3]));
        cluster.Run(2);
        cluster.SetPolicy(static policy => policy with { CoolDownSeconds = CoolDown });
        cluster.Run(2 * CoolDown);
        cluster.Nodes.ShouldBe(4);
    }

    [Fact]
    public void The_encoding_of_the_scaling_state_is_frozen()
    {
        var state = new ScalingState
        {
            Policy = new ScalingPolicy
            {
                Mode = ScalingMode.On,
                IsPaused = true,
                NodesMin = 3,
                NodesMax = 9,
                P99GoalMs = 20,
                CoolDownSeconds = 60,
                ProcessorPercent = 70
            },
            Controller = 1,
            Task = ScalingTask.Releasing,
            ClosedOrders = 4,
            AuthorizedCalls = 7,
            Attempts = 2,
            OrderedNodes = 5,
            FirstNodeIdAfterOrder = 8,
            CpuPercentAtHighLatency = 55,
            NodesAtHighLatency = 6,
            Addresses = ["a:1"],
            AddedNodes = [2],
            OriginalWeights = [new OriginalWeight(1, 100)],
            Notes = [new ScalingNote(258, "x")],
        };
        ClusterMap.TryDecode(ScalingSteps.NextMapWith(new ModelCluster(3).Map, state).Bytes(), out ClusterMap? map).ShouldBeTrue();

        Convert.ToHexString(map!.Scaling.Span).ShouldBe(
            "020103000900140000003C00000046" + "0100060400000007000000020500080037000600"
            + "010003000000613A31" + "01000200" + "0100010064000000" + "010002010000000000000100000078");
        ScalingSteps.NextMapWith(map, ScalingState.Of(map)).Scaling.ToArray().ShouldBe(map.Scaling.ToArray());
        Enum.GetValues<ScalingTask>().Select(static task => $"{(int)task} {task}").ShouldBe(
            ["0 None", "1 Ordering", "2 AwaitingNodes", "3 Joining", "4 MovingWeight", "5 Draining",
            "6 Releasing", "7 ReleasingUnjoined", "8 Rebalancing"]);
    }

    /// <summary>
    /// Returns a cluster that has just started the given task, while growing from three nodes to four or shrinking
    /// back.
    /// </summary>
    private static ModelCluster ClusterInTask(ScalingTask task)
    {
        var cluster = new ModelCluster(3) { Demand = 2.7 };
        if (task >= ScalingTask.Draining)
            cluster.GrowUnder(2.7).Demand = 0.3;
        cluster.RunUntil(() => cluster.State.Task == task);
        return cluster;
    }

    private static void ShouldHaveDoneOnce(ModelCluster cluster, ScalingTask task)
    {
        cluster.Sizes.ShouldBe(task >= ScalingTask.Draining ? [3, 4, 3] : [3, 4]);
        cluster.Calls.Where(static call => call.NodesToAdd > 0).Select(static call => call.OrderId).Distinct().ShouldHaveSingleItem();
        cluster.Calls.Count(static call => call.NodesToAdd == 0).ShouldBe(task >= ScalingTask.Draining ? 1 : 0);
        cluster.Candidates.ShouldBeEmpty();
    }
}
