using System.Diagnostics;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Delays every sync on one of three nodes by 200 ms. Client latency must barely change, even on the slow node.
/// </summary>
[Trait(Nightly.Trait, Nightly.Slow)]
public sealed class SlowDiskTests(ITestOutputHelper output)
{
    private const int DelayMs = 200;

    /// <summary>Less than the delay, so that any request that waits for the slow disk exceeds it.</summary>
    private static readonly TimeSpan LatencyMax = TimeSpan.FromMilliseconds(DelayMs * 0.75);

    private static readonly TimeSpan DetectionTime = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan MeasurementTime = TimeSpan.FromSeconds(4);

    [SystemTheory]
    [InlineData(0)]
    [InlineData(2)]
    public void Requests_do_not_wait_for_one_slow_disk(int slow)
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        Load(cluster, MeasurementTime);
        TimeSpan before = Percentile99(Load(cluster, MeasurementTime));
        TimeSpan withDelay;
        using (new DelayedSyncs(cluster[slow], TimeSpan.FromMilliseconds(DelayMs)))
        {
            Load(cluster, DetectionTime);
            withDelay = Percentile99(Load(cluster, MeasurementTime));
        }
        Figures.Report(output, $"syncs of node {slow} of three take {DelayMs} ms longer: "
            + "p99 of SET, GET and INCR at quorum, over clients of all nodes, "
            + $"{before.TotalMilliseconds:0.0} ms before and {withDelay.TotalMilliseconds:0.0} ms with it");
        withDelay.ShouldBeLessThan(LatencyMax);
        using var terminal = new PageTerminal();
        terminal.VerifyLog("failures.md#a-disk-is-slow", () => cluster[slow].Process.Errors, "the disk is slow");
    }

    /// <summary>Runs one client per node without pipelining, and returns the latency of every command.</summary>
    private static TimeSpan[] Load(TorcCluster cluster, TimeSpan duration)
    {
        TimeSpan[][] latencies = new TimeSpan[cluster.Nodes.Length][];
        Parallel.For(0, cluster.Nodes.Length, number => latencies[number] = Load(cluster[number], duration));
        return [.. latencies.SelectMany(static each => each)];
    }

    private static TimeSpan[] Load(TorcNode node, TimeSpan duration)
    {
        var latencies = new List<TimeSpan>();
        var random = new Random(node.Id);
        using RespClient client = node.Connect();
        var total = Stopwatch.StartNew();
        while (total.Elapsed < duration)
        {
            string key = $"slow:{random.Next(1_000)}";
            string[] command = random.Next(3) switch { 0 => ["SET", key, "1"], 1 => ["GET", key], _ => ["INCR", $"{key}:count"] };
            var timer = Stopwatch.StartNew();
            RespValue reply = client.Call(command);
            latencies.Add(timer.Elapsed);
            RespClient.IsError(reply).ShouldBeFalse(RespClient.TextOf(reply));
        }
        return [.. latencies];
    }

    private static TimeSpan Percentile99(TimeSpan[] latencies)
    {
        Array.Sort(latencies);
        return latencies[latencies.Length * 99 / 100];
    }
}
