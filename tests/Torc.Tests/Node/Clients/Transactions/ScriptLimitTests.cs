using Torc.Commands;
using Torc.Node;
using Torc.Scripts;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests the limits on a script's CPU time and memory. Time spent waiting does not count. A script runs in slices of
/// interpreter steps, and pauses between them. During a long run, it renews its key locks and the Paxos promises by
/// which replicas reject older writes.
/// </summary>
public sealed class ScriptLimitTests
{
    private const string Allocates = "return #string.rep(string.rep('x', 2^10), 2^11)";

    /// <summary>
    /// A script that, with short time slices, pauses 1,000 times between reading and writing its keys.
    /// </summary>
    private const string Slow = "local n = redis.call('GET', KEYS[1]) + 1 for i = 1, 1.5e6 do end "
        + "redis.call('MSET', KEYS[1], n, KEYS[2], n) return n";

    private static readonly NodeOptions Tight =
        With(new ScriptLimits { StepsMax = 2 * ScriptLimits.StepsPerMs, MemoryBytesMax = 1 << 20 });

    [Theory]
    [InlineData(1, "while true do pcall(function() while true do end end) end", "than 2 ms of CPU time")]
    [InlineData(3, "for i = 1, 2e6 do end", "script-time-max-ms")]
    [InlineData(3, "for i = 1, 1e4 do redis.call('GET', KEYS[1]) end", "script-time-max-ms")]
    [InlineData(3, "for i = 1, 2000 do redis.call('DBSIZE') end", "script-time-max-ms")]
    [InlineData(1, Allocates, "1048576 bytes (script-memory-max)")]
    [InlineData(3, Allocates, "script-memory-max")]
    public void A_limit_names_its_setting_and_discards_the_changes(int nodes, string body, string error)
    {
        var cluster = new LoopCluster(nodes, options: Tight);
        cluster.Ask(0, "EVAL", $"redis.call('SET', KEYS[1], 1) {body}", "1", "key").ShouldContain(error);
        cluster.Ask(0, "EXISTS", "key").ShouldBe(":0");
    }

    /// <summary>The script takes far fewer steps than the limit allows, but each slice uses a second of CPU time.</summary>
    [Fact]
    public void Measured_cpu_time_ends_a_script_whose_steps_are_slow()
    {
        var cluster = new LoopCluster(3, nodeHost: new TestHost { NanosPerReading = 1_000_000_000 });
        cluster.Ask(0, "EVAL", "redis.call('SET', KEYS[1], 1) for i = 1, 2e6 do end", "1", "key")
            .ShouldContain("more than 5000 ms of CPU time (script-time-max-ms)");
        cluster.Ask(0, "EXISTS", "key").ShouldBe(":0");
    }

    /// <summary>Each of these scripts takes only a fraction of a second.</summary>
    [Theory]
    [InlineData("for i = 1, 45000 do redis.call('GETBIT', KEYS[1], i) end")]
    [InlineData("local s = string.rep('x', 1e6) for i = 1, 2e5 do s:byte(i) end")]
    [InlineData("local s = string.rep('x', 3e7) for i = 1, 8000 do s:find('x', i, true) end")]
    public void The_default_limit_allows_many_cheap_calls_on_a_large_value(string body)
    {
        var cluster = new LoopCluster(3, storage: new() { SegmentBytes = 8 << 20, Mode = StorageMode.Memory });
        // A script pauses by awaiting a dummy request, which is routed to the first replica of the key "". Use another
        // node, because the test harness answers local requests recursively, so every pause would deepen the stack.
        int node = cluster[0].ReplicasOf("")[1];
        cluster.Ask(node, "SET", "bits", new string('x', 1_000_000)).ShouldBe("+OK");
        cluster.Ask(node, "EVAL", $"{body} return 1", "1", "bits").ShouldBe(":1");
    }

    [Fact]
    public void A_script_in_a_transaction_may_compute_between_its_commands()
    {
        var cluster = new LoopCluster(1);
        const string script = "local s = string.rep('x', 1e6) "
            + "for i = 1, 1e4 do for j = 1, 20 do s:byte(j) end redis.call('PING') end return 1";
        cluster.Ask(0, "MULTI").ShouldBe("+OK");
        cluster.Ask(0, "EVAL", script, "0").ShouldBe("+QUEUED");
        cluster.Ask(0, "EXEC").ShouldBe("*1 :1");
    }

    [Fact]
    public void A_long_library_call_counts_in_full()
    {
        var cluster = new LoopCluster(1, options: With(Tight.Scripts with { MemoryBytesMax = 64 << 20 }));
        cluster.Ask(0, "EVAL", "for i = 1, 5 do string.rep('x', 2^24) end", "0").ShouldContain("script-time-max-ms");
    }

    [Fact]
    public void Retained_KEYS_replies_count_toward_the_memory_limit()
    {
        var cluster = new LoopCluster(1, options: With(new ScriptLimits { MemoryBytesMax = 1 << 20 }));
        cluster.Ask(0, "SET", new string('k', 20_000), "v").ShouldBe("+OK");
        cluster.Ask(0, "EVAL", "for i = 1, 100 do redis.call('KEYS', '*') end", "0").ShouldContain("script-memory-max");
    }

    [Fact]
    public void Changed_limits_apply_to_the_next_function_call_but_not_to_loading_its_library()
    {
        var cluster = new LoopCluster(1, options: Tight);
        string library = "#!lua name=limits\nlocal big = 'x' for i = 1, 21 do big = big .. big end big = nil\n"
            + $"redis.register_function('allocates', function() {Allocates} end)";
        cluster.Ask(0, "FUNCTION", "LOAD", library).ShouldEndWith("limits");
        cluster.Ask(0, "FCALL", "allocates", "0").ShouldContain("script-memory-max");

        cluster[0].Node.Configure(new NodeOptions(), cluster[0].Node.Limits);
        cluster.Ask(0, "FCALL", "allocates", "0").ShouldBe(":2097152");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_script_that_outlasts_locks_and_promises_renews_them(int replicas)
    {
        (LoopCluster cluster, LoopNode node) = StartSlow(replicas);
        long startedMs = cluster.WallMs;
        string reply = "";
        for (int round = 0; round < 1_000 && reply.Length == 0; round++)
        {
            Starve(cluster, node, 100);
            reply = node.TakeOutput();
        }
        reply.ShouldBe(":2");
        (cluster.WallMs - startedMs).ShouldBeGreaterThan(20_000, "a promise lapses within 19 s");
    }

    [Fact]
    public void A_script_whose_node_stalls_until_its_locks_expire_runs_again()
    {
        (LoopCluster cluster, LoopNode node) = StartSlow(replicas: 3);
        Starve(cluster, node, 20);
        cluster.Paused = node.Index;
        cluster.Elapse(cluster.Options.OperationTimeoutMs + 200);
        cluster.Ask((node.Index + 1) % 3, "SET", KeyOf(node), "10").ShouldBe("+OK");
        cluster.Paused = -1;
        cluster.Elapse(1_000);
        node.TakeOutput().ShouldBe(":11");
    }

    [Fact]
    public void A_script_that_computes_between_its_commands_still_pauses()
    {
        var cluster = new LoopCluster(3);
        LoopNode node = cluster[cluster[0].ReplicasOf("")[1]];
        node.Send("EVAL", "for i = 1, 100 do for j = 1, 9e4 do end redis.call('PING') end", "0").ShouldBeEmpty();
        node.Node.Scripts.Running.TryKill(isFunctionKill: false).ShouldBeNull();
    }

    /// <summary>
    /// Starts the slow script. A script pauses by awaiting a dummy request, which is routed to the first replica of the
    /// key "". The script runs on another node, so each pause is a round trip that the test can delay.
    /// </summary>
    private static (LoopCluster Cluster, LoopNode Node) StartSlow(int replicas)
    {
        NodeOptions shortSlices = With(new ScriptLimits { StepsPerSlice = 1_000 });
        var cluster = new LoopCluster(3, replicas: replicas, options: shortSlices);
        LoopNode node = cluster[(cluster[0].ReplicasOf("")[0] + 1) % 3];
        cluster.Ask(0, "SET", KeyOf(node), "1").ShouldBe("+OK");
        node.Send("EVAL", Slow, "2", KeyOf(node), $"{{{KeyOf(node)}}}copy").ShouldBeEmpty();
        return (cluster, node);
    }

    /// <summary>A key that another node coordinates.</summary>
    private static string KeyOf(LoopNode node) => Enumerable.Range(0, 100)
        .Select(static number => $"key{number}").First(key => node.ReplicasOf(key)[0] != node.Index);

    /// <summary>The node runs for a few messages, and then is not scheduled for a while.</summary>
    private static void Starve(LoopCluster cluster, LoopNode node, int ms)
    {
        node.Tick();
        for (int messages = 0; messages < 8; messages++)
            cluster.RunOnce();
        cluster.Paused = node.Index;
        cluster.Elapse(ms);
        cluster.Paused = -1;
    }

    private static NodeOptions With(ScriptLimits limits) => new() { Families = new CommandOptions { Scripts = limits } };
}
