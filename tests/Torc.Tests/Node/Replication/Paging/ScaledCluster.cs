using Torc.Core.Rows.Trees;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>Clusters with a segment of 1/256 of the usual size, in which collections are chunked or paged.</summary>
internal static class ScaledCluster
{
    public const int SegmentBytes = 256 << 10;

    public static LoopCluster Of(int nodes, bool isPaged, long repairBytesPerSecond = 64 << 20) => new(
        nodes, partitions: 2, shards: 1,
        options: new NodeOptions
        {
            ChunkedRowBytesMin = 16 << 10,
            ChunkBytes = 4 << 10,
            RepairBytesPerSecondMax = repairBytesPerSecond,
            Paging = new PagingOptions
            {
                RowBytesMin = isPaged ? 16 << 10 : int.MaxValue,
                UnpagedBytesMax = isPaged ? 32 << 10 : int.MaxValue,
                Shape = new TreeShape(LeafBytesMax: 2 << 10, ChildrenMax: 16),
                MemoryBytesMax = isPaged ? 512 << 10 : long.MaxValue,
            },
        },
        storage: new StorageOptions
        {
            SegmentBytes = SegmentBytes,
            CompactionBacklogBytesMax = 6 * SegmentBytes,
            ThrottledBytesPerSecondMin = 1 << 10,
            LargeRows = new LargeCollections(rowBytesMin: 2_000),
        });

    public static long DiskBytes(this LoopNode node) => node.Disks[0].List().Sum(static file => file.Length);

    /// <summary>Pipelines commands to node 0, and lets time pass until they are answered.</summary>
    public static string Await(this LoopCluster cluster, params string[] commands)
    {
        string reply = cluster[0].CallPipelined(commands);
        for (int waited = 0; !cluster[0].IsIdle; waited += 20)
        {
            waited.ShouldBeLessThan(60_000, commands[0]);
            cluster.Elapse(20);
        }
        return $"{reply} {cluster[0].TakeOutput()}".Trim();
    }
}
