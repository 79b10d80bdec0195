using Torc.Base;
using Torc.Simulator.Caches;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Simulates eviction under node and network faults. Evicted keys must not reappear, and all other invariants must
/// hold.
/// </summary>
public sealed class CacheTests
{
    private const long DurationMicros = 20_000_000;

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 3)]
    [InlineData(3, 4)]
    public void Evicted_keys_do_not_reappear(ulong seed, int nodes)
    {
        var faults = new FaultOptions
        {
            Kinds = [FaultKind.Kill, FaultKind.Pause, FaultKind.CutBothWays],
            IntervalMeanMicros = 4_000_000,
            DurationMicrosMax = 6_000_000
        };
        RunSettings settings = CacheWorkload.Into(
            new RunSettings { Nodes = nodes, Replicas = Math.Min(nodes, 3), Shards = 1, Sloppy = false, Faults = faults },
            new SeededRandom(seed));
        RunResult result = SimulationRun.Run(RunPlan.Of(seed, settings, DurationMicros));
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.FoundEvicted.ShouldBeGreaterThan(20);
    }
}
