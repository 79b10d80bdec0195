using Torc.Simulator.Paging;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Simulates paged collections, which are stored as trees on disk and loaded on demand. In the coverage counts, a fault
/// is a wait for the disk, and fetched nodes are tree nodes that were copied from another replica.
/// </summary>
public sealed class PagingRunTests
{
    private const long DurationMicros = 8_000_000;
    private const ulong SeedsMax = 30;

    [Fact]
    public void Runs_with_paged_collections_cover_every_paging_feature_and_pass()
    {
        var total = new PagingCoverage();
        for (ulong seed = 1; seed <= SeedsMax && !IsComplete(total); seed++)
        {
            RunResult result = SimulationRun.Run(RunPlan.Draw(seed, DurationMicros, paging: true));
            result.Violations.ShouldBeEmpty(RunReport.Violations(result));
            total = total.Plus(result.Paging);
        }

        IsComplete(total).ShouldBeTrue(total.ToString());
    }

    private static bool IsComplete(PagingCoverage total) => total is
    {
        Conversions: > 0, Checkpoints: > 0, Faults: > 0, Evictions: > 0, Sweeps: > 0, FetchedNodes: > 0,
        CrashesInCheckpoints: > 0, CheckedReads: > 0, OrphanChecks: > 0, Handovers: > 0, HeightMax: >= 3,
        StreamedReplies: > 0,
    };
}
