using System.Globalization;
using System.Text.RegularExpressions;
using Torc.Core.Maps;
using Torc.Simulator;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;
using Torc.Tests.Architecture;

namespace Torc.Tests.Simulator.Runs;

public sealed class UpgradeRunTests
{
    [Fact]
    public void An_upgrade_from_the_last_release_runs_every_workload_and_raises_the_level()
    {
        RunPlan drawn = new CommandLine { Upgrade = true, Transactions = true, Paging = true, Nodes = 3 }.PlanOf(1);
        RunSettings settings = drawn.Settings with { Faults = FaultOptions.None };

        RunResult result = SimulationRun.Run(RunPlan.Of(1, settings, durationMicros: 10_000_000));

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.HasFinishedUpgrade.ShouldBe(settings.OldLevel < ClusterLevel.Newest);
        result.OperationsPerClient[RunPlan.FirstOrderedClient].ShouldBeGreaterThan(0);
        result.OperationsPerClient[RunPlan.FirstTransactionClient].ShouldBeGreaterThan(0);
        long[] calls = [result.LedgerCalls, result.PipelineReads, result.QueueMoves, result.Paging.CheckedReads];
        calls.ShouldAllBe(static count => count > 0);
        settings.WaitingClients.ShouldBeGreaterThan(0);
        (settings with { DataCenters = 2 }).CountingClients.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void Upgrades_start_at_the_level_of_each_released_build()
    {
        string builds = Repository.Read("tests/Torc.SystemTests/Processes/ReleasedBuild.cs");
        byte[] released = [.. Regex.Matches(builds, @""", Level: (\d+)")
            .Select(static match => byte.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture))];

        Enumerable.Range(1, 300).Select(static seed => RunPlan.Draw((ulong)seed, durationMicros: 1).Settings)
            .Where(static settings => settings.IsUpgraded).Select(static settings => settings.OldLevel)
            .Distinct().ShouldBe(released, ignoreOrder: true);
        Upgrades.LastReleaseLevel.ShouldBe(released.Max());
    }
}
