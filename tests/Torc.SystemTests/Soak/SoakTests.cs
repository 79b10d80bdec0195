using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Soak;

/// <summary>
/// Checks for leaks while four nodes run a <see cref="ChurnLoad"/> (short-lived keys) for an hour. Halfway, one node is
/// killed permanently, and the cluster removes it automatically. Each half hour is split into quarters, and the peak
/// usage of the fourth is compared with that of the second. In the first half hour, a leak for every key written would
/// double the usage between the two.
/// </summary>
/// <remarks>Tombstones are kept for a minute instead of an hour, so that the test sees many rounds of collection.</remarks>
[Trait(Nightly.Trait, Nightly.Soak)]
public sealed class SoakTests(ITestOutputHelper output)
{
    private const int SamplesPerQuarter = 45;
    private const double GrowthMax = 1.2, ErrorShareMax = 0.001, Mebibyte = 1 << 20;
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RoundInterval = TimeSpan.FromMilliseconds(100);

    private static readonly (string Name, Func<TorcNode, double> Read)[] Gauges =
    [
        ("MiB of memory", static node => ProcessMemory.ResidentBytes(node.Process.Id) / Mebibyte),
        ("MiB of disk", static node => DiskBytes(node) / Mebibyte),
        ("records", static node => Metric(node, "torc_records")),
    ];

    [SystemFact]
    public void Memory_and_disk_usage_level_off_before_and_after_a_node_is_lost()
    {
        using TorcCluster cluster = TorcCluster.Start(
            4, "--durability=everysec", "--partitions=64", "--segment-bytes=4mb", "--tombstone-age-minutes=1",
            "--self-heal-after-seconds=120", "--self-heal-command=echo gone; :");
        TorcNode[] survivors = cluster.Nodes[1..];
        using var load = new ChurnLoad(survivors);

        List<string> growing = [.. RunHalf("all nodes up", survivors, load)];
        cluster[0].Kill();
        growing.AddRange(RunHalf("one node lost", survivors, load));

        Figures.Report(output, $"soak: {load.Commands} commands, {load.Errors} errors");
        growing.ShouldBeEmpty();
        load.Errors.ShouldBeLessThanOrEqualTo((long)(ErrorShareMax * load.Commands));
        survivors[0].Get("/v1/status").ShouldContain("All 3 nodes are up");
    }

    /// <summary>Returns the gauges that did not level off.</summary>
    private List<string> RunHalf(string half, TorcNode[] nodes, ChurnLoad load)
    {
        double[][] peaks = [.. Enumerable.Range(0, 4).Select(_ => RunQuarter(nodes, load))];
        List<string> growing = [];
        for (int gauge = 0; gauge < Gauges.Length; gauge++)
        {
            string figures = string.Join(", ", peaks.Select(peak => Math.Round(peak[gauge])));
            string line = $"soak, {half}: {Gauges[gauge].Name} on three nodes, peak of each quarter: {figures}";
            Figures.Report(output, line);
            if (peaks[3][gauge] > GrowthMax * peaks[1][gauge])
                growing.Add(line);
        }
        return growing;
    }

    private static double[] RunQuarter(TorcNode[] nodes, ChurnLoad load)
    {
        double[] peaks = new double[Gauges.Length];
        var elapsed = Stopwatch.StartNew();
        TimeSpan due = TimeSpan.Zero;
        for (int sample = 1; sample <= SamplesPerQuarter; sample++)
        {
            for (; due < sample * SampleInterval; due += RoundInterval)
            {
                Thread.Sleep(TimeSpan.FromTicks(Math.Max(0, (due - elapsed.Elapsed).Ticks)));
                load.RunRound();
            }
            for (int gauge = 0; gauge < Gauges.Length; gauge++)
                peaks[gauge] = Math.Max(peaks[gauge], nodes.Sum(Gauges[gauge].Read));
        }
        return peaks;
    }

    /// <summary>
    /// Returns the size of the data directory, ignoring files that compaction deletes during the listing.
    /// </summary>
    private static long DiskBytes(TorcNode node) => new DirectoryInfo(node.Directory)
        .EnumerateFiles("*", SearchOption.AllDirectories)
        .Sum(static file => file.Exists ? file.Length : 0);

    private static double Metric(TorcNode node, string name) =>
        Regex.Matches(node.Get("/metrics"), $@"(?m)^{name}(?:{{.*}})? (\S+)$")
            .Select(static sample => double.Parse(sample.Groups[1].Value, CultureInfo.InvariantCulture))
            .Aggregate(static (sum, value) => sum + value);
}
