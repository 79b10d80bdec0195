using Torc.Node.Replication.TombstoneGc;

namespace Torc.Tests.Node.Replication.Repair;

/// <summary>Tests when replicas agree on a GC watermark, the timestamp up to which they collect tombstones.</summary>
public sealed class WatermarkSchedulerTests
{
    private const int AgeMs = 8_000;

    [Fact]
    public void No_watermark_is_agreed_until_the_first_tombstone_is_old_enough()
    {
        var cluster = new LoopCluster(3, partitions: 4, shards: 1, options: new() { TombstoneAgeMs = AgeMs });
        Tombstones tombstones = cluster[0].Node.Shards[0].Tombstones;
        cluster[0].Call("SET", "k", "v");
        cluster.Elapse(1_000);
        cluster[0].Call("DEL", "k").ShouldBe(":1");

        cluster.Elapse(AgeMs * 3 / 4);
        tombstones.WatermarkMs(cluster[0].PartitionOf("k")).ShouldBe(0);

        cluster.Elapse(AgeMs);
        tombstones.Collected.ShouldBe(1);
    }
}
