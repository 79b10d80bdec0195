using System.Text.Json;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.CommandLine;

/// <summary>Tests the commands and HTTP endpoints that show a cluster's state.</summary>
[Collection(SharedClusterTests.Name)]
public sealed class ClusterInspectionTests(SharedCluster shared)
{
    [SystemFact]
    public void Status_lists_every_node_as_a_table_and_as_JSON()
    {
        using RespClient client = shared.Cluster[0].Connect();
        client.Text("SET", "look", "here").ShouldBe("OK");

        // A node counts its keys each second.
        JsonElement[] nodes = [];
        Wait.UntilHolds(
            () =>
            {
                nodes = [.. Json("status", "--json").GetProperty("nodes").EnumerateArray()];
                nodes.ShouldAllBe(static node => node.GetProperty("keys").GetInt64() > 0 && node.GetProperty("bytes").GetInt64() > 0);
            },
            TimeSpan.FromSeconds(10));

        nodes.Select(static node => node.GetProperty("id").GetInt32()).ShouldBe([0, 1, 2]);
        nodes.Select(static node => node.GetProperty("state").GetString()).ShouldAllBe(static state => state == "up");
        nodes.Select(static node => node.GetProperty("processId").GetInt32()).ShouldBe(shared.Cluster.Nodes.Select(static node => node.Process.Id));
        string table = Torc("status");
        foreach (TorcNode node in shared.Cluster.Nodes)
            table.ShouldContain($"127.0.0.1:{node.Port}");
        using TorcProcess byOtherPort = TorcProcess.Start("status", $"--node=127.0.0.1:{shared.Cluster[1].Port}");
        byOtherPort.WaitForExit().ShouldBe(0, byOtherPort.Errors);
        byOtherPort.Output.ShouldContain("seen by node 1");
    }

    [SystemFact]
    public void Ring_lists_the_replicas_of_every_partition()
    {
        JsonElement[] partitions = [.. Json("ring", "--json").GetProperty("partitions").EnumerateArray()];

        partitions.Length.ShouldBe(1_024);
        partitions.ShouldAllBe(static partition => partition.GetProperty("replicas").GetArrayLength() == 3);
        Torc("ring", "--partitions").ShouldContain("16368-16383");
    }

    [SystemFact]
    public void The_HTTP_port_serves_health_checks_and_command_metrics()
    {
        TorcNode node = shared.Cluster[1];
        using RespClient client = node.Connect();
        client.Text("SET", "look", "again").ShouldBe("OK");

        node.Get("/healthz").ShouldBe("ok\n");
        node.Get("/readyz").ShouldBe("ready\n");
        string metrics = node.Get("/metrics");
        metrics.ShouldContain("# TYPE torc_");
        metrics.ShouldContain("set", Case.Insensitive);
    }

    private JsonElement Json(params string[] arguments) => JsonDocument.Parse(Torc(arguments)).RootElement;

    private string Torc(params string[] arguments)
    {
        using TorcProcess process = TorcProcess.Start([.. arguments, $"--node=127.0.0.1:{shared.Cluster[2].HttpPort}"]);
        process.WaitForExit().ShouldBe(0, process.Errors);
        return process.Output;
    }
}
