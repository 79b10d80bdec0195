using System.Text;
using Torc.Commands;
using Torc.Commands.Search.Indexes;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Scripts;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node.Feeds;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// A limit that Redis does not have must fail the whole transaction or script, on every route. Each test writes the key
/// "live" and then exceeds a limit, and expects the key to keep its old value.
/// </summary>
public sealed class LimitAtomicityTests
{
    private const string TooLong = "string exceeds maximum allowed size";
    private const string Write = "redis.call('SET', KEYS[1], 'new') ";

    private static readonly string[] Routes = ["single_turn", "group", "home", "holds", "legacy"];

    /// <summary>Commands that Redis would run, each with a part of Torc's error.</summary>
    private static readonly Dictionary<string, (string Command, string Error)> Commands = new()
    {
        ["string growth"] = ("SETRANGE k 9000000 x", TooLong),
        ["bitmap growth"] = ("SETBIT k 80000000 1", TooLong),
        ["growth of a large string"] = ("SETRANGE large 9000000 x", TooLong),
        ["BITFIELD span"] = ("BITFIELD large SET u8 0 1 SET u8 #190000 1", "bytes apart"),
        ["MGET reply"] = ("MGET" + Repeat(" text", 100), "the reply is over the limit"),
        ["LCS table"] = ("LCS text text", "transient memory for LCS"),
        ["random members"] = ("SRANDMEMBER k -2000000", "a negative count can return at most"),
        ["pattern"] = ($"HSCAN k 0 MATCH *{Repeat("a?", 9_000)}*", "between two stars"),
        ["RESTORE type"] = ("RESTORE k 0 d\t\0\0\0\0\0\0\0\0\0", "Torc does not support RDB type"),
        ["JSON document"] = ($"JSON.SET k $ [1{Repeat(",1e15", 8_000)}]", "over the limit of"),
        ["JSON path"] = ($"JSON.MGET k $.{Repeat("x", 5_000)}", "the path is over the limit"),
        ["series labels"] = ($"TS.ADD k 1 1 LABELS name {Repeat("x", 17_000)}", "labels are limited"),
        ["suggestion"] = ($"FT.SUGADD k {Repeat("x", 2_000)} 1", "a suggestion must be"),
    };

    /// <summary>Lua code that Redis would run, each with a part of Torc's error.</summary>
    private static readonly Dictionary<string, (string Code, string Error)> Scripts = new()
    {
        ["steps"] = ("for i = 1, 1e8 do end", "script-time-max-ms"),
        ["memory"] = ("string.rep('x', 2^23)", "script-memory-max"),
        ["memory in a coroutine"] =
            ("coroutine.resume(coroutine.create(function() string.rep('x', 2^23) end))", "script-memory-max"),
        ["Lua pattern"] = ("string.find(('x'):rep(24), ('x?'):rep(24) .. 'y')", "pattern too complex"),
        ["argument"] = ("redis.call('SET', 'k', string.rep('x', 200000))", "argument too long"),
        ["KEYS pattern"] = ("redis.call('KEYS', '*' .. string.rep('a?', 9000) .. '*')", "between two stars"),
        ["search query"] = ("redis.call('FT.SEARCH', 'index', '*')", "not allowed from script"),
        ["SWAPDB"] = ("redis.call('SWAPDB', 0, 1)", "not allowed from script"),
    };

    public static TheoryData<string, string> CommandsOnEachRoute => OnEachRoute(Commands.Keys);

    public static TheoryData<string, string> ScriptsOnEachRoute => OnEachRoute(Scripts.Keys);

    [Theory]
    [MemberData(nameof(CommandsOnEachRoute))]
    public void A_command_over_a_limit_fails_its_transaction_or_script(string route, string limit)
    {
        LoopCluster cluster = Open(route);
        (string command, string error) = Commands[limit];

        ShouldChangeNothing(cluster, Exec(cluster, "SET live new", command, "SET live newer"), error);
        ShouldFailInEveryScript(cluster, "redis.call(unpack(ARGV))", error, command.Split(' '));
        ShouldFailInEveryScript(cluster, "redis.pcall(unpack(ARGV))", error, command.Split(' '));
    }

    [Theory]
    [MemberData(nameof(ScriptsOnEachRoute))]
    public void A_script_over_a_limit_fails_its_transaction(string route, string limit) =>
        ShouldFailInEveryScript(Open(route), Scripts[limit].Code, Scripts[limit].Error);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void During_an_upgrade_swapping_in_a_value_that_is_too_large_keeps_the_old_value(int nodes)
    {
        var storage = new StorageOptions { SegmentBytes = 4 << 20, LargeRows = new LargeCollections() };
        var cluster = new LoopCluster(nodes, shards: 1, storage: storage, levelMax: ClusterLevel.MovedValues - 1);
        cluster.Ask(0, "SET", "live", "old").ShouldBe("+OK");
        cluster.Ask(0, "SETBIT", "staging", $"{70 << 23}", "1").ShouldBe(":0");

        string reply = Exec(cluster, "DEL live", "RENAME staging live");

        ShouldChangeNothing(cluster, reply, "needs the entire value");
        reply.ShouldEndWith("(in 'rename'; the transaction changed nothing)");
        cluster.Ask(0, "EXISTS", "staging").ShouldBe(":1");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_script_with_too_many_commands_for_MULTI_fails_the_transaction(int nodes)
    {
        var cluster = new LoopCluster(nodes);
        cluster.Ask(0, "SET", "live", "old").ShouldBe("+OK");
        string[] eval = ["EVAL", Write + "for i = 1, 6e5 do redis.call('GET', KEYS[1]) end", "1", "live"];

        ShouldChangeNothing(cluster, Exec(cluster, [eval]), "Run it outside of MULTI");
    }

    [Fact]
    public void A_transaction_on_one_key_is_not_committed_as_a_compare_and_set()
    {
        LoopCluster cluster = Open("group");
        long before = CountOf(cluster, "one_round");
        Exec(cluster, "SET live o", "SETRANGE live 1 ld").ShouldBe("*2 +OK :3");
        CountOf(cluster, "one_round").ShouldBe(before + 1);

        ShouldChangeNothing(cluster, Exec(cluster, "SET live new", "SETRANGE live 9000000 x"), TooLong);
    }

    [Fact]
    public void A_Bloom_filter_over_its_limit_fails_the_transaction()
    {
        LoopCluster cluster = Open("group");
        string reply = Exec(cluster, "SET live new", "BF.RESERVE k 0.0001 1000000000");
        ShouldChangeNothing(cluster, reply, "a Bloom filter is limited");
    }

    [Fact]
    public void An_option_above_the_cluster_level_fails_the_transaction()
    {
        LoopCluster cluster = Open("legacy");
        const string error = "requires cluster level";
        ShouldChangeNothing(cluster, Exec(cluster, "SET live new", "ZSCAN k 0 NOSCORES"), error);
        ShouldFailInEveryScript(cluster, "redis.call('BF.ADD', 'k', 'item')", error);
    }

    [Fact]
    public void A_script_that_writes_the_stream_of_a_feed_changes_nothing()
    {
        LoopCluster cluster = Open("group");
        byte[] stream = FeedKeys.StreamKey(cluster.AddFeed("orders", "order:"), 0);
        string name = Encoding.ASCII.GetString(stream);
        ShouldFailInEveryScript(cluster, "redis.call('DEL', ARGV[1])", "belongs to a feed", name);
    }

    [Fact]
    public void A_refused_SWAPDB_stops_the_commands_after_it()
    {
        LoopCluster cluster = Open("group");
        cluster.AddFeed("orders", "order:");

        Exec(cluster, "SWAPDB 0 1", "DEL live").ShouldContain("-ERR this command did not run");

        cluster.Ask(0, "GET", "live").ShouldBe("$3 old");
    }

    [Theory]
    [InlineData(IndexCatalog.IndexesMax, 1, "FT.CREATE new SCHEMA", "a cluster can have at most")]
    [InlineData(0, 70_000, "FT.CREATE new SCHEMA", "Bad arguments at position")]
    [InlineData(0, 270_000, "FT.CREATE new SCHEMA", "The definition of an index")]
    public void An_index_change_over_a_limit_stops_the_commands_after_it(
        int indexes, int prefixBytes, string change, string error)
    {
        var cluster = new IndexedCluster(1);
        cluster.Ask(0, "SET live old").ShouldBe("+OK");
        string prefix = Repeat("p", prefixBytes);
        for (int index = 0; index < indexes; index++)
            cluster.Ask(0, $"FT.CREATE index{index} PREFIX 1 {prefix} SCHEMA f TAG").ShouldBe("+OK");

        string reply = Exec(cluster.Loop, $"{change} {prefix}x TAG", "DEL live");

        reply.ShouldStartWith($"*2 -ERR {error}");
        cluster.Ask(0, "GET live").ShouldBe("$3 old");
    }

    [Fact]
    public void An_index_that_exists_already_fails_only_its_command()
    {
        var cluster = new IndexedCluster(1);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        Exec(cluster.Loop, IndexedCluster.Create, "INCR n").ShouldBe("*2 -Index already exists :1");
    }

    [Fact]
    public void A_limit_in_a_later_part_of_a_split_transaction_fails_that_part()
    {
        LoopCluster cluster = Open("group");

        string reply = Exec(cluster, "SET a 1", "TS.MGET FILTER a=b", "SET live new", "SETRANGE k 9000000 x");

        reply.ShouldStartWith("*4 +OK *0 -ERR");
        reply.ShouldEndWith("this part of the transaction changed nothing)");
        cluster.Ask(0, "MGET", "a", "live").ShouldBe("*2 $1 1 $3 old");
    }

    [Theory]
    [InlineData("redis.call('SETRANGE', 'k', 9000000, 'x')")]
    [InlineData("string.rep('x', 2^23)")]
    public void A_limit_after_a_flush_does_not_claim_that_nothing_changed(string code)
    {
        LoopCluster cluster = Open("group");

        string reply = cluster.Ask(0, "EVAL", $"redis.call('FLUSHDB') {Write}{code}", "1", "live");

        reply.ShouldStartWith("-TIMEOUT a script has flushed keys");
        reply.ShouldNotContain("changed nothing");
        cluster.Ask(0, "EXISTS", "live").ShouldBe(":0");
    }

    [Fact]
    public void A_script_whose_KEYS_lacks_replicas_changes_nothing()
    {
        var cluster = new LoopCluster(3, replicas: 1);
        string key = Enumerable.Range(0, 100).Select(static n => $"k{n}").First(k => cluster[0].ReplicasOf(k)[0] == 0);
        cluster.Kill(2);

        cluster.Ask(0, "EVAL", Write + "redis.call('KEYS', '*')", "1", key).ShouldStartWith("-UNAVAILABLE");

        cluster.Ask(0, "EXISTS", key).ShouldBe(":0");
    }

    [Theory]
    [InlineData("single_turn")]
    [InlineData("group")]
    [InlineData("home")]
    [InlineData("holds")]
    public void In_a_pipeline_a_limit_fails_only_its_command(string route)
    {
        LoopCluster cluster = Open(route);
        (string command, string error) = Commands["JSON document"];

        cluster[0].SendPipelined("INCR n", command, "INCR n", Commands["MGET reply"].Command, "SET live new");
        cluster.Elapse(1_000);

        string reply = cluster[0].TakeOutput();
        reply.ShouldMatch($"^:1 -ERR [^:]*{error}[^:]*:[^:]* :2 -ERR the reply is over the limit.* \\+OK$");
        reply.ShouldNotContain("changed nothing");
        cluster.Ask(0, "GET", "live").ShouldBe("$3 new");
    }

    [Theory]
    [InlineData("LPUSH text x", "-WRONGTYPE")]
    [InlineData("SETRANGE k 536870912 x", "-ERR string exceeds maximum allowed size (proto-max-bulk-len)")]
    [InlineData("SETRANGE large 536870912 x", "-ERR string exceeds maximum allowed size (proto-max-bulk-len)")]
    [InlineData("RENAME k other", "-ERR no such key")]
    [InlineData("JSON.SET k $ {", "-ERR invalid JSON")]
    public void An_error_that_Redis_also_returns_fails_only_its_command(string command, string error)
    {
        foreach (LoopCluster cluster in Routes.Select(Open))
        {
            Exec(cluster, "INCR n", command, "INCR n").ShouldStartWith($"*3 :1 {error}");
            const string script = "redis.call('INCR', KEYS[1]) redis.call(unpack(ARGV))";
            cluster.Ask(0, ["EVAL", script, "1", "n", .. command.Split(' ')]).ShouldStartWith(error);
            cluster.Ask(0, "GET", "n").ShouldBe("$1 3");
        }
    }

    /// <summary>The first run does not know the large value's replies yet, and treats the key as missing.</summary>
    [Fact]
    public void A_limit_that_only_a_trial_run_exceeds_does_not_fail_the_script()
    {
        const string script =
            "if redis.call('STRLEN', 'large') == 0 then redis.call('SETRANGE', 'k', 9000000, 'x') end "
            + "return redis.call('SETRANGE', 'large', 200000, 'x')";
        Open("holds").Ask(0, "EVAL", script, "2", "large", "k").ShouldBe(":200001");
    }

    /// <summary>Runs the code after a write, with and without pcall and MULTI, and then as a function.</summary>
    private static void ShouldFailInEveryScript(LoopCluster cluster, string code, string error, params string[] values)
    {
        foreach (string script in (string[])[Write + code, $"{Write}pcall(function() {code} end)"])
        {
            string[] eval = ["EVAL", script, "1", "live", .. values];
            ShouldChangeNothing(cluster, cluster.Ask(0, eval), error);
            ShouldChangeNothing(cluster, Exec(cluster, ["DEL", "live"], eval), error);
        }
        string library = $"#!lua name=limits\nredis.register_function('run', function(KEYS, ARGV) {Write}{code} end)";
        cluster.Ask(0, "FUNCTION", "LOAD", "REPLACE", library).ShouldEndWith("limits");
        ShouldChangeNothing(cluster, cluster.Ask(0, ["FCALL", "run", "1", "live", .. values]), error);
    }

    private static void ShouldChangeNothing(LoopCluster cluster, string reply, string error)
    {
        cluster.Ask(0, "GET", "live").ShouldBe("$3 old");
        reply.ShouldStartWith("-ERR");
        reply.ShouldContain(error);
        reply.ShouldEndWith("changed nothing)");
    }

    /// <summary>Creates a cluster in which node 0's transactions take the route, and checks that they do.</summary>
    private static LoopCluster Open(string route)
    {
        var scripts = new ScriptLimits { StepsMax = 10 * ScriptLimits.StepsPerMs, MemoryBytesMax = 4 << 20 };
        var cluster = new LoopCluster(
            route == "single_turn" ? 1 : 3, shards: 1,
            levelMax: route == "legacy" ? (byte)(ClusterLevel.AtomicCommits - 1) : ClusterLevel.Newest,
            options: new NodeOptions { ReplyBytesMax = 400_000, Families = new CommandOptions { Scripts = scripts } },
            storage: new StorageOptions
            {
                SegmentBytes = 2 * ChunkedCluster.RecordBytes,
                LargeRows = new LargeCollections(),
            });
        cluster.Ask(0, "SET", "large", ChunkedCluster.Text(200_000)).ShouldBe("+OK");
        if (route == "holds")
            cluster.Ask(0, "TORC.CONSISTENCY", "READ", "ALL", "WRITE", "ALL").ShouldBe("+OK");
        if (route == "home")
        {
            string home = Enumerable.Range(0, 100).Select(static n => $"{n}")
                .First(key => cluster[0].ReplicasOf(key)[0] != 0);
            cluster.RouteTo(home, isBusy: true, "live", "n", "k");
        }
        long before = CountOf(cluster, route);
        Exec(cluster, "SET live old", $"SET text {Repeat("x", 5_000)}").ShouldBe("*2 +OK +OK");
        CountOf(cluster, route).ShouldBe(before + 1);
        return cluster;
    }

    private static long CountOf(LoopCluster cluster, string route) =>
        WriteCounters.Of(cluster[0].Node.Shards).Routes.Single(each => each.Route == route).Count;

    private static string Exec(LoopCluster cluster, params string[] commands) =>
        Exec(cluster, [.. commands.Select(static command => command.Split(' '))]);

    private static string Exec(LoopCluster cluster, params string[][] commands)
    {
        cluster.Ask(0, "MULTI").ShouldBe("+OK");
        foreach (string[] command in commands)
            cluster.Ask(0, command).ShouldBe("+QUEUED");
        return cluster.Ask(0, "EXEC");
    }

    private static TheoryData<string, string> OnEachRoute(IEnumerable<string> limits) =>
        [.. Routes.SelectMany(route => limits.Select(limit => (route, limit)))];

    private static string Repeat(string text, int times) => string.Concat(Enumerable.Repeat(text, times));
}
