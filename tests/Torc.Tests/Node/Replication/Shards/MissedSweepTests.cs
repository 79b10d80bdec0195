using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Shards;

public sealed class MissedSweepTests
{
    /// <summary>
    /// The watermark is in effect. Either no sweep is pending, as after a restart during a shortage, or the sweep finds
    /// the tombstone too late in the log, as after a compaction.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Tombstones_below_an_early_watermark_do_not_wait_for_the_tombstone_age(bool isMoved)
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1);
        cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        cluster[0].Call("DEL", "k").ShouldBe(":1");
        ulong stamp = (ulong)(cluster.WallMs + 1_000) << Version.CounterBits;
        for (int node = 0; node < 3; node++)
        {
            cluster[node].ShardTurn(0, shard => shard.GcWatermarks
                .TrySave(shard, 0, shard.GcWatermarks.Of(0).Close(stamp).Hold(stamp).Raise(stamp)).ShouldBeTrue());
            if (isMoved)
                cluster[node].ShardTurn(0, shard => shard.Tombstones.Sweep.Begin(0, stamp, offset: -1));
        }
        cluster[0].Node.Shards[0].Store.Counts(0, 0).Records.ShouldBe(1);

        cluster.Elapse(30_000);

        cluster[0].Node.Shards[0].Store.Counts(0, 0).Records.ShouldBe(0);
    }
}
