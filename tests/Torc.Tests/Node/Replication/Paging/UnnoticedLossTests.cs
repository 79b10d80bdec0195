using Torc.Core.Rows.Chunks;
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
    [InlineData(true)]
    [InlineData(false)]
    public void A_tree_node_that_no_replica_has_does_not_keep_the_other_keys_unavailable(bool isLeaf)
    {
        LoopCluster cluster = ChunkedCluster.Of(3, paging: Paging);
        cluster.Ask(0, "SET", "other", "1").ShouldBe("+OK");
        cluster.FillHash("h", 10);
        cluster.Elapse(150_000);
        ChunkId lost = cluster.ListNodes(0, "h").Last(node => isLeaf ? node.Level == 0 : node.Level > 0).Id;
        var source = new NodeSource(cluster.ShardOf(0).For.Chunks, Key);
        cluster.StoreOf(0).TryForgetWithoutBlocking(source.KeyOf(lost), lost.Length).ShouldBeTrue();

        cluster.Kill(1);
        cluster.Kill(2);
        cluster.RestartEmpty(1, losesIdentity: false, startCount: 2);
        cluster.RestartEmpty(2, losesIdentity: false, startCount: 2);
        cluster.Elapse(30_000);

        Enumerable.Range(0, 3).ShouldAllBe(node => cluster.ShardOf(node).IsInSync(0));
        cluster.Ask(1, "GET", "other").ShouldBe("$1 1");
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
}
