using System.Net;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Settings;

/// <summary>Tests how a node reports its startup settings, in its log and to clients.</summary>
public sealed class ReportedSettingsTests
{
    [SystemFact]
    public void Ignored_settings_are_logged_and_CONFIG_GET_shows_the_effective_value()
    {
        using var root = new TemporaryDirectory();
        using TorcCluster cluster = TorcCluster.Start(1, "--partitions=16", "--shards=1");
        TorcNode node = cluster[0];
        node.StopCleanly();

        using TorcProcess restarted = TorcProcess.StartProgram(
            "env", root.Path, ["TORC_PASSWORD=x", "dotnet", TorcProcess.Executable, "serve", "--stop-with-input", .. node.Arguments, "--read-consistency=one"]);
        Wait.Until("the node to be ready", () => node.TryGet("/readyz") is (HttpStatusCode.OK, _), null, () => restarted.Errors);

        using RespClient client = node.Connect();
        restarted.ShouldSatisfyAllConditions(
            () => restarted.Errors.ShouldContain("TORC_PASSWORD is not a setting and is ignored. Did you mean TORC_REQUIREPASS?"),
            () => restarted.Errors.ShouldContain("read-consistency is quorum, not one (option --read-consistency): "
                + "the cluster has stored its own value since it was created; change it with 'torc database'"),
            () => client.Call("CONFIG", "GET", "read-consistency")["read-consistency"]!.Text.ShouldBe("quorum"));
    }

    [SystemFact]
    public void Cluster_clients_get_the_advertised_address()
    {
        using var root = new TemporaryDirectory();
        using TorcNode node = new(0, FreePorts.Take(TorcCluster.PortsPerNode), root.Sub("data"),
            ["--segment-bytes=1mb", "--shards=1", "--advertise=localhost:26379", "--advertise-cluster-port=26380"]);
        node.Restart();
        using RespClient client = node.Connect();
        client.Text("CLUSTER", "NODES")!.ShouldContain(" localhost:26380@");
    }
}
