using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>Tests that a read waits for the sync of its own row, and for no other.</summary>
public sealed class ReadBarrierTests
{
    [Theory]
    [InlineData("old", "$1 1")]
    [InlineData("missing", "$-1")]
    [InlineData("new", "")]
    public void A_replica_answers_during_a_sync_only_for_a_durable_row(string key, string expected)
    {
        LoopCluster cluster = WithDurableKey(nodes: 3);
        cluster[1].HangDisks();
        cluster[2].HangDisks();
        cluster[1].Call("SET", "new", "2");

        cluster[0].Call("GET", key).ShouldBe(expected);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_reply_waits_for_the_local_log_only_if_its_row_is_not_durable(int nodes)
    {
        LoopCluster cluster = WithDurableKey(nodes);
        cluster[0].Call("SET", "new", "2").ShouldBe("+OK");
        for (int node = 1; node < nodes; node++)
            cluster[node].SyncDisks();

        cluster[0].Call("GET", "new").ShouldBe("$1 2");
        cluster[0].LastReplyBarrier.ShouldBeGreaterThan(cluster.StoreOf(0).DurableOffset);
        cluster[0].Call("GET", "old").ShouldBe("$1 1");
        cluster[0].LastReplyBarrier.ShouldBe(0);
    }

    private static LoopCluster WithDurableKey(int nodes)
    {
        LoopCluster cluster = ChunkedCluster.Of(nodes);
        cluster.Ask(0, "SET", "old", "1").ShouldBe("+OK");
        cluster.Elapse(1_000);
        return cluster;
    }
}
