using Torc.Base;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Paging;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Replication.Expiry;

/// <summary>Expired keys are removed promptly, wherever they are stored and whatever else has failed.</summary>
public sealed class ExpiryTests
{
    private const string Local = "TORC.CONSISTENCY READ LOCAL_QUORUM WRITE LOCAL_QUORUM";

    private static readonly string Padding = new('v', 1_000);

    [Theory]
    [InlineData(1, false, false)]
    [InlineData(1, true, true)]
    [InlineData(3, false, true)]
    [InlineData(3, true, false)]
    public void Keys_that_are_only_on_disk_are_removed(int nodes, bool notifies, bool restarts)
    {
        LoopCluster cluster = ExpiringCluster.Open(nodes, notifies ? ExpiringCluster.Notifying : null, StorageMode.Log);
        LimitMemory(cluster);
        cluster.Repeat($"SET session:# {Padding} EX 60", 600);
        cluster.Repeat("HSETEX hash:# EX 60 FIELDS 1 f v", 50);
        cluster.Repeat($"SET kept:# {Padding}", 1_000);
        for (int node = 0; restarts && node < nodes; node++)
        {
            cluster.Elapse(40);
            cluster.Kill(node);
            cluster.StartOn(node, cluster[node].Disks[0].CrashClone(new SeededRandom(1), new()));
            LimitMemory(cluster);
            cluster.RestartLinks(node);
            cluster.Elapse(5_000);
        }
        cluster.Pipeline(0, "HELLO 3|SUBSCRIBE __keyevent@0__:expired");
        long coldReads = cluster.StoreOf(0).Statistics.ColdReadsTotal;

        cluster.Elapse(61_000);

        cluster.StoredKeys().ShouldAllBe(static keys => keys == 1_000);
        (cluster[0].TakeOutput().Split("session:").Length - 1).ShouldBe(notifies ? 600 : 0);
        (cluster.StoreOf(0).Statistics.ColdReadsTotal - coldReads).ShouldBeGreaterThan(300);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Large_values_give_their_space_back(bool restarts)
    {
        LoopCluster cluster = PagedCluster.Of(3);
        cluster.MakeCold(0, new SeededRandom(1), missChance: 1);
        cluster.Repeat("HSET paged field# value#", 600);
        cluster.Ask(0, "SET", "chunked", ChunkedCluster.Text(20_000), "EX", "60").ShouldBe("+OK");
        cluster.Ask(0, "EXPIRE", "paged", "60").ShouldBe(":1");
        cluster.Repeat($"SET kept:# {Padding[..200]}", 2_000);
        cluster.StoredNodes(0).ShouldBeGreaterThan(0);
        if (restarts)
            cluster.Crash(0, new SeededRandom(2));

        cluster.Elapse(150_000);

        cluster.StoredKeys().ShouldAllBe(static keys => keys == 2_000);
        cluster.StoredNodes(0).ShouldBe(0);
        foreach (ushort partition in (ushort[])[0, 1])
            cluster.StoreOf(0).Counts(KeyspaceSettings.ChunksId, partition).Records.ShouldBe(0);
    }

    /// <summary>The ticks alone would remove only 16 of the 200 keys that each of them adds.</summary>
    [Theory]
    [InlineData(1, false, ClusterLevel.Newest)]
    [InlineData(3, false, ClusterLevel.Newest)]
    [InlineData(3, true, ClusterLevel.Newest)]
    [InlineData(3, false, ClusterLevel.Feeds)]
    public void Writers_do_not_outrun_expiry(int nodes, bool notifies, byte level)
    {
        NodeOptions options = notifies ? ExpiringCluster.Notifying : new();
        LoopCluster cluster = ExpiringCluster.Open(
            nodes, options with { ExpiryRecordsPerTickMax = 16, ExpiriesOutstandingMax = 8 }, levelMax: level);
        for (int tick = 0; tick < 60; tick++)
        {
            cluster.Repeat("SET key:# v PX 400", 200, from: tick * 200);
            cluster.StoredKeys().ShouldAllBe(static keys => keys <= 4_400);
            cluster.Elapse(20);
        }
    }

    [Fact]
    public void Removing_ordinary_keys_takes_no_message_and_is_counted_once()
    {
        LoopCluster cluster = ExpiringCluster.Open(3);
        cluster.Repeat("SET key:# v PX 200", 2_000);
        long sentBefore = cluster.BytesSent;

        cluster.Elapse(260);

        cluster.StoredKeys().ShouldBe([0, 0, 0]);
        (cluster.BytesSent - sentBefore).ShouldBeLessThan(4 * 2_000);
        cluster.Nodes().Sum(static node => node.Node.KeyStats.Expired).ShouldBe(2_000);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(true, 500)]
    public void Keys_are_removed_while_a_node_is_down(bool notifies, int pausedMs)
    {
        LoopCluster cluster = ExpiringCluster.Open(3, notifies ? ExpiringCluster.Notifying : null);
        cluster.Repeat("SET key:# v PX 200", 1_000);
        cluster[2].Node.DeletesExpired = false;
        cluster.Elapse(pausedMs); // the others leave some keys to that node

        cluster.Kill(2);
        cluster.Elapse(5_000);

        cluster.StoredKeys()[..2].ShouldBe([0, 0]);
    }

    [Theory]
    [InlineData(1, StorageMode.Memory)]
    [InlineData(1, StorageMode.Log)]
    [InlineData(3, StorageMode.Memory)]
    [InlineData(3, StorageMode.Log)]
    public void A_full_node_removes_expired_keys_and_accepts_writes_again(int nodes, StorageMode mode)
    {
        LoopCluster cluster = FullCluster.Open(nodes, mode, shards: 1);
        cluster.Repeat($"SET key:# {Padding} EX 1000", 150);
        cluster.Fill();
        cluster.QueueLengths().ShouldAllBe(static length => length == 150);
        cluster.Ask(0, "SET", "more", Padding).ShouldStartWith(FullCluster.RefusalOf(mode));

        cluster.WallMs += 1_000_000;
        cluster.Elapse(20_000);

        cluster.QueueLengths().ShouldAllBe(static length => length == 0);
        cluster.Ask(0, "SET", "more", Padding).ShouldBe("+OK");
    }

    [Theory]
    [InlineData("PERSIST k", "QUORUM")]
    [InlineData("EXPIRE k 1000", "QUORUM")]
    [InlineData("GETEX k EX 1000", "QUORUM")]
    [InlineData("PERSIST k", "LOCAL_QUORUM")]
    [InlineData("EXPIRE k 1000", "LOCAL_QUORUM")]
    public void A_renewal_survives_on_a_replica_that_missed_it_and_removed_the_key(string renewal, string level)
    {
        LoopCluster cluster = ExpiringCluster.Open(6, dataCenters: 2);
        cluster.Pipeline(0, "SET k value PX 500").ShouldBe("+OK");
        int stale = cluster[0].ReplicasOf("k").Last(static node => node != 0);
        int[] others = [.. Enumerable.Range(0, 6).Where(node => node != stale)];
        Array.ForEach(others, node => cluster.Cut(node, stale));
        cluster.Pipeline(0, $"TORC.CONSISTENCY WRITE {level}|{renewal}").ShouldNotContain("-");
        cluster.Elapse(600);
        cluster[stale].LiveRecords().ShouldBe(0);
        Array.ForEach(others, node => cluster.DropFrames(node, stale));
        Array.ForEach(others, node => cluster.Heal(node, stale));

        cluster.Pipeline(stale, "TORC.CONSISTENCY READ ALL|GET k").ShouldEndWith("value");

        cluster.Elapse(20_000);
        cluster.StoredKeys().ShouldAllBe(static keys => keys == 1);
    }

    /// <summary>Both changes of the TTL carry the value at the same version, which a tombstone would cover.</summary>
    [Fact]
    public void A_site_with_a_TTL_change_that_the_other_lacks_does_not_undo_a_later_PERSIST()
    {
        LoopCluster cluster = ExpiringCluster.Open(6, dataCenters: 2);
        cluster.Pipeline(0, "SET k value EX 100").ShouldBe("+OK");
        (int From, int To)[] betweenSites =
            [.. Enumerable.Range(0, 6).SelectMany(
                static from => ((int[])[1, 3, 5]).Select(n => (from, (from + n) % 6)))];
        Array.ForEach(betweenSites, link => cluster.Cut(link.From, link.To));
        cluster.Pipeline(1, $"{Local}|PEXPIRE k 300").ShouldEndWith(":1");
        cluster.Elapse(40);
        cluster.Pipeline(0, $"{Local}|PERSIST k").ShouldEndWith(":1");

        cluster.Elapse(500);
        Array.ForEach(betweenSites, link => cluster.Heal(link.From, link.To));
        cluster.Elapse(1_000);

        cluster.Pipeline(0, "TORC.CONSISTENCY READ ALL|GET k").ShouldEndWith("value");
    }

    [Fact]
    public void Counters_that_wait_for_a_site_delay_no_other_key_and_are_removed_when_it_returns()
    {
        LoopCluster cluster = ExpiringCluster.Open(6, ExpiringCluster.Notifying, dataCenters: 2);
        cluster.Repeat("SET counter:# 1 EX 10", 3_000);
        cluster.Repeat("SET text:# v EX 11", 100);
        cluster.Kill(1);
        cluster.Kill(3);

        cluster.Elapse(11_100);

        cluster[0].LiveRecords().ShouldBe(3_000);
        cluster[0].Node.ExpiryLagMs.ShouldBeInRange(1_000, 1_200);
        cluster.RestartLinks(1);
        cluster.RestartLinks(3);
        cluster.Elapse(5_000);
        (cluster[0].LiveRecords(), cluster[0].Node.ExpiryLagMs).ShouldBe((0, 0));
    }

    [Theory]
    [InlineData(AbsentNodePolicy.SkipIfSafe, 10_000, 0)]
    [InlineData(AbsentNodePolicy.SkipIfSafe, 1 << 20, 500)]
    [InlineData(AbsentNodePolicy.Wait, 10_000, 500)]
    public void Counters_stop_waiting_for_a_site_when_tombstones_would(AbsentNodePolicy policy, int bytesMin, int left)
    {
        var options = new NodeOptions { AbsentNodes = policy, AbsenceMs = 10_000, LeaveOutBytesMin = bytesMin };
        var cluster = new LoopCluster(3, shards: 1, dataCenters: 3, replicas: 1, options: options, sloppy: false);
        cluster.Repeat("SET counter:# 1 EX 5", 500);
        cluster.Kill(2);

        cluster.Elapse(9_000);
        cluster.StoredKeys()[..2].ShouldBe([500, 500]);

        cluster.Elapse(6_000);
        cluster.StoredKeys()[..2].ShouldBe([left, left]);
    }

    [Fact]
    public void Brief_returns_of_a_site_do_not_restart_the_wait_of_counters()
    {
        var options = new NodeOptions { AbsenceMs = 10_000, LeaveOutBytesMin = 10_000 };
        var cluster = new LoopCluster(3, shards: 1, dataCenters: 3, replicas: 1, options: options, sloppy: false);
        cluster.Repeat("SET counter:# 1 EX 11", 500);

        for (int outage = 0; outage < 5; outage++)
        {
            cluster.RestartLinks(2);
            cluster.Elapse(100);
            cluster.Kill(2);
            cluster.Elapse(2_500);
        }

        cluster.StoredKeys()[..2].ShouldBe([0, 0]);
    }

    [Fact]
    public void A_replica_that_is_cut_off_waits_because_its_map_may_be_outdated()
    {
        LoopCluster cluster = ExpiringCluster.Open(3);
        cluster.Repeat("SET key:# v EX 10", 100);
        cluster.Kill(2);

        cluster.Elapse(11_000);
        cluster.StoredKeys().ShouldBe([0, 0, 100]);

        cluster.RestartLinks(2);
        cluster.Elapse(2_000);
        cluster.StoredKeys().ShouldBe([0, 0, 0]);
    }

    private static void LimitMemory(LoopCluster cluster)
    {
        foreach (LoopNode node in cluster.Nodes())
            node.Node.Shards[0].Eviction.BytesMax = 256 << 10;
    }
}
