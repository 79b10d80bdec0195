using Torc.Node.Cluster.Links;

namespace Torc.Tests.Node.Cluster.Peers;

/// <summary>
/// Tests the history of runs (process starts) that a log keeps, and how a node combines the histories of its shards.
/// Each entry has a run ID and the offset that the run recovered at startup. Peers use the history to detect a log
/// rollback.
/// </summary>
public class LogRunsTests
{
    [Fact]
    public void The_surviving_end_of_a_run_is_the_offset_that_the_next_run_recovered()
    {
        LogRuns runs = new LogRuns(new LogRun(10, 0)).Append(new LogRun(30, 500)).Append(new LogRun(20, 900));
        runs.OffsetRecoveredAfter(10).ShouldBe(500);
        runs.OffsetRecoveredAfter(30).ShouldBe(900);
        runs.OffsetRecoveredAfter(40).ShouldBe(0, "the log has none of the writes of an unknown run");
        runs.Newest.ShouldBe(new LogRun(20, 900));
    }

    /// <summary>
    /// The history has a limited length. If every restart added an entry, a crash loop would push out the last run that
    /// the peers know, which they need to detect a rollback.
    /// </summary>
    [Fact]
    public void A_run_that_reached_no_peer_is_replaced_but_its_recovered_offset_is_kept()
    {
        LogRuns runs = new LogRuns(new LogRun(1, 0)).Append(new LogRun(2, 500));
        for (ulong isolatedRun = 3; isolatedRun < 100; isolatedRun++)
            runs = runs.ReplaceNewest(isolatedRun);
        runs.ShouldBe(new LogRuns(new LogRun(1, 0), new LogRun(99, 500)));
    }

    [Fact]
    public void The_oldest_runs_are_dropped_and_their_writes_are_assumed_lost()
    {
        var runs = new LogRuns(new LogRun(1, 7));
        for (int run = 2; run <= LogRuns.CountMax + 5; run++)
            runs = runs.Append(new LogRun((ulong)run, run * 100));
        runs.Earlier.Length.ShouldBe(LogRuns.CountMax - 1);
        runs.OffsetRecoveredAfter(6).ShouldBe(7);
        runs.OffsetRecoveredAfter(7).ShouldBe(800);
        LogRuns.Sum(runs, runs).OffsetRecoveredAfter(6).ShouldBe(14);
        LogRuns.Sum(runs, runs).OffsetRecoveredAfter(7).ShouldBe(1_600);
    }

    [Fact]
    public void Shard_histories_are_summed_and_a_run_missing_from_some_keeps_its_recovered_offset()
    {
        var left = new LogRuns(new LogRun(1, 10), new LogRun(2, 20), new LogRun(3, 30));
        var right = new LogRuns(new LogRun(1, 100), new LogRun(3, 300));
        LogRuns.Sum(left, right).ShouldBe(new LogRuns(new LogRun(1, 110), new LogRun(3, 320)));
    }
}
