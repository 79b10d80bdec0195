using Torc.Core.Maps;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Kills;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Upgrades;

/// <summary>
/// Simulates a rolling upgrade under load, by restarting each node without its <c>--level-max</c> cap. Capped and
/// uncapped nodes work together. The cluster level (feature version) rises when the last node supports it, and never
/// drops again.
/// </summary>
public sealed class RollingUpgradeTests(ITestOutputHelper output)
{
    private const string LevelCap = "--level-max=2";
    private const int Newest = ClusterLevel.Newest;
    private const int RestartsUnderLoad = 3; // The fourth node stays up to serve the clients.
    private const int WritesPerStep = 1_000;
    private const int BatchPauseMs = 2;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(1);

    [SystemFact]
    public void No_write_is_lost_or_refused_and_the_level_rises_only_after_the_last_node()
    {
        int seed = Environment.TickCount;
        using TorcCluster cluster = TorcCluster.Start(4, LevelCap);
        cluster[0].Level.ShouldBe(2);
        TorcNode clientNode = cluster[3];
        // Reads may be stale until a restarted node has received the writes that it missed (hinted handoff).
        var totals = new LoadTotals { MayReadOldValues = true };
        LoadWorker[] workers = [.. Enumerable.Range(0, 2).Select(number => new LoadWorker(number, clientNode, totals, seed) { BatchPauseMs = BatchPauseMs })];
        foreach (LoadWorker worker in workers)
            worker.Start();
        try
        {
            totals.WaitForMore(WritesPerStep, WaitTimeout);
            foreach (TorcNode node in cluster.Nodes[..RestartsUnderLoad])
            {
                node.StopCleanly();
                node.RestartWithout(LevelCap);
                totals.WaitForMore(WritesPerStep, WaitTimeout);
                node.Level.ShouldBe(2, "node 3 is still capped");
            }
        }
        finally
        {
            foreach (LoadWorker worker in workers)
                worker.Stop();
        }
        totals.Problem.ShouldBeNull($"seed {seed}");
        totals.Refused.ShouldBe(0, $"seed {seed}");
        totals.Unknown.ShouldBe(0, $"a stopping node first finishes the requests that it coordinates, seed {seed}");
        clientNode.StopCleanly();
        clientNode.RestartWithout(LevelCap);
        foreach (TorcNode node in cluster.Nodes)
            Wait.Until($"node {node.Id} to be at level {Newest}", () => node.Level == Newest);
        Wait.UntilHolds(() => ReadBack.Through(cluster[0], workers).Problems.ShouldBeEmpty($"seed {seed}"), WaitTimeout);
        Figures.Report(output, $"rolling upgrade of four nodes, seed {seed}: {totals.Acknowledged} writes acknowledged, none refused, none unknown");

        // An existing member keeps the cluster's level despite --level-max. Only a joining node must allow that level.
        cluster[1].StopCleanly();
        cluster[1].RestartWith(LevelCap);
        cluster[1].Level.ShouldBe(Newest);
    }
}
