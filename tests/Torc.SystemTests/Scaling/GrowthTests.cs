using System.Globalization;
using System.Numerics;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Kills;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Scaling;

/// <summary>
/// Real processes grow from three nodes to thirty under light load, and a node is killed during each larger change.
/// TORC_GROWTH_NODES sets another final size, such as 7.
/// </summary>
[Trait(Nightly.Trait, Nightly.Growth)]
public sealed class GrowthTests(ITestOutputHelper output)
{
    private const int NodesAtStart = 3;
    private const int NodesPerJoin = 4;
    private const int PartitionsPerNodeMin = 4;
    private const int WritesBetweenChanges = 100;
    private static readonly string[] SmallNode = ["--shards=1", "--event-loops=1"];
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(3);

    private static readonly int NodesAtEnd =
        int.Parse(Environment.GetEnvironmentVariable("TORC_GROWTH_NODES") ?? "30", CultureInfo.InvariantCulture);

    private readonly int _seed = Environment.TickCount;
    private readonly LoadTotals _totals = new();

    [SystemFact]
    public void A_cluster_that_grows_and_is_rebalanced_under_kills_loses_no_acknowledged_write()
    {
        int partitions = (int)BitOperations.RoundUpToPowerOf2((uint)(NodesAtEnd * PartitionsPerNodeMin));
        using var cluster = new ChangingCluster(NodesAtStart, _seed, partitions, SmallNode);
        LoadWorker[] workers =
            [.. cluster.StableNodes.Select(node => new LoadWorker(node.Id, node, _totals, _seed) { BatchPauseMs = 800 })];
        Array.ForEach(workers, static worker => worker.Start());
        try
        {
            Grow(cluster);
            cluster.PartitionsToRebalance.ShouldBePositive();
            cluster.RequestChange("REBALANCE");
            cluster.KillDuringChange();
            Settle(cluster, "the rebalance");
            cluster.PartitionsToRebalance.ShouldBe(0);
            cluster.Running.Count().ShouldBe(NodesAtEnd);
            cluster.KillAndRemove(cluster.Running.Last());
            Settle(cluster, "the removal");
        }
        finally
        {
            Array.ForEach(workers, static worker => worker.Stop());
        }

        _totals.Problem.ShouldBeNull($"seed {_seed}");
        foreach (TorcNode node in new[] { cluster.Running.First(), cluster.Running.Last() })
            ReadBack.Through(node, workers).Problems.ShouldBeEmpty($"seed {_seed}");
        cluster.AssertReplicasAgree(WaitTimeout);
        Figures.Report(output, $"growth to {NodesAtEnd} nodes with {cluster.Kills} kills, seed {_seed}: "
            + $"{_totals.Acknowledged} writes acknowledged, {_totals.Refused} refused, {_totals.Unknown} unknown");
    }

    [SystemFact]
    public void The_rebalance_example_matches_the_manual()
    {
        using var cluster = new ChangingCluster(5, _seed, partitions: 32, SmallNode);
        new KnownKeys("user", 1_000, 100).Write(cluster.StableNodes[0]);
        cluster.Join(1);
        Wait.Until("the end of the join", cluster.IsSettled, WaitTimeout, cluster.Describe);
        using var terminal = new PageTerminal(cluster.Running);
        terminal.Verify("changing.md", "torc rebalance");
    }

    private void Grow(ChangingCluster cluster)
    {
        // Add only one node first. Adding several would produce the ideal ring placement, and leave nothing to
        // rebalance.
        cluster.Join(1);
        Settle(cluster, "the first join");
        for (int nodes = NodesAtStart + 1; nodes < NodesAtEnd; nodes += NodesPerJoin)
        {
            cluster.Join(Math.Min(NodesPerJoin, NodesAtEnd - nodes));
            cluster.KillDuringChange();
            Settle(cluster, $"a join to {nodes} nodes");
        }
    }

    private void Settle(ChangingCluster cluster, string change)
    {
        Wait.Until($"the end of {change} (seed {_seed})", cluster.IsSettled, WaitTimeout, cluster.Describe);
        foreach (TorcNode node in cluster.Running)
            node.WaitUntilReady();
        _totals.WaitForMore(WritesBetweenChanges, WaitTimeout);
        _totals.Problem.ShouldBeNull($"{change} (seed {_seed})");
        output.WriteLine($"finished {change}: {_totals.Acknowledged} writes acknowledged");
    }
}
