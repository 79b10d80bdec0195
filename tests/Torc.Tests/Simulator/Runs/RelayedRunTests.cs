using System.Collections.Immutable;
using Torc.Base;
using Torc.Core.Replication;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Simulates two data centers of three nodes each. A write crosses between them once, to a relay that forwards it
/// locally. This must keep all guarantees and send fewer bytes than writing to each replica directly.
/// </summary>
public class RelayedRunTests(ITestOutputHelper output)
{
    private const long DurationMicros = 8_000_000;
    private const long ShortMicros = 2_000_000;

    [Theory]
    [InlineData(1, 6, ConsistencyLevel.LocalQuorum)]
    [InlineData(2, 6, ConsistencyLevel.EachQuorum)]
    [InlineData(3, 6, ConsistencyLevel.Quorum)]
    [InlineData(4, 4, ConsistencyLevel.LocalQuorum)]
    [InlineData(5, 4, ConsistencyLevel.EachQuorum)]
    [InlineData(6, 4, ConsistencyLevel.Quorum)]
    [Trait("Category", "Nightly")]
    [Trait("Nightly", "slow")]
    public void Two_data_centers_keep_all_invariants_under_faults(ulong seed, int replicas, ConsistencyLevel level)
    {
        RunPlan drawn = RunPlan.Draw(seed, DurationMicros);
        RunSettings settings = Settings(drawn, replicas, level, relays: true);
        RunResult result = SimulationRun.Run(drawn with
        {
            Settings = settings,
            Faults = [.. Fault.Plan(settings.Faults, new SeededRandom(seed).Fork("fault plan"), settings.Nodes, DurationMicros)],
        });
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        result.Operations[Torc.Simulator.Checkers.OperationOutcome.Done].ShouldBeGreaterThan(10);
    }

    [Theory]
    [InlineData(ConsistencyLevel.LocalQuorum)]
    [InlineData(ConsistencyLevel.EachQuorum)]
    public void Relays_reduce_the_traffic_between_data_centers(ConsistencyLevel level)
    {
        (long relayed, long done) = BytesOf(level, relays: true);
        (long direct, long doneDirectly) = BytesOf(level, relays: false);
        output.WriteLine($"{level}: {relayed / done} bytes across for an operation, without relays {direct / doneDirectly}");
        done.ShouldBeGreaterThan(100);
        ((double)relayed / done).ShouldBeLessThan(0.6 * direct / doneDirectly, $"{relayed} bytes for {done} operations, directly {direct} for {doneDirectly}");
    }

    private static (long Bytes, long Done) BytesOf(ConsistencyLevel level, bool relays)
    {
        RunPlan drawn = RunPlan.Draw(11, ShortMicros);
        RunSettings settings = Settings(drawn, 6, level, relays);
        settings = settings with
        {
            Network = new(),
            Workload = new()
            {
                Clients = 8,
                PauseMeanMicros = 5_000,
                ValueBytesMax = 4_000,
                ReadWeight = 0,
                DeleteWeight = 0,
                WriteIfAbsentWeight = 0,
                AppendWeight = 0,
                ExpireWeight = 0
            },
        };
        RunResult result = SimulationRun.Run(drawn with { Settings = settings, Faults = ImmutableArray<Fault>.Empty, Clients = [.. Enumerable.Range(0, 8)] });
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        return (result.CrossSiteBytes, result.Operations[Torc.Simulator.Checkers.OperationOutcome.Done]);
    }

    private static RunSettings Settings(RunPlan drawn, int replicas, ConsistencyLevel level, bool relays) => drawn.Settings with
    {
        Nodes = 6,
        DataCenters = 2,
        Replicas = replicas,
        ReadLevel = level,
        WriteLevel = level,
        Node = drawn.Settings.Node with { RelaysWrites = relays },
    };
}
