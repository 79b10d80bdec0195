using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Creates clusters that page every collection of a few hundred bytes, that is, store it as an on-disk B+ tree. The
/// tree nodes are tiny, and there is almost no memory to cache them.
/// </summary>
internal static class PagedCluster
{
    public static PagingOptions Tiny { get; } = new()
    {
        RowBytesMin = 600,
        UnpagedBytesMax = 1_500,
        Shape = new TreeShape(LeafBytesMax: 96, ChildrenMax: 4),
        MemoryBytesMax = 96 << 10,
    };

    public static LoopCluster Of(int nodes, PagingOptions? paging = null, byte levelMax = ClusterLevel.Newest) => new(
        nodes, partitions: 2, shards: 1, levelMax: levelMax,
        options: new NodeOptions { ChunkedRowBytesMin = 1_200, ChunkBytes = 512, Paging = paging ?? Tiny },
        storage: new StorageOptions { SegmentBytes = 1 << 18, LargeRows = new LargeCollections(rowBytesMin: 300) });

    public static Shard ShardOf(this LoopCluster cluster, int node) => cluster[node].Node.Shards[0];

    /// <summary>
    /// Forces records out of memory, and makes the given fraction of reads miss the operating system's page cache.
    /// </summary>
    public static void MakeCold(this LoopCluster cluster, int node, SeededRandom random, double missChance)
    {
        cluster.ShardOf(node).Eviction.BytesMax = 256 << 10;
        cluster[node].Disks[0].IsCached = () => !random.Chance(missChance);
    }

    public static void Crash(this LoopCluster cluster, int node, SeededRandom random)
    {
        cluster.Elapse(40); // lets the log reach the disk
        cluster.Kill(node);
        cluster.StartOn(node, cluster[node].Disks[0].CrashClone(random, CrashOptions.Draw(random)));
        cluster.RestartLinks(node);
        cluster.Elapse(15_000);
    }

    /// <summary>
    /// Returns the object that a node keeps for a large collection in database 0, or null if the key is missing or is
    /// stored as plain bytes.
    /// </summary>
    public static LargeRow? RowOf(this LoopCluster cluster, int node, string key)
    {
        Shard shard = cluster.ShardOf(node);
        var name = new RecordKey(0, (ushort)cluster[node].PartitionOf(key), System.Text.Encoding.UTF8.GetBytes(key));
        ShardRecovery.Find(shard.Store, cluster[node].Disks[0], name, out RecordView record, out _);
        return LocalRows.TryDecode(record, out Torc.Core.Rows.RowView row) ? row.Large as LargeRow : null;
    }

    public static long StoredNodes(this LoopCluster cluster, int node) => Enumerable.Range(0, cluster.Partitions)
        .Sum(partition => cluster.ShardOf(node).Store.Counts(KeyspaceSettings.TreeNodesId, (ushort)partition).Records);

    /// <summary>Counts the tree nodes of the given keys, and fails if one is missing.</summary>
    public static int ReachableNodes(this LoopCluster cluster, int node, params string[] keys) =>
        keys.Sum(key => cluster.ListNodes(node, key).Count);

    public static HashSet<NodeAddress> ListNodes(this LoopCluster cluster, int node, string key)
    {
        var name = new RecordKey(0, (ushort)cluster[node].PartitionOf(key), System.Text.Encoding.UTF8.GetBytes(key));
        Shard shard = cluster.ShardOf(node);
        var source = new NodeSource(shard.For.Chunks, shard.Chunks.Table.StorageNameOf(name));
        var unvisited = new Stack<NodeAddress>(cluster.RowOf(node, key)?.Manifest?.Trees?.Nodes ?? []);
        HashSet<NodeAddress> reached = [];
        while (unvisited.TryPop(out NodeAddress next))
        {
            source.Read(next.Id, mayBlock: true, out ReadOnlySpan<byte> bytes).ShouldBe(PageFault.None, key);
            if (reached.Add(next))
                Array.ForEach(NodeCodec.ChildrenOf(bytes), unvisited.Push);
        }
        return reached;
    }
}
