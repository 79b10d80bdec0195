using Torc.Core.Scaling;
using Torc.Protocols.Resp;
using Torc.Simulator.Autoscaling;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;

namespace Torc.Tests.Simulator.Autoscaling;

/// <summary>
/// Runs the production autoscaling controller on simulated nodes. A "day" is a run in which the load rises and falls.
/// </summary>
public sealed class DayTests(ITestOutputHelper output)
{
    private const long TimeoutMicros = 60_000_000;

    [Fact]
    public void A_short_day_with_node_kills_meets_the_latency_goal_with_few_nodes_and_loses_no_data()
    {
        DayResult day = SimulatedDay.Run(DayPlan.Short);
        output.WriteLine(day.Report(withNotes: true));
        day.Failures.ShouldBeEmpty();
    }

    [Fact]
    public void A_day_that_misses_its_goals_reports_each_failure()
    {
        var day = new DayResult(
            DayPlan.Short, [new DayPart(1, long.MaxValue, 9, Nodes: 4, ForecastNodes: 3, FirstError: "UNAVAILABLE")],
            [3, 4, 3, 4, 3], [], ["lost"])
        {
            CapacityBySize = new Dictionary<int, double>()
        };
        day.Failures.ShouldBe(
            [$"part 0: p99 is inf ms, above the goal of {DayPlan.Short.GoalMs} ms",
            "part 0: a request failed with UNAVAILABLE",
            "1.33 times the nodes of a perfect forecast",
            "the cluster did not grow once and shrink back once: 3 4 3 4 3", "lost"]);
    }

    [Fact]
    public void The_policy_survives_a_full_restart_and_invalid_commands_do_not_change_it()
    {
        using ScaledCluster scaled = StartThreeNodes();
        scaled.Autoscale("PAUSE").Text.ShouldBe("ERR autoscaling is off. Enable it with ON or SUGGEST first");
        foreach (string words in (string[])["BOUNDS 4 7", "goal 20", "processor 60", "suggest", "pause"])
            scaled.Autoscale(words.Split(' ')).Text.ShouldBe("OK");
        scaled.Autoscale("BOUNDS", "5", "4").Text.ShouldBe("ERR the lower bound 5 is above the upper bound 4. Use BOUNDS 4 5");
        scaled.Autoscale("BOUNDS", "1", "2").Text.ShouldStartWith("ERR the upper bound 2 is below the replication factor 3.");
        scaled.Autoscale("PROCESSOR", "100").Text
            .ShouldBe("ERR '100' is not a number from 10 to 95. Usage: CPU-TARGET <percent>");

        foreach (SimulatedMachine machine in scaled.Cluster.Machines.All)
        {
            machine.Kill();
            machine.Start();
        }
        scaled.Cluster.RunUntil(() => scaled.Cluster.IsInSync, TimeoutMicros).ShouldBeTrue();
        scaled.Cluster.Run(7_000_000);

        string[] names = ["mode", "nodes-min", "nodes-max", "p99-goal-ms", "processor-percent", "controller", "provisioner", "reason"];
        RespValue status = scaled.Autoscale("STATUS");
        names.Select(name => status[name]!.Kind == RespKind.Integer ? $"{status[name]!.Integer}" : status[name]!.Text)
            .ShouldBe(["paused", "4", "7", "20", "60", "0", "simulated",
                "The cluster has 3 nodes, and the lower bound is 4. Would add 1 node, but autoscaling is paused."]);
        scaled.Autoscale("RESUME");
        scaled.State.Policy.StatusText.ShouldBe("suggest");
    }

    [Fact]
    public void A_join_survives_the_death_of_the_controller_and_a_manual_cancel_pauses_autoscaling()
    {
        using ScaledCluster scaled = StartThreeNodes();
        LoadedCluster cluster = scaled.Cluster;
        scaled.Autoscale("BOUNDS", "4", "4");
        scaled.Autoscale("ON");
        cluster.RunUntil(() => scaled.State.Task == ScalingTask.AwaitingNodes, TimeoutMicros).ShouldBeTrue();
        cluster.Machines.All[0].Kill();
        cluster.RunUntil(() => scaled.State.Task == ScalingTask.None, TimeoutMicros).ShouldBeTrue();
        (scaled.State.Controller, cluster.Map.Nodes.Count, cluster.Machines.All.Count).ShouldBe(((ushort)1, 4, 4));

        cluster.Machines.All[0].Start();
        scaled.Autoscale("BOUNDS", "3", "3");
        cluster.RunUntil(() => scaled.State.Task == ScalingTask.Draining, TimeoutMicros).ShouldBeTrue();
        cluster.Run(200_000);
        scaled.Call("TORC.CLUSTER", "CANCEL").IsError.ShouldBeFalse();
        cluster.Run(6_000_000);
        (scaled.State.Policy.StatusText, cluster.Map.Nodes.Count, cluster.Machines.InService.Count).ShouldBe(("paused", 4, 4));
    }

    private static ScaledCluster StartThreeNodes()
    {
        var scaled = new ScaledCluster(DayPlan.Short.SettingsOf(3), new ProcessorCosts(), seed: 1);
        scaled.Autoscale("COOL-DOWN", "3").Text.ShouldBe("OK");
        return scaled;
    }
}
