using Torc.Base;
using Torc.Node.Replication.Transactions;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Clients.Transactions;

public sealed class TransactionMemoryTests
{
    private const string OverLimit = "-ERR the values of these keys are over the limit of 2000000 bytes";

    private static readonly string Value = new('v', 100_000);
    private static readonly string[] Keys = [.. Enumerable.Range(0, 200).Select(static key => $"k{key}")];

    [Theory]
    [InlineData(1, "MGET")]
    [InlineData(3, "MGET")]
    [InlineData(3, "DEL")]
    public void A_command_whose_values_do_not_fit_is_refused_and_changes_nothing(int nodes, string command)
    {
        LoopCluster cluster = Filled(nodes);

        cluster.Ask(0, [command, .. Keys]).ShouldStartWith(OverLimit);

        cluster[0].Node.TransactionMemory.ReservedBytes.ShouldBe(0);
        cluster.Ask(0, "DBSIZE").ShouldBe(":200");
        cluster.Ask(0, ["MGET", .. Keys[..15]]).Split(Value).Length.ShouldBe(16);
        cluster.Ask(0, ["DEL", .. Keys[..15]]).ShouldBe(":15");
    }

    [Theory]
    [InlineData("")]
    [InlineData("{tag}")]
    public void Such_a_command_stops_fetching_values_at_the_limit(string tag)
    {
        LoopCluster cluster = Filled(6, tag);
        long sent = cluster.BytesSent;

        cluster.Ask(0, ["MGET", .. Keys.Select(key => tag + key)]).ShouldStartWith(OverLimit);

        (cluster.BytesSent - sent).ShouldBeLessThan(8_000_000, "the values have 20 MB");
    }

    [Fact]
    public void A_command_waits_for_room_without_holding_its_keys()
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

    [Fact]
    public void A_command_runs_in_the_end_if_no_room_can_be_made()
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
