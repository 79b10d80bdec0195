using Torc.Node;
using Torc.Node.Replication.TombstoneGc;
using Torc.Storage;
using Torc.Tests.Node.Replication.Eviction;
using Torc.Tests.Node.Replication.Expiry;

namespace Torc.Tests.Node.Replication.TombstoneGc;

/// <summary>Tombstones follow the rate of deletes, and not their history, long before the tombstone age.</summary>
public sealed class TombstoneCollectionTests
{
    /// <summary>Four partitions' rounds, and the keys of the seconds by which a watermark lags.</summary>
    private const int RecordsMax = (4 * 256) + (6 * Churn.KeysPerSecond);

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 1)]
    [InlineData(3, 2)]
    [InlineData(5, 1)]
    public void Expiring_keys_level_off(int nodes, int shards)
    {
        var cluster = new LoopCluster(nodes, partitions: 4, shards, storage: Churn.OnDisk);

        Churn.Run(cluster, seconds: 40).ShouldBeLessThan(RecordsMax);

        cluster[0].Node.Shards.Sum(static shard => shard.Tombstones.Listed).ShouldBeLessThan(RecordsMax);
        cluster[0].Node.Shards[0].Tombstones.OverdueMs.ShouldBe(0);
    }

    [Fact]
    public void Expired_keys_do_not_wait_in_the_log_until_they_leave_a_full_memory()
    {
        const int MemoryBytes = 2 << 20;
        var cluster = new LoopCluster(3, partitions: 4, shards: 1, storage: Churn.OnDisk);
        cluster[0].SetMemoryLimit(MemoryBytes);
        string value = new('v', 1_000);
        for (int key = 0; key < 3_000; key++)
            cluster[0].CallAndWait("SET", $"lasting:{key}", value).ShouldBe("+OK");
        long diskBytes = cluster[0].FirstShard().Store.Statistics.DiskBytes;

        for (int tick = 0; tick < 300; tick++)
        {
            cluster.Repeat($"SET brief:# {value} PX 100", 10, from: 10 * tick);
            cluster.Elapse(100);
        }

        (cluster[0].FirstShard().Store.Statistics.DiskBytes - diskBytes).ShouldBeLessThan(MemoryBytes / 4);
    }

    [Fact]
    public void An_agreement_is_shared_by_many_tombstones()
    {
        var cluster = new LoopCluster(3, partitions: 4, shards: 1);

        Churn.Run(cluster, seconds: 40);

        int agreements = cluster.CountEvents(NodeEventKind.FloorRaised) / 3;
        agreements.ShouldBeInRange(1, 40 * Churn.KeysPerSecond / 128);
    }

    [Theory]
    [InlineData(false, 10, 20)]
    [InlineData(true, 55, 65)]
    public void A_tombstone_stays_until_its_request_ID_has_expired(bool isClientId, int keptSeconds, int goneSeconds)
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: new() { TombstonesPerRound = 1 });
        cluster[0].Call("SET", "k", "v");
        cluster[0].Call(isClientId ? ["TORC.REQUEST", "id", "DEL", "k"] : ["DEL", "k"]).ShouldBe(":1");

        cluster.Elapse(keptSeconds * 1_000);
        cluster[1].Records().ShouldBe(1);

        cluster.Elapse((goneSeconds - keptSeconds) * 1_000);
        cluster[1].Records().ShouldBe(0);
        cluster.CountEvents(NodeEventKind.FloorRaised).ShouldBeLessThanOrEqualTo(2 * 3);
    }

    /// <summary>A renewal that raced with the expiry may still be on its way, and builds on the old version.</summary>
    [Fact]
    public void The_tombstone_of_an_old_key_waits_until_the_watermark_has_passed_its_expiry()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: new() { TombstonesPerRound = 1 });
        long deadlineMs = cluster.WallMs + 20_000;
        cluster[0].Call("SET", "k", "v", "PX", "20000");

        for (int ms = 0; ms < 30_000 && cluster[0].Records() > 0; ms += 20)
            cluster.Elapse(20);

        cluster[0].Records().ShouldBe(0);
        cluster[0].Node.Shards[0].Tombstones.WatermarkMs(0).ShouldBeGreaterThanOrEqualTo(deadlineMs);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Tombstones_on_disk_are_collected(bool restarts)
    {
        var options = new NodeOptions { AbsentNodes = AbsentNodePolicy.Wait, TombstonesPerRound = 1 };
        var cluster = new LoopCluster(
            3, partitions: 4, shards: 1, options: options,
            storage: new StorageOptions { SegmentBytes = 16 << 10, ResidentBytesMax = 64 << 10 });
        cluster.Kill(2);
        for (int key = 0; key < 2_000; key++)
        {
            cluster[0].CallAndWait("SET", $"deleted:{key}", "v").ShouldBe("+OK");
            cluster[0].CallAndWait("DEL", $"deleted:{key}").ShouldBe(":1");
        }
        for (int key = 0; key < 300; key++)
            cluster[0].CallAndWait("SET", $"lasting:{key}", new string('v', 1_000)).ShouldBe("+OK");
        if (restarts)
            cluster.Restart(0);
        cluster.Elapse(5_000);
        cluster[0].TombstoneCount().ShouldBe(2_000);
        long coldReads = cluster[0].Node.Shards[0].Store.Statistics.ColdReadsTotal;

        cluster.RestartLinks(2);
        cluster.Elapse(30_000);

        for (int node = 0; node < 3; node++)
            cluster[node].Records().ShouldBe(300);
        cluster[0].Node.Shards[0].Store.Statistics.ColdReadsTotal.ShouldBeGreaterThan(coldReads);
    }

    [Fact]
    public void The_lists_are_bounded_while_nothing_can_be_collected_and_a_scan_finds_the_rest()
    {
        var options = new NodeOptions
        {
            AbsentNodes = AbsentNodePolicy.Wait,
            ListedTombstonesMax = 100,
            TombstoneAgeMs = 20_000,
        };
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: options);
        cluster.Kill(2);
        Churn.Run(cluster, seconds: 15);
        cluster[0].TombstoneCount().ShouldBeGreaterThan(5 * TombstoneLists.EntriesPerPartitionMin);
        cluster[0].Node.Shards[0].Tombstones.Listed.ShouldBe(TombstoneLists.EntriesPerPartitionMin);

        cluster.RestartLinks(2);
        cluster.Elapse(60_000);

        for (int node = 0; node < 3; node++)
            (cluster[node].Records(), cluster[node].Node.Shards[0].Tombstones.Listed).ShouldBe((0, 0));
    }

    [Fact]
    public void A_key_that_is_deleted_and_written_again_leaves_no_entries_behind()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1);
        for (int second = 0; second < 60; second++)
        {
            for (int round = 0; round < 50; round++)
                cluster[0].CallPipelined("DEL lock", "SET lock owner");
            cluster.Elapse(1_000);
            cluster[0].Node.Shards[0].Tombstones.Listed.ShouldBeLessThan(256 + (50 * 20));
        }
        cluster[1].Call("GET", "lock").ShouldBe("$5 owner");
    }

    [Fact]
    public void A_replica_that_missed_a_collection_does_not_wait_for_the_tombstone_age()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, storage: Churn.OnDisk);
        cluster[0].Call("SET", "k", "v");
        cluster[0].Call("DEL", "k").ShouldBe(":1");
        cluster.Elapse(20_000);
        cluster.RaiseWithoutCollecting(cluster.WallMs);
        cluster.Elapse(100);

        cluster.Restart(2);
        cluster.Elapse(20_000);

        cluster[2].Records().ShouldBe(0);
    }
}
