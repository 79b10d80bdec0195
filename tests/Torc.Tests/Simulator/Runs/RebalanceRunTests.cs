using Torc.Simulator.Faults;
using Torc.Simulator.Runs;
using Torc.Simulator.Topology;

namespace Torc.Tests.Simulator.Runs;

public sealed class RebalanceRunTests
{
    [Fact]
    public void Rebalances_under_faults_break_no_invariant()
    {
        var faults = new FaultOptions
        {
            Kinds = [FaultKind.Kill, FaultKind.Pause, FaultKind.CutBothWays],
            IntervalMeanMicros = 4_000_000,
            DurationMicrosMax = 2_000_000,
        };
        var changes = new ChangeOptions { Kinds = [ChangeKind.Rebalance], IntervalMeanMicros = 1_000_000 };
        var settings = new RunSettings { Nodes = 6, Partitions = 32, Faults = faults, Changes = changes };
        RunPlan plan = RunPlan.Of(seed: 1, settings, durationMicros: 15_000_000);

        RunResult result = SimulationRun.Run(
            plan with { Changes = plan.Changes.SetItem(0, new PlannedChange(0, ChangeKind.Join, 1_000_000, Seed: 1)) });

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.ChangesEnded.ShouldBe(2, "the join, and the one rebalance that has anything to move");
    }
}
