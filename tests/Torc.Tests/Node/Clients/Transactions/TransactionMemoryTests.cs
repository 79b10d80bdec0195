using Torc.Base;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Clients.Transactions;

public sealed class TransactionMemoryTests
{
    private const string OverLimit = "-ERR the values of these keys are over the limit of 2000000 bytes";

    private static readonly string Value = new('v', 100_000);
    private static readonly string[] Keys = [.. Enumerable.Range(0, 200).Select(static key => $"k{key}")];

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_command_whose_values_do_not_fit_is_refused_and_changes_nothing(int nodes)
    {
        LoopCluster cluster = Filled(nodes);

        cluster.Ask(0, ["MGET", .. Keys]).ShouldStartWith(OverLimit);

        cluster[0].Node.TransactionMemory.ReservedBytes.ShouldBe(0);
        cluster.Ask(0, "DBSIZE").ShouldBe(":200");
        cluster.Ask(0, ["MGET", .. Keys[..15]]).Split(Value).Length.ShouldBe(16);
        cluster.Ask(0, ["DEL", .. Keys[..15]]).ShouldBe(":15");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(6)]
    public void Commands_that_need_no_values_are_not_limited_by_them(int nodes)
    {
        LoopCluster cluster = Filled(nodes);
        long sent = cluster.BytesSent;

        cluster.Ask(0, ["EXISTS", "missing", .. Keys]).ShouldBe(":200");
        cluster.Ask(0, "GET", "k7").ShouldEndWith(Value);
        cluster.Ask(0, ["MSET", .. Keys[..60].SelectMany(static key => new[] { key, "new" })]).ShouldBe("+OK");
        cluster.Ask(0, ["DEL", "missing", .. Keys[60..120]]).ShouldBe(":60");
        cluster.Ask(0, "MULTI").ShouldBe("+OK");
        foreach (string key in Keys[120..])
            cluster.Ask(0, "UNLINK", key).ShouldBe("+QUEUED");
        cluster.Ask(0, "SET", "k0", "newer").ShouldBe("+QUEUED");
        cluster.Ask(0, "EXEC").ShouldBe($"*81 {string.Concat(Enumerable.Repeat(":1 ", 80))}+OK");

        (cluster.BytesSent - sent).ShouldBeLessThan(2_000_000, "the values have 20 MB");
        cluster.Ask(0, "DBSIZE").ShouldBe(":60");
        cluster.Ask(0, "MGET", "k0", "k59", "k60").ShouldBe("*3 $5 newer $3 new $-1");
        cluster[0].Node.TransactionMemory.ReservedBytes.ShouldBe(0);
    }

    [Theory]
    [InlineData("HSET", "field")]
    [InlineData("SADD")]
    [InlineData("ZADD", "1")]
    [InlineData("RPUSH")]
    [InlineData("XADD", "*", "field")]
    [InlineData("JSON.SET", "$")]
    public void Commands_that_need_no_values_do_not_load_small_collections(string command, params string[] arguments)
    {
        var cluster = new LoopCluster(3, partitions: 64, shards: 1);
        foreach (string key in Keys)
            cluster.Ask(0, [command, key, .. arguments, $"\"{Value[..10_000]}\""]).ShouldNotStartWith("-");
        cluster[0].Node.TransactionMemory.BytesMax = 4_000_000;
        // At level ALL, the commands lock their keys instead of running optimistically.
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "ALL", "WRITE", "ALL").ShouldBe("+OK");

        cluster.Ask(0, ["EXISTS", .. Keys]).ShouldBe(":200");
        cluster.Ask(0, ["MSET", .. Keys[..100].SelectMany(static key => new[] { key, "new" })]).ShouldBe("+OK");
        cluster.Ask(0, ["DEL", .. Keys[100..]]).ShouldBe(":100");

        cluster.Ask(0, "DBSIZE").ShouldBe(":100");
    }

    [Fact]
    public void Exists_preserves_the_value_when_it_repairs_an_incomplete_write()
    {
        LoopCluster cluster = Filled(3);
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "ALL", "WRITE", "ONE").ShouldBe("+OK");
        cluster.Cut(0, 2);
        foreach (string key in Keys[..8])
            cluster.Ask(0, "SET", key, Value + "!").ShouldBe("+OK");
        cluster.DropFrames(0, 2);
        cluster.Heal(0, 2);

        cluster.Ask(0, ["EXISTS", .. Keys[..8]]).ShouldBe(":8");

        foreach (string key in Keys[..8])
            cluster.Ask(2, "GET", key).ShouldEndWith(Value + "!");
    }

    [Theory]
    [InlineData("")]
    [InlineData("{tag}")]
    public void A_command_over_the_limit_stops_fetching_values(string tag)
    {
        LoopCluster cluster = Filled(6, tag);
        long sent = cluster.BytesSent;

        cluster.Ask(0, ["MGET", .. Keys.Select(key => tag + key)]).ShouldStartWith(OverLimit);

        (cluster.BytesSent - sent).ShouldBeLessThan(8_000_000, "the values have 20 MB");
    }

    [Fact]
    public void A_command_waits_for_memory_without_holding_its_keys()
    {
        LoopCluster cluster = Filled(3);
        TransactionMemory memory = cluster[0].Node.TransactionMemory;
        memory.RoomBytes = 0;

        cluster[0].Call(["MGET", .. Keys[..15]]).ShouldBe("");
        cluster.Elapse(200);

        memory.WantedBytes(cluster.Now.MonotonicMicros).ShouldBeGreaterThan(Value.Length);
        foreach (string key in Keys[..15])
            cluster.Ask(1, "SET", key, Value + "!").ShouldBe("+OK");
        cluster[0].TakeOutput().ShouldBe("");
        memory.RoomBytes = long.MaxValue;
        cluster.Elapse(40);
        cluster[0].TakeOutput().Split(Value + "!").Length.ShouldBe(16);
        memory.ReservedBytes.ShouldBe(0);
    }

    [Theory]
    [InlineData(80_000_000, true)]
    [InlineData(16_000_000, false)]
    public void Only_a_small_recurring_transaction_has_room_kept_for_it_and_may_overdraw(long bytesMax, bool isSmall)
    {
        LoopCluster cluster = Filled(3);
        TransactionMemory memory = cluster[0].Node.TransactionMemory;
        memory.RoomBytes = 0;
        memory.BytesMax = bytesMax;
        string[] command = ["EVAL", "return redis.call('MGET', unpack(KEYS))", "15", .. Keys[..15]];
        cluster.Ask(0, "TORC.CONSISTENCY", "WRITE", "ALL").ShouldBe("+OK"); // so that it holds its keys
        cluster.Ask(0, command);
        cluster.Elapse(1_000);
        (memory.KeptBytes(cluster.Now.MonotonicMicros) > 0).ShouldBe(isSmall);

        memory.OverdraftBytes = memory.BytesMax;

        cluster[0].Call(command).Contains(Value).ShouldBe(isSmall);
    }

    [Fact]
    public void A_command_eventually_runs_if_no_memory_can_be_freed()
    {
        LoopCluster cluster = Filled(3);
        cluster[0].Node.TransactionMemory.RoomBytes = 0;

        cluster.Ask(0, ["DEL", .. Keys[..15]]).ShouldBe(":15");
    }

    [Fact]
    public void A_script_that_has_flushed_does_not_give_up_its_keys_for_memory()
    {
        const string script = "local kept = redis.call('GET', KEYS[1]) redis.call('FLUSHDB') "
            + "redis.call('SET', KEYS[1], kept) return redis.call('SET', 'undeclared', kept)";
        LoopCluster cluster = Filled(3);
        cluster[0].Node.TransactionMemory.RoomBytes = 0;

        cluster.Ask(0, "EVAL", script, "1", "k0").ShouldBe("+OK");

        cluster.Ask(0, "DBSIZE").ShouldBe(":2");
    }

    [Fact]
    public void Values_that_a_script_has_deleted_still_count()
    {
        LoopCluster cluster = Filled(3);

        cluster.Ask(0, "EVAL", "for key = 0, 199 do if not redis.call('GETDEL', 'k' .. key) then break end end", "0")
            .ShouldStartWith(OverLimit);

        cluster.Ask(0, "DBSIZE").ShouldBe(":200");
    }

    [Fact]
    public void Copies_of_small_values_from_other_nodes_are_limited_too()
    {
        LoopCluster cluster = Filled(6, valueBytes: 50_000);
        cluster.Ask(0, ["MGET", .. Keys]).ShouldStartWith(OverLimit);
        long sent = cluster.BytesSent;

        cluster.Ask(0, ["MGET", .. Keys]).ShouldStartWith(OverLimit);

        (cluster.BytesSent - sent).ShouldBeLessThan(3_500_000, "the values on other nodes have 5 MB");
    }

    [Fact]
    public void A_client_that_leaves_gives_its_memory_back()
    {
        LoopCluster cluster = Filled(3);
        TransactionMemory memory = cluster[0].Node.TransactionMemory;
        memory.RoomBytes = 0;
        cluster[0].Call(["MGET", .. Keys[..15]]);
        memory.ReservedBytes.ShouldBeGreaterThan(0);

        cluster[0].Session.Close();

        memory.ReservedBytes.ShouldBe(0);
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(2, "{tag}")]
    public void Competing_transactions_stay_atomic_and_share_the_limit(ulong seed, string tag)
    {
        const int clientCount = 4, rounds = 3;
        LoopCluster cluster = Filled(6, tag);
        TransactionMemory memory = cluster[0].Node.TransactionMemory;
        var random = new SeededRandom(seed);
        string[] keys = [.. Keys[..12].Select(key => tag + key)];
        int committed = 0;
        IEnumerable<string?> ReadAndCount(ScriptedClient client)
        {
            for (int round = 0; round < rounds; round++)
            {
                yield return "MULTI";
                yield return $"INCR {tag}first";
                foreach (string key in keys)
                    yield return $"STRLEN {key}";
                yield return $"INCR {tag}last";
                yield return "EXEC";
                string[] replies = client.Reply.Split(' ');
                replies[2..^1].ShouldBe(keys.Select(_ => $":{Value.Length}"));
                replies[^1].ShouldBe(replies[1]);
                committed++;
            }
        }
        ScriptedClient[] clients =
            [.. Enumerable.Range(0, clientCount).Select(_ => new ScriptedClient(cluster[0], ReadAndCount))];
        long peakBytes = 0;

        for (int step = 0; step < 4_000 && committed < clientCount * rounds; step++)
        {
            memory.RoomBytes = random.Chance(0.3) ? 0 : long.MaxValue;
            ScriptedClient.Run(cluster, clients, milliseconds: 2);
            peakBytes = Math.Max(peakBytes, memory.ReservedBytes);
        }

        committed.ShouldBe(clientCount * rounds);
        peakBytes.ShouldBeInRange(memory.BytesMax / 2, memory.BytesMax);
        memory.ReservedBytes.ShouldBe(0);
        cluster.Ask(0, "INCRBY", tag + "last", "0").ShouldBe($":{committed}");
    }

    private static LoopCluster Filled(int nodes, string tag = "", int valueBytes = 100_000)
    {
        var cluster = new LoopCluster(nodes, partitions: 64, shards: 1);
        foreach (string key in Keys)
            cluster.Ask(0, "SET", tag + key, Value[..valueBytes]).ShouldBe("+OK");
        for (int node = 0; node < nodes; node++)
            cluster[node].Node.TransactionMemory.BytesMax = 16_000_000;
        return cluster;
    }
}
