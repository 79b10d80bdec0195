using Torc.Simulator;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

public sealed class SiteRunTests
{
    [Fact]
    public void No_command_fails_before_or_while_another_site_is_lost()
    {
        CommandLine line = CommandLine.TryParse(["--sites", "2,2,1", "--healthy", "--minutes", "0.5"], out _)!;

        RunResult result = SimulationRun.Run(line.PlanOf(seed: 1));

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.Plan.Faults.ShouldNotBeEmpty();
        result.SiteCalls.ShouldBeGreaterThan(200);
    }
}
