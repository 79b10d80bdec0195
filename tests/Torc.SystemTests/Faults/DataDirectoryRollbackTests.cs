using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Replaces a node's data directory with an older copy, as a disk snapshot would. The node's replicas must not be
/// trusted until they have caught up.
/// </summary>
[Trait(Nightly.Trait, Nightly.Slow)]
public sealed class DataDirectoryRollbackTests
{
    private const int Keys = 3_000;
    private const int HeartbeatsMs = 1_000;

    /// <param name="isolatedRuns">How many times the node is started and stopped before it can reach its peers.</param>
    [SystemTheory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_node_whose_directory_was_rolled_back_serves_no_stale_data(int isolatedRuns)
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        new KnownKeys("key", Keys, 20).Write(cluster[0]);
        TorcNode node = cluster[2];
        node.StopCleanly();
        using var backup = new TemporaryDirectory();
        DirectoryCopy.Make(node.Directory, backup.Path);
        node.Restart();
        using (RespClient client = cluster[0].Connect())
        {
            for (int key = 0; key < Keys; key++)
                client.Append("SET", $"key:{key}", "newer");
            client.Flush();
            for (int key = 0; key < Keys; key++)
                RespClient.TextOf(client.ReadReply()).ShouldBe("OK");
        }
        // Wait until a heartbeat has told the peers how far the node has written. They detect the rollback when it
        // later reports an earlier position.
        Thread.Sleep(HeartbeatsMs);

        node.StopCleanly();
        Directory.Delete(node.Directory, recursive: true);
        DirectoryCopy.Make(backup.Path, node.Directory);
        if (isolatedRuns > 0)
            RunAlone(cluster, node, isolatedRuns);
        node.Restart();
        using (RespClient client = node.Connect())
        {
            client.Text("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("OK");
            for (int key = 0; key < Keys; key++)
                client.Append("GET", $"key:{key}");
            client.Flush();
            for (int key = 0; key < Keys; key++)
                RespClient.TextOf(client.ReadReply()).ShouldBe("newer", $"key:{key} was read from the stale replica");
        }
        // The process's log output arrives with a short delay.
        Wait.UntilHolds(() => node.Process.Errors.ShouldContain("Was its data directory restored to an earlier state?"));
        using var terminal = new PageTerminal();
        if (isolatedRuns == 0)
            terminal.VerifyLog("failures.md#a-disk-was-rolled-back-to-an-earlier-state", () => node.Process.Errors,
                "restored to an earlier state", VaryingOutput.Numbers);
        Wait.UntilHolds(() => node.Get("/v1/node").ShouldContain("\"incompletePartitions\": 0"));
    }

    /// <summary>
    /// Starts and stops the node while it cannot reach its peers. They are paused instead of stopped, so that they
    /// remember the position that the node last reported.
    /// </summary>
    private static void RunAlone(TorcCluster cluster, TorcNode node, int times)
    {
        TorcNode[] others = [.. cluster.Nodes.Where(other => other != node)];
        foreach (TorcNode other in others)
            Signals.Send(other.Process.Id, Signals.Pause);
        for (int run = 0; run < times; run++)
        {
            node.Start();
            Wait.UntilHolds(() => node.Get("/healthz").ShouldNotBeEmpty());
            node.StopCleanly();
        }
        foreach (TorcNode other in others)
            Signals.Send(other.Process.Id, Signals.Continue);
    }
}
