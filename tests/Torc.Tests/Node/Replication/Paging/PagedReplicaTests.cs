using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests paged collections (on-disk B+ trees) while their replicas differ. Before a hash is paged, an internal write
/// sorts (orders) its fields.
/// </summary>
public sealed class PagedReplicaTests
{
    [Fact]
    public void Ordering_a_hash_does_not_overwrite_a_write_that_only_another_data_center_has()
    {
        LoopCluster cluster = HashInThreeDataCenters();
        cluster.Ask(2, "TORC.CONSISTENCY", "READ", "LOCAL_QUORUM", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        (int From, int To)[] links = [(0, 2), (1, 2), (2, 0), (2, 1)];
        Array.ForEach(links, link => cluster.Cut(link.From, link.To));
        cluster.Ask(2, "SET", "h", "kept").ShouldBe("+OK");

        cluster.ShardOf(1).Eviction.BytesMax = 512 << 10;
        for (int read = 0; read < 20; read++)
        {
            cluster.Ask(1, "HGET", "h", "field7");
            cluster.Elapse(1_000);
        }
        Array.ForEach(links, link => cluster.Heal(link.From, link.To));
        cluster.RestartLinks(2);
        cluster.Elapse(20_000);

        cluster.Ask(1, "GET", "h").ShouldBe("$4 kept");
    }

    [Fact]
    public void A_hash_is_ordered_while_all_data_centers_can_be_reached()
    {
        LoopCluster cluster = HashInThreeDataCenters();

        cluster.ShardOf(1).Eviction.BytesMax = 512 << 10;
        cluster.Elapse(2_000);

        cluster.RowOf(1, "h")!.NeedsNameOrder.ShouldBeFalse();
    }

    [Fact]
    public void A_coordinator_that_adopts_the_row_of_a_peer_deletes_its_own_old_tree_nodes()
    {
        LoopCluster cluster = PagedCluster.Of(3);
        int away = cluster[0].ReplicasOf("l")[0], other = (away + 1) % 3;
        Push(cluster, other, "old");
        cluster.Elapse(20_000);
        cluster.Kill(away);
        Push(cluster, other, "new");
        cluster.Ask(other, "LTRIM", "l", "200", "-1").ShouldBe("+OK");
        cluster.Elapse(4_000);

        cluster.RestartLinks(away);
        cluster.Ask(away, "EXPIRE", "l", "100000").ShouldBe(":1");
        cluster.Elapse(150_000);

        cluster.StoredNodes(away).ShouldBe(cluster.ReachableNodes(away, "l"));
    }

    [Fact]
    [Trait("Category", "Nightly")]
    [Trait("Nightly", "slow")]
    public void A_long_fetch_under_writes_finishes_and_queues_a_bounded_number_of_them()
    {
        var paging = new PagingOptions { UnpagedBytesMax = 128 << 10 };
        var cluster = new LoopCluster(
            nodes: 3, partitions: 1, shards: 1,
            options: new() { ChunkedRowBytesMin = 64 << 10, Paging = paging, RepairBytesPerSecondMax = 25_000 },
            storage: new StorageOptions { SegmentBytes = 1 << 20, LargeRows = new LargeCollections() });
        int writer = cluster[0].ReplicasOf("h")[0], away = cluster[0].ReplicasOf("h")[2];
        cluster.Kill(away);
        cluster.Elapse(10_000);
        cluster.FillHash("h", 100);
        cluster.Elapse(4_000);
        cluster.RestartLinks(away);

        int parkedMax = 0;
        for (int write = 0; write < 1_200; write++)
        {
            cluster.Ask(writer, "HSET", "h", "long", ChunkedCluster.Text(40_000, (ulong)write)).ShouldStartWith(":");
            cluster.Elapse(100);
            parkedMax = Math.Max(parkedMax, cluster.ShardOf(away).ReplicaRequests.ParkedCount);
        }
        cluster.Ask(writer, "HSET", "h", "last", "1").ShouldBe(":1");
        cluster.Elapse(40_000);

        parkedMax.ShouldBeInRange(100, 450, "16 MB hold 420 writes");
        cluster.RowOf(away, "h")!.Count.ShouldBe(100_002);
    }

    /// <summary>
    /// The first catch-up replaces the replica's row, whose garbage cannot be swept until the second has ended. The
    /// second takes about ten seconds at the repair rate.
    /// </summary>
    [Theory]
    [InlineData(true, 6_000)]
    [InlineData(false, 1_000)]
    public void A_fetch_is_not_throttled_by_the_garbage_of_its_own_key(bool isPaged, int kilobytes)
    {
        LoopCluster cluster = ScaledCluster.Of(3, isPaged, repairBytesPerSecond: kilobytes * 50L);
        int away = cluster[0].ReplicasOf("l").Last(static node => node != 0);
        PushKilobytes(cluster, kilobytes);
        cluster.Elapse(90_000); // until the garbage of loading is gone
        cluster.Kill(away);
        cluster.Await("DEL l").ShouldBe(":1");
        PushKilobytes(cluster, 50);
        cluster.RestartLinks(away);
        cluster.Elapse(1_500);

        cluster.Kill(away);
        PushKilobytes(cluster, kilobytes / 2); // within the garbage's grace period
        cluster.RestartLinks(away);
        cluster.Elapse(6_000);
        long releasedBytes = cluster.StoreOf(away).RetainedGarbage.ReleasedBytes;
        cluster.Elapse(30_000);

        cluster.RowOf(away, "l")!.Count.ShouldBe(cluster.RowOf(0, "l")!.Count);
        releasedBytes.ShouldBe(0);
        cluster.StoreOf(away).Statistics.LiveBytes.ShouldBeLessThan(cluster.RowOf(0, "l")!.Length * 3L / 2);
    }

    [Fact]
    public void A_replica_that_catches_up_does_not_count_the_nodes_that_it_keeps_as_garbage()
    {
        LoopCluster cluster = ScaledCluster.Of(3, isPaged: true);
        int away = cluster[0].ReplicasOf("l").Last(static node => node != 0);
        PushKilobytes(cluster, 6_000);
        cluster.Elapse(90_000); // until the garbage of loading is gone
        cluster.Kill(away);
        PushKilobytes(cluster, 50);
        cluster.RestartLinks(away);

        for (int step = 0; step < 50; step++)
        {
            cluster.Elapse(100);
            cluster.StoreOf(away).RetainedGarbage.ReleasedBytes.ShouldBeLessThan(600_000);
        }
        cluster.RowOf(away, "l")!.Count.ShouldBe(6_050);
    }

    /// <summary>A replica that cannot apply an update's edit gets the manifest, with the journal's tail.</summary>
    [Fact]
    public void The_manifests_of_updates_that_wait_for_a_fetch_are_bounded()
    {
        const int tailBytes = 100_000;
        var paging = new PagingOptions { UnpagedBytesMax = 2 << 20 };
        var cluster = new LoopCluster(
            nodes: 3, partitions: 1, shards: 1,
            options: new() { ChunkedRowBytesMin = 1 << 20, Paging = paging, RepairBytesPerSecondMax = 25_000 },
            storage: new StorageOptions { SegmentBytes = 16 << 20, LargeRows = new LargeCollections() });
        cluster.Kill(2);
        PushKilobytes(cluster, 4_000);
        cluster.Elapse(10_000);
        cluster.Ask(0, "RPUSH", "l", ChunkedCluster.Text(tailBytes, 1)).ShouldStartWith(":");
        cluster.RestartLinks(2);
        cluster.Elapse(200);

        cluster[0].ShardTurn(0, shard =>
        {
            shard.Rows.Read(new RecordKey(0, 0, "l"u8), null, shard.Outbox, out RowView row, out _);
            for (int update = 0; update < 300; update++)
            {
                FollowMessage.WriteTo(
                    shard.Outbox.Immediate(2), 0, HintMessage.NoReplyWanted, 0, "l"u8, row.MaxVersion, row.Encoded,
                    row.MaxVersion with { Stamp = row.MaxVersion.Stamp - 1 });
            }
        });
        cluster.Run();

        cluster.ShardOf(2).ReplicaRequests.ParkedCount.ShouldBeInRange(1, ((16 << 20) / tailBytes) + 1);
    }

    private static void PushKilobytes(LoopCluster cluster, int count)
    {
        for (int pushed = 0; pushed < count; pushed += 50)
        {
            ulong seed = (ulong)(cluster.WallMs + (cluster.RowOf(0, "l")?.Count ?? 0));
            IEnumerable<string> elements = Enumerable.Range(0, 50)
                .Select(number => ChunkedCluster.Text(1_000, seed + (ulong)number));
            cluster.Await($"RPUSH l {string.Join(' ', elements)}").ShouldStartWith(":");
        }
    }

    private static LoopCluster HashInThreeDataCenters()
    {
        var storage = new StorageOptions { SegmentBytes = 1 << 18, LargeRows = new LargeCollections() };
        var cluster = new LoopCluster(nodes: 3, partitions: 1, shards: 1, dataCenters: 3, replicas: 1, storage: storage);
        cluster.FillHash("h", 20);
        cluster.Elapse(1_000);
        return cluster;
    }

    private static void Push(LoopCluster cluster, int node, string prefix)
    {
        foreach (int[] numbers in Enumerable.Range(0, 200).Chunk(20))
            cluster.Ask(node, ["RPUSH", "l", .. numbers.Select(number => $"{prefix} item {number}")])
                .ShouldStartWith(":");
    }
}
