using System.Net;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Sites;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// One of three nodes is far away, or its disk hangs, while the others' clients share lists. <c>bench/sick-node</c>
/// measures the same faults.
/// </summary>
public sealed class SickNodeTests
{
    private const int Lists = 12, Rounds = 5, OneWayMicros = 200_000;

    [SystemFact]
    public void A_distant_node_steps_aside_until_it_is_near_again()
    {
        int firstProxyPort = FreePorts.Take(3);
        using TorcCluster cluster = TorcCluster.Prepare(3, "--partitions=16", "--shards=1");
        TorcNode sick = cluster[2];
        string ZoneOf(TorcNode node) => node == sick ? "far" : "near";
        IEnumerable<string> addresses = cluster.Nodes.Select(node => $"127.0.0.1:{firstProxyPort + node.Id}");
        using ScriptClient proxy = SiteCluster.StartProxy(
            cluster.Nodes.Select(node => $"{firstProxyPort + node.Id}:{node.PeerPort}:{ZoneOf(node)}"));
        proxy.Ask("0", Wait.Timeout);
        foreach (TorcNode node in cluster.Nodes)
        {
            node.SetOption("advertise-peer-port", firstProxyPort + node.Id);
            node.SetOption("first-nodes", string.Join(',', addresses));
            node.Start();
            proxy.Ask($"place {node.Process.Id} {ZoneOf(node)}", Wait.Timeout);
        }
        cluster.WaitUntilReady();

        proxy.Ask($"{OneWayMicros}", Wait.Timeout);
        WaitUntilNamed(cluster, sick, "it is far from the other nodes");
        string coordinated = WritesOf(sick);
        PushAndCount(cluster);
        WritesOf(sick).ShouldBe(coordinated, "the distant node must coordinate no write of the others");
        using RespClient own = sick.Connect();
        own.Text("RPOP", "list:0").ShouldBe("x");

        proxy.Ask("0", Wait.Timeout);
        sick.WaitUntilReady();
    }

    [SystemFact]
    public void A_node_whose_disk_hangs_steps_aside_and_still_answers()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16", "--shards=1");
        TorcNode sick = cluster[2];
        using RespClient own = sick.Connect();
        using (new DelayedSyncs(sick, TimeSpan.FromMinutes(10)))
        {
            // This write starts the sync that hangs. Its reply waits for that sync, unless both peers answer first.
            own.Text("SET", "first", "1")!.ShouldMatch("^(OK|TIMEOUT .*disk does not respond)");
            PushAndCount(cluster);
            WaitUntilNamed(cluster, sick, "its disk has not finished a sync");
            own.Text("INCR", "counter").ShouldBe("1");
            own.Text("GET", "counter").ShouldBe("1");
        }
        sick.WaitUntilReady();
        own.Text("INCR", "counter").ShouldBe("2");
    }

    /// <summary>
    /// The sick node applies a pop and replicates it, but cannot reply. The job is too long to be recorded in the list.
    /// </summary>
    [SystemFact]
    public void Large_jobs_reach_their_worker_although_the_coordinator_cannot_reply()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16", "--shards=1");
        string job = new('j', 10_000);
        RespClient[] workers = [.. Enumerable.Range(0, Lists).Select(_ => cluster[0].Connect())];
        string coordinated = WritesOf(cluster[2]);
        for (int list = 0; list < Lists; list++)
            workers[list].Text("RPUSH", $"list:{list}", $"{list}{job}", job).ShouldBe("2");
        WritesOf(cluster[2]).ShouldNotBe(coordinated, "the node that will hang must coordinate some of the lists");

        using var hang = new DelayedSyncs(cluster[2], TimeSpan.FromMinutes(10));
        for (int list = 0; list < Lists; list++)
        {
            workers[list].Append("LPOP", $"list:{list}");
            workers[list].Flush();
        }
        for (int list = 0; list < Lists; list++)
        {
            using RespClient worker = workers[list];
            RespClient.TextOf(worker.ReadReply()).ShouldBe($"{list}{job}");
            worker.Text("LLEN", $"list:{list}").ShouldBe("1");
        }
    }

    /// <summary>Two clients of each healthy node push to all lists at once. No push may fail or be repeated.</summary>
    private static void PushAndCount(TorcCluster cluster)
    {
        const int Clients = 4;
        Task.WaitAll(Enumerable.Range(0, Clients).Select(
            number => Task.Factory.StartNew(() => Push(cluster[number % 2]), TaskCreationOptions.LongRunning)));
        using RespClient client = cluster[0].Connect();
        for (int list = 0; list < Lists; list++)
            client.Text("LLEN", $"list:{list}").ShouldBe($"{Clients * Rounds}");
    }

    private static void Push(TorcNode node)
    {
        using RespClient client = node.Connect();
        for (int push = 0; push < Lists * Rounds; push++)
            client.Text("LPUSH", $"list:{push % Lists}", "x")!.ShouldMatch(@"^\d+$");
    }

    private static void WaitUntilNamed(TorcCluster cluster, TorcNode sick, string reason) => Wait.UntilHolds(() =>
    {
        (HttpStatusCode code, string text) = sick.TryGet("/readyz").ShouldNotBeNull();
        code.ShouldBe(HttpStatusCode.ServiceUnavailable, text);
        text.ShouldContain(reason);
        using TorcProcess status = TorcProcess.Start("status", $"--node={cluster[0].Host}:{cluster[0].HttpPort}");
        status.WaitForExit();
        status.Output.ShouldContain($"Node {sick.Id} is not ready");
        status.Output.ShouldContain(reason);
    });

    private static string WritesOf(TorcNode node)
    {
        using RespClient client = node.Connect();
        return client.Text("INFO", "writestats")!;
    }
}
