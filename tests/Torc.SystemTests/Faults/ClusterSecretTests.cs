using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Tests that nodes accept only peers that know the cluster secret, including while the secret is rotated.
/// </summary>
public sealed class ClusterSecretTests
{
    private const string Secret = "a-secret-for-this-test-only";

    [SystemFact]
    public void A_node_with_the_wrong_secret_is_rejected_and_logs_the_reason()
    {
        using TorcCluster cluster = TorcCluster.Start(3, $"--cluster-secret={Secret}");
        using (RespClient client = cluster[0].Connect())
        {
            client.Text("SET", "secret:key", "value").ShouldBe("OK");
            RespClient.TextOf(client.Call("CONFIG", "GET", "cluster-secret").Items[1]).ShouldBe("(set)");
        }
        cluster[2].Kill();

        using TorcNode stranger = WithSecret(cluster, 2, "another-secret-altogether");
        stranger.Start();
        Wait.Until("both sides to log the rejection", () =>
            cluster[0].Process.Errors.Contains("node 2 closed the connection instead of proving the cluster secret", StringComparison.Ordinal)
            && stranger.Process.Errors.Contains("node 0 has a different cluster secret", StringComparison.Ordinal),
            null, () => cluster[0].Process.Errors + stranger.Process.Errors);
        foreach (TorcNode node in new[] { cluster[0], stranger })
            node.Process.Errors.ShouldNotContain(Secret);
        stranger.Kill();

        cluster[2].Restart();
        using RespClient again = cluster[2].Connect();
        again.Text("GET", "secret:key").ShouldBe("value");
        RotateSecret(cluster);
    }

    /// <summary>
    /// Rotates the secret as described in docs/operations/secrets.md. One node restarts with only the old secret during
    /// the rotation, and another with only the new secret afterward.
    /// </summary>
    private static void RotateSecret(TorcCluster cluster)
    {
        const string next = "the-next-secret-of-this-test";
        foreach (TorcNode node in cluster.Nodes[..2])
            Set(node, "cluster-secret", next, "cluster-secret-previous", Secret);
        cluster[2].Kill();
        cluster[2].Restart();
        ShouldReachAllPeers(cluster[2]);
        foreach (string[] step in new[] { new[] { "cluster-secret", next, "cluster-secret-previous", Secret }, ["cluster-secret-previous", ""] })
        {
            foreach (TorcNode node in cluster.Nodes)
                Set(node, step);
        }
        cluster[1].Kill();
        using TorcNode returned = WithSecret(cluster, 1, next);
        returned.Restart();
        ShouldReachAllPeers(returned);
    }

    private static TorcNode WithSecret(TorcCluster cluster, int id, string secret)
    {
        string firstNodes = string.Join(',', cluster.Nodes.Select(static node => $"127.0.0.1:{node.PeerPort}"));
        return new TorcNode(id, cluster[id].Port, cluster[id].Directory, [$"--first-nodes={firstNodes}", "--segment-bytes=4mb", $"--cluster-secret={secret}"]);
    }

    private static void Set(TorcNode node, params string[] settings)
    {
        using RespClient client = node.Connect();
        client.Text(["CONFIG", "SET", .. settings]).ShouldBe("OK");
    }

    /// <summary>Asserts that the node is connected to both peers, by writing at consistency level ALL.</summary>
    private static void ShouldReachAllPeers(TorcNode node)
    {
        using RespClient client = node.Connect();
        client.Text("TORC.CONSISTENCY", "READ", "ALL", "WRITE", "ALL").ShouldBe("OK");
        Wait.UntilHolds(() => client.Text("SET", "secret:key", "value").ShouldBe("OK"));
    }
}
