using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows.Trees;
using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Storage;
using Torc.Tests.Commands;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests RENAME, COPY and MOVE of large values in every form, alone and among other commands of a transaction. Records
/// have at most 128 KB here, so a value travels in chunks from 8 KB on.
/// </summary>
public sealed class MovedValueTests
{
    private const string TooLarge = "-ERR this command needs more than";
    private const string RunAll = "local replies = {} for i, command in ipairs(ARGV) do local words = {} "
        + "for word in command:gmatch('%S+') do words[#words + 1] = word end "
        + "local reply = redis.pcall(unpack(words)) "
        + "replies[i] = type(reply) == 'table' and reply.err and 'error' or reply end return replies";

    private static readonly string[] Keys = ["a", "b", "{a}c", "d"];
    private static readonly string Padding = new('p', 200);

    [Theory]
    [InlineData(1, "record", "hash", 1)]
    [InlineData(3, "record", "list", 2)]
    [InlineData(1, "chunked", "string", 3)]
    [InlineData(3, "chunked", "zset", 4)]
    [InlineData(1, "chunked", "stream", 5)]
    [InlineData(4, "paged", "hash", 6)]
    [InlineData(1, "paged", "zset", 7)]
    [InlineData(3, "paged", "stream", 8)]
    [InlineData(1, "paged", "list", 9)]
    [InlineData(3, "record", "hash", 10, 1)]
    [InlineData(3, "chunked", "string", 11, 1)]
    [InlineData(1, "paged", "stream", 12, 1)]
    [InlineData(3, "paged", "zset", 13, 1)]
    [Trait("Category", "Long")]
    public void Random_transactions_match_a_cluster_without_large_rows(
        int nodes, string form, string type, int seed, int partitions = 4)
    {
        var random = new SeededRandom((ulong)seed);
        LoopCluster cluster = Open(nodes, form, partitions: partitions);
        LoopCluster model = LargeCollectionTests.Make(1, StorageMode.Memory, null);
        for (int step = 0; step < 60; step++)
        {
            string refilled = Keys[random.Below(Keys.Length)];
            if (step < 8 || model.Ask(0, "EXISTS", refilled) == ":0")
                Array.ForEach([cluster, model], each => Fill(each, refilled, type, elements: 120));
            if (step % 25 == 24)
                cluster.Crash(random.Below(nodes), random);
            cluster.Elapse(100);
            string[] commands =
                [.. Enumerable.Range(0, 1 + random.Below(6)).Select(at => RandomCommand(type, random, step * 10 + at))];
            bool isScript = random.Chance(0.3);

            Run(cluster, random.Below(nodes), commands, isScript)
                .ShouldBe(Run(model, 0, commands, isScript), $"step {step}: {string.Join(" | ", commands)}");
            foreach (string key in Keys)
                Describe(cluster, random.Below(nodes), key, type).ShouldBe(Describe(model, 0, key, type), $"{step}");
        }

        cluster.Ask(0, "FLUSHALL").ShouldBe("+OK");
        cluster.Elapse(150_000);
        for (int node = 0; node < nodes; node++)
            cluster.StoredNodes(node).ShouldBe(0);
    }

    [Theory]
    [InlineData(1, 60)]
    [InlineData(1, 400)]
    [InlineData(3, 400)]
    [InlineData(3, 1_500)]
    public void A_paged_hash_of_any_size_is_moved_and_stays_paged(int nodes, int fields)
    {
        LoopCluster cluster = WithHash(nodes, "a", fields);

        cluster.Ask(0, "RENAME", "a", "b").ShouldBe("+OK");
        cluster.Ask(0, "RENAMENX", "b", "c").ShouldBe(":1");
        cluster.Ask(0, "COPY", "c", "d").ShouldBe(":1");
        cluster.Ask(0, "MOVE", "c", "1").ShouldBe(":1");

        cluster.RowOf(0, "d")!.IsPaged.ShouldBeTrue();
        cluster.Ask(0, "SELECT", "1").ShouldBe("+OK");
        cluster.Ask(0, "HLEN", "c").ShouldBe($":{fields}");
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_value_that_no_command_could_read_whole_is_swapped_in(int nodes, bool isScript)
    {
        LoopCluster cluster = WithHash(nodes, "staging", fields: 1_500);
        Fill(cluster, "live", "hash", elements: 1_000);
        Run(cluster, 0, ["HGETALL staging"], isScript: false).ShouldContain(TooLarge);
        if (nodes > 1)
            cluster.Kill(2);
        cluster.Elapse(5_000);

        string reply = Run(cluster, 0, [
            "HSET staging before 1", "DEL live", "RENAME staging live", "PEXPIREAT live 1900000000000",
            "HSET live after 2", "HLEN live"], isScript);

        reply.ShouldBe("*6 :1 :1 +OK :1 :1 :1502");
        cluster.Crash(0, new SeededRandom(1));
        cluster.Ask(0, "HMGET", "live", "before", "after", "7").ShouldBe($"*3 $1 1 $1 2 $201 {Padding}7");
        cluster.Ask(0, "PEXPIRETIME", "live").ShouldBe(":1900000000000");
        cluster.Ask(0, "EXISTS", "staging").ShouldBe(":0");
        cluster.RowOf(0, "live")!.IsPaged.ShouldBeTrue();
    }

    [Fact]
    public void A_random_pop_before_a_copy_is_not_repeated()
    {
        LoopCluster cluster = Open(3, "paged");
        Fill(cluster, "a", "set", elements: 1_000);
        cluster.Elapse(5_000);

        string[] popped = Run(cluster, 0, ["SPOP a", "COPY a b", "SPOP b"], isScript: false).Split(' ');

        cluster.Ask(0, "SMISMEMBER", "a", popped[2], popped[5]).ShouldBe("*2 :0 :1");
        cluster.Ask(0, "SMISMEMBER", "b", popped[2], popped[5]).ShouldBe("*2 :0 :0");
        cluster.Ask(0, "SCARD", "b").ShouldBe(":998");
    }

    [Fact]
    public void A_script_keeps_a_value_that_it_has_moved_out_of_the_database_that_it_flushes()
    {
        LoopCluster cluster = Open(3, "chunked");
        Fill(cluster, "a", "hash", elements: 200);

        Run(cluster, 0, ["MOVE a 1", "FLUSHDB"], isScript: true).ShouldBe("*2 :1 +OK");

        cluster.Ask(0, "SELECT", "1").ShouldBe("+OK");
        cluster.Ask(0, "HLEN", "a").ShouldBe(":200");
    }

    [Fact]
    public void A_script_with_many_dependent_commands_on_the_new_key_fetches_the_value()
    {
        const string script = "redis.call('RENAME', 'a', 'b') local n = 0 "
            + "for i = 1, 20 do n = n + redis.call('RPUSH', 'b', n) end return redis.call('LLEN', 'b')";
        LoopCluster cluster = Open(3, "chunked");
        Fill(cluster, "a", "list", elements: 200);

        cluster.Ask(0, "EVAL", script, "2", "a", "b").ShouldBe(":220");

        cluster.Ask(0, "LINDEX", "b", "202").ShouldBe("$3 403");
        cluster.Ask(0, "EXISTS", "a").ShouldBe(":0");
    }

    [Fact]
    public void A_local_consistency_level_moves_a_value_of_any_size()
    {
        LoopCluster cluster = WithHash(3, "a", fields: 1_500);
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "LOCAL_QUORUM", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");

        cluster.Ask(0, "RENAME", "a", "b").ShouldBe("+OK");

        cluster.Ask(0, "HLEN", "b").ShouldBe(":1500");
        cluster.Ask(0, "EXISTS", "a").ShouldBe(":0");
    }

    [Fact]
    public void A_large_record_arrives_in_chunks_that_the_replicas_load_in_the_background()
    {
        LoopCluster cluster = Open(3, "record");
        Fill(cluster, "a", "hash", elements: 100);
        cluster.RowOf(0, "a")!.Manifest.ShouldBeNull();

        cluster.Ask(0, "RENAME", "a", "b").ShouldBe("+OK");

        for (int node = 0; node < 3; node++)
            cluster.RowOf(node, "b").ShouldNotBeNull().IsLoaded.ShouldBeFalse();
        cluster.Ask(0, "HSET", "b", "new", "1").ShouldBe(":1");
        cluster.Elapse(20_000);
        for (int node = 0; node < 3; node++)
            cluster.RowOf(node, "b")!.Manifest.ShouldBeNull("it has the form of the source again");
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_record_that_exceeds_the_memory_for_transactions_is_moved(int nodes, bool isScript)
    {
        LoopCluster cluster = Open(nodes, "chunked");
        string text = ChunkedCluster.Text(100_000);
        cluster.Ask(0, "SET", "a", text).ShouldBe("+OK");
        for (int node = 0; node < nodes; node++)
            cluster[node].Node.TransactionMemory.BytesMax = TransactionMemory.CopiesOfValue * 50_000;

        Run(cluster, 0, ["RENAME a b", "STRLEN b"], isScript).ShouldBe("*2 +OK :100000");

        cluster.Ask(0, "GET", "b").ShouldBe($"$100000 {text}");
    }

    [Fact]
    public void A_destination_whose_name_is_too_long_for_chunks_gets_one_record()
    {
        LoopCluster cluster = Open(1, "paged");
        Fill(cluster, "a", "list", elements: 200);
        cluster.Elapse(5_000);
        string name = new('k', 66_000);

        cluster.Ask(0, "RENAME", "a", name).ShouldBe("+OK");

        cluster.Ask(0, "LLEN", name).ShouldBe(":200");
    }

    [Fact]
    public void During_an_upgrade_a_transaction_reads_the_value_whole()
    {
        LoopCluster cluster = Open(3, "chunked", ClusterLevel.MovedValues - 1);
        Fill(cluster, "a", "hash", elements: 200);

        Run(cluster, 0, ["HDEL a 7", "RENAME a b", "HLEN b"], isScript: false).ShouldBe("*3 :1 +OK :199");

        cluster.RowOf(0, "b")?.Manifest.ShouldBeNull();
        cluster.Ask(0, "HLEN", "b").ShouldBe(":199");
    }

    internal static LoopCluster Open(
        int nodes, string form, byte level = ClusterLevel.Newest, long commandBytes = 32 << 20,
        int partitions = 4) => new(
        nodes, partitions, shards: 1, levelMax: level,
        options: new NodeOptions
        {
            ChunkedRowBytesMin = form == "record" ? 64 << 10 : 4 << 10,
            ChunkBytes = 1 << 10,
            Paging = new PagingOptions
            {
                RowBytesMin = form == "paged" ? 4 << 10 : int.MaxValue,
                UnpagedBytesMax = 4 << 10,
                Shape = new TreeShape(LeafBytesMax: 512, ChildrenMax: 8),
                MemoryBytesMax = form == "paged" ? 256 << 10 : long.MaxValue,
                CommandBytesMin = commandBytes,
            },
        },
        storage: new StorageOptions { SegmentBytes = 256 << 10, LargeRows = new LargeCollections(rowBytesMin: 2_000) });

    /// <summary>Creates a cluster in which a command may use 64 KB, which is the size of about 300 fields.</summary>
    private static LoopCluster WithHash(int nodes, string key, int fields)
    {
        LoopCluster cluster = Open(nodes, "paged", commandBytes: 1);
        Fill(cluster, key, "hash", fields);
        cluster.Elapse(5_000);
        cluster.RowOf(0, key)!.IsPaged.ShouldBeTrue();
        return cluster;
    }

    internal static void Fill(LoopCluster cluster, string key, string type, int elements)
    {
        cluster.Ask(0, "DEL", key);
        foreach (int[] numbers in Enumerable.Range(1, elements).Chunk(type == "stream" ? 1 : 20))
        {
            string[] items = [.. numbers.Select(static n => Padding + n)];
            string[] pairs = [.. numbers.SelectMany(static n => new[] { $"{n}", Padding + n })];
            string[] command = type switch
            {
                "string" => ["APPEND", key, string.Concat(items)],
                "hash" => ["HSET", key, .. pairs],
                "set" => ["SADD", key, .. items],
                "zset" => ["ZADD", key, .. pairs],
                "list" => ["RPUSH", key, .. items],
                _ => ["XADD", key, $"{numbers[0]}", .. pairs],
            };
            cluster.Ask(0, command).ShouldNotStartWith("-");
        }
    }

    private static string RandomCommand(string type, SeededRandom random, int time)
    {
        string key = Keys[random.Below(Keys.Length)], other = Keys[random.Below(Keys.Length)];
        int n = 1 + random.Below(130);
        return random.Below(20) switch
        {
            < 3 => $"RENAME {key} {other}",
            3 => $"RENAMENX {key} {other}",
            < 7 => $"COPY {key} {other} REPLACE",
            7 => random.Chance(0.5) ? $"MOVE {key} 1" : $"COPY {key} {other} DB 1 REPLACE",
            8 => $"DEL {key}",
            9 => random.Chance(0.7) ? $"PEXPIREAT {key} {1_900_000_000_000 + n}" : $"PERSIST {key}",
            10 => $"PEXPIRETIME {key}",
            int choice => (type, choice % 3) switch
            {
                ("string", 0) => $"GETRANGE {key} {n * 100} {n * 100 + 9}",
                ("string", 1) => $"SETRANGE {key} {n * 100} {time}",
                ("string", _) => $"APPEND {key} {time}",
                ("hash", 0) => $"HGET {key} {n}",
                ("hash", 1) => $"HSET {key} {n} {time}",
                ("hash", _) => $"HDEL {key} {n}",
                ("zset", 0) => $"ZRANK {key} {Padding}{n}",
                ("zset", 1) => $"ZINCRBY {key} 17 {Padding}{n}",
                ("zset", _) => $"ZPOPMIN {key}",
                ("list", 0) => $"LMOVE {key} {other} LEFT RIGHT",
                ("list", 1) => $"LPUSH {key} {time}",
                ("list", _) => $"LTRIM {key} 1 -{1 + n % 9}",
                (_, 0) => $"XADD {key} {1_000 + time} field {n}",
                (_, 1) => n % 2 == 0 ? $"XGROUP CREATE {key} g 0" : $"XACK {key} g {n % 5}",
                _ => n % 2 == 0 ? $"XREADGROUP GROUP g c COUNT 2 STREAMS {key} >" : $"XDEL {key} {n}",
            },
        };
    }

    internal static string Run(LoopCluster cluster, int node, string[] commands, bool isScript)
    {
        if (isScript)
            return cluster.Ask(node, ["EVAL", RunAll, "0", .. commands]);
        cluster.Ask(node, "MULTI").ShouldBe("+OK");
        foreach (string command in commands)
            cluster.Ask(node, command.Split(' ')).ShouldBe("+QUEUED");
        return cluster.Ask(node, "EXEC");
    }

    /// <summary>Returns a key's TTL and content, without the order of a hash, which depends on its form.</summary>
    internal static string Describe(LoopCluster cluster, int node, string key, string type)
    {
        string content = type switch
        {
            "string" => cluster.Ask(node, "GET", key),
            "hash" => cluster.Ask(node, ["HMGET", key, .. Enumerable.Range(1, 130).Select(static n => $"{n}")]),
            "zset" => cluster.Ask(node, "ZRANGE", key, "0", "-1", "WITHSCORES"),
            "list" => cluster.Ask(node, "LRANGE", key, "0", "-1"),
            _ => cluster.Ask(node, "XRANGE", key, "-", "+") + cluster.Ask(node, "XPENDING", key, "g"),
        };
        return cluster.Ask(node, "PEXPIRETIME", key) + content.Replace(Padding, "", StringComparison.Ordinal);
    }
}
