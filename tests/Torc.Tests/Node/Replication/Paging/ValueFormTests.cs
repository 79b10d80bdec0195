using Torc.Base;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// A collection has to be paged when memory is short, however it came to be. Each of the collections here takes most of
/// the memory for large rows, but less than half of a record.
/// </summary>
public sealed class ValueFormTests
{
    private const int MemoryBytes = 1 << 20, Elements = 400;

    private static readonly string[] Keys = ["k0", "k1", "k2", "k3", "k4"];
    private static readonly string Padding = new('p', 1_000);

    [Theory]
    [InlineData(1, "HSET", "one command")]
    [InlineData(3, "ZADD", "one command")]
    [InlineData(1, "ZADD", "ZUNIONSTORE")]
    [InlineData(3, "HSET", "RENAME")]
    [InlineData(1, "ZADD", "COPY")]
    [InlineData(1, "HSET", "restart")]
    [InlineData(3, "HSET", "repair")]
    [InlineData(1, "HSET", "chunks")]
    [InlineData(3, "ZADD", "chunks")]
    public void A_collection_is_paged_however_it_came_to_be(int nodes, string write, string origin)
    {
        LoopCluster cluster = Open(nodes);
        bool isShortFromStart = origin is not ("restart" or "repair" or "chunks");
        if (isShortFromStart)
            Limit(cluster, nodes);
        foreach (string key in Keys)
            Create(cluster, key, write, origin);
        if (origin == "repair")
        {
            cluster.RestartEmpty(0, losesIdentity: false);
            cluster.Elapse(20_000);
        }
        for (int node = 0; node < nodes && (origin is "restart" or "chunks"); node++)
            cluster.Crash(node, new SeededRandom(1));
        Limit(cluster, nodes);

        ReadAll(cluster, write);

        Keys.Count(key => cluster.RowOf(0, key)?.IsPaged == true).ShouldBeGreaterThanOrEqualTo(Keys.Length - 1);
        cluster.StoreOf(0).LargeRows.Bytes.ShouldBeLessThanOrEqualTo(MemoryBytes / 2);
    }

    [Fact]
    public void A_record_that_is_too_long_for_a_large_row_is_paged_while_it_is_still_in_memory()
    {
        LoopCluster cluster = Open(1);
        Limit(cluster, 1);
        Create(cluster, "k", "HSET", "one command");

        cluster.Ask(0, "HLEN", "k").ShouldBe($":{Elements}");
        cluster.Elapse(2_000);

        cluster.RowOf(0, "k").ShouldNotBeNull();
    }

    private static LoopCluster Open(int nodes) => new(
        nodes, partitions: 1, shards: 1,
        options: new NodeOptions { ChunkedRowBytesMin = 128 << 10, ChunkBytes = 8 << 10, Paging = new PagingOptions() },
        storage: new StorageOptions { SegmentBytes = 2 << 20, LargeRows = new LargeCollections() });

    private static void Limit(LoopCluster cluster, int nodes)
    {
        for (int node = 0; node < nodes; node++)
            cluster.ShardOf(node).Eviction.BytesMax = MemoryBytes;
    }

    private static void Create(LoopCluster cluster, string key, string write, string origin)
    {
        bool isDerived = origin is "ZUNIONSTORE" or "RENAME" or "COPY";
        string first = isDerived ? "source" : key;
        foreach (int[] numbers in Enumerable.Range(0, Elements).Chunk(isDerived || origin == "chunks" ? 20 : Elements))
        {
            cluster.Ask(0, [write, first, .. numbers.SelectMany(static n => new[] { $"{n}", Padding + n })])
                .ShouldStartWith(":");
        }
        cluster.Elapse(1_000);
        if (isDerived)
        {
            cluster.Ask(0, origin == "ZUNIONSTORE" ? [origin, key, "1", first] : [origin, first, key])
                .ShouldNotStartWith("-");
        }
    }

    private static void ReadAll(LoopCluster cluster, string write)
    {
        for (int round = 0; round < 5; round++)
        {
            foreach (string key in Keys)
            {
                cluster.Ask(0, write == "HSET" ? "HLEN" : "ZCARD", key).ShouldBe($":{Elements}");
                cluster.Elapse(200);
            }
        }
    }
}
