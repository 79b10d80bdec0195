using Torc.Node;
using Torc.Node.Replication.TombstoneGc;

namespace Torc.Tests.Node.Replication.TombstoneGc;

/// <summary>Tests when replicas agree on a GC watermark, the timestamp up to which they collect tombstones.</summary>
public sealed class WatermarkSchedulerTests
{
    private const int AgeMs = 8_000;
    private const int HourMs = 3_600_000;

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

    [Theory]
    [InlineData(128, 30)]
    [InlineData(32, 120)]
    public void Fewer_tombstones_wait_longer(int tombstones, int dueSeconds)
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1);
        for (int key = 0; key < tombstones; key++)
            cluster[0].Call("SET", $"k{key}", "v", "PX", "100");

        cluster.Elapse((dueSeconds - 2) * 1_000);
        cluster[0].Records().ShouldBe(tombstones);

        cluster.Elapse(4_000);
        cluster[0].Records().ShouldBe(0);
    }

    [Fact]
    public void A_request_id_that_a_client_supplied_keeps_only_its_own_tombstone_for_a_minute()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: new() { TombstonesPerRound = 8 });
        cluster[0].Call("SET", "k", "v");
        cluster[0].Call("TORC.REQUEST", "id", "DEL", "k").ShouldBe(":1");
        for (int key = 0; key < 10; key++)
            cluster[0].Call("SET", $"k{key}", "v", "PX", "100");

        cluster.Elapse(15_000);
        cluster[0].TombstoneCount().ShouldBe(1);
        int raised = cluster.CountEvents(NodeEventKind.FloorRaised);

        cluster.Elapse(40_000);
        cluster.CountEvents(NodeEventKind.FloorRaised).ShouldBe(raised);

        cluster.Elapse(10_000);
        cluster[0].TombstoneCount().ShouldBe(0);
    }

    [Fact]
    public void Attempts_that_lose_a_participant_do_not_make_the_next_watermark_older()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: new() { TombstoneAgeMs = AgeMs });
        cluster[0].Call("SET", "k", "v");
        cluster[0].Call("DEL", "k").ShouldBe(":1");
        cluster.Elapse(1_000);
        cluster[0].ShardTurn(0, shard =>
        {
            for (int attempt = 0; attempt < 10; attempt++)
            {
                var operation = new WatermarkOperation(shard.For.TombstoneGc, 0, stamp: 1, shard.View.Map!, []);
                shard.Operations.Add(operation, long.MaxValue);
                operation.OnPeerDown(2);
            }
        });

        for (int step = 0; step < 300 && cluster[0].Node.Shards[0].Tombstones.WatermarkMs(0) == 0; step++)
            cluster.Elapse(100);

        (cluster.WallMs - cluster[0].Node.Shards[0].Tombstones.WatermarkMs(0)).ShouldBeLessThan(4_000);
    }

    // With two nodes, neither can tell that its own clock is the wrong one.
    [Fact]
    public void An_attempt_by_a_node_whose_clock_was_ahead_does_not_block_later_attempts()
    {
        var cluster = new LoopCluster(
            2, partitions: 1, shards: 1, replicas: 2, options: new() { TombstoneAgeMs = AgeMs });
        cluster[0].Call("SET", "k", "v");
        cluster[0].Call("DEL", "k").ShouldBe(":1");
        cluster[0].ClockErrorMs = HourMs;
        cluster.Elapse(1_000);
        cluster[0].ClockErrorMs = 0;

        cluster.Elapse(4 * AgeMs);

        cluster[0].Node.Shards[0].Tombstones.Collected.ShouldBe(1);
    }

    [Fact]
    public void A_tombstone_from_the_future_causes_no_agreements_until_its_time_has_come()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: new() { TombstoneAgeMs = AgeMs });
        cluster.WallMs += HourMs;
        cluster.Elapse(1_000);
        cluster[0].CallAndWait("SET", "k", "v").ShouldBe("+OK");
        cluster[0].CallAndWait("DEL", "k").ShouldBe(":1");
        cluster.WallMs -= HourMs;
        cluster.Elapse(4 * AgeMs);
        int raised = cluster.CountEvents(NodeEventKind.FloorRaised);

        cluster.Elapse(4 * AgeMs);
        cluster.CountEvents(NodeEventKind.FloorRaised).ShouldBe(raised);
        cluster[0].TombstoneCount().ShouldBe(1);

        cluster.WallMs += HourMs;
        cluster.Elapse(4 * AgeMs);
        Enumerable.Range(0, 3).Sum(node => cluster[node].TombstoneCount()).ShouldBe(0);
    }

    [Fact]
    public void A_collection_that_was_missed_while_the_clocks_were_ahead_is_repeated_after_they_are_set_back()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: new() { TombstoneAgeMs = AgeMs });
        Tombstones tombstones = cluster[2].Node.Shards[0].Tombstones;
        cluster[0].Call("SET", "k", "v");
        cluster[0].Call("DEL", "k").ShouldBe(":1");
        long watermarkMs = cluster.WallMs + HourMs;
        cluster.RaiseWithoutCollecting(watermarkMs);

        cluster.Elapse(4 * AgeMs);

        tombstones.Collected.ShouldBe(1);
        tombstones.WatermarkMs(0).ShouldBe(watermarkMs + 1);
    }
}
