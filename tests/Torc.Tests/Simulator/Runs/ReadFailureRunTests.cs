using Torc.Simulator.Faults;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

public sealed class ReadFailureRunTests
{
    private const long DurationMicros = 20_000_000;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [Trait("Category", "Long")]
    public void Bursts_of_read_errors_around_power_failures_lose_no_write(int replicas)
    {
        var settings = new RunSettings
        {
            Replicas = replicas,
            Faults = new FaultOptions
            {
                Kinds = [FaultKind.ReadFailure, FaultKind.PowerLoss],
                IntervalMeanMicros = 200_000,
                DurationMicrosMax = 500_000,
            },
        };
        for (ulong seed = 1; seed <= 3; seed++)
        {
            RunResult result = SimulationRun.Run(RunPlan.Of(seed, settings, DurationMicros));
            result.Violations.ShouldBeEmpty($"seed {seed}: {RunReport.Violations(result)}");
        }
    }
}
