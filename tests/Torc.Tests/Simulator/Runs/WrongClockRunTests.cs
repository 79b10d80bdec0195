using Torc.Simulator.Clients;
using Torc.Simulator.Leases;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// A minority of the nodes has wrong clocks, and clients set TTLs through every node. Keys must expire as if all clocks
/// were correct.
/// </summary>
public sealed class WrongClockRunTests
{
    private const long DurationMicros = 10_000_000;
    private const long HourMs = 3_600_000;

    [Theory]
    [InlineData(0, HourMs)]
    [InlineData(1, HourMs)]
    [InlineData(2, -HourMs)]
    public void Keys_expire_on_time_despite_one_wrong_clock(int node, long errorMs)
    {
        var errors = new long[3];
        errors[node] = errorMs;
        var settings = new RunSettings { WrongClocksMs = [.. errors], Workload = new WorkloadOptions { ExpireWeight = 10, PauseMeanMicros = 10_000 } };
        RunResult result = SimulationRun.Run(RunPlan.Of(7, settings, DurationMicros) with { Faults = [] });
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.Latencies.Count.ShouldBeGreaterThan(500);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void No_key_or_lock_ends_early_while_nodes_restart_with_wrong_clocks(ulong seed)
    {
        RunResult result = SimulationRun.Run(RunPlan.Of(seed, ClockRuns.Draw(seed), 2 * DurationMicros));
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.Leases.ShouldBeGreaterThan(10);
    }
}
