using Torc.Simulator.Clients;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// One of three nodes has a clock that is an hour off, and clients set TTLs through every node. Keys must expire as if
/// all clocks were correct.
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
}
