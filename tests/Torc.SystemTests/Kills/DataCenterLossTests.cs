using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Kills;

/// <summary>
/// Runs two data centers of three nodes each, with clients at local consistency levels in one, and kills the other
/// under load. Once the loss is detected, no client may see an error, and the restarted nodes must catch up
/// automatically.
/// </summary>
public sealed class DataCenterLossTests(ITestOutputHelper output)
{
    private const int WorkersPerNode = 2;
    private const int WritesBefore = 5_000;
    private const int WritesDuringOutage = 20_000;
    private static readonly TimeSpan LoadTimeout = TimeSpan.FromMinutes(3);

    /// <summary>Detection is fast, because a killed process's connections close immediately.</summary>
    private static readonly TimeSpan DetectionTime = TimeSpan.FromSeconds(1);

    [SystemFact]
    public void Clients_of_the_surviving_data_center_keep_working_and_both_data_centers_converge()
    {
        int seed = Environment.TickCount;
        using TorcCluster cluster = TorcCluster.StartDataCenters(
            2, 6, "--read-consistency=local_quorum", "--write-consistency=local_quorum", "--durability=everysec");
        TorcNode[] survivors = [cluster[0], cluster[2], cluster[4]], lost = [cluster[1], cluster[3], cluster[5]];
        var totals = new LoadTotals();
        LoadWorker[] workers = [.. Enumerable.Range(0, WorkersPerNode * survivors.Length)
            .Select(number => new LoadWorker(number, survivors[number % survivors.Length], totals, seed))];
        (long Refused, long Unknown) atLoss;
        foreach (LoadWorker worker in workers)
            worker.Start();
        try
        {
            totals.WaitForMore(WritesBefore, LoadTimeout);
            Parallel.ForEach(lost, static node => node.Kill());
            Thread.Sleep(DetectionTime);
            atLoss = (totals.Refused, totals.Unknown);
            totals.WaitForMore(WritesDuringOutage, LoadTimeout);
            (totals.Refused, totals.Unknown).ShouldBe(atLoss, $"seed {seed}: errors while the other data centre was gone");
            foreach (TorcNode node in survivors)
                node.WaitUntilReady();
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
        (totals.Refused, totals.Unknown).ShouldBe(atLoss, $"seed {seed}: errors while the other data centre came back");
        foreach (TorcNode node in survivors)
            ReadBack.Through(node, workers).Problems.ShouldBeEmpty($"seed {seed}");
        foreach (TorcNode node in lost)
            Wait.UntilHolds(() => ReadBack.Through(node, workers).Problems.ShouldBeEmpty($"seed {seed}"), LoadTimeout);
        Figures.Report(output, $"loss of a data centre, seed {seed}: {totals.Acknowledged} writes acknowledged in the other one, "
            + $"at the moment of the loss {atLoss.Refused} refused and {atLoss.Unknown} unknown, afterwards none");
    }
}
