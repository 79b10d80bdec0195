using System.Collections.Concurrent;
using Torc.Core.Maps;
using Torc.SystemTests.Faults;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Upgrades;

/// <summary>
/// Upgrades a cluster from the first release, built from the repository's history, while clients use it. Old and new
/// nodes work together at the old cluster level (feature version), and newer features become available after the last
/// node is upgraded.
/// </summary>
public sealed class ReleasedVersionTests(ITestOutputHelper output)
{
    private const int IncrementsPerStep = 100;
    private const int IncrementsPerClient = 300;

    [SystemFact]
    public void A_rolling_upgrade_from_the_first_release_loses_and_refuses_no_writes()
    {
        ReleasedBuild released = ReleasedBuild.First;
        using TorcCluster cluster = TorcCluster.Prepare(3);
        foreach (TorcNode node in cluster.Nodes)
            node.Released = released;
        cluster.StartAll();
        var before = new KnownKeys("before", 1_000, 50);
        before.Write(cluster[0]);
        using (var client = new AlternatingClient(cluster.Nodes, TestCounterCommands.ByIncrement))
        {
            client.WaitForMore(IncrementsPerStep);
            foreach (TorcNode node in cluster.Nodes)
            {
                Array.ForEach(cluster.Nodes, static node => node.Level.ShouldBe(ReleasedBuild.First.Level, $"node {node.Id}"));
                node.StopCleanly();
                client.WaitForMore(IncrementsPerStep);
                node.Released = null;
                node.Restart();
                client.WaitForMore(IncrementsPerStep);
                if (node != cluster.Nodes[^1])
                    RefusesCollections(node);
                if (node == cluster.Nodes[0])
                    DowngradeAndUpgrade(node, released);
            }
            Array.ForEach(cluster.Nodes, static node => Wait.Until($"node {node.Id} to reach the newest level", () => node.Level == ClusterLevel.Newest));
            client.WaitForMore(IncrementsPerStep);
            Wait.UntilHolds(client.Finish);
            Figures.Report(output, $"three nodes upgraded from the first release: {client.Acknowledged} increments "
                + $"acknowledged, {client.Unanswered} unanswered by a stopping node");
        }
        Array.ForEach(cluster.Nodes, before.Check);
        CountWhileOneRestarts(cluster);
        using RespClient last = cluster[0].Connect();
        last.Call("HSET", "hash", "field", "value").Integer.ShouldBe(1);
        RefusesEncryptedDirectory(cluster[0], released);
    }

    /// <summary>
    /// The old release must refuse an encrypted directory, because it does not support encryption and would consider
    /// every segment missing.
    /// </summary>
    private static void RefusesEncryptedDirectory(TorcNode node, ReleasedBuild released)
    {
        node.StopCleanly();
        node.RestartWith($"--encryption-key-command=echo {new string('7', 64)}");
        node.StopCleanly();
        using var old = new TorcNode(node.Id, node.Port, node.Directory, []) { Released = released };
        old.Start();
        old.Process.WaitForExit().ShouldNotBe(0);
        old.Process.Errors.ShouldContain("it has data format 3");
    }

    /// <summary>Collections must be refused during the upgrade, because the old nodes could not store them.</summary>
    private static void RefusesCollections(TorcNode node)
    {
        using RespClient client = node.Connect();
        client.Call("HSET", "hash", "field", "value").Text.ShouldStartWith("ERR 'hset' requires cluster level 5, but the cluster is at level 3");
    }

    /// <summary>
    /// Downgrades a node and upgrades it again. Until the cluster level rises, the old release must be able to read the
    /// new version's files, including partially updated large values.
    /// </summary>
    private static void DowngradeAndUpgrade(TorcNode node, ReleasedBuild released)
    {
        string value = new('v', 2_000);
        using (RespClient client = node.Connect())
        {
            client.Text("SET", "large", value).ShouldBe("OK");
            for (int index = 0; index < 20; index++)
            {
                client.Call("SETRANGE", "large", $"{index * 100}", "changed").Integer.ShouldBe(value.Length);
                value = value.Remove(index * 100, 7).Insert(index * 100, "changed");
            }
        }
        node.StopCleanly();
        node.Released = released;
        node.Restart();
        using (RespClient client = node.Connect())
            client.Text("GET", "large").ShouldBe(value);
        node.StopCleanly();
        node.Released = null;
        node.Restart();
    }

    /// <summary>
    /// Checks that INCR is atomic after the upgrade: each value is returned once, even though during a restart the
    /// nodes disagree about which of them coordinates the key's updates.
    /// </summary>
    private static void CountWhileOneRestarts(TorcCluster cluster)
    {
        var numbers = new ConcurrentBag<string?>();
        TorcNode[] others = cluster.Nodes[1..];
        Task[] clients = [.. others.Select(node => Task.Factory.StartNew(() => Count(node, numbers), TaskCreationOptions.LongRunning))];
        cluster[0].StopCleanly();
        cluster[0].Restart();
        Task.WaitAll(clients);
        numbers.Order(StringComparer.Ordinal).ShouldBe(Enumerable.Range(1, IncrementsPerClient * others.Length)
            .Select(static number => $"{number}").Order(StringComparer.Ordinal));

        using RespClient one = cluster[0].Connect(), other = cluster[1].Connect();
        one.Text("TORC.REQUEST", "once", "INCR", "named").ShouldBe("1");
        other.Text("TORC.REQUEST", "once", "INCR", "named").ShouldBe("1");
    }

    private static void Count(TorcNode node, ConcurrentBag<string?> numbers)
    {
        using RespClient client = node.Connect();
        for (int count = 0; count < IncrementsPerClient; count++)
        {
            numbers.Add(client.Text("INCR", "exact"));
            Thread.Sleep(2);
        }
    }
}
