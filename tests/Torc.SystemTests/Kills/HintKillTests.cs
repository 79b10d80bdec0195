using System.Globalization;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Kills;

/// <summary>
/// Kills nodes under load with the default settings: three replicas and sloppy quorums. Once the loss is detected, no
/// write may fail, and the restarted nodes must receive every missed write automatically.
/// </summary>
public sealed class HintKillTests(ITestOutputHelper output)
{
    private const int WorkersPerNode = 1;
    private const int WritesBefore = 1_000;
    private const int WritesDuringOutage = 4_000;
    private static readonly TimeSpan LoadTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Detection is fast, because a killed process's connections close immediately.</summary>
    private static readonly TimeSpan DetectionTime = TimeSpan.FromSeconds(1);

    /// <summary>
    /// With the order "bulk", the workers' mixed pipelines commit as transactions. If a majority of replicas dies
    /// during such a commit, its keys stay locked, so in that case the load starts after the kills.
    /// </summary>
    [SystemTheory]
    [InlineData(3, 1, "bulk", true)]
    [InlineData(5, 2, "key", true)]
    [InlineData(5, 2, "bulk", false)]
    public void Writes_continue_without_errors_and_restarted_nodes_catch_up(
        int nodes, int kills, string order, bool killsUnderLoad)
    {
        int seed = Environment.TickCount;
        using TorcCluster cluster = TorcCluster.Start(nodes);
        TorcNode[] lost = cluster.Nodes[^kills..], survivors = cluster.Nodes[..^kills];
        var totals = new LoadTotals();
        LoadWorker[] workers = [.. Enumerable.Range(0, WorkersPerNode * survivors.Length)
            .Select(number => new LoadWorker(number, survivors[number % survivors.Length], totals, seed)
            {
                PipelineOrder = order,
            })];
        (long Refused, long Unknown) atLoss;
        long hintBytes;
        if (!killsUnderLoad)
            KillAndAwaitDetection(lost);
        foreach (LoadWorker worker in workers)
            worker.Start();
        try
        {
            totals.WaitForMore(WritesBefore, LoadTimeout);
            if (killsUnderLoad)
                KillAndAwaitDetection(lost);
            atLoss = killsUnderLoad ? (totals.Refused, totals.Unknown) : (0, 0);
            totals.WaitForMore(WritesDuringOutage, LoadTimeout);
            (totals.Refused, totals.Unknown).ShouldBe(atLoss, $"seed {seed}: errors while {kills} of {nodes} nodes were down");
            hintBytes = survivors.Sum(HintBytes);
            totals.MayReadOldValues = hintBytes > 0;
            foreach (TorcNode node in lost)
                node.Start();
            cluster.WaitUntilReady();
            totals.WaitForMore(WritesBefore, LoadTimeout);
        }
        finally
        {
            foreach (LoadWorker worker in workers)
                worker.Stop();
        }
        totals.Problem.ShouldBeNull($"seed {seed}");
        (totals.Refused, totals.Unknown).ShouldBe(atLoss, $"seed {seed}: errors while nodes came back");
        (hintBytes > 0).ShouldBe(nodes > 3, "hints need a fallback node that is not a replica");
        Wait.Until("every hint to be delivered", () => cluster.Nodes.Sum(HintBytes) == 0);
        foreach (TorcNode node in cluster.Nodes)
            Wait.UntilHolds(() => ReadBack.Through(node, workers, level: "ONE").Problems.ShouldBeEmpty($"seed {seed}"), LoadTimeout);
        foreach (TorcNode node in cluster.Nodes)
            ReadBack.Through(node, workers).Problems.ShouldBeEmpty($"seed {seed}");
        Figures.Report(output, $"kill of {kills} of {nodes} nodes, seed {seed}: "
            + $"{totals.Acknowledged} writes acknowledged, at the kill {atLoss.Refused} refused and "
            + $"{atLoss.Unknown} unknown, afterwards none; {hintBytes} bytes of hints were kept, and delivered");
    }

    private static void KillAndAwaitDetection(TorcNode[] nodes)
    {
        Parallel.ForEach(nodes, static node => node.Kill());
        Thread.Sleep(DetectionTime);
    }

    /// <summary>Returns the size of the hints that a node stores for hinted handoff, according to INFO.</summary>
    private static long HintBytes(TorcNode node)
    {
        const string name = "torc_hint_bytes:";
        using RespClient client = node.Connect();
        string line = client.Text("INFO")!.Split("\r\n").Single(static line => line.StartsWith(name, StringComparison.Ordinal));
        return long.Parse(line[name.Length..], CultureInfo.InvariantCulture);
    }
}
