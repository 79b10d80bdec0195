using Torc.SystemTests.Backups;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Restores;

/// <summary>
/// Tests that restores never contain part of a transaction. The source has five nodes with two shards each and skewed
/// clocks, and runs transfers across partitions. With <c>TORC_NIGHTLY=1</c>, a node is killed and restarted, and 200
/// points in time are restored.
/// </summary>
public sealed class WholeTransactionTests(ITestOutputHelper output)
{
    private static readonly bool IsNightly = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1";
    private static readonly string[] SkewSeconds = ["+0", "+0.3", "-0.2", "+0.1", "-0.4"];
    private readonly List<string> _sources = [];

    [SystemFact]
    public void No_restore_splits_a_transaction()
    {
        using var destination = new TemporaryDirectory();
        (long fromMs, long toMs) = Record(destination.Path);
        for (int count = IsNightly ? 200 : 5; count > 0; count--)
            _sources.Add($"--moment={Random.Shared.NextInt64(fromMs, toMs)}");

        using TorcCluster target = TorcCluster.Start(1, "--partitions=4", "--storage=memory");
        using RespClient client = target[0].Connect();
        List<string> split = [], warned = [];
        HashSet<long> states = [];
        foreach (string source in _sources)
        {
            string restoreOutput = new RestoreProgram(destination.Path).RunVerified(target[0], "--replace", source);
            long[] balances = [.. client.Call(["MGET", .. TransferLoad.Accounts]).Items
                .Select(static value => long.Parse(RespClient.TextOf(value) ?? "0"))];
            states.Add(balances.Sum(Math.Abs));
            if (balances.Sum() != 0)
                split.Add(source);
            if (restoreOutput.Contains("Warning", StringComparison.Ordinal))
                warned.Add(restoreOutput);
        }

        Figures.Report(output, $"{_sources.Count} restores, {states.Count} different states, {split.Count} split");
        split.ShouldBeEmpty();
        warned.ShouldBeEmpty();
        states.Count.ShouldBeGreaterThan(_sources.Count / 4);
    }

    private static TorcCluster StartSkewed(string destination)
    {
        TorcCluster cluster = TorcCluster.Prepare(
            SkewSeconds.Length,
            [$"--backup-place={destination}", "--durability=everysec", "--sloppy-quorum=off", .. BackupClient.FastOptions]);
        foreach ((TorcNode node, string skew) in cluster.Nodes.Zip(SkewSeconds))
            node.Variables = FakeClock.VariablesFor(skew);
        return TorcCluster.StartPrepared(cluster);
    }

    /// <summary>
    /// Waits until every node's archive has reached a time, and returns the latest time that any has reached.
    /// </summary>
    private static long AwaitArchive(TorcCluster cluster, long ms)
    {
        foreach (TorcNode node in cluster.Nodes)
            node.Until("the archive", () => node.Status("archived_until_ms").Integer >= ms);
        return cluster.Nodes.Max(static node => node.Status("archived_until_ms").Integer);
    }

    private (long FromMs, long ToMs) Record(string destination)
    {
        using TorcCluster cluster = StartSkewed(destination);
        cluster[0].Backup("ARCHIVE", "ON");
        Array.ForEach(cluster.Nodes, static node => node.Set("backup-archive-interval-ms", "500"));
        using var load = new TransferLoad(cluster.Nodes);
        cluster[0].Until("the first transfers", () => load.Committed > 50);
        long fromMs = AwaitArchive(cluster, 1) + 1;
        BackUpDuring(load, cluster[0]);
        if (IsNightly)
        {
            cluster[4].Kill();
            BackUpDuring(load, cluster[0]);
            cluster[4].Restart();
            BackUpDuring(load, cluster[0]);
        }
        long toMs = AwaitArchive(cluster, fromMs + 1);
        AwaitArchive(cluster, toMs);
        Figures.Report(output, $"{load.Committed} transfers in {toMs - fromMs} ms");
        return (fromMs, toMs);
    }

    private void BackUpDuring(TransferLoad load, TorcNode node)
    {
        int goal = load.Committed + (IsNightly ? 500 : 100);
        string id = node.Backup("TAKE").Text;
        node.Await(id);
        _sources.Add($"--backup={id}");
        node.Until("more transfers", () => load.Committed >= goal);
    }
}
