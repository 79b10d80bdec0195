using Torc.Core.Rows.Chunks;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paging;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// A replica has lost a part of a large value that no command reads, while other replicas need the value to catch up.
/// </summary>
public sealed class UnnoticedLossTests
{
    private static readonly PagingOptions Paging = new() { UnpagedBytesMax = 128 << 10 };

    private static RecordKey Key => new(0, 0, "h"u8);

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [Trait("Category", "Long")]
    public void A_tree_node_that_no_replica_stores_does_not_keep_the_partition_unavailable(bool isLeaf, bool isCached)
    {
        LoopCluster cluster = ClusterWithPagedHash();
        cluster.Ask(0, "HKEYS", "h").ShouldStartWith("*10000 ");
        ChunkId lost = cluster.ListNodes(0, "h").Last(node => isLeaf ? node.Level == 0 : node.Level > 0).Id;
        Lose(cluster, 0, lost, isCached);

        WipeNodes1And2(cluster);

        cluster.Ask(1, "GET", "other").ShouldBe("$1 1");
        cluster.Ask(1, "HKEYS", "h").ShouldStartWith(isCached ? "*10000 " : "*0");
    }

    [Fact]
    public void A_damaged_row_is_repaired_although_it_has_been_unloaded()
    {
        LoopCluster cluster = ClusterWithPagedHash();
        cluster.Ask(0, "HLEN", "h").ShouldBe(":10000");
        ChunkId lost = cluster.ListNodes(0, "h").Last(static node => node.Level == 0).Id;
        Lose(cluster, 0, lost);
        cluster.ShardOf(0).Chunks.OwnerOf(Key).Trees.OnLost(lost, cluster.RowOf(0, "h")!);
        cluster.StoreOf(0).LargeRows.TryUnload(0).ShouldBeTrue();

        cluster.Elapse(10_000);

        cluster.ShardOf(0).Chunks.IsDamaged(Key).ShouldBeFalse();
        cluster.ListNodes(0, "h").ShouldContain(node => node.Id == lost);
    }

    [Fact]
    public void A_row_survives_the_loss_of_a_tree_node_that_an_edit_has_replaced()
    {
        LoopCluster cluster = ClusterWithPagedHash();
        cluster.Ask(0, "HSET", "h", "last", "1").ShouldBe(":1");
        Lose(cluster, 0, cluster.RowOf(0, "h")!.Manifest!.Trees!.Main.Node.Id);

        WipeNodes1And2(cluster);

        cluster.Ask(1, "HKEYS", "h").ShouldStartWith("*10001 ");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Long")]
    public void An_only_replica_keeps_the_rest_of_the_row_while_replicas_are_added(bool cancelsMove)
    {
        LoopCluster cluster = ClusterWithPagedHash();
        ChangeReplicas(cluster, 1);
        int only = cluster[0].Node.View.Map!.ReplicasOf(0).ToArray().ShouldHaveSingleItem();
        cluster.Elapse(150_000); // until the former replicas have deleted their tree nodes
        Lose(cluster, only, cluster.ListNodes(only, "h").Last(static node => node.Level == 0).Id);

        ChangeReplicas(cluster, 2);

        cluster.Ask(only, "GET", "other").ShouldBe("$1 1");
        cluster.Ask(only, "TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        cluster.Ask(only, "HKEYS", "h").ShouldStartWith("-DAMAGED");
        cluster.Ask(only, "HLEN", "h").ShouldBe(":10000");
        cluster[0].Node.View.Map!.IsMoving(0).ShouldBeTrue();
        if (cancelsMove)
            cluster.Submit(new OperatorRequest.Cancel(), elapseMs: 0);
        else
            cluster.Ask(only, "DEL", "h").ShouldBe(":1");
        cluster.Elapse(10_000);
        cluster[0].Node.View.Map!.IsMoving(0).ShouldBeFalse();
        cluster[0].Node.View.Map!.ReplicasOf(0).Length.ShouldBe(cancelsMove ? 1 : 2);
        cluster.Ask(only, "HLEN", "h").ShouldBe(cancelsMove ? ":10000" : ":0");
    }

    [Fact]
    public void A_lost_chunk_is_written_again_while_a_transaction_without_a_quorum_locks_the_key()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        cluster.FillHash("h", 10);
        cluster.Elapse(150_000);
        cluster.Ask(0, "MULTI");
        cluster.Ask(0, "HSET", "h", "last", "1");
        cluster.Ask(0, "SET", "other", "1");
        cluster[0].Send("EXEC");
        while (cluster.ShardOf(0).Locks.IsEmpty)
            cluster.RunOnce().ShouldBeTrue();
        cluster.Kill(1);
        cluster.Kill(2);
        ChunkId lost = cluster.RowOf(0, "h")!.Manifest!.Checkpoint[0];
        cluster.StoreOf(0).TryForgetWithoutBlocking(ChunkOwner.KeyOf(lost, Key), lost.Length).ShouldBeTrue();
        ChunkOwner owner = cluster.ShardOf(0).Chunks.OwnerOf(Key);
        owner.Chunks.Remove(lost).ShouldBeTrue();

        cluster.Elapse(90_000);

        cluster.ShardOf(0).Locks.IsEmpty.ShouldBeFalse();
        cluster.RowOf(0, "h")!.Manifest!.AllChunks.Except(owner.Chunks.Keys).ShouldBeEmpty();
    }

    private static LoopCluster ClusterWithPagedHash()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, paging: Paging);
        cluster.Ask(0, "SET", "other", "1").ShouldBe("+OK");
        cluster.FillHash("h", 10);
        cluster.Elapse(150_000);
        return cluster;
    }

    private static void Lose(LoopCluster cluster, int replica, ChunkId node, bool staysCached = false)
    {
        var source = new NodeSource(cluster.ShardOf(replica).For.Chunks, Key);
        cluster.StoreOf(replica).TryForgetWithoutBlocking(source.KeyOf(node), node.Length).ShouldBeTrue();
        if (!staysCached)
            cluster.ShardOf(replica).Paging.Cache.Remove(node);
    }

    private static void WipeNodes1And2(LoopCluster cluster)
    {
        cluster.Kill(1);
        cluster.Kill(2);
        cluster.RestartEmpty(1, losesIdentity: false, startCount: 2);
        cluster.RestartEmpty(2, losesIdentity: false, startCount: 2);
        cluster.Elapse(10_000);
        Enumerable.Range(0, 3).ShouldAllBe(node => cluster.ShardOf(node).IsInSync(0));
    }

    private static void ChangeReplicas(LoopCluster cluster, int replicas) =>
        cluster.Submit(new OperatorRequest.Change(new ChangeRequest.ReplicationFactor(replicas)), 6_000);
}
