using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Paging;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests paged collections, which are stored as on-disk B+ trees whose nodes are loaded on demand. Before a hash is
/// paged, an internal write sorts (orders) its fields.
/// </summary>
public sealed class PagedRowTests
{
    private static readonly PagingOptions Paging = new() { UnpagedBytesMax = 128 << 10 };

    [Fact]
    public void Collections_are_paged_only_when_they_do_not_fit_in_memory()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, paging: new PagingOptions { MemoryBytesMax = 2 << 20 });
        cluster.FillHash("h0", 10, "value0.");
        cluster.Elapse(1_000);
        cluster.RowOf(0, "h0")!.IsPaged.ShouldBeFalse();

        long peak = 0;
        for (int key = 1; key < 30; key++)
        {
            cluster.FillHash($"h{key}", 10, $"value{key}.");
            peak = Math.Max(peak, cluster.StoreOf(0).Cache.LargeBytes);
        }
        for (int read = 0; read < 3_000; read++)
        {
            int field = read * 7 % 10_000;
            cluster.Ask(0, "HGET", $"h{read % 30}", $"field{field}").ShouldEndWith($" value{read % 30}.{field}");
            peak = Math.Max(peak, cluster.StoreOf(0).Cache.LargeBytes);
        }

        peak.ShouldBeLessThan(3 << 20, "the hashes have 6 MB, and twice as much in memory");
        cluster.ShardOf(0).Paging.Cache.Misses.ShouldBeGreaterThan(1_000);
    }

    [Fact]
    public void A_score_is_read_from_one_leaf()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, paging: Paging);
        for (int first = 0; first < 20_000; first += 100)
        {
            string[] members = [.. Enumerable.Range(first, 100).SelectMany(n => new[] { $"{n}", $"member{n}" })];
            cluster.Ask(0, ["ZADD", "z", .. members]).ShouldBe(":100");
        }
        cluster.Elapse(15_000);
        cluster.Restart();
        cluster.Ask(0, "ZSCORE", "z", "member0").ShouldBe("$1 0");
        long misses = cluster.ShardOf(0).Paging.Cache.Misses;

        for (int member = 1_000; member < 20_000; member += 1_000)
            cluster.Ask(0, "ZSCORE", "z", $"member{member}").ShouldEndWith($" {member}");

        (cluster.ShardOf(0).Paging.Cache.Misses - misses).ShouldBeInRange(1, 19 + 4, "19 leaves and a few branches");
    }

    [Fact]
    public void A_long_search_does_not_empty_the_cache()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, paging: Paging with { MemoryBytesMax = 2 << 20 });
        for (int push = 0; push < 600; push++)
            cluster.Ask(0, "RPUSH", "l", ChunkedCluster.Text(10_000, (ulong)push)).ShouldBe($":{push + 1}");
        cluster.Elapse(15_000);

        long evictions = cluster.ShardOf(0).Paging.Cache.Evictions;
        long misses = cluster.ShardOf(0).Paging.Cache.Misses;
        cluster.Ask(0, "LPOS", "l", ChunkedCluster.Text(10_000, 599)).ShouldBe(":599");

        (cluster.ShardOf(0).Paging.Cache.Misses - misses).ShouldBeGreaterThan(300);
        (cluster.ShardOf(0).Paging.Cache.Evictions - evictions).ShouldBeLessThan(100);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_read_that_has_waited_for_a_load_gets_more_time_for_its_next_step()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, residentBytes: 1, paging: new PagingOptions());
        cluster.FillHash("h", 40);
        cluster.Elapse(15_000);
        cluster[0].Disks[0].IsCached = static () => false;
        Queue<(int Shard, ColdRead Read)> held = cluster[0].HeldReads = new();
        string[] fields = [.. Enumerable.Range(0, 20).Select(static field => $"field{field * 999}")];
        cluster[0].Send(["HMGET", "h", .. fields]).ShouldBe("");
        cluster.Elapse(1_900);

        cluster.ShardOf(0).Chunks.OwnerOf(new RecordKey(0, 0, "h"u8)).OnChunksLoaded();
        cluster.Elapse(1_000);
        cluster[0].HeldReads = null;
        while (held.TryDequeue(out (int Shard, ColdRead Read) next))
            cluster[0].Read(next.Shard, next.Read);
        cluster.Elapse(100);

        cluster[0].TakeOutput().ShouldStartWith("*20 $6 value0 ");
    }

    [Fact]
    public void A_write_that_waits_for_memory_does_not_time_out()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, paging: new PagingOptions { MemoryBytesMax = 128 << 10 });
        Queue<(int Shard, ColdRead Read)> held = cluster[0].HeldReads = new();
        string element = new('v', 4_000);
        int length = 0;
        while (++length < 100 && cluster[0].Send("RPUSH", "l", element) + Wait(40) is not "")
        {
        }
        length.ShouldBeLessThan(100, "a write waits while the list cannot be paged");

        Wait(10_000).ShouldBe("");
        cluster[0].HeldReads = null;
        while (held.TryDequeue(out (int Shard, ColdRead Read) next))
            cluster[0].Read(next.Shard, next.Read);

        Wait(1_000).ShouldBe($":{length}");

        string Wait(int ms)
        {
            cluster.Elapse(ms);
            return cluster[0].TakeOutput();
        }
    }

    [Fact]
    public void A_value_can_outgrow_the_limit_of_values_that_are_not_paged()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, residentBytes: 1, paging: new PagingOptions());
        int pushes = (2 * cluster.ShardOf(0).Chunks.BytesMaxOf("l"u8) / 20_000) + 1;
        for (int push = 0; push < pushes; push++)
            cluster.Ask(0, "RPUSH", "l", ChunkedCluster.Text(20_000, (ulong)push)).ShouldBe($":{push + 1}");
        cluster.Restart();

        cluster.Ask(0, "LINDEX", "l", "100").ShouldBe($"$20000 {ChunkedCluster.Text(20_000, 100)}");
        cluster.Ask(0, "RENAME", "l", "other").ShouldBe("+OK");
        cluster.Elapse(150_000);
        cluster.Ask(0, "LINDEX", "other", "-1").ShouldBe($"$20000 {ChunkedCluster.Text(20_000, (ulong)pushes - 1)}");
        cluster.StoredNodes(0).ShouldBe(cluster.ReachableNodes(0, "other"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [Trait("Category", "Long")]
    public void A_replica_that_was_down_fetches_only_the_tree_nodes_that_differ(int replicaIndex)
    {
        LoopCluster cluster = ChunkedCluster.Of(3, paging: Paging);
        int away = cluster[0].ReplicasOf("h")[replicaIndex], other = (away + 1) % 3;
        cluster.FillHash("h", 100);
        cluster.Elapse(4_000);
        cluster.Kill(away);
        for (int write = 0; write < 400; write++)
            cluster.Ask(other, "HSET", "h", $"field{write % 10}", $"changed{write}").ShouldBe(":0");
        cluster.Elapse(4_000);
        long sent = cluster.BytesSent;

        cluster.RestartLinks(away);
        cluster.Ask(away, "HINCRBY", "h", "count", "1").ShouldBe(":1");
        cluster.Elapse(1_000);

        (cluster.BytesSent - sent).ShouldBeLessThan(300_000, "the hash has 2,200,000 bytes");
        cluster.Ask(away, "TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        cluster.Ask(away, "HMGET", "h", "field9", "count").ShouldBe("*2 $10 changed399 $1 1");
    }

    [Fact]
    public void A_wiped_replica_gets_a_collection_that_keeps_changing()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, paging: Paging);
        cluster.FillHash("h", 40);
        cluster.Kill(2);
        cluster.RestartEmpty(2, losesIdentity: false, startCount: 2);
        for (int write = 1; write <= 300; write++)
        {
            cluster.Ask(0, "HINCRBY", "h", "count", "1").ShouldBe($":{write}");
            cluster.Elapse(20);
        }
        cluster.Kill(0);

        cluster.Ask(2, "HMGET", "h", "field39999", "count").ShouldBe("*2 $10 value39999 $3 300");
        cluster.ReachableNodes(2, "h").ShouldBeGreaterThan(100);
    }

    [Fact]
    public void A_replica_tries_another_peer_if_the_first_has_lost_a_tree_node_that_only_it_had()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, paging: Paging);
        var key = new RecordKey(0, 0, "h"u8);
        cluster.FillHash("h", 10);
        cluster.Elapse(150_000);
        cluster.Ask(0, "HSET", "h", "last", "1").ShouldBe(":1");
        cluster.ShardOf(0).Chunks.Checkpoint(cluster.ShardOf(0).Chunks.OwnerOf(key), cluster.RowOf(0, "h")!);
        cluster.Ask(0, "HGET", "h", "last").ShouldBe("$1 1"); // gives the shard a chance to run the checkpoint's reads
        cluster.Elapse(1_000);
        Torc.Core.Rows.Chunks.ChunkId root = cluster.RowOf(0, "h")!.Manifest!.Trees!.Main.Node.Id;
        root.ShouldNotBe(cluster.RowOf(2, "h")!.Manifest!.Trees!.Main.Node.Id);
        var source = new NodeSource(cluster.ShardOf(0).For.Chunks, key);
        cluster.StoreOf(0).TryForgetWithoutBlocking(source.KeyOf(root), root.Length).ShouldBeTrue();

        cluster.Kill(1);
        cluster.RestartEmpty(1, losesIdentity: false, startCount: 2);
        cluster.Elapse(30_000);

        cluster.ShardOf(1).IsInSync(0).ShouldBeTrue();
        cluster.RowOf(1, "h")!.Count.ShouldBe(10_001);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Unreadable_tree_nodes_on_a_sole_replica_fail_only_the_commands_that_need_them()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, residentBytes: 1, paging: new PagingOptions());
        cluster.FillHash("h", 40);
        cluster.Elapse(15_000);
        cluster.Ask(0, "HLEN", "h").ShouldBe(":40000");
        FailAllReads(cluster[0].Disks[0]);

        string[] replies = [.. Enumerable.Range(0, 50).Select(field => cluster.Ask(0, "HGET", "h", $"field{field}"))];
        replies.ShouldContain(static reply => reply.StartsWith("-DAMAGED"));
        replies.ShouldAllBe(static reply => reply.StartsWith("-DAMAGED") || reply.Contains(" value"));
        cluster.Ask(0, "HLEN", "h").ShouldBe(":40000");

        cluster[0].Disks[0].HealReads();
        cluster.Elapse(3_000);
        cluster.Ask(0, "HKEYS", "h").ShouldStartWith("*40000");
    }

    [Fact]
    [Trait("Category", "Long")]
    public void An_unreadable_tree_node_fails_a_whole_script()
    {
        const string script = "redis.call('SET', 'state', 'done') "
            + "for field = 0, 49 do redis.pcall('HGET', 'h', 'field' .. field) end";
        LoopCluster cluster = ChunkedCluster.Of(1, residentBytes: 1, paging: new PagingOptions());
        cluster.FillHash("h", 40);
        cluster.Elapse(15_000);
        cluster.Ask(0, "HLEN", "h").ShouldBe(":40000");
        FailAllReads(cluster[0].Disks[0]);

        cluster.Ask(0, "EVAL", script, "2", "state", "h").ShouldStartWith("-DAMAGED");

        cluster.Ask(0, "EXISTS", "state").ShouldBe(":0");
    }

    [Fact]
    public void A_lost_tree_node_is_fetched_from_another_replica_before_any_command_needs_it()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, paging: Paging);
        cluster.FillHash("h", 40);
        cluster.Elapse(150_000);
        int nodes = cluster.ReachableNodes(1, "h");
        Torc.Core.Rows.Chunks.ChunkId root = cluster.RowOf(1, "h")!.Manifest!.Trees!.Main.Node.Id;
        var source = new NodeSource(cluster.ShardOf(1).For.Chunks, new RecordKey(0, 0, "h"u8));
        cluster.StoreOf(1).TryForgetWithoutBlocking(source.KeyOf(root), root.Length).ShouldBeTrue();

        cluster.Crash(1, new SeededRandom(1));
        cluster.Elapse(60_000);

        cluster.ReachableNodes(1, "h").ShouldBe(nodes);
    }

    [Fact]
    public void A_row_that_lost_all_its_tree_nodes_in_a_damaged_log_is_repaired()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, paging: Paging);
        string marked = ChunkedCluster.Text(1_000);
        cluster.Ask(0, "SET", "marked", marked).ShouldBe("+OK");
        cluster.FillHash("h", 10);
        cluster.Elapse(150_000);
        int nodes = cluster.ReachableNodes(1, "h");
        var source = new NodeSource(cluster.ShardOf(1).For.Chunks, new RecordKey(0, 0, "h"u8));
        foreach (NodeAddress node in cluster.ListNodes(1, "h"))
            cluster.StoreOf(1).TryForgetWithoutBlocking(source.KeyOf(node.Id), node.Id.Length).ShouldBeTrue();
        cluster.Ask(0, "SET", "later", marked).ShouldBe("+OK");
        cluster.Elapse(1_000);
        cluster.StoredNodes(1).ShouldBe(0);
        cluster.Ask(0, "SET", "last", "1").ShouldBe("+OK");
        cluster.Elapse(1_000);
        CrashableDisk disk = cluster[1].Disks[0];
        foreach (DiskFileInfo file in disk.List().Where(static file => file.Name.StartsWith("seg")))
            disk.FlipBits(file.Name, offset: 600, byteCount: 1, count: 1, new SeededRandom(1));

        cluster.Crash(1, new SeededRandom(1));
        cluster.Elapse(60_000);

        cluster.ShardOf(1).Paging.Scrub.IsLogDamaged.ShouldBeTrue();
        cluster.ReachableNodes(1, "h").ShouldBe(nodes);
    }

    [Theory]
    [InlineData("DEL h")]
    [InlineData("SET h text")]
    [InlineData("PEXPIRE h 1")]
    [InlineData("FLUSHDB")]
    public void The_tree_nodes_of_a_removed_value_are_deleted(string command)
    {
        LoopCluster cluster = ChunkedCluster.Of(3, paging: Paging);
        cluster.FillHash("h", 20);
        cluster.Elapse(1_000);
        cluster.StoredNodes(1).ShouldBeGreaterThan(50);

        cluster.Ask(0, command.Split(' ')).ShouldBeOneOf(":1", "+OK");
        cluster.Elapse(30_000);

        Enumerable.Range(0, 3).Select(cluster.StoredNodes).ShouldBe([0, 0, 0]);
    }

    [Fact]
    public void A_command_that_would_not_fit_is_refused_and_changes_nothing()
    {
        LoopCluster cluster =
            ChunkedCluster.Of(1, paging: Paging with { MemoryBytesMax = 1 << 20, CommandBytesMin = 1 });
        for (int field = 0; field < 20_000; field += 20)
            cluster.Ask(0, ["HSET", "h", .. Pairs(field, 20, "old")]).ShouldBe(":20");

        const string tooLarge = "ERR this command needs more than the 262144 bytes of memory";
        foreach (string command in (string[])["HGETALL", "DUMP"]) // a script's replies are not streamed
            cluster.Ask(0, "EVAL", $"return redis.call('{command}', 'h')", "1", "h").ShouldContain(tooLarge);
        cluster.Ask(0, "HGET", "h", "field0").ShouldBe("$3 old");

        static IEnumerable<string> Pairs(int first, int count, string value) =>
            Enumerable.Range(first, count).SelectMany(field => (string[])[$"field{field}", value]);
    }

    [Fact]
    public void A_scan_returns_every_field_although_the_hash_is_paged_during_the_scan()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, paging: Paging);
        cluster.FillHash("h", 4);
        HashSet<string> seen = [];
        string cursor = "0";
        for (int step = 0; step == 0 || cursor != "0"; step++)
        {
            if (step == 10)
                cluster.Ask(0, "HSET", "h", "long", ChunkedCluster.Text(60_000)).ShouldBe(":1");
            cluster.Elapse(20);
            string[] reply = cluster.Ask(0, "HSCAN", "h", cursor, "COUNT", "100", "NOVALUES").Split(' ');
            cursor = reply[2];
            seen.UnionWith(reply.Where(static word => word.StartsWith("field")));
        }

        cluster.RowOf(0, "h")!.IsPaged.ShouldBeTrue();
        seen.Count.ShouldBe(4_000);
    }

    [Fact]
    public void Ordering_a_hash_does_not_abort_a_watch()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, paging: new PagingOptions());
        cluster.FillHash("h", 20);
        cluster.Ask(0, "WATCH", "h").ShouldBe("+OK");

        cluster.ShardOf(1).Eviction.BytesMax = 512 << 10;
        cluster.Elapse(2_000);

        cluster.RowOf(0, "h")!.NeedsNameOrder.ShouldBeFalse();
        cluster.Ask(0, "MULTI");
        cluster.Ask(0, "HGET", "h", "field7");
        cluster.Ask(0, "EXEC").ShouldBe("*1 $6 value7");
    }

    [Fact]
    public void Nothing_is_paged_or_reordered_at_an_older_cluster_level()
    {
        LoopCluster cluster = PagedCluster.Of(3, levelMax: ClusterLevel.PagedRows - 1);
        cluster.FillHash("h", 1);
        cluster.Elapse(1_000);

        cluster.StoredNodes(0).ShouldBe(0);
        cluster.Ask(0, "HKEYS", "h").ShouldStartWith("*1000 $6 field0 $6 field1 $6 field2 ");
    }

    private static void FailAllReads(CrashableDisk disk)
    {
        foreach (DiskFileInfo file in disk.List())
            disk.FailReads(file.Name, 0, file.Length);
    }
}
