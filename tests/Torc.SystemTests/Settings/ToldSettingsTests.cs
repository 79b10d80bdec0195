using System.Net;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Settings;

/// <summary>Tests how a node reports its startup settings, in its log and to clients.</summary>
public sealed class ToldSettingsTests
{
    [SystemFact]
    public void What_does_nothing_is_named_in_the_log_and_clients_see_what_counts()
    {
        using var root = new TemporaryDirectory();
        using TorcCluster cluster = TorcCluster.Start(1, "--partitions=16", "--shards=1");
        TorcNode node = cluster[0];
        node.StopCleanly();

        using TorcProcess again = TorcProcess.StartOther(
            "env", root.Path, ["TORC_PASSWORD=x", "dotnet", TorcProcess.Executable, "serve", "--stop-with-input", .. node.Arguments, "--read-consistency=one"]);
        Wait.Until("the node to be ready", () => node.TryGet("/readyz") is (HttpStatusCode.OK, _), null, () => again.Errors);

        using RespClient client = node.Connect();
        again.ShouldSatisfyAllConditions(
            () => again.Errors.ShouldContain("TORC_PASSWORD is not a setting and is ignored. Did you mean TORC_REQUIREPASS?"),
            () => again.Errors.ShouldContain("read-consistency is quorum, not one (option --read-consistency): "
                + "the cluster has stored its own value since it was created; change it with 'torc keyspace'"),
            () => client.Call("CONFIG", "GET", "read-consistency")["read-consistency"]!.Text.ShouldBe("quorum"));
    }

    [SystemFact]
    public void Cluster_clients_are_told_the_address_that_counts_outside()
    {
        using var root = new TemporaryDirectory();
        using TorcNode node = new(0, FreePorts.Take(TorcCluster.PortsPerNode), root.Sub("data"),
            ["--segment-bytes=1mb", "--shards=1", "--advertise=localhost:26379", "--advertise-cluster-port=26380"]);
        node.Restart();
        using RespClient client = node.Connect();
        client.Text("CLUSTER", "NODES")!.ShouldContain(" localhost:26380@");
    }
}
