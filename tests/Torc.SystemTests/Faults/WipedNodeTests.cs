using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Tests a node that restarts with an empty data directory. Its "not found" answers must not count until it has caught
/// up.
/// </summary>
public sealed class WipedNodeTests
{
    [SystemFact]
    public void No_acknowledged_write_turns_into_nil_when_a_node_comes_back_empty()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--cluster-name=mine");
        var keys = new KnownKeys("wiped", 3_000, 100);
        keys.Write(cluster[0]);
        TorcNode wiped = cluster[2];
        wiped.Kill();
        Directory.Delete(wiped.Directory, recursive: true);
        var missed = new KnownKeys("meanwhile", 500, 100);
        missed.Write(cluster[1]);
        using (RespClient client = cluster[0].Connect())
            client.Text("DEL", keys.Key(0)).ShouldBe("1");
        using (RespClient client = cluster[0].Connect())
            client.Text("SET", keys.Key(0), keys.Value(0)).ShouldBe("OK");

        ShouldRejectForeignNode(wiped);
        wiped.Restart();
        foreach (TorcNode node in new[] { wiped, cluster[0], cluster[1] })
        {
            keys.Check(node);
            missed.Check(node);
        }

        // After catching up, the wiped node and one other node form a quorum that has every key.
        Wait.UntilHolds(() => wiped.Get("/v1/node").ShouldContain("\"incompletePartitions\": 0"));
        cluster[0].Kill();
        keys.Check(wiped);
        missed.Check(wiped);
    }

    /// <summary>
    /// Checks that an empty node with the same addresses but another cluster name is not mistaken for the wiped node.
    /// </summary>
    private static void ShouldRejectForeignNode(TorcNode wiped)
    {
        using var root = new TemporaryDirectory();
        using TorcNode foreign = new(wiped.Id, wiped.Port, root.Sub("data"),
            [.. wiped.Arguments.Where(static argument => argument.StartsWith("--first-nodes", StringComparison.Ordinal)),
            "--cluster-name=other"]);
        foreign.Start();
        Wait.Until("the foreign node to be refused",
            () => foreign.Process.Errors.Contains(
                "or cluster name, and is a member of a cluster", StringComparison.Ordinal),
            null, () => foreign.Process.Errors);
        foreign.Get("/v1/node").ShouldContain("\"state\": \"forming\"");
        foreign.StopCleanly();
    }
}
