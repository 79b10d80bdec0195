using Torc.Base;
using Torc.Simulator.Faults;
using Torc.Simulator.Indexes;
using Torc.Simulator.Runs;
using Torc.Simulator.Topology;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Simulates search queries and prefix watches while nodes fail and partitions move. Results must be correct, and at
/// the end the indexes must match their rows, and the watchers must match the store.
/// </summary>
public sealed class IndexTests
{
    private const long DurationMicros = 15_000_000;

    [Theory]
    [InlineData(1, 3, false)]
    [InlineData(2, 4, true)]
    public void Queries_miss_nothing_and_count_nothing_twice(ulong seed, int nodes, bool changes)
    {
        var faults = new FaultOptions
        {
            Kinds = [FaultKind.Kill, FaultKind.Pause, FaultKind.CutBothWays],
            IntervalMeanMicros = 4_000_000,
            DurationMicrosMax = 3_000_000
        };
        var settings = new RunSettings { Nodes = nodes, Faults = faults, Changes = changes ? ChangeOptions.Draw(new SeededRandom(seed)) : ChangeOptions.None };
        RunResult result = SimulationRun.Run(RunPlan.Of(seed, IndexWorkload.Into(settings, new SeededRandom(seed)), DurationMicros));
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.Queries.ShouldBeGreaterThan(20);
        (result.Watched.Answers - result.Watched.Resets).ShouldBeGreaterThan(20);
    }
}
