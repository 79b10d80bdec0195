using Torc.Storage;
using static Torc.Tests.Node.Replication.Eviction.Caches;

namespace Torc.Tests.Node.Replication.Eviction;

/// <summary>
/// Large collections (large rows) live on the managed heap, which has its own limit. Tests a shard that reaches this
/// limit while it has plenty of memory for other keys.
/// </summary>
public sealed class HeapShareTests
{
    private const int HeapBytes = 100 << 10;

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void Large_rows_stop_growing_and_other_commands_still_work(int nodes, bool inScript)
    {
        LoopCluster cluster = Start("noeviction", nodes);
        string reply = ":1";
        for (int field = 0; reply == ":1"; field++)
        {
            field.ShouldBeLessThan(2 * HeapBytes / Value.Length);
            string key = $"hash{field % 10}";
            reply = inScript
                ? cluster[0].CallAndWait(
                    "EVAL", "redis.call('SET', KEYS[2], 1) return redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])", "2",
                    key, "other", $"f{field}", Value)
                : cluster[0].CallAndWait("HSET", key, $"f{field}", Value);
        }

        reply.ShouldStartWith("-OOM");
        cluster[0].CallAndWait("SET", "string", Value).ShouldBe("+OK");
        cluster[0].CallAndWait("HDEL", "hash0", "f0").ShouldBe(":1");
        cluster[0].CallAndWait("DEL", "hash1").ShouldBe(":1");
        cluster[0].CallAndWait("HSET", "hash0", "new", Value).ShouldBe(":1");
    }

    [Fact]
    public void A_cache_evicts_large_rows_and_keeps_other_keys()
    {
        LoopCluster cluster = Start("allkeys-lru", nodes: 1);
        cluster.Write("string", 50);

        for (int field = 0; field < 1_000; field++)
        {
            cluster[0].CallAndWait("HSET", $"hash{field / 20}", $"f{field}", Value).ShouldBe(":1");
            cluster[0].FirstShard().Eviction.LargeBytes.ShouldBeLessThan(HeapBytes);
            cluster.Elapse(20);
        }

        cluster[0].Count("hash", 50).ShouldBeInRange(5, 20);
        cluster[0].Count("string", 50).ShouldBe(50);
    }

    [Theory]
    [InlineData(StorageMode.Memory)]
    [InlineData(StorageMode.Log)]
    public void Collections_that_do_not_fit_stay_off_the_heap(StorageMode mode)
    {
        LoopCluster cluster = Start("noeviction", nodes: 1, mode);

        for (int key = 0; key < 100; key++)
        {
            cluster[0].CallAndWait("HSET", $"hash{key}", "a", new string('v', 4_000), "b", "1").ShouldBe(":2");
            cluster[0].CallAndWait("HINCRBY", $"hash{key}", "b", "1").ShouldBe(":2");
        }

        cluster[0].FirstShard().Eviction.LargeBytes.ShouldBeInRange(HeapBytes / 2, HeapBytes);
        cluster[0].Count("hash", 100).ShouldBe(100);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_write_waits_while_rows_can_move_to_disk(int nodes, bool inScript)
    {
        LoopCluster cluster = Start("noeviction", nodes, StorageMode.Log);
        for (int field = 0; field < 50; field++)
            cluster[0].CallAndWait("HSET", $"hash{field / 10}", $"f{field}", Value).ShouldBe(":1");
        cluster[0].FirstShard().Store.LargeRows.Count.ShouldBe(5);

        long lowerLimit = cluster[0].FirstShard().Store.LargeRows.Bytes / 2;
        for (int node = 0; node < nodes; node++)
        {
            cluster[node].FirstShard().Eviction.LargeBytesMax = lowerLimit;
            cluster[node].FirstShard().Store.Cache.LimitHeap(lowerLimit); // at once, before any row can be unloaded
        }
        const string Script = "redis.call('SET', KEYS[2], 1) return redis.call('HSET', KEYS[1], 'new', ARGV[1])";
        string[] command = inScript ? ["EVAL", Script, "2", "hash4", "other", Value] : ["HSET", "hash4", "new", Value];

        cluster[0].CallAndWait(command).ShouldBe(":1");
        cluster[0].CallAndWait("HLEN", "hash4").ShouldBe(":11");
        cluster[0].FirstShard().Store.LargeRows.Bytes.ShouldBeLessThan(lowerLimit);
    }

    private static LoopCluster Start(string policy, int nodes, StorageMode mode = StorageMode.Memory)
    {
        LoopCluster cluster = Open(policy, nodes, mode);
        for (int node = 0; node < nodes; node++)
        {
            cluster[node].SetMemoryLimit(16 << 20);
            cluster[node].FirstShard().Eviction.LargeBytesMax = HeapBytes;
        }
        cluster.Elapse(20);
        return cluster;
    }
}
