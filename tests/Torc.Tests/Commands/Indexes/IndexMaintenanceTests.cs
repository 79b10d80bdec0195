using Torc.Base;
using Torc.Commands;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Commands.Indexes;

/// <summary>Tests that search indexes stay in step with their keys, however the keys are modified or removed.</summary>
public sealed class IndexMaintenanceTests
{
    private static StorageOptions OnDisk(long residentBytes = 1 << 26) => new()
    {
        SegmentBytes = 256 << 10,
        Mode = StorageMode.Log,
        ResidentBytesMax = residentBytes,
        LargeRows = new LargeCollections(2_000)
    };

    [Theory]
    [InlineData("HSET d:1 t even", "d:3")]
    [InlineData("HDEL d:1 t", "d:3")]
    [InlineData("DEL d:1", "d:3")]
    [InlineData("SET d:1 text", "d:3")]
    [InlineData("RENAME d:1 other", "d:3")]
    [InlineData("RENAME d:1 d:9", "d:9 d:3")]
    [InlineData("MOVE d:1 1", "d:3")]
    [InlineData("HINCRBY d:1 n 10", "d:3 d:1")]
    [InlineData("MULTI|HSET d:0 t odd|DEL d:3|EXEC", "d:0 d:1")]
    [InlineData("PEXPIRE d:1 100", "d:3")]
    [InlineData("PEXPIRE d:1 100|PERSIST d:1", "d:1 d:3")]
    [InlineData("HPEXPIRE d:1 100 FIELDS 1 t", "d:3")]
    [InlineData("HPEXPIRE d:1 100 FIELDS 1 t|HPERSIST d:1 FIELDS 1 t", "d:1 d:3")]
    [InlineData("FLUSHDB|HSET d:7 t odd", "d:7")]
    public void The_index_on_every_replica_reflects_a_write(string commands, string expectedKeys)
    {
        var cluster = new IndexedCluster(3);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Fill(4);
        for (int node = 0; node < 3; node++)
            cluster[node].Node.DeletesExpired = false;
        cluster.Await(0, cluster[0].CallPipelined(commands.Split('|'))).ShouldNotContain("-");
        cluster.Loop.WallMs += 200;
        for (int node = 0; node < 3; node++)
        {
            cluster.Ask(node, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
            cluster.Keys(node, "@t:{odd}").ShouldBe(expectedKeys);
        }
    }

    [Fact]
    public void The_index_applies_a_write_that_changes_only_the_expiry_time()
    {
        var cluster = new IndexedCluster(1);
        cluster[0].Node.DeletesExpired = false;
        cluster.Ask(0, "FT.CREATE i ON STRING SCHEMA $.t AS t TAG").ShouldBe("+OK");
        cluster.Ask(0, """SET d:1 {"t":"odd"}""").ShouldBe("+OK");
        cluster.Ask(0, "PEXPIRE d:1 100").ShouldBe(":1");
        cluster.Count(0).ShouldBe("1");
        cluster.Loop.WallMs += 200;
        cluster.Count(0).ShouldBe("0");
    }

    [Fact]
    public void Expired_and_flushed_documents_are_removed_from_the_index()
    {
        var cluster = new IndexedCluster(3);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Fill(20);
        cluster[0].CallPipelined("PEXPIRE d:1 50", "HPEXPIRE d:2 50 FIELDS 2 n t");
        cluster.Loop.Elapse(500);
        cluster[2].Node.Indexes.Stats.Documents.ShouldBe(18);
        cluster.Ask(0, "FLUSHALL").ShouldBe("+OK");
        cluster.Loop.Elapse(20);
        cluster[2].Node.Indexes.Stats.Documents.ShouldBe(0);
    }

    [Fact]
    public void A_delayed_flush_keeps_newer_documents()
    {
        var cluster = new IndexedCluster(3, partitions: 1, shards: 1);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Fill(4);
        cluster.Loop.Cut(0, 2);
        cluster.Ask(0, "FLUSHDB").ShouldBe("+OK");
        cluster.Ask(1, "SET newer 1").ShouldBe("+OK");
        cluster.Ask(0, "HSET d:9 t odd").ShouldBe(":1");
        cluster.Loop.Heal(0, 2);
        cluster.Ask(2, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
        cluster.Loop.Elapse(100);
        cluster.Keys(2).ShouldBe("d:9");
        cluster[2].Node.Indexes.Stats.Documents.ShouldBe(1);
    }

    [Fact]
    public void JSON_is_indexed_in_both_JSON_keys_and_string_keys()
    {
        var cluster = new IndexedCluster(3, storage: OnDisk());
        cluster.Ask(0, """SET s:1 {"user":"ada"} EX 100""").ShouldBe("+OK");
        cluster.Ask(0, "SET s:2 no-json").ShouldBe("+OK");
        cluster.Ask(0, $$"""SET s:3 {"user":"bob","more":"{{new string('.', 20_000)}}"}""").ShouldBe("+OK");
        cluster.Ask(0, "FT.CREATE s ON STRING PREFIX 1 s: SCHEMA $.user AS user TAG").ShouldBe("+OK");
        cluster.Ask(1, "FT.SEARCH s @user:{ada}").ShouldBe("""*3 :1 $3 s:1 *2 $1 $ $14 {"user":"ada"}""");
        cluster.Count(1, "@user:{bob}", "s").ShouldBe("1");
        cluster.Ask(0, "SETRANGE s:3 9 ada").ShouldStartWith(":");
        cluster.Count(2, "@user:{ada}", "s").ShouldBe("2");
        cluster.Ask(0, "FT.CREATE j ON JSON PREFIX 1 s: SCHEMA $.user AS user TAG").ShouldBe("+OK");
        cluster.Ask(0, """JSON.SET s:4 $ {"user":"bob"}""").ShouldBe("+OK");
        cluster.Call(1, "JSON.SET", "s:4", "$.user", "\"ada\"").ShouldBe("+OK");
        (cluster.Count(2, "@user:{ada}", "j"), cluster.Count(2, "@user:{bob}", "j"), cluster.Count(2, "@user:{ada}", "s")).ShouldBe(("1", "0", "2"));
    }

    [Fact]
    public void A_chunked_hash_is_indexed_on_update_and_after_a_restart()
    {
        var cluster = new IndexedCluster(1, partitions: 1, shards: 1, OnDisk(), new NodeOptions { ChunkBytes = 4 << 10 });
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        foreach (int[] fields in Enumerable.Range(0, 10_000).Chunk(500))
            cluster.Call(0, ["HSET", "d:1", .. fields.SelectMany(static field => (string[])[$"field{field}", $"value{field}"])]).ShouldBe(":500");
        cluster.Ask(0, "HSET d:1 t odd").ShouldBe(":1");
        cluster[0].Call("FT.SEARCH", "i", "@t:{odd}", "NOCONTENT").ShouldBe("*2 :1 $3 d:1");
        Restart(cluster);
        cluster.Ask(0, "FT.SEARCH i @t:{odd} RETURN 1 field77").ShouldBe("*3 :1 $3 d:1 *2 $7 field77 $7 value77");
    }

    [Fact]
    public void Rows_on_disk_are_indexed_at_a_bounded_rate_and_returned()
    {
        var cluster = new IndexedCluster(1, shards: 1, storage: OnDisk(residentBytes: 1 << 19),
            options: new() { Families = new CommandOptions { Search = new() { BuildRowsPerSecondMax = 500 } } });
        for (int n = 0; n < 1_000; n++)
            cluster.Ask(0, $"HSET d:{n} n {n} more {new string('.', 1_500)}").ShouldBe(":2");
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        Restart(cluster);
        string info = cluster.Ask(0, "FT.INFO i");
        IndexedCluster.Field(info, "indexing").ShouldBe("1");
        double.Parse(IndexedCluster.Field(info, "percent_indexed"), System.Globalization.CultureInfo.InvariantCulture).ShouldBeInRange(0.01, 0.9);
        cluster.Ask(0, "FT.SEARCH i * TIMEOUT 40").ShouldBe(
            "-TIMEOUT the query did not finish within 40 ms (TIMEOUT, or the setting search-timeout): "
            + "the index is being built; check its progress with FT.INFO");
        cluster[0].CallPipelined("DEL d:0 d:1 d:2 d:3", "HSET d:1000 n 1000");
        cluster.Await(0);
        cluster.Count(0).ShouldBe("997");
        long coldReads = cluster[0].Node.Shards[0].Store.Statistics.ColdReadsTotal;
        cluster.Ask(0, "FT.SEARCH i * SORTBY n LIMIT 0 50").Split(new string('.', 1_500)).Length.ShouldBe(51);
        cluster[0].Node.Shards[0].Store.Statistics.ColdReadsTotal.ShouldBeGreaterThan(coldReads);
    }

    [Fact]
    public void Evicted_documents_are_not_found()
    {
        var cluster = new IndexedCluster(
            1, shards: 1, storage: new StorageOptions { SegmentBytes = 64 << 10, Mode = StorageMode.Memory },
            options: new NodeOptions { Eviction = Caches.Policy("allkeys-lru") });
        cluster[0].SetMemoryLimit(Caches.MemoryBytes);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        for (int n = 0; n < 2 * Caches.KeyCapacity; n++)
        {
            cluster.Ask(0, $"HSET d:{n} n {n} more {Caches.Value}").ShouldBe(":2");
            cluster.Loop.Elapse(n % Caches.WritesPerTick == 0 ? 20 : 0);
        }
        cluster[0].LiveRecords().ShouldBeLessThan(2 * Caches.KeyCapacity);
        cluster.Count(0).ShouldBe($"{cluster[0].LiveRecords()}");
    }

    [Fact]
    public void An_index_over_the_memory_limit_is_unloaded_until_there_is_room()
    {
        var cluster = new IndexedCluster(3);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Fill(500);
        cluster.Loop.Elapse(20);
        long bytes = cluster[0].Node.Indexes.Stats.Bytes;
        for (int node = 0; node < 3; node++)
        {
            cluster.Count(0).ShouldBe("500", "another replica answers");
            cluster.Configure(node, options => options with { IndexBytesMax = bytes / 2 });
            cluster.Loop.Elapse(20);
            cluster[node].Node.Indexes.Stats.Unloaded.ShouldBe(2);
        }
        cluster.Count(0).ShouldMatch("^-OOM .*index-memory-max");
        cluster.Ask(0, "HSET d:500 n 500").ShouldBe(":1");
        cluster.Configure(1, options => options with { IndexBytesMax = bytes * 4 });
        cluster.Loop.Elapse(20);
        cluster.Count(0).ShouldBe("501");
    }

    [Fact]
    public void An_index_that_outgrew_the_heap_is_built_again_only_when_there_is_clearly_more_room()
    {
        var cluster = new IndexedCluster(3);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Fill(500);
        cluster.Loop.Elapse(20);
        long bytes = cluster[0].Node.Indexes.Stats.Bytes / cluster[0].Node.Shards.Count;

        SetSpareHeap(bytes / 2);
        long[] needed = [.. NeededBytes()];
        SetSpareHeap((bytes / 2) + 100);

        NeededBytes().ShouldBe(needed);
        SetSpareHeap(bytes * 4);
        cluster[0].Node.Indexes.Stats.Unloaded.ShouldBe(0);

        IEnumerable<long> NeededBytes() => cluster[0].Node.Shards.SelectMany(static shard => shard.Indexes.All)
            .Select(static index => index.Unloaded.ShouldNotBeNull().RoomBytes);

        void SetSpareHeap(long spareBytes)
        {
            foreach (Shard shard in cluster[0].Node.Shards)
                shard.Eviction.SpareHeapBytes = spareBytes;
            cluster.Loop.Elapse(200);
        }
    }

    private static void Restart(IndexedCluster cluster)
    {
        cluster.Loop.Elapse(200);
        cluster.Loop.StartOn(0, cluster[0].Disks[0].CrashClone(new SeededRandom(1), new CrashOptions()));
        cluster.Loop.Elapse(500);
    }
}
