using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Tests values several times larger than the maximum record size (2 MB here) on real processes that are killed.
/// </summary>
public sealed class LongValueTests
{
    private const int Batches = 300, Batch = 1_000;

    [SystemFact]
    public void Large_values_reach_a_restarted_node_and_survive_a_kill_of_all_nodes()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        string text = new(new Random(1).GetItems("abcdefghijklmnopqrstuvwxyz".AsSpan(), 12 << 20));
        using (RespClient writer = cluster[0].Connect())
        {
            for (int batch = 0; batch < Batches; batch++)
            {
                if (batch == Batches / 2)
                    cluster[2].Kill();
                writer.Text(["RPUSH", "queue", .. Enumerable.Range(batch * Batch, Batch).Select(JobOf)]).ShouldBe($"{(batch + 1) * Batch}");
            }
            writer.Text("SET", "text", text).ShouldBe("OK");
            cluster[2].Restart();
            Wait.UntilHolds(() => ShouldHave(cluster[2], text, Batches * Batch));
            Wait.UntilHolds(() => writer.Text("LLEN", "queue").ShouldBe($"{Batches * Batch}"));
            writer.Text("BLMOVE", "queue", "working", "LEFT", "LEFT", "0").ShouldBe(JobOf(0));
        }

        cluster.KillAll();
        cluster.StartAll();

        foreach (TorcNode node in cluster.Nodes)
            Wait.UntilHolds(() => ShouldHave(node, text, (Batches * Batch) - 1));
    }

    private static string JobOf(int number) => $"job number {number:D12}";

    private static void ShouldHave(TorcNode node, string text, int jobs)
    {
        using RespClient reader = node.Connect();
        reader.Text("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("OK");
        reader.Text("LLEN", "queue").ShouldBe($"{jobs}");
        reader.Text("LINDEX", "queue", "-1").ShouldBe(JobOf((Batches * Batch) - 1));
        (reader.Text("GET", "text") == text).ShouldBeTrue();
    }
}
