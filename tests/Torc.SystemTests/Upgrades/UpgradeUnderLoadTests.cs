using System.Diagnostics;
using Torc.Core.Maps;
using Torc.SystemTests.Consistency;
using Torc.SystemTests.Faults;
using Torc.SystemTests.Faults.Atomicity;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Upgrades;

/// <summary>A running cluster of a release is upgraded node by node, while clients use old and new nodes.</summary>
public sealed class UpgradeUnderLoadTests(ITestOutputHelper output)
{
    /// <summary>
    /// The increments to wait for at each step. Fewer are required alongside the transaction workload, which slows them
    /// down considerably.
    /// </summary>
    private const int IncrementsPerStep = 50, IncrementsWithTransactions = 6;

    private const string CountBoth = "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])";

    /// <summary>
    /// Counters implemented with a string, with collections, and with scripts on one partition and on two.
    /// </summary>
    private static readonly TestCounterCommands[] Loads =
    [
        TestCounterCommands.ByIncrement,
        new(["HINCRBY", "hash", "count", "1"], ["HGET", "hash", "count"]),
        new(["RPUSH", "list", "element"], ["LLEN", "list"]),
        new(["EVAL", CountBoth, "2", "{tag}a", "{tag}b"], ["GET", "{tag}a"]),
        new(["EVAL", CountBoth, "2", "untagged:a", "untagged:b"], ["GET", "untagged:a"]),
    ];

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Upgrades)]
    public void From_the_second_release_no_write_is_lost_repeated_or_refused()
    {
        using TorcCluster cluster = Start(ReleasedBuild.Second);
        Upgrade(cluster, transactions: null);
    }

    /// <summary>This is the first release whose transactions are atomic across partitions.</summary>
    [SystemFact]
    public void From_the_third_release_transactions_across_partitions_and_shards_also_stay_atomic() =>
        UpgradeWithTransactions(ReleasedBuild.Third);

    [SystemFact]
    public void From_the_last_release_no_write_is_lost_repeated_or_refused_and_transactions_stay_atomic() =>
        UpgradeWithTransactions(ReleasedBuild.Fourth);

    private void UpgradeWithTransactions(ReleasedBuild release)
    {
        int seed = Environment.TickCount;
        using TorcCluster cluster = Start(release, "--shards=3");
        var transactions = new Workload(cluster, victim: null, $"{seed}", new Random(seed));
        Upgrade(cluster, transactions);
        transactions.Verify().ShouldBeEmpty($"seed {seed}");
        Figures.Report(output, $"transfers and queue moves during that upgrade: {transactions.Acknowledged}");
    }

    private static TorcCluster Start(ReleasedBuild release, params string[] options)
    {
        TorcCluster cluster = TorcCluster.Prepare(3, options);
        foreach (TorcNode node in cluster.Nodes)
            node.Released = release;
        return TorcCluster.StartPrepared(cluster);
    }

    private void Upgrade(TorcCluster cluster, Workload? transactions)
    {
        ReleasedBuild release = cluster[0].Released!;
        var before = new KnownKeys("before", 1_000, 50);
        before.Write(cluster[0]);
        transactions?.Start();
        AlternatingClient[] clients = [.. Loads.Select(load => new AlternatingClient(cluster.Nodes, load))];
        try
        {
            foreach (TorcNode node in cluster.Nodes)
            {
                WaitForMore(clients, transactions);
                cluster.Nodes.Select(static member => member.Level).ShouldAllBe(level => level == release.Level);
                NodeClient.ExpectDisconnect(node, transactions?.Clients ?? []);
                node.StopCleanly();
                WaitForMore(clients, transactions, stopped: node);
                node.Released = null;
                node.Restart();
            }
            foreach (TorcNode node in cluster.Nodes)
                Wait.Until($"node {node.Id} to reach the newest level", () => node.Level == ClusterLevel.Newest);
            WaitForMore(clients, transactions);
        }
        finally
        {
            transactions?.Stop();
            Array.ForEach(clients, static client => client.Dispose());
        }
        Array.ForEach(clients, static client => client.Finish());
        Array.ForEach(cluster.Nodes, before.Check);
        int acknowledged = clients.Sum(static client => client.Acknowledged);
        Figures.Report(output, $"upgrade from {release.Commit}: {acknowledged} changes acknowledged");
    }

    private void WaitForMore(AlternatingClient[] clients, Workload? transactions, TorcNode? stopped = null)
    {
        string state = stopped is null ? "all nodes are up" : $"node {stopped.Id} is stopped";
        output.WriteLine($"{_clock.Elapsed.TotalSeconds:0.0} s: {state}");
        int counts = transactions is null ? IncrementsPerStep : IncrementsWithTransactions;
        Array.ForEach(clients, client => client.WaitForMore(counts));
        transactions?.WaitForProgress(except: stopped);
    }
}
