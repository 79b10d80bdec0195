using Torc.Base;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Paging;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests the speed of the sweep that deletes a paged collection's obsolete B+ tree nodes. Each checkpoint replaces the
/// tree with one that shares most of its leaves.
/// </summary>
[Trait("Category", "Nightly")]
[Trait("Nightly", "slow")]
public sealed class SweepPaceTests
{
    [Fact]
    public void Leaves_shared_by_obsolete_trees_do_not_slow_the_sweep()
    {
        const int fields = 5_000;
        LoopCluster cluster =
            PagedCluster.Of(1, PagedCluster.Tiny with { Shape = new TreeShape(96, 64), MemoryBytesMax = 8 << 20 });
        cluster.FillHash("h", fields / 1_000);
        cluster.Elapse(70_000); // the garbage from filling is swept
        var random = new SeededRandom(1);
        PagedRows rows = cluster.ShardOf(0).Paging;
        for (long end = rows.Checkpoints + 300; rows.Checkpoints < end;)
            cluster.Ask(0, "HSET", "h", $"field{random.Below(fields)}", ChunkedCluster.Text(5_000, random.Next()));
        cluster.Ask(0, "DEL", "h").ShouldBe(":1");
        long nodes = cluster.StoredNodes(0);
        var held = new Queue<(int Shard, ColdRead Read)>();
        cluster[0].HeldReads = held;
        int sweepSteps = 0;

        for (int tick = 0; tick < 4_000 && cluster.StoredNodes(0) > 0; tick++)
        {
            cluster.Elapse(20);
            while (held.TryDequeue(out (int Shard, ColdRead Read) next))
            {
                long before = cluster.StoredNodes(0);
                cluster[0].Read(next.Shard, next.Read);
                sweepSteps += cluster.StoredNodes(0) < before ? 1 : 0;
            }
        }

        cluster.StoredNodes(0).ShouldBe(0);
        sweepSteps.ShouldBeLessThan((int)nodes / 80, $"there were {nodes} nodes");
    }
}
