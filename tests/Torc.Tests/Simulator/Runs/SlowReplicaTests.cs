using Torc.Simulator.Clients;
using Torc.Simulator.Network;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Simulates three nodes with clients on each, where every disk operation of one node takes 200 ms longer.
/// </summary>
[Trait("Category", "Nightly")]
[Trait("Nightly", "slow")]
public sealed class SlowReplicaTests(ITestOutputHelper output)
{
    private const long DurationMicros = 25_000_000;
    private const long WarmUpMicros = 6_000_000;
    private const long SlowMicros = 200_000;

    private static readonly RunSettings Healthy = new()
    {
        DiskMicrosMin = 1_000,
        DiskMicrosMean = 1_000,
        Network = new NetworkOptions { SpikeChance = 0 },
        Workload = new WorkloadOptions { Clients = 9, PauseMeanMicros = 5_000, Keys = 200, PipelineMax = 1 },
    };

    private static readonly Lazy<long> HealthyPercentile = new(static () => Percentile99(Healthy));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_slow_replica_adds_at_most_20_percent_to_the_p99_of_quorum_operations(int slow)
    {
        var extra = new long[Healthy.Nodes];
        extra[slow] = SlowMicros;
        long without = HealthyPercentile.Value, with = Percentile99(Healthy with { ExtraDiskMicros = [.. extra] });
        output.WriteLine($"p99 {without} us, with node {slow} slow {with} us");
        with.ShouldBeLessThanOrEqualTo(without * 6 / 5);
    }

    /// <summary>
    /// Returns the p99 latency over three seeds. With a single seed, the ratio of the slow to the healthy p99 varies by
    /// about 0.02.
    /// </summary>
    private static long Percentile99(RunSettings settings)
    {
        long[] latencies = [.. ((ulong[])[1, 2, 3]).SelectMany(seed => Latencies(settings, seed)).Order()];
        return latencies[latencies.Length * 99 / 100];
    }

    private static long[] Latencies(RunSettings settings, ulong seed)
    {
        RunResult result = SimulationRun.Run(RunPlan.Of(seed, settings, DurationMicros) with { Faults = [] });
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        long[] latencies =
        [
            .. result.Latencies.Where(static answer => answer.AtMicros is > WarmUpMicros and < DurationMicros)
                .Select(static answer => answer.Micros),
        ];
        latencies.Length.ShouldBeGreaterThan(5_000);
        return latencies;
    }
}
