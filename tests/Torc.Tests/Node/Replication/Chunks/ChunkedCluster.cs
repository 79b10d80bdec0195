using Torc.Base;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Chunks;

/// <summary>
/// Creates clusters with a small maximum record size, so that a value of a few hundred kilobytes is stored in chunks.
/// </summary>
internal static class ChunkedCluster
{
    public const int RecordBytes = 128 << 10;

    /// <summary>
    /// Creates a cluster. Large collections are stored as on-disk B+ trees (paged) only if the test passes paging
    /// options.
    /// </summary>
    public static LoopCluster Of(
        int nodes, StorageMode mode = StorageMode.Log, long residentBytes = 1 << 26, int dataCenters = 1,
        PagingOptions? paging = null, byte levelMax = ClusterLevel.Newest, int partitions = 1) => new(
        nodes, partitions, shards: 1, dataCenters: dataCenters, levelMax: levelMax,
        options: new NodeOptions { ChunkBytes = 4 << 10, Paging = paging ?? new() { RowBytesMin = int.MaxValue } },
        storage: new StorageOptions
        {
            SegmentBytes = 2 * RecordBytes,
            Mode = mode,
            ResidentBytesMax = residentBytes,
            LargeRows = new LargeCollections()
        });

    public static ShardStore StoreOf(this LoopCluster cluster, int node) => cluster[node].Node.Shards[0].Store;

    public static long ChunksOf(this LoopCluster cluster, int node) => Enumerable.Range(0, cluster.Partitions)
        .Sum(partition => cluster.StoreOf(node).Counts(KeyspaceSettings.ChunksId, (ushort)partition).Records);

    /// <summary>Sends a command, and lets time pass until it is answered.</summary>
    public static string Ask(this LoopCluster cluster, int node, params string[] command)
    {
        string reply = cluster[node].Call(command);
        for (int waited = 0; !cluster[node].IsIdle && waited < 20_000; waited += 20)
            cluster.Elapse(20);
        return reply + cluster[node].TakeOutput();
    }

    /// <summary>Adds <paramref name="thousands"/> times 1,000 fields to a hash.</summary>
    public static void FillHash(this LoopCluster cluster, string key, int thousands, string prefix = "value")
    {
        foreach (int[] fields in Enumerable.Range(0, thousands * 1_000).Chunk(500))
            cluster.Ask(0, ["HSET", key,
                .. fields.SelectMany(field => (string[])[$"field{field}", $"{prefix}{field}"])])
                .ShouldBe(":500");
    }

    /// <summary>Simulates a power loss of the only node, and restarts it.</summary>
    public static void Restart(this LoopCluster cluster)
    {
        cluster.Elapse(40);
        cluster.StartOn(0, cluster[0].Disks[0].CrashClone(new SeededRandom(1), new CrashOptions()));
        cluster.Elapse(500);
    }

    public static string Text(int length, ulong seed = 1)
    {
        var random = new SeededRandom(seed);
        return string.Concat(Enumerable.Range(0, length).Select(_ => (char)('a' + random.Below(26))));
    }
}
