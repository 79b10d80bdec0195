using Torc.Core.Maps;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Clients.ScatterGather;

/// <summary>
/// Scans and flushes first ask the nodes which partitions are empty, and skip those. They must never miss a key as a
/// result.
/// </summary>
public sealed class PartitionSurveyTests
{
    private const int Partitions = 512;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Keys_are_found_and_flushed_when_nodes_have_different_shard_counts(int shards)
    {
        var cluster = new LoopCluster(2, Partitions, replicas: 1) { ShardCount = shards };
        cluster.Kill(1);
        cluster.RestartEmpty(1, losesIdentity: false, startCount: 2);
        cluster.Elapse(1_000);
        for (int key = 0; key < 30; key++)
            cluster[0].Call("SET", $"key{key}", "v").ShouldBe("+OK");

        string keys = cluster[0].Call("KEYS", "*");

        keys.ShouldStartWith("*30 ");
        cluster[0].Call("SCAN", "0", "COUNT", "100").ShouldStartWith("*2 $1 0 *30 ");
        cluster[0].Call("FLUSHALL").ShouldBe("+OK");
        cluster[1].Call("DBSIZE").ShouldBe(":0");
    }

    [Fact]
    public void Swapped_databases_are_kept_apart()
    {
        var cluster = new LoopCluster(3, Partitions);
        cluster[0].Call("SET", "a", "v");
        var swap = new ClusterRequest(1, new OperatorRequest.SwapKeyspaces(0, 15));
        cluster[0].ControlTurn((control, outbox) => control.Submit(swap, cluster.Now, outbox));
        cluster.Elapse(1_000);
        cluster[0].Call("SET", "b", "v");

        cluster[0].Call("RANDOMKEY").ShouldBe("$1 b");
        cluster[0].Call("FLUSHDB").ShouldBe("+OK");
        cluster[0].Call("EXISTS", "b").ShouldBe(":0");
        cluster[1].Call("SELECT", "15");
        cluster[1].Call("KEYS", "*").ShouldBe("*1 $1 a");
        cluster[0].Call("FLUSHALL").ShouldBe("+OK");
        cluster[1].Call("EXISTS", "a").ShouldBe(":0");
    }

    [Fact]
    public void A_node_that_does_not_answer_prevents_any_skipping()
    {
        var cluster = new LoopCluster(3, Partitions);
        cluster.Cut(2, 0);

        cluster[0].CallAndWait("FLUSHDB").ShouldBe("+OK");

        FlushedPartitions(cluster[0]).ShouldBe(Partitions);
    }

    [Fact]
    public void A_flush_skips_nothing_while_hints_are_delivered()
    {
        var cluster = new LoopCluster(4, Partitions);
        cluster[0].Call("FLUSHDB").ShouldBe("+OK");
        FlushedPartitions(cluster[0]).ShouldBe(1);
        cluster.Kill(2);
        for (int key = 0; key < 10; key++)
            cluster[0].Call("SET", $"key{key}", "v").ShouldBe("+OK");
        cluster.RestartLinks(2);
        cluster.Elapse(2_000);

        cluster[0].Call("FLUSHDB").ShouldBe("+OK");

        FlushedPartitions(cluster[0]).ShouldBe(Partitions * 3 / 4);
    }

    [Fact]
    public void Nothing_is_skipped_at_an_older_level()
    {
        var cluster = new LoopCluster(1, Partitions, levelMax: ClusterLevel.PartitionSurveys - 1);

        cluster[0].Call("FLUSHDB").ShouldBe("+OK");

        FlushedPartitions(cluster[0]).ShouldBe(Partitions);
    }

    private static int FlushedPartitions(LoopNode node) => node.Node.AllPartitions.Count(partition =>
        !node.Node.Shards[node.Node.ShardOf(partition)].FlushWatermarkOf(0, partition).IsNone);
}
