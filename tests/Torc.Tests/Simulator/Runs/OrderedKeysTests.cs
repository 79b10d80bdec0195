using Torc.Simulator.Clients;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Tests the simulator's workload of "ordered" keys, whose histories are checked for linearizability.
/// </summary>
public class OrderedKeysTests
{
    private const int OrderInvariant = 5;
    private const long DurationMicros = 5_000_000;

    [Theory]
    [InlineData(OrderedCommands.Updates)]
    [InlineData(OrderedCommands.All)]
    public void Without_faults_every_key_is_linearizable(OrderedCommands commands)
    {
        RunResult result = Run(commands, Defect.None);

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.OperationsPerClient[RunPlan.FirstOrderedClient].ShouldBeGreaterThan(50);
    }

    [Fact]
    public void Updates_that_run_twice_violate_linearizability()
    {
        RunResult result = Run(OrderedCommands.Updates, Defect.ForwardRunTwice);

        result.Violations.ShouldContain(violation => violation.Invariant == OrderInvariant && violation.What.Contains("no order of these operations"));
    }

    [Fact]
    public void Adding_linearizability_clients_does_not_change_the_rest_of_the_plan_for_a_seed()
    {
        RunPlan without = RunPlan.Draw(3, DurationMicros, ordered: OrderedCommands.None), with = RunPlan.Draw(3, DurationMicros);

        with.Clients.Length.ShouldBeGreaterThan(without.Clients.Length);
        with.Clients.Intersect(without.Clients).ShouldBe(without.Clients);
        with.Faults.ShouldBe(without.Faults);
        with.Settings.Workload.ShouldBe(without.Settings.Workload);
    }

    private static RunResult Run(OrderedCommands commands, Defect defect)
    {
        var settings = new RunSettings { Ordered = commands, OrderedWorkload = WorkloadOptions.Ordered with { PauseMeanMicros = 5_000 } };
        return SimulationRun.Run(RunPlan.Of(1, settings, DurationMicros) with { Faults = [], Defect = defect });
    }
}
