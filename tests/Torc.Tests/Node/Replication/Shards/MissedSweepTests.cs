using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Replicas agree on a timestamp, the GC watermark, and each then sweeps its log to remove older tombstones. Full nodes
/// raise the watermark without waiting for tombstones to reach the usual age. Tests that a tombstone that this sweep
/// misses is still removed soon.
/// </summary>
public sealed class MissedSweepTests
{
    public enum Miss
    {
        /// <summary>No sweep is pending, as after a restart while the nodes are full.</summary>
        NoSweep,

        /// <summary>
        /// Compaction has moved the tombstone past the log offset at which the sweep stops removing records.
        /// </summary>
        Moved,

        /// <summary>
        /// Like <see cref="Moved"/>, but the replica finishes a round of raising the watermark before its sweep notices
        /// the moved tombstone, so it must schedule another round.
        /// </summary>
        MovedAfterOwnAttempt,

        /// <summary>The key expired after this replica had agreed to the watermark.</summary>
        ExpiredLate,
    }

    [Theory]
    [InlineData(Miss.NoSweep)]
    [InlineData(Miss.Moved)]
    [InlineData(Miss.MovedAfterOwnAttempt)]
    [InlineData(Miss.ExpiredLate)]
    public void Tombstones_below_an_early_watermark_do_not_wait_for_the_tombstone_age(Miss miss)
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1);
        cluster[0].Call("SET", "k", "v", "PX", "500").ShouldBe("+OK");
        if (miss != Miss.ExpiredLate)
            cluster[0].Call("DEL", "k").ShouldBe(":1");
        ulong stamp = (ulong)(cluster.WallMs + 1) << Version.CounterBits;
        for (int node = 0; node < 3; node++)
        {
            cluster[node].ShardTurn(0, shard => shard.GcWatermarks
                .TrySave(shard.For.Core, 0, shard.GcWatermarks.Of(0).Close(stamp).Hold(stamp).Raise(stamp))
                .ShouldBeTrue());
        }
        cluster.Elapse(5_000);
        PartitionCounts counts = cluster[0].Node.Shards[0].Store.Counts(0, 0);
        (counts.Records, counts.Live).ShouldBe((1, 0));
        long offset = miss is Miss.Moved or Miss.MovedAfterOwnAttempt ? -1 : long.MaxValue;
        for (int node = 0; node < 3 && miss != Miss.NoSweep; node++)
            cluster[node].ShardTurn(0, shard => shard.Tombstones.Sweep.Begin(0, stamp, offset));
        for (int node = 0; node < 3 && miss == Miss.MovedAfterOwnAttempt; node++)
        {
            cluster[node].ShardTurn(0, shard => shard.Tombstones.Scheduler
                .OnEnded(0, isCacheAttempt: false, wasRaised: true));
        }

        cluster.Elapse(30_000);

        cluster[0].Node.Shards[0].Store.Counts(0, 0).Records.ShouldBe(0);
    }
}
