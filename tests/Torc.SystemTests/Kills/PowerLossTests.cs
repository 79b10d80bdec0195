using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Kills;

/// <summary>Kills a single node under load, and makes its file system discard everything that was not synced.</summary>
public sealed class PowerLossTests(ITestOutputHelper output)
{
    private const int Workers = 8, WritesBetweenLosses = 1_500, UpMsMax = 300;

    [SystemTheory(Need.LoopDevice)]
    [InlineData(1, 1)]
    [InlineData(4, 1)]
    [InlineData(4, 2)]
    public void A_power_loss_loses_no_acknowledged_write(int shards, int loops) =>
        ProblemsAfter(losses: 5, $"--shards={shards}", $"--event-loops={loops}").ShouldBeEmpty();

    [SystemFact(Need.LoopDevice)]
    public void The_check_notices_writes_that_were_not_synced() =>
        ProblemsAfter(losses: 1, "--shards=1", "--durability=os").ShouldNotBeEmpty();

    private List<string> ProblemsAfter(int losses, params string[] options)
    {
        int seed = Environment.TickCount;
        var random = new Random(seed);
        using var volume = new VolatileVolume(512 << 20);
        using var node = new TorcNode(
            0, FreePorts.Take(TorcCluster.PortsPerNode), volume.Sub("data"), ["--segment-bytes=1mb", .. options]);
        node.Restart();
        var totals = new LoadTotals();
        LoadWorker[] workers =
            [.. Enumerable.Range(0, Workers).Select(number => new LoadWorker(number, node, totals, seed))];
        foreach (LoadWorker worker in workers)
            worker.Start();
        for (int loss = 1; loss <= losses && totals.Problem is null; loss++)
        {
            totals.WaitForMore(WritesBetweenLosses, TimeSpan.FromMinutes(1));
            Thread.Sleep(random.Next(UpMsMax));
            node.Kill();
            foreach (LoadWorker worker in loss == losses ? workers : [])
                worker.Stop();
            volume.LosePower();
            node.Restart();
        }
        foreach (LoadWorker worker in workers)
            worker.Stop();
        (long wrong, IReadOnlyList<string> problems) = ReadBack.Through(node, workers);
        Figures.Report(output, $"{losses} power losses with {string.Join(' ', options)}, seed {seed}: "
            + $"{totals.Acknowledged} writes acknowledged, lost={wrong}");
        return totals.Problem is { } problem ? [problem, .. problems] : [.. problems];
    }
}
