using Torc.Core.Maps;
using Torc.SystemTests.Faults;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Upgrades;

/// <summary>A running 5bbd9a3a cluster is upgraded node by node, while clients use old and new nodes in turn.</summary>
public sealed class SecondReleaseUpgradeTests(ITestOutputHelper output)
{
    private const int CountsBetween = 50;
    private const string CountBoth = "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])";

    /// <summary>A string, collections, and scripts within one partition and across two.</summary>
    private static readonly Counting[] Loads =
    [
        Counting.ByIncrement,
        new(["HINCRBY", "hash", "count", "1"], ["HGET", "hash", "count"]),
        new(["RPUSH", "list", "element"], ["LLEN", "list"]),
        new(["EVAL", CountBoth, "2", "{tag}a", "{tag}b"], ["GET", "{tag}a"]),
        new(["EVAL", CountBoth, "2", "untagged:a", "untagged:b"], ["GET", "untagged:a"]),
    ];

    [SystemFact]
    public void No_write_is_lost_repeated_or_refused()
    {
        using TorcCluster cluster = TorcCluster.Prepare(3);
        foreach (TorcNode node in cluster.Nodes)
            node.Released = ReleasedBuild.Second;
        cluster.StartAll();
        var before = new KnownKeys("before", 1_000, 50);
        before.Write(cluster[0]);
        AlternatingClient[] clients = [.. Loads.Select(load => new AlternatingClient(cluster.Nodes, load))];
        try
        {
            foreach (TorcNode node in cluster.Nodes)
            {
                WaitForMore(clients);
                cluster.Nodes.Select(static member => member.Level).ShouldAllBe(level => level == ReleasedBuild.Second.Level);
                node.StopCleanly();
                WaitForMore(clients);
                node.Released = null;
                node.Restart();
            }
            foreach (TorcNode node in cluster.Nodes)
                Wait.Until($"node {node.Id} to reach the newest level", () => node.Level == ClusterLevel.Newest);
            WaitForMore(clients);
        }
        finally
        {
            Array.ForEach(clients, static client => client.Dispose());
        }
        Array.ForEach(clients, static client => client.Finish());
        Array.ForEach(cluster.Nodes, before.Check);
        Figures.Report(output, $"upgrade from 5bbd9a3a: {clients.Sum(static client => client.Acknowledged)} changes acknowledged");
    }

    private static void WaitForMore(AlternatingClient[] clients) =>
        Array.ForEach(clients, static client => client.WaitForMore(CountsBetween));
}
