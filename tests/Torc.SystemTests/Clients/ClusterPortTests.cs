using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Tests the port for cluster clients while nodes join and fail, with <c>redis-cli --cluster check</c> and with a
/// client that stays connected.
/// </summary>
public sealed class ClusterPortTests
{
    private const int Keys = 300;

    [SystemFact]
    public void Cluster_check_passes_and_clients_are_redirected_as_nodes_join_and_fail()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16", "--peer-down-ms=1000");
        using (RespClient plain = cluster[0].Connect())
        {
            for (int key = 0; key < Keys; key++)
                plain.Text("SET", $"key:{key}", "v").ShouldBe("OK");
        }
        Check(cluster[0], nodes: 3);

        using TorcNode joiner = cluster.AddJoiner("--partitions=16", "--peer-down-ms=1000");
        joiner.Start();
        using var client = new RespClient(cluster[0].ClusterPort);
        Wait.Until("the candidate to be let in",
            () => client.Text("TORC.CLUSTER", "JOIN", $"127.0.0.1:{joiner.PeerPort}") is { } answer
            && !answer.StartsWith("ERR", StringComparison.Ordinal));
        Wait.Until("a client to be sent to the new node", () => Enumerable.Range(0, Keys).Any(key =>
            client.Text("GET", $"key:{key}") is { } answer
                && answer.StartsWith("MOVED", StringComparison.Ordinal)
                && answer.EndsWith($":{joiner.ClusterPort}", StringComparison.Ordinal)));
        Wait.Until("all partitions to have moved", () => client.Call("TORC.CLUSTER", "STATUS")["changing"]!.Integer == 0);
        Check(joiner, nodes: 4);

        cluster[1].Kill();
        Check(cluster[2], nodes: 3);
    }

    /// <summary>Waits until redis-cli reports no problems, and counts each key on exactly one master.</summary>
    private static void Check(TorcNode node, int nodes)
    {
        string output = "";
        Wait.Until("redis-cli to report no problems", () =>
        {
            output = Tool.Run("redis-cli", ["--cluster", "check", $"{node.Host}:{node.ClusterPort}"]).Output;
            return output.Contains($"{Keys} keys in {nodes} masters", StringComparison.Ordinal)
                && output.Contains("[OK] All nodes agree about slots configuration.", StringComparison.Ordinal)
                && output.Contains("[OK] All 16384 slots covered.", StringComparison.Ordinal)
                && !output.Contains("[ERR]", StringComparison.Ordinal)
                && !output.Contains("[WARNING]", StringComparison.Ordinal);
        }, details: () => output);
    }
}
