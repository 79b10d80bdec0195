using System.Net;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Settings;

public sealed class TcpKeepAliveTests
{
    [SystemFact]
    public void Every_client_port_has_a_keepalive_timer_that_follows_the_setting()
    {
        int first = FreePorts.Take(3);
        using var cluster = TorcCluster.Start(
            1, $"--sentinel-port={first}", $"--memcached-port={first + 1}", $"--sql-port={first + 2}");
        foreach (int port in (int[])[cluster[0].Port, cluster[0].ClusterPort, first, first + 1, first + 2])
        {
            using var idle = new RespClient(port);
            Wait.UntilHolds(() => NodeSideOf(idle).ShouldMatch(@"timer:\(keepalive,[45]min"));
        }

        using RespClient admin = cluster[0].Connect();
        admin.Text("CONFIG", "SET", "tcp-keepalive", "9").ShouldBe("OK");
        using RespClient probed = cluster[0].Connect();
        Wait.UntilHolds(() => NodeSideOf(probed).ShouldMatch(@"timer:\(keepalive,\d(\.\d+ms|sec)"));

        admin.Text("CONFIG", "SET", "tcp-keepalive", "0").ShouldBe("OK");
        using RespClient unprobed = cluster[0].Connect();
        unprobed.Text("PING").ShouldBe("PONG");
        Wait.UntilHolds(() => NodeSideOf(unprobed).ShouldNotContain("timer:"));
    }

    private static string NodeSideOf(RespClient client)
    {
        int clientPort = ((IPEndPoint)client.Socket.LocalEndPoint!).Port;
        int nodePort = ((IPEndPoint)client.Socket.RemoteEndPoint!).Port;
        string line = Tool.Run("ss", "-Hnto", $"sport = :{nodePort} and dport = :{clientPort}").ShouldSucceed().Output;
        line.ShouldContain("ESTAB");
        return line;
    }
}
