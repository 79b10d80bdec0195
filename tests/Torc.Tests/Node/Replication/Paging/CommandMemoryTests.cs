using Torc.Core.Maps;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>Tests the memory limits of commands on paged collections, which are stored as on-disk B+ trees.</summary>
public sealed class CommandMemoryTests
{
    private const string TooLarge = "ERR this command needs more than the 262144 bytes of memory";

    private static readonly PagingOptions Paging = new() { UnpagedBytesMax = 128 << 10 };
    private static readonly PagingOptions Tight = Paging with { MemoryBytesMax = 1 << 20, CommandBytesMin = 1 };
    private static readonly string Element = new('v', 1_000);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void The_replies_of_a_transaction_share_the_limit(int nodes)
    {
        LoopCluster cluster = WithLists(nodes, Tight, elements: 400, "l");

        Exec(cluster, ["SET state done", .. Enumerable.Repeat("LRANGE l 0 99", 4)]).ShouldContain(TooLarge);

        cluster.Ask(0, "GET", "state").ShouldBe("$-1");
        Exec(cluster, "LRANGE l 0 99", "LRANGE l 100 199").Split(Element).Length.ShouldBe(201);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(1, true)]
    public void A_transaction_whose_changes_do_not_fit_changes_nothing(int nodes, bool isScript)
    {
        const string script =
            "redis.call('SET', 'state', 'done') for n = 1, 300 do redis.call('HSET', 'h', 'new' .. n, ARGV[1]) end";
        LoopCluster cluster = ChunkedCluster.Of(nodes, paging: Tight);
        for (int first = 0; first < 1_000; first += 10)
        {
            IEnumerable<string> pairs = Enumerable.Range(first, 10).SelectMany(static n => new[] { $"{n}", Element });
            cluster.Ask(0, ["HSET", "h", .. pairs]).ShouldBe(":10");
        }
        cluster.Elapse(5_000);

        string reply = isScript ? cluster.Ask(0, "EVAL", script, "2", "state", "h", Element)
            : Exec(cluster, ["SET state done",
                .. Enumerable.Range(0, 300).Select(static n => $"HSET h n{n} {Element}")]);

        reply.ShouldStartWith("-");
        reply.ShouldContain(TooLarge);
        cluster.Ask(0, "HLEN", "h").ShouldBe(":1000");
        cluster.Ask(0, "GET", "state").ShouldBe("$-1");
    }

    [Fact]
    public void A_whole_value_counts_twice_if_the_result_is_stored()
    {
        LoopCluster cluster = WithLists(1, Tight, elements: 200, "l");

        cluster.Ask(0, "SORT", "l", "BY", "w*").Split(Element).Length.ShouldBe(201);
        cluster.Ask(0, "SORT", "l", "BY", "w*", "STORE", "sorted").ShouldContain(TooLarge);
        cluster.Ask(0, "EXISTS", "sorted").ShouldBe(":0");
    }

    [Fact]
    public void An_oversized_command_in_a_speculative_run_of_a_script_does_not_fail_the_script()
    {
        const string script =
            "if redis.call('LLEN', 'l') == 0 then redis.call('LRANGE', 'l', 0, -1) end return redis.call('INCR', 'n')";
        LoopCluster cluster = WithLists(3, Tight, elements: 400, "l");
        // At level ALL, the script locks its keys instead of running optimistically.
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "ALL", "WRITE", "ALL").ShouldBe("+OK");

        cluster.Ask(0, "EVAL", script, "2", "l", "n").ShouldBe(":1");
    }

    [Fact]
    public void The_replies_from_several_paged_values_share_the_limit_of_a_transaction()
    {
        string[] keys = [.. Enumerable.Range(0, 8).Select(static key => $"l{key}")];
        LoopCluster cluster = WithLists(1, Tight, elements: 400, keys);
        cluster[0].Node.TransactionMemory.BytesMax = TransactionMemory.CopiesOfValue * 500_000;

        string reply = Exec(cluster, [.. keys.Select(static key => $"LPOP {key} 200")]);

        reply.ShouldContain("ERR the values of these keys are over the limit of 500000 bytes");
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "ALL", "WRITE", "ALL").ShouldBe("+OK");
        Exec(cluster, [.. keys.Select(static key => $"LLEN {key}")])
            .ShouldBe("*8" + string.Concat(Enumerable.Repeat(" :400", 8)));
    }

    [Theory]
    [InlineData(1, "LRANGE l 0 1999")]
    [InlineData(3, "LRANGE l 0 1999")]
    [InlineData(1, "SORT l ALPHA LIMIT 0 2000")]
    public void A_large_command_waits_until_the_process_has_free_memory(int nodes, string command)
    {
        // Level 9 does not stream the reply of LRANGE.
        byte level = command.StartsWith("LRANGE", StringComparison.Ordinal) ? (byte)9 : ClusterLevel.Newest;
        LoopCluster cluster = WithLists(ChunkedCluster.Of(nodes, paging: Paging, levelMax: level), 3_000, "l");
        TransactionMemory memory = WithoutRoom(cluster);

        cluster[0].SendPipelined(command);
        cluster.Elapse(300);

        cluster[0].TakeOutput().ShouldBeEmpty();
        memory.WantedBytes(cluster.ShardOf(0).Now.MonotonicMicros).ShouldBeGreaterThan(4_000_000);
        memory.RoomBytes = 100_000_000;
        cluster.Elapse(200);
        cluster[0].TakeOutput().Split(Element).Length.ShouldBe(2_001);
    }

    [Fact]
    public void Without_free_memory_a_small_command_runs_at_once_and_a_large_one_after_a_delay()
    {
        // Level 9 does not stream replies.
        LoopCluster cluster = WithLists(ChunkedCluster.Of(1, paging: Paging, levelMax: 9), elements: 3_000, "l");
        TransactionMemory memory = WithoutRoom(cluster);

        cluster.Ask(0, "LRANGE", "l", "0", "499").Split(Element).Length.ShouldBe(501);
        memory.WantedBytes(cluster.ShardOf(0).Now.MonotonicMicros).ShouldBe(0);
        cluster.Ask(0, "LRANGE", "l", "0", "-1").Split(Element).Length.ShouldBe(3_001);
    }

    [Fact]
    public void Room_is_kept_free_while_a_command_that_had_to_wait_recurs()
    {
        LoopCluster cluster = WithLists(nodes: 1, Paging, elements: 3_000, "l");
        TransactionMemory memory = WithoutRoom(cluster);
        string[] sort = ["SORT", "l", "ALPHA", "LIMIT", "0", "2000"];
        cluster.Ask(0, sort);

        for (int second = 0; second < 10; second++)
        {
            cluster.Elapse(1_000);
            memory.KeptBytes(cluster.Now.MonotonicMicros).ShouldBeGreaterThan(4_000_000);
            memory.RoomBytes = 100_000_000;
            cluster.Ask(0, sort);
        }
        cluster.Elapse(6_000);

        memory.KeptBytes(cluster.Now.MonotonicMicros).ShouldBe(0);
    }

    [Fact]
    public void A_string_that_exceeds_the_budget_is_loaded_without_waiting_for_room()
    {
        LoopCluster cluster = PagedCluster.Of(nodes: 1);
        for (int part = 0; part < 20; part++)
            cluster.Ask(0, "APPEND", "k", new string((char)('a' + part), 10_000)).ShouldNotStartWith("-");
        cluster.Crash(0, new Torc.Base.SeededRandom(1));
        cluster.RowOf(0, "k")!.IsLoaded.ShouldBeFalse();
        long beganMs = cluster.WallMs;

        cluster.Ask(0, "GETDEL", "k").ShouldStartWith("$200000 aaa");

        (cluster.WallMs - beganMs).ShouldBeLessThanOrEqualTo(5 * cluster.Options.TickIntervalMs);
    }

    private static TransactionMemory WithoutRoom(LoopCluster cluster)
    {
        TransactionMemory memory = cluster[0].Node.TransactionMemory;
        memory.BytesMax = 240 << 20;
        memory.RoomBytes = 0;
        return memory;
    }

    private static LoopCluster WithLists(int nodes, PagingOptions paging, int elements, params string[] keys) =>
        WithLists(ChunkedCluster.Of(nodes, paging: paging), elements, keys);

    private static LoopCluster WithLists(LoopCluster cluster, int elements, params string[] keys)
    {
        foreach (string key in keys)
        {
            for (int length = 10; length <= elements; length += 10)
                cluster.Ask(0, ["RPUSH", key, .. Enumerable.Repeat(Element, 10)]).ShouldBe($":{length}");
            cluster.Elapse(5_000);
            cluster.Ask(0, "LINDEX", key, "0").ShouldEndWith(Element);
            cluster.RowOf(0, key)!.IsPaged.ShouldBeTrue();
        }
        return cluster;
    }

    private static string Exec(LoopCluster cluster, params string[] commands)
    {
        cluster.Ask(0, "MULTI").ShouldBe("+OK");
        foreach (string command in commands)
            cluster.Ask(0, command.Split(' ')).ShouldBe("+QUEUED");
        return cluster.Ask(0, "EXEC");
    }
}
