using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests which replicas <see cref="NameOrderCommand"/> must reach. This internal write sorts (orders) a hash's fields so
/// that the hash can be paged to disk, and must not overwrite a concurrent write that it has not read.
/// </summary>
public sealed class OrderLevelTests
{
    [Theory]
    [InlineData(1, ConsistencyLevel.Quorum, true)]
    [InlineData(1, ConsistencyLevel.All, true)]
    [InlineData(1, ConsistencyLevel.One, false)]
    [InlineData(1, ConsistencyLevel.LocalOne, false)]
    [InlineData(1, ConsistencyLevel.Two, false)]
    [InlineData(3, ConsistencyLevel.Quorum, false)]
    public void Without_one_replica_a_hash_is_ordered_only_if_a_quorum_sees_every_write(
        int dataCenters, ConsistencyLevel writes, bool isOrdered)
    {
        LoopCluster cluster = WithHash(dataCenters);
        var change = new ChangeRequest.Keyspaces([cluster[0].Node.View.Map!.KeyspaceOf(0)! with { Write = writes }]);
        cluster[0].ControlTurn((control, outbox) =>
            control.Submit(new ClusterRequest(1, new OperatorRequest.Change(change)), cluster.Now, outbox));
        cluster.Elapse(2_000);
        cluster[0].Node.View.Map!.KeyspaceOf(0)!.Write.ShouldBe(writes);
        cluster.Kill(cluster[0].ReplicasOf("h")[2]);

        IsOrderedWhenMemoryIsShort(cluster).ShouldBe(isOrdered);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void While_all_replicas_are_up_each_has_to_answer(bool isOneSilent)
    {
        LoopCluster cluster = WithHash(dataCenters: 1);
        // A node that wrote a key recently may update it without reading the other replicas. Wait until that shortcut
        // has expired, so that the sort has to read them.
        cluster.Elapse(610_000);
        cluster.Paused = isOneSilent ? cluster[0].ReplicasOf("h")[2] : -1;

        IsOrderedWhenMemoryIsShort(cluster).ShouldBe(!isOneSilent);
    }

    [Fact]
    public void Only_a_few_hashes_are_ordered_at_once()
    {
        var cluster = new LoopCluster(
            nodes: 3, partitions: 1, shards: 1,
            storage: new StorageOptions { SegmentBytes = 1 << 22, LargeRows = new LargeCollections() });
        // Replicas stagger their sorts, and the last waits longest, so its sorts are still pending when counted.
        Shard shard = cluster.ShardOf(cluster[0].ReplicasOf("h")[2]);
        for (int key = 0; key < 8; key++)
            cluster.FillHash($"h{key}", 4);

        shard.Eviction.BytesMax = 1 << 20;
        cluster.Elapse(100);

        shard.Chunks.Owners.Count(static owner => owner.IsRunning<NameOrderCommand>()).ShouldBe(1);
    }

    private static LoopCluster WithHash(int dataCenters)
    {
        var cluster = new LoopCluster(
            nodes: 3, partitions: 1, shards: 1, dataCenters: dataCenters, replicas: 3 / dataCenters,
            storage: new StorageOptions { SegmentBytes = 1 << 18, LargeRows = new LargeCollections() });
        cluster.FillHash("h", 20);
        cluster.Elapse(1_000);
        return cluster;
    }

    private static bool IsOrderedWhenMemoryIsShort(LoopCluster cluster)
    {
        int first = cluster[0].ReplicasOf("h")[0];
        cluster.Ask(first, "HGET", "h", "field7").ShouldBe("$6 value7");
        cluster.ShardOf(first).Eviction.BytesMax = 512 << 10;
        cluster.Elapse(1_500); // a silent replica still counts as up
        return !cluster.RowOf(first, "h")!.NeedsNameOrder;
    }
}
