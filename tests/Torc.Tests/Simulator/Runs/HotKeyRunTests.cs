using Torc.Base;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Simulator.Runs;

namespace Torc.Tests.Simulator.Runs;

/// <summary>
/// Simulates runs in which every key is hot and constantly has concurrent requests. The seed determines the cluster and
/// the faults. <c>TORC_NIGHTLY=1</c> runs many seeds.
/// </summary>
public sealed class HotKeyRunTests
{
    private static readonly int Seeds = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? 60 : 1;

    [Fact]
    public void Coalesced_requests_break_no_invariant()
    {
        CoalescingCounts coalesced = default;
        for (ulong seed = 1; seed <= (ulong)Seeds; seed++)
        {
            RunSettings drawn = RunSettings.Draw(new SeededRandom(seed), changes: seed % 2 == 0, mayHaveHotKeys: false);
            RunSettings settings = HotKeyDraws.WithContention(drawn, factor: 3) with { IsUpgraded = false, Node = drawn.Node with { HotKeys = HotKeyDraws.Always } };
            settings = settings with
            {
                Faults = settings.Faults with { IntervalMeanMicros = 700_000, DurationMicrosMax = 1_500_000 },
                Workload = settings.Workload with { Clients = 8, PipelineMax = 10, PauseMeanMicros = 40_000, KeyLifeMicros = 1_000_000 },
                OrderedWorkload = settings.OrderedWorkload with
                {
                    Families = "xxxy", // three counter keys (x) for each key that is appended to (y)
                    StreamShare = 0,
                    Clients = 4,
                    PipelineMax = 6,
                    PauseMeanMicros = 25_000,
                    KeyLifeMicros = 250_000
                },
            };

            RunResult result = SimulationRun.Run(RunPlan.Of(seed, settings, durationMicros: 6_000_000));

            result.Violations.ShouldBeEmpty($"seed {seed}: {RunReport.Violations(result)}");
            coalesced += result.Coalesced;
        }
        ((long[])[coalesced.Reads, coalesced.Writes, coalesced.Increments]).ShouldAllBe(static count => count > 0);
        TestContext.Current.TestOutputHelper!.WriteLine($"{coalesced}");
    }
}
