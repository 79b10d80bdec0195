using Torc.Node;
using Torc.Simulator.BlockingPops;
using Torc.Simulator.Clients;
using Torc.Simulator.Faults;
using Torc.Simulator.Feeds;
using Torc.Simulator.Network;
using Torc.Simulator.Runs;
using Torc.Simulator.Topology;

namespace Torc.Tests.Simulator.Feeds;

/// <summary>
/// Simulates change feeds (change data capture). A write stores its feed entry in an outbox, from which a relay later
/// moves it to the feed. A defect is a bug that the simulator injects to test its own checkers.
/// </summary>
public sealed class FeedRunTests
{
    private const int SeedsMax = 200;
    private const long DurationMicros = 3_000_000;

    /// <summary>For each deliberate change feed defect, text that the violation report must contain.</summary>
    private static readonly Dictionary<Defect, string> Findings = new()
    {
        [Defect.WriteNotCaptured] = "is missing from the feed",
        [Defect.CapturedRetryRunsAgain] = "is in the feed twice",
        [Defect.TransactionIdNotShared] = "lacks the ID of its transaction",
        [Defect.ExpiryNotCaptured] = "but the store has",
        [Defect.OutboxWrittenBeforeCommit] = "does not follow from",
        [Defect.OutboxNotValidated] = "invariant 29",
        [Defect.RelayedEntryKept] = "is in the feed twice",
        [Defect.OutboxReversed] = "is ahead of the earlier",
        [Defect.ReportsNotRepeated] = "still has outboxes",
        [Defect.StartBarrierSkipped] = "invariant 30",
        [Defect.SnapshotSkipsKeys] = "the replay ends with nothing",
        [Defect.GapNotRecorded] = "silently skipped",
        [Defect.DropLeavesOutboxes] = "still has outboxes",
    };

    public static TheoryData<Defect> Defects => [.. Enum.GetValues<Defect>().Where(FeedRuns.Exercises)];

    [Fact]
    public void A_run_passes_and_can_be_replayed()
    {
        RunPlan plan = RunPlan.Of(1, FeedRuns.Draw(1, Defect.GapNotRecorded), 3 * DurationMicros);

        RunResult result = SimulationRun.Run(plan);

        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
        string[] exercised = ["changes acknowledged", "entries expired", "groups entries", "readers FEEDGAP"];
        foreach (string name in exercised)
            result.Feeds![name].ShouldBeGreaterThan(0, name);
        SimulationRun.Run(plan).EventHash.ShouldBe(result.EventHash);
    }

    [Fact]
    public void A_change_feed_does_not_alter_the_order_in_which_blocked_clients_are_served()
    {
        var settings = new RunSettings
        {
            Node = new NodeOptions { HeartbeatIntervalMs = 100 },
            Faults = FaultOptions.None,
            Network = new NetworkOptions { SpikeChance = 0 },
            InitialSkewMsMax = 0,
            Workload = new WorkloadOptions { Clients = 0 },
            Ordered = OrderedCommands.None,
            Waits = new WaitWorkload { Clients = 2 },
            Feeds = new FeedWorkload { Writers = 0, ShortOptions = ["PREFIX", ""], ShortLifeMeanMicros = int.MaxValue },
        };

        for (ulong seed = 1; seed <= 6; seed++)
            Report(RunPlan.Of(seed, settings, DurationMicros / 2)).ShouldBeEmpty($"seed {seed}");
    }

    [Theory]
    [Trait("Category", "Nightly")]
    [MemberData(nameof(Defects))]
    public void A_deliberate_defect_fails_a_run_that_passes_without_it(Defect defect)
    {
        string finding = Findings[defect];

        RunPlan? caught = Enumerable.Range(1, SeedsMax).Select(seed => PlanOf(seed, defect))
            .FirstOrDefault(plan => Report(plan with { Defect = defect }).Contains(finding, StringComparison.Ordinal));

        Report(caught.ShouldNotBeNull()).ShouldBeEmpty();
    }

    [Fact]
    [Trait("Category", "Nightly")]
    public void The_full_feed_of_a_long_run_can_outgrow_the_size_limit_of_an_unpaged_stream()
    {
        RunSettings settings = FeedRuns.Draw(202612310002) with
        {
            Nodes = 1,
            Faults = FaultOptions.None,
            Changes = ChangeOptions.None,
            Feeds = new FeedWorkload { Writers = 14, Families = "s", PauseMeanMicros = 20_000 },
        };
        const long micros = 8_000_000;

        Report(RunPlan.Of(1, settings, micros)).ShouldContain("FEEDGAP");
        Report(RunPlan.Of(1, FeedRuns.ForDuration(settings, micros), micros)).ShouldBeEmpty();
    }

    private static RunPlan PlanOf(int seed, Defect targetDefect) =>
        RunPlan.Of((ulong)seed, FeedRuns.Draw((ulong)seed, targetDefect), DurationMicros);

    private static string Report(RunPlan plan) => RunReport.Violations(SimulationRun.Run(plan));
}
