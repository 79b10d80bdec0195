using System.Collections.Concurrent;
using Torc.Node;
using Torc.Simulator.Clients;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;
using Torc.Storage;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Shuts nodes down cleanly and restarts them under load. A restarted node must have every write that it acknowledged,
/// and must be in sync without catching up.
/// </summary>
[Trait("Category", "Nightly")]
[Trait("Nightly", "slow")]
public sealed class CleanStopTests
{
    private const long DurationMicros = 20_000_000;
    private const int StopsMin = 10;

    private static readonly ConcurrentDictionary<(ulong Seed, Durability Durability), long> Baselines = new();

    [Theory]
    [InlineData(1, Durability.EverySecond)]
    [InlineData(2, Durability.OperatingSystem)]
    [InlineData(3, Durability.Always)]
    public void A_cleanly_stopped_node_is_in_sync_without_catching_up(ulong seed, Durability durability)
    {
        long baseline = InSyncEventsWithoutStops(seed, durability);
        RunResult stops = Run(seed, durability, FaultKind.Stop);
        stops.Faults[FaultKind.Stop].ShouldBeGreaterThan(StopsMin);
        InSyncEvents(stops).ShouldBe(baseline, "each replica must become in sync only once, when the cluster forms");
    }

    /// <summary>The control case, which shows that the test above can fail.</summary>
    [Fact]
    public void A_killed_node_has_to_catch_up()
    {
        long baseline = InSyncEventsWithoutStops(1, Durability.EverySecond);
        InSyncEvents(Run(1, Durability.EverySecond, FaultKind.Kill)).ShouldBeGreaterThan(baseline);
    }

    private static long InSyncEventsWithoutStops(ulong seed, Durability durability) => Baselines.GetOrAdd(
        (seed, durability), static run => InSyncEvents(Run(run.Seed, run.Durability, FaultKind.SlowLink)));

    private static long InSyncEvents(RunResult result) => result.NodeEvents[nameof(NodeEventKind.PartitionComplete)];

    private static RunResult Run(ulong seed, Durability durability, FaultKind kind)
    {
        var settings = new RunSettings
        {
            DiskMicrosMin = 100,
            DiskMicrosMean = 500,
            Storage = new StorageOptions { SegmentBytes = 1 << 14, ResidentBytesMax = 1 << 15, Durability = durability },
            Faults = new FaultOptions { Kinds = [kind], IntervalMeanMicros = 700_000, DurationMicrosMax = 500_000 },
            Workload = new WorkloadOptions { Clients = 8, PauseMeanMicros = 10_000, Keys = 20, ValueBytesMax = 3_000, KeyLifeMicros = 10_000_000 },
        };
        RunResult result = SimulationRun.Run(RunPlan.Of(seed, settings, DurationMicros));
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        return result;
    }
}
