using Torc.SystemTests.Harness;
using Torc.SystemTests.Networks;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Tls;

/// <summary>Tests a node that listens on a non-loopback address, in a private test network.</summary>
public sealed class ExposedNodeTests
{
    [SystemFact(Need.Network)]
    public void An_exposed_node_warns_and_protected_mode_rejects_remote_clients_until_a_password_is_set()
    {
        const string warning = "without a password or certificate";
        using var network = new TestNetwork(1);
        using var directory = new TemporaryDirectory();
        string[] options = ["--bind=0.0.0.0", $"--advertise={TestNetwork.AddressOf(0)}", "--storage=memory", "--protected-mode=yes"];
        using var node = new TorcNode(0, FreePorts.Take(TorcCluster.PortsPerNode), directory.Path, options)
        {
            Host = TestNetwork.AddressOf(0),
            NetworkNamespace = TestNetwork.NamespaceOf(0)
        };
        node.Restart();
        Wait.UntilHolds(() => node.Process.Errors.ShouldContain(warning));
        CertificateSet.RunTorc("status", $"--node={node.Host}:{node.HttpPort}").ShouldSucceed().Output.ShouldMatch($"{warning}.*requirepass = ");
        using (RespClient remote = node.Connect())
        {
            remote.Text("SET", "key", "value").ShouldStartWith("DENIED Torc is running in protected mode");
            remote.IsClosedByNode().ShouldBeTrue();
        }

        Tool.Run("ip", "netns", "exec", node.NetworkNamespace, "redis-cli", "-p", $"{node.Port}",
            "config", "set", "requirepass", "word").Output.Trim().ShouldBe("OK");

        using RespClient client = node.Connect();
        client.Text("AUTH", "word").ShouldBe("OK");
        client.Text("GET", "key").ShouldBeNull();
        node.Get("/v1/node").ShouldNotContain(warning);
    }
}
