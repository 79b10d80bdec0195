using System.Net;
using System.Net.Sockets;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Monitoring;

/// <summary>Tests how the log and <c>/readyz</c> report failures of real processes.</summary>
[Trait(Nightly.Trait, Nightly.Slow)]
public sealed class DiagnosticsTests
{
    private const string Partitions = "--partitions=16";
    private const string Secret = "--cluster-secret=diagnostics-tests-secret";

    [SystemFact]
    public void A_wiped_node_is_not_ready_while_it_waits_for_a_replica_and_logs_its_catch_up()
    {
        using TorcCluster cluster = TorcCluster.Start(3, Partitions);
        TorcNode wiped = cluster[1];
        cluster[2].StopCleanly();
        wiped.Kill();
        Directory.Delete(wiped.Directory, recursive: true);
        wiped.Start();
        Wait.UntilHolds(() => wiped.TryGet("/startz").ShouldNotBeNull().Item1.ShouldBe(HttpStatusCode.OK));
        foreach (TorcNode node in (TorcNode[])[wiped, cluster[0]])
        {
            (HttpStatusCode status, string text) = node.TryGet("/readyz").ShouldNotBeNull();
            status.ShouldBe(HttpStatusCode.ServiceUnavailable);
            text.ShouldContain("16 of 16 partitions have too few replicas");
        }
        AwaitLog(wiped, "this node has lost its data .*16 of its 16 partitions");

        cluster[2].Start();
        cluster.WaitUntilReady();
        AwaitLog(wiped, "finished catching up");
        cluster[0].Process.Errors.ShouldNotContain("lost its data");
    }

    [SystemFact]
    public void The_log_says_why_a_node_is_down()
    {
        using TorcCluster cluster = TorcCluster.Start(3, Partitions);
        TorcNode paused = cluster[2];
        paused.Process.Signal(Signals.Pause);
        AwaitLog(cluster[0], $"node 2 is down: no heartbeat .*127.0.0.1:{paused.PeerPort}");
        paused.Process.Signal(Signals.Continue);
        AwaitLog(paused, @"this node was paused for \d+\.\d s");
        paused.Process.Errors.ShouldNotContain("no heartbeat");

        cluster[1].StopCleanly();
        AwaitLog(cluster[0], "node 1 is down: it was shut down");
        paused.Kill();
        AwaitLog(cluster[0], "node 2 is down: the connection ended");
    }

    [SystemFact]
    public void A_join_logs_no_handshake_errors_and_a_rejected_connection_is_logged_with_its_address()
    {
        using TorcCluster cluster = TorcCluster.Start(1, Partitions, Secret);
        using TorcNode joiner = cluster.AddJoiner(Partitions, Secret);
        joiner.Start();
        using RespClient member = cluster[0].Connect();
        Wait.UntilHolds(() => member.Text("TORC.CLUSTER", "JOIN", $"127.0.0.1:{joiner.PeerPort}")
            .ShouldNotBeNull().ShouldNotStartWith("ERR"));
        joiner.WaitUntilReady();
        (cluster[0].Process.Errors + joiner.Process.Errors).ShouldNotMatch("65535|answers where|instead of proving");

        using var stranger = new TcpClient("127.0.0.1", joiner.PeerPort);
        int port = ((IPEndPoint)stranger.Client.LocalEndPoint!).Port;
        stranger.Client.Send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"u8);
        AwaitLog(joiner, $"peer refused: not a Torc handshake .*127.0.0.1.?:{port}");
    }

    private static void AwaitLog(TorcNode node, string pattern) =>
        Wait.UntilHolds(() => node.Process.Errors.ShouldMatch(pattern));
}
