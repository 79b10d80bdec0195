using System.Text;
using Torc.Node.Replication.Paging;
using Torc.Storage;
using Torc.Storage.Large;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests when a collection that is stored as a single log record gets paged, that is, converted to an on-disk B+ tree.
/// Most collections here have about 75 KB, and are written by one command.
/// </summary>
public sealed class ColdRecordTests
{
    private const int MemoryBytes = 2 << 20;

    private static readonly string[] Keys = [.. Enumerable.Range(0, 60).Select(key => $"k{key}")];

    [Theory]
    [InlineData(1, "RPUSH", "LINDEX")]
    [InlineData(1, "HSET", "HGET")]
    [InlineData(3, "HSET", "HGET")]
    public void A_record_is_paged_when_it_leaves_memory(int nodes, string write, string read)
    {
        LoopCluster cluster = ChunkedCluster.Of(nodes, paging: new PagingOptions());
        for (int node = 0; node < nodes; node++)
            cluster.ShardOf(node).Eviction.BytesMax = MemoryBytes;
        Fill(cluster, write);
        cluster.Elapse(10_000);

        for (int node = 0; node < nodes; node++)
        {
            // Paging a hash first requires a replicated write that sorts its fields. If two replicas race to sort it,
            // the hash may stay unpaged until a command next loads it, so allow a few such keys.
            UnpagedKeysOnDisk(cluster, node).Length.ShouldBeLessThan(nodes);
            cluster.ShardOf(node).Paging.Conversions.ShouldBeGreaterThan(Keys.Length / 3);
        }
        ReadAll(cluster, read);
    }

    [Fact]
    public void A_collection_that_has_grown_in_memory_is_paged_instead_of_being_unloaded_whole()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, paging: new PagingOptions());
        for (int push = 0; push < 100; push++)
            cluster.Ask(0, "RPUSH", Keys[push % 5], new string('v', 10_000)).ShouldStartWith(":");
        cluster.Elapse(6_000);
        LargeRowMemory rows = cluster.StoreOf(0).LargeRows;
        Queue<(int Shard, ColdRead Read)> held = cluster[0].HeldReads = new();

        // collections get half of this, so they no longer fit
        cluster.ShardOf(0).Eviction.BytesMax = rows.Bytes * 7 / 4;
        cluster.Elapse(6_000);
        rows.Bytes.ShouldBeGreaterThan(rows.BytesMax);
        rows.Count.ShouldBe(5);

        cluster[0].HeldReads = null;
        while (held.TryDequeue(out (int Shard, ColdRead Read) next))
            cluster[0].Read(next.Shard, next.Read);
        cluster.Elapse(10_000);

        UnpagedKeysOnDisk(cluster, 0).ShouldBeEmpty();
        cluster.StoredNodes(0).ShouldBePositive();
    }

    [Fact]
    public void A_record_that_stays_in_memory_is_not_converted()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, paging: new PagingOptions());
        Fill(cluster, "HSET");
        cluster.Elapse(10_000);

        cluster.StoredNodes(0).ShouldBe(0);
        cluster.StoreOf(0).LargeRows.Count.ShouldBe(0);
    }

    [Theory]
    [InlineData("RPUSH", "LINDEX")]
    [InlineData("HSET", "HGET")]
    public void After_a_restart_a_record_is_paged_at_its_second_read_from_disk(string write, string read)
    {
        LoopCluster cluster = ChunkedCluster.Of(1, paging: new PagingOptions { MemoryBytesMax = 256 << 10 });
        Fill(cluster, write);
        cluster.Restart();
        cluster.ShardOf(0).Eviction.BytesMax = MemoryBytes;
        cluster.Elapse(1_000);

        ReadAll(cluster, read);
        Keys[..20].Except(UnpagedKeysOnDisk(cluster, 0)).ShouldBeEmpty();
        ReadAll(cluster, read);
        ReadAll(cluster, read);
        cluster.Elapse(10_000);

        UnpagedKeysOnDisk(cluster, 0).ShouldBeEmpty();
    }

    private static string[] UnpagedKeysOnDisk(LoopCluster cluster, int node) => [.. Keys.Where(key =>
        cluster.StoreOf(node).Find(new RecordKey(0, 0, Encoding.UTF8.GetBytes(key)), null, out _, out _)
            == FindOutcome.Cold && cluster.RowOf(node, key)?.IsPaged != true)];

    private static void Fill(LoopCluster cluster, string write)
    {
        string[] elements = [.. Enumerable.Range(0, 400).SelectMany(each => new[] { $"{each}", new string('v', 180) })];
        foreach (string key in Keys)
            cluster.Ask(0, [write, key, .. elements]).ShouldStartWith(":");
    }

    private static void ReadAll(LoopCluster cluster, string read)
    {
        foreach (string key in Keys)
        {
            cluster.Ask(0, read, key, "7").ShouldStartWith("$180 v");
            cluster.Elapse(20);
        }
    }
}
