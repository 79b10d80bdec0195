using Torc.Core.Rows;
using Torc.Node;
using Torc.Storage;
using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Node.Replication.TombstoneGc;

public sealed class EvictedReadTests
{
    /// <summary>An eviction keeps the value's version, so its tombstone can lie below the GC watermark.</summary>
    [Fact]
    public void A_transaction_does_not_report_a_key_as_missing_that_only_one_replica_has_evicted()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1);
        cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        cluster.Elapse(5_000);
        cluster.RaiseWithoutCollecting(cluster.WallMs - 1_000);
        Evict(cluster[0]);

        string replies = cluster[0].CallPipelined("MULTI", "GET k", "GET other", "EXEC");
        for (int step = 0; step < 100 && !replies.Contains("*2", StringComparison.Ordinal); step++)
        {
            cluster.Elapse(10);
            replies += cluster[0].TakeOutput();
        }

        replies.ShouldEndWith("*2 $-1 $-1");
        (cluster[1].LiveRecords() + cluster[2].LiveRecords()).ShouldBeLessThan(2);
    }

    [Fact]
    public void A_replica_that_catches_up_does_not_bring_back_a_key_that_a_quorum_has_evicted()
    {
        var options = new NodeOptions { Eviction = Caches.Policy("allkeys-lru"), RepairIntervalMs = 600_000 };
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: options);
        cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        cluster.Elapse(5_000);
        cluster.RaiseWithoutCollecting(cluster.WallMs - 1_000);
        Evict(cluster[0]);
        Evict(cluster[1]);

        cluster.RestartEmpty(1, losesIdentity: false);
        for (int step = 0; step < 100 && !cluster[1].Node.Shards[0].IsInSync(0); step++)
            cluster.Elapse(20);
        cluster.Kill(0);

        cluster[1].CallAndWait("GET", "k").ShouldBe("$-1");
    }

    private static void Evict(LoopNode node)
    {
        node.ShardTurn(0, static shard =>
        {
            var key = new RecordKey(0, 0, "k"u8);
            shard.Rows.Read(key, null, new Outbox(), out RowView row, out _);
            shard.Apply(key, RowView.Tombstone(row.MaxVersion), null);
        });
        node.LiveRecords().ShouldBe(0);
    }
}
