using Torc.Base;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.MapReduce;

public sealed class MapReduceTests
{
    private const string Sums = """
        return {
          map = function(key, sale) emit(sale.shop, tonumber(sale.price)) end,
          combine = function(a, b) return a + b end,
        }
        """;

    private const string Endless = "return {map = function() while true do pcall(function() while true do end end) end end}";

    private SteppedCluster _cluster = new(new LoopCluster(3, partitions: 32), 3);

    [Fact]
    public void Every_node_returns_the_correct_sums()
    {
        string expected = WriteSales(600);
        Do("HSET other:1 shop s1 price 1000000", "HSET sale:gone shop s1 price 7", "DEL sale:gone", "HSET sale:old shop s1 price 7", "PEXPIRE sale:old 1");
        _cluster.Cluster.WallMs += 2;
        for (int node = 0; node < 3; node++)
            _cluster.Call(node, "TORC.MAPREDUCE", "RUN", Sums, "sale:").ToString().ShouldBe(expected);
        Run(Sums, "nothing:").ShouldBe("[]");
        Do("SELECT 1");
        Run(Sums, "sale:").ShouldBe("[]");
    }

    [Theory]
    [InlineData(3, 3, 1)]
    [InlineData(3, 3, 12)]
    [InlineData(3, 3, 24)]
    [InlineData(5, 3, 8)]
    public void Other_replicas_take_over_when_a_node_fails_during_a_job(int nodes, int replicas, int partitionsDone)
    {
        _cluster = new SteppedCluster(new LoopCluster(nodes, partitions: 64, replicas: replicas), nodes);
        string expected = WriteSales(400);
        _cluster.Begin(0, "TORC.MAPREDUCE", "RUN", Sums, "sale:");
        _cluster.Until(() => Status()["partitions_done"]!.Integer >= partitionsDone && _cluster.Cluster[1].HeldReads!.Count > 0);
        _cluster.DeadNode = 1;
        _cluster.Cluster.Kill(1);
        _cluster.Await(0).ToString().ShouldBe(expected);
    }

    [Fact]
    public void A_job_on_a_stale_replica_honors_the_read_consistency_level()
    {
        _cluster = new SteppedCluster(new LoopCluster(3, partitions: 8, sloppy: false), 3);
        _cluster.Cluster.Cut(0, 2);
        _cluster.Cluster.Cut(1, 2);
        for (int key = 1; key <= 100; key++)
            _cluster.Cluster[0].Call("SET", $"n:{key}", $"{key}").ShouldBe("+OK");
        for (int node = 0; node < 2; node++)
        {
            _cluster.Cluster.DropFrames(node, 2);
            _cluster.Cluster.Heal(node, 2);
        }
        _cluster.Cluster[2].LiveRecords().ShouldBeLessThan(100);
        const string Script = "return {map = function(_, value) emit('sum', tonumber(value)) end, combine = function(a, b) return a + b end}";
        _cluster.Call(2, "TORC.MAPREDUCE", "RUN", Script, "n:").ToString().ShouldBe("""["sum", (integer) 5050]""");
    }

    [Fact]
    public void Each_data_type_is_passed_to_map_in_its_own_Lua_form()
    {
        Do("SET k:s text", "HSET k:h a 1", "RPUSH k:l x y", "SADD k:set m", "ZADD k:z 1.5 m", "XADD k:stream * a 1",
            """JSON.SET k:j $ {"a":[1,true,null]}""", "HELLO 3");
        const string Script = "return {map = function(key, value, type) emit(type, value) end, reduce = function(_, values) return values[1] end}";
        Run(Script, "k:").ShouldBe("""
            {"hash", {"a", "1"}, "json", {"a", [(integer) 1, (true), (nil)]}, "list", ["x", "y"], "set", ["m"], "string", "text", "zset", {"m", (double) 1.5}}
            """);
        Run(Script, "k:", "TYPE", "List").ShouldBe("""{"list", ["x", "y"]}""");
    }

    [Fact]
    public void Reduce_gets_arguments_and_may_leave_keys_out()
    {
        Do("MSET n:1 1 n:2 2 n:3 3 n:4 4 n:5 10");
        const string Script = """
            return {
              map = function(key, value) emit(value % ARGV[1], {sum = tonumber(value), count = 1}) emit('all', {sum = 0, count = 1}) end,
              combine = function(a, b) return {sum = a.sum + b.sum, count = a.count + b.count} end,
              reduce = function(key, total) if total.count >= tonumber(ARGV[2]) then return total.sum / total.count end end,
            }
            """;
        Run(Script, "n:", "ARGS", "2", "1").ShouldBe("""[(integer) 0, "5.333333333333333", (integer) 1, (integer) 2, "all", (integer) 0]""");
        Run(Script, "n:", "ARGS", "2", "4").ShouldBe("""["all", (integer) 0]""");
    }

    [Fact]
    public void Values_on_disk_and_chunked_values_are_mapped()
    {
        var storage = new StorageOptions { SegmentBytes = 1 << 20, Mode = StorageMode.Log };
        var cluster = new LoopCluster(1, replicas: 1, storage: storage, options: new NodeOptions { ChunkedRowBytesMin = 32 << 10, ChunkBytes = 4 << 10 });
        _cluster = new SteppedCluster(cluster, 1);
        for (int batch = 0; batch < 20; batch++)
            _cluster.Call(0, ["RPUSH", "big:list", .. Enumerable.Range(0, 100).Select(item => $"{item,60}")]).IsError.ShouldBeFalse();
        Do($"SET big:text {new string('x', 100_000)}", "SET big:short abc");
        for (int round = 0; round < 1_000; round++)
            _cluster.Round();
        cluster.StartOn(0, [.. cluster[0].Disks]);
        _cluster = new SteppedCluster(cluster, 1);
        Run("return {map = function(key, value) emit(key, #value) end}", "big:").ShouldBe(
            """["big:list", [(integer) 2000], "big:short", [(integer) 3], "big:text", [(integer) 100000]]""");
    }

    [Fact]
    public void A_running_job_reports_progress_and_does_not_block_other_clients()
    {
        string expected = WriteSales(300);
        _cluster.Begin(0, "TORC.MAPREDUCE", "RUN", Sums, "sale:", "NAME", "sums");
        _cluster.Until(() => Status()["partitions_done"]!.Integer >= 8);
        RespValue status = Status();
        (status["name"]!.Text, status["prefix"]!.Text, status["stage"]!.Text, status["partitions"]!.Integer).ShouldBe(("sums", "sale:", "map", 32));
        status["rows"]!.Integer.ShouldBeInRange(1, 299);
        _cluster.Cluster[1].Call("SET", "a", "b").ShouldBe("+OK");
        _cluster.CallOnNewConnection(0, "TORC.MAPREDUCE STATUS other").Items.ShouldBeEmpty();
        _cluster.Await(0).ToString().ShouldBe(expected);
        _cluster.CallOnNewConnection(0, "TORC.MAPREDUCE STATUS").Items.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(Endless)]
    [InlineData("while true do end")]
    [InlineData("return {map = function() emit(1, 1) end, reduce = function() while true do end end}")]
    public void Cancel_timeout_and_disconnect_each_stop_all_work(string script)
    {
        WriteSales(20);
        BeginAndWait(script);
        _cluster.CallOnNewConnection(0, "TORC.MAPREDUCE CANCEL other").Integer.ShouldBe(0);
        _cluster.CallOnNewConnection(0, "TORC.MAPREDUCE CANCEL long").Integer.ShouldBe(1);
        _cluster.Await(0).Text.ShouldBe("ERR the map-reduce job was canceled");
        AssertAllWorkStops();

        Run(script, "sale:", "TIMEOUT", "30").ShouldStartWith("(error) TIMEOUT the query did not finish within 30 ms (TIMEOUT)");
        AssertAllWorkStops();

        BeginAndWait(script);
        _cluster.Cluster[0].Reconnect();
        AssertAllWorkStops();
    }

    /// <summary>
    /// The test advances time without running any background work. The script fails as soon as it runs, so a timeout
    /// proves that it did not run in the foreground, where it would block other commands.
    /// </summary>
    [Fact]
    public void Scripts_run_only_in_the_background_and_a_stalled_step_times_out()
    {
        _cluster.Begin(0, "TORC.MAPREDUCE", "RUN", "error('it ran')", "sale:", "TIMEOUT", "30");
        for (int tick = 0; tick < 30; tick++)
            _cluster.Cluster.Elapse(10);
        _cluster.Await(0).Text.ShouldStartWith("TIMEOUT");
        AssertAllWorkStops();
    }

    [Fact]
    public void Settings_cap_the_TIMEOUT_and_MEMORY_options()
    {
        _cluster = new SteppedCluster(new LoopCluster(3, options: new NodeOptions { MapReduceTimeoutMs = 20, MapReduceMemoryBytesMax = 1 << 20 }), 3);
        WriteSales(20);
        Run(Endless, "sale:", "TIMEOUT", "100000").ShouldStartWith("(error) TIMEOUT the query did not finish within 20 ms (mapreduce-timeout-ms)");
        Run("return string.rep('x', 2e6)", "sale:", "MEMORY", "100000000").ShouldContain("more than 1048576 bytes (mapreduce-memory-max)");
    }

    [Theory]
    [InlineData("return {map = function() for i = 1, 1e9 do emit(i, i) end end}")]
    [InlineData("return {map = function(key) emit(key, string.rep('x', 1e5)) end}")]
    [InlineData("return {map = function() local t = {} for i = 1, 40 do t = {t, t} end emit(1, t) end}")]
    [InlineData("local s = string.rep('x', 2e5) return {map = function(key) emit(key, 1) end, reduce = function() return s end}")]
    public void Exceeding_the_memory_limit_gives_an_error_that_names_the_limit(string script)
    {
        WriteSales(30);
        Run(script, "sale:", "MEMORY", "1048576").ShouldStartWith("(error) ERR the map-reduce job needs more than 1048576 bytes (MEMORY)");
        AssertAllWorkStops();
    }

    [Theory]
    [InlineData("return {", "Error compiling script")]
    [InlineData("return 1", "must return a table with a map function")]
    [InlineData("return {map = type, reducer = type}", "but has reducer, a function")]
    [InlineData("return {\nmap = function(key, value) emit(key, value.a.b) end}", "user_script:2: attempt to index field 'a' (a nil value)")]
    [InlineData("return {map = function(key, value) error('no') end}", "(key 'k')")]
    [InlineData("return {map = function(key) emit({}, 1) end}", "must be a string or a number")]
    [InlineData("return {map = function(key) emit(key) end}", "a value that is not nil")]
    [InlineData("return {map = function(key) emit(1, 1) emit(1, 1) end, combine = function() end}", "combine must return a value")]
    [InlineData("return {map = function(key) emit(key, type) end}", "a function cannot be emitted")]
    [InlineData("return {map = function(key) local t = {} t[1] = t emit(key, t) end}", "or contains itself")]
    [InlineData("return {map = function(key) pcall(redis.call, 'DEL', key) end}", "cannot call commands")]
    [InlineData("return {map = function(key) x = 1 end}", "readonly table")]
    [InlineData("return {map = function(key) emit(1, 1) end, reduce = function() emit(1, 1) end}", "nonexistent global variable 'emit'")]
    public void Script_errors_are_reported(string script, string error)
    {
        Do("SET k v");
        string reply = Run(script, "");
        reply.ShouldStartWith("(error) ERR ");
        reply.ShouldContain(error);
        _cluster.Call(0, "GET", "k").Text.ShouldBe("v");
    }

    [Theory]
    [InlineData("NAME", "at argument 4: expected a NAME")]
    [InlineData("TYPE stream", "expected a TYPE: string, json, hash, zset, list, set")]
    [InlineData("NAME a TIMEOUT 0", "at argument 6: expected a TIMEOUT")]
    [InlineData("MEMORY 1mb", "expected a MEMORY")]
    [InlineData("COUNT 1", "expected NAME, TYPE, TIMEOUT, MEMORY or ARGS")]
    public void Invalid_options_are_reported(string options, string error) => Run(Sums, "sale:", options.Split(' ')).ShouldContain(error);

    [Fact]
    public void A_user_needs_read_access_to_the_whole_prefix_and_sees_only_their_own_jobs()
    {
        var host = new ScriptedHost(password: null);
        _cluster = new SteppedCluster(new LoopCluster(3, nodeHost: host), 3);
        string expected = WriteSales(20);
        _cluster.Begin(0, "ACL SETUSER ada on >secret %R~sale:* %W~other:* +@all".Split(' '));
        _cluster.Until(() => host.RequestedChanges.Count > 0);
        _cluster.Cluster[0].ControlTurn((control, outbox) => control.Submit(new ClusterRequest(1, host.RequestedChanges[0]), _cluster.Cluster.Now, outbox));
        _cluster.Await(0).Text.ShouldBe("OK");
        Do("AUTH ada secret");
        Run(Sums, "sale:").ShouldBe(expected);
        foreach (string prefix in (string[])["", "sale", "other:"])
            Run(Sums, prefix).ShouldStartWith("(error) NOPERM");
        BeginAndWait(Endless);
        _cluster.CallOnNewConnection(0, "TORC.MAPREDUCE STATUS").Items.ShouldBeEmpty();
        _cluster.CallOnNewConnection(0, "TORC.MAPREDUCE CANCEL long").Integer.ShouldBe(0);
        _cluster.CallOnNewConnection(0, "AUTH ada secret", "TORC.MAPREDUCE CANCEL long").Integer.ShouldBe(1);
    }

    [Fact]
    public void Jobs_are_refused_in_transactions_in_scripts_and_at_older_cluster_levels()
    {
        _cluster.Call(0, "EVAL", "return redis.call('TORC.MAPREDUCE', 'RUN', 'return 1', '')", "0").Text.ShouldContain("not allowed from script");
        Do("MULTI");
        Run(Sums, "").ShouldContain("not allowed inside a transaction");
        _cluster = new SteppedCluster(new LoopCluster(3, levelMax: 4), 3);
        Run(Sums, "").ShouldContain("level");
    }

    private string Run(string script, string prefix, params string[] options) =>
        _cluster.Call(0, ["TORC.MAPREDUCE", "RUN", script, prefix, .. options]).ToString();

    private RespValue Status() => _cluster.CallOnNewConnection(0, "TORC.MAPREDUCE STATUS").Items.ShouldHaveSingleItem();

    private void Do(params string[] commands)
    {
        foreach (string command in commands)
        {
            RespValue reply = _cluster.Call(0, command.Split(' '));
            reply.IsError.ShouldBeFalse($"{command}: {reply}");
        }
    }

    private void BeginAndWait(string script)
    {
        _cluster.Begin(0, "TORC.MAPREDUCE", "RUN", script, "sale:", "NAME", "long");
        for (int round = 0; round < 60; round++)
            _cluster.Round();
        _cluster.IsIdle.ShouldBeFalse();
    }

    private void AssertAllWorkStops()
    {
        for (int round = 0; round < 10; round++)
            _cluster.Round();
        _cluster.IsIdle.ShouldBeTrue();
        _cluster.CallOnNewConnection(0, "TORC.MAPREDUCE STATUS").Items.ShouldBeEmpty();
    }

    /// <summary>Writes random sales, and returns the expected reply of <see cref="Sums"/>.</summary>
    private string WriteSales(int count)
    {
        var random = new SeededRandom((ulong)count);
        var sums = new SortedDictionary<string, long>(StringComparer.Ordinal);
        for (int sale = 0; sale < count; sale++)
        {
            (string shop, int price) = ($"s{random.Below(12)}", 1 + random.Below(10_000));
            sums[shop] = sums.GetValueOrDefault(shop) + price;
            Do($"HSET sale:{sale} shop {shop} price {price}");
        }
        return $"[{string.Join(", ", sums.Select(sum => $"\"{sum.Key}\", (integer) {sum.Value}"))}]";
    }
}
