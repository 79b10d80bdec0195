using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// With memory storage, a restart empties the node. A rolling restart that only waits for <c>/readyz</c> must never
/// stop the last in-sync replica.
/// </summary>
public sealed class MemoryRestartTests
{
    private const int Keys = 40_000;
    private const int KeysPerBatch = 1_000;
    private static readonly string Value = new('v', 1_000);

    [SystemFact]
    public void Restarting_one_node_after_another_loses_nothing()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--storage=memory");
        ForAllKeys(cluster[0], static key => ["SET", key, Value]).ShouldBe(["OK"]);
        foreach (TorcNode node in cluster.Nodes)
        {
            node.StopCleanly();
            node.Restart();
        }
        foreach (TorcNode node in cluster.Nodes)
            ForAllKeys(node, static key => ["GET", key]).ShouldBe([Value], $"through node {node.Id}");
    }

    /// <summary>Runs a command on every key, and returns the distinct replies.</summary>
    private static HashSet<string?> ForAllKeys(TorcNode node, Func<string, string[]> command)
    {
        using RespClient client = node.Connect();
        var answers = new HashSet<string?>();
        for (int first = 0; first < Keys; first += KeysPerBatch)
        {
            for (int key = first; key < first + KeysPerBatch; key++)
                client.Append(command($"key:{key}"));
            client.Flush();
            for (int key = 0; key < KeysPerBatch; key++)
                answers.Add(RespClient.TextOf(client.ReadReply()));
        }
        return answers;
    }
}
