using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Protocols.Resp;
using Torc.Simulator.Defects;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Clients.Sessions;

/// <summary>
/// To keep their order across keys, pipelined commands and multi-key reads run as a group of optimistic transactions,
/// which the replicas validate and commit in one batch. These tests also cover the fallbacks: running a command alone,
/// or first taking holds (locks at each key's coordinator). A bulk load is a long run of one command, which is exempt
/// from the ordering.
/// </summary>
public sealed class PipelineGroupTests
{
    private static readonly string[] Templates =
    [
        "SET K V", "SET K V NX", "SET K V GET", "SET K V EX 100", "GET K", "GETDEL K", "INCR K", "APPEND K V", "DEL K",
        "TYPE K", "TTL K", "EXPIRE K 50", "PERSIST K", "STRLEN K", "HSET K f V", "HINCRBY K g 1", "HGET K f",
        "LPUSH K V", "RPOP K", "LRANGE K 0 -1", "SADD K V", "SCARD K", "ZADD K V m", "ZSCORE K m", "MGET K L",
        "EXISTS K L", "MSET K V L V", "DEL K L", "RENAME K L", "OBJECT ENCODING K", "PING", "SELECT D", "GET",
        "TS.ADD K V 1", "PUBLISH channel V", "MULTI|INCR K|GET L|EXEC", "CLIENT REPLY SKIP|SET K V",
        "EVAL return(redis.call('TYPE',KEYS[1])) 1 K", "TORC.REQUEST R INCR K", "HDEL K f",
    ];

    public static TheoryData<int, int, PipelineOrder, ulong> Clusters => new()
    {
        { 1, 1, PipelineOrder.Bulk, 1 },
        { 1, 4, PipelineOrder.Bulk, 2 },
        { 3, 1, PipelineOrder.Bulk, 3 },
        { 3, 4, PipelineOrder.Strict, 4 },
        { 5, 2, PipelineOrder.Bulk, 5 },
        { 5, 2, PipelineOrder.Key, 6 },
    };

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_script_that_returns_its_own_TIMEOUT_error_does_not_stop_the_pipeline(int nodes)
    {
        var cluster = new LoopCluster(nodes);

        cluster[0].CallPipelined("EVAL return(redis.error_reply('TIMEOUT_LOCK')) 1 k", "PING", "SET a 1")
            .ShouldEndWith("+PONG +OK");
    }

    [Fact]
    public void A_request_ID_deduplicates_a_write_that_waited_behind_pipelined_reads()
    {
        var cluster = new LoopCluster(3);
        cluster[0].Call("TORC.CONSISTENCY", "WRITE", "ONE").ShouldBe("+OK");
        cluster[0].CallPipelined("GET a", "GET b", "TORC.REQUEST id SET k 1").ShouldEndWith("+OK");
        cluster[1].Call("INCR", "k").ShouldBe(":2");

        cluster[0].CallPipelined("GET a", "GET b", "TORC.REQUEST id SET k 1").ShouldEndWith("+OK");

        cluster[1].Call("GET", "k").ShouldBe("$1 2");
    }

    [Theory]
    [MemberData(nameof(Clusters))]
    public void A_pipeline_gets_the_replies_of_its_commands_sent_one_by_one(
        int nodes, int shards, PipelineOrder order, ulong seed)
    {
        var random = new SeededRandom(seed);
        var pipelined = new LoopCluster(nodes, shards: shards, order: order);
        var oneByOne = new LoopCluster(nodes, shards: shards);
        for (int round = 0; round < 40; round++)
        {
            string[] commands = [.. Enumerable.Range(0, 1 + random.Below(30)).SelectMany(_ => RandomCommands(random))];
            using var bytes = new ByteWriter();
            Array.ForEach(commands, command => bytes.Command(command.Split(' ')));
            foreach (byte[] piece in bytes.Written.ToArray().Chunk(1 + random.Below(bytes.Length)))
            {
                pipelined[0].Receive(piece);
                pipelined.RunOnce();
            }
            pipelined.Run();

            IEnumerable<string> expected = commands.Select(command => oneByOne[0].CallPipelined(command));
            pipelined[0].TakeOutput().ShouldBe(
                string.Join(' ', expected.Where(static reply => reply.Length > 0)),
                $"seed {seed}, round {round}: {string.Join('|', commands)}");
        }
    }

    [Fact]
    public void A_short_pipeline_commits_as_one_batch_and_a_lone_command_uses_no_batch()
    {
        var cluster = new LoopCluster(3, shards: 1);
        Prepares prepares = PreparesAt(cluster[1]);

        cluster[0].CallPipelined("SET a 1").ShouldBe("+OK");
        prepares.Modes.ShouldBeEmpty();

        cluster[0].CallPipelined("INCR a", "EXPIRE a 100", "HSET h f v", "GET a").ShouldBe(":2 :1 :1 $1 2");
        prepares.Modes.ShouldHaveSingleItem().ShouldNotBe(PrepareMode.Validate);
    }

    [Theory]
    [InlineData("MGET a b", 1)]
    [InlineData("EXISTS a b", 1)]
    [InlineData("GET a|TTL b", 1)]
    [InlineData("MULTI|GET a|GET b|EXEC", 2)]
    public void Plain_reads_are_validated_in_one_round(string pipeline, int rounds)
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[0].Call("SET", "a", "1");
        Prepares prepares = PreparesAt(cluster[1]);

        cluster[0].CallPipelined(pipeline.Split('|')).ShouldNotStartWith("-");

        prepares.Modes.ShouldBe(Enumerable.Repeat(PrepareMode.Validate, rounds));
    }

    [Fact]
    public void A_bulk_load_that_arrives_in_pieces_takes_no_batch()
    {
        var cluster = new LoopCluster(3, shards: 1);
        Prepares prepares = PreparesAt(cluster[1]);
        for (int call = 0; call < 200; call += 2)
        {
            cluster[0].SendPipelined([.. Enumerable.Repeat("INCR n", call == 0 ? 8 : 2)]);
            if (call % 20 == 0)
                cluster.Deliver(0, 2);
        }
        cluster.Run();

        cluster[0].TakeOutput().ShouldBe(string.Join(' ', Enumerable.Range(1, 206).Select(static sum => $":{sum}")));
        prepares.Modes.ShouldBeEmpty();
    }

    [Fact]
    public void Without_a_quorum_each_command_gets_its_own_sloppy_write_or_error()
    {
        var cluster = new LoopCluster(5, shards: 1);
        ushort[] replicas = cluster[0].ReplicasOf("a");
        cluster.Kill(replicas[1]);
        cluster.Kill(replicas[2]);
        cluster.Elapse(5_000);
        LoopNode node = cluster[replicas[0]];

        string replies = node.CallPipelined("SET a 1", "INCR a", "SET a 2");

        replies.ShouldMatch(@"^\+OK -UNAVAILABLE [^+]* \+OK$");
    }

    [Theory]
    [InlineData("SET a 1")]
    [InlineData("SET a 1|INCR b")]
    public void Commands_pipelined_after_a_timed_out_write_are_refused(string first)
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster.Cut(1, 0);
        cluster.Cut(2, 0);
        cluster[0].SendPipelined(first.Split('|'));
        cluster[0].SendPipelined("DEL lock", "SELECT 1", "MULTI", "SET c 1", "EXEC", "PUBLISH news x", "PING");
        cluster.Elapse(10_000);

        string[] replies = Encoding.ASCII.GetString(cluster[0].TakeOutputBytes()).Split("\r\n")[..^1];

        replies[..^7].ShouldAllBe(static reply => reply.StartsWith("-TIMEOUT"));
        replies[^7].ShouldStartWith("-UNAVAILABLE this command did not run");
        replies[^7..].Select(static reply => reply.Split(' ')[0]).ShouldBe(
            ["-UNAVAILABLE", "+OK", "+OK", "-UNAVAILABLE", "-EXECABORT", "-UNAVAILABLE", "+PONG"]);
        cluster.Heal(1, 0);
        cluster.Heal(2, 0);
        cluster.Elapse(10_000);
        cluster[0].CallPipelined("GET c", "SET c 2").ShouldBe("$-1 +OK");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Reads_in_a_group_count_as_lookups_and_accesses(int nodes)
    {
        var cluster = new LoopCluster(nodes, shards: 4);
        LoopNode node = cluster[0];
        node.CallPipelined("SET a 1", "HSET b f v", "SET c 1", "SET d 1");
        cluster.Elapse(5_000);

        node.CallPipelined("GET a", "HGET b f", "TYPE c", "GET missing", "MGET d missing", "GETDEL missing");

        (node.Node.KeyStats.Hits, node.Node.KeyStats.Misses).ShouldBe((4, 3));
        node.CallPipelined("OBJECT IDLETIME a", "OBJECT IDLETIME b", "OBJECT IDLETIME c", "OBJECT IDLETIME d")
            .ShouldBe(":0 :0 :5 :0");
    }

    [Fact]
    public void A_multi_key_read_loads_cold_rows_without_holds()
    {
        LoopCluster cluster = WithColdKey(nodes: 3);
        cluster[0].Call("SET", "b", "1");
        Prepares prepares = PreparesAt(cluster[1]);

        cluster[0].CallAndWait("MGET", "cold", "missing", "b").ShouldBe("*3 $1 b $-1 $1 1");

        prepares.Modes.ShouldBe([PrepareMode.Validate]);
        prepares.Promises.ShouldBe(0);
    }

    [Theory]
    [InlineData("BULK", "*2 $1 1 $1 1")]
    [InlineData("KEY", "*2 $1 1 $1 2")]
    public void On_a_standalone_node_a_transaction_with_holds_sees_a_pipeline_in_order(string order, string seen)
    {
        const string script = "return {redis.call('GET', KEYS[1]), redis.call('GET', redis.call('GET', 'cold'))}";
        LoopNode node = WithColdKey(nodes: 1)[0];
        node.CallPipelined("SET a 1", "SET b 1");
        node.HeldReads = [];
        node.Send("EVAL", script, "1", "a").ShouldBeEmpty();

        node.ReceiveFromOther(Encoding.ASCII.GetBytes($"TORC.CONSISTENCY PIPELINE-ORDER {order}\nINCR a\nSET b 2\n"));
        while (node.HeldReads.TryDequeue(out (int Shard, ColdRead Read) held))
            node.Read(held.Shard, held.Read);

        node.TakeOutput().ShouldBe(seen);
        node.CallPipelined("MGET a b").ShouldBe("*2 $1 2 $1 2");
    }

    [Theory]
    [InlineData(3, 20_000)]
    [InlineData(5, 300)]
    public void A_wide_read_with_large_values_works_while_a_node_is_down(int nodes, int keys)
    {
        var cluster = new LoopCluster(nodes);
        string large = new('x', 100_000);
        cluster[0].CallPipelined($"SET k1 {large}", $"SET k2 {large}", "RPUSH k3 x").ShouldBe("+OK +OK :1");
        cluster.Kill(1);
        cluster.Elapse(5_000);
        string[] names = [.. Enumerable.Range(0, keys).Select(static key => $"k{key}")];

        cluster[0].CallAndWait(["EXISTS", .. names]).ShouldBe(":3");
        cluster[0].CallAndWait(["MGET", .. names[..5]]).ShouldBe($"*5 $-1 $100000 {large} $100000 {large} $-1 $-1");
    }

    [Fact]
    public void Pipelines_that_read_the_same_key_do_not_abort_each_other()
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[0].Call("SET", "config", "c");
        Prepares prepares = PreparesAt(cluster[1]);
        for (int node = 0; node < 3; node++)
            cluster[node].SendPipelined("GET config", $"INCR counter{node}");
        cluster.Run();

        Enumerable.Range(0, 3).Select(node => cluster[node].TakeOutput()).ShouldAllBe(static got => got == "$1 c :1");
        prepares.Modes.Count.ShouldBe(2, "one batch from each peer");
    }

    [Theory]
    [InlineData("GET a|GET b|INCR nN", "SET a 1")]
    [InlineData("GET a|GET b|INCR nN", "INCR a")]
    [InlineData("GET a|GET b|INCR nN", "MSET a 1 b 1")]
    [InlineData("SET a N", "MGET a b")]
    [InlineData("INCR a|INCR b", "MGET a b")]
    public void Continuous_commands_from_other_nodes_do_not_starve_a_command_on_the_same_keys(string stream, string command)
    {
        const int nodes = 4, stepsMax = 20_000;
        var cluster = new LoopCluster(nodes, shards: 1);
        var random = new SeededRandom(1);
        for (int step = 0, answered = 0; answered < 20; step++)
        {
            step.ShouldBeLessThan(stepsMax, $"only {answered} calls were answered");
            for (int node = 1; node < nodes; node++)
            {
                if (cluster[node].IsIdle)
                    cluster[node].SendPipelined(stream.Replace(" N", $" {node}").Replace("nN", $"n{node}").Split('|'));
            }
            if (cluster[0].IsIdle)
            {
                string reply = cluster[0].TakeOutput();
                reply.ShouldNotStartWith("-");
                answered += reply.Length > 0 ? 1 : 0;
                cluster[0].SendPipelined(command);
            }
            int link = random.Below(nodes * nodes);
            if (!Enumerable.Range(link, nodes * nodes).Any(next => cluster.Deliver(next / nodes % nodes, next % nodes)))
                cluster.Elapse(20);
        }
    }

    [Fact]
    public void A_connection_can_override_the_pipeline_order_of_its_database()
    {
        var cluster = new IndexedCluster(3);
        LoopNode node = cluster[0];
        cluster.Ask(0, "TORC.CLUSTER KEYSPACE 0 PIPELINE-ORDER key").ShouldNotStartWith("-");
        cluster.SubmitClusterRequests(0);
        cluster.Loop.Elapse(2_000);

        cluster[1].Call("TORC.CONSISTENCY", "GET").ShouldEndWith("pipeline-order $3 key");
        node.CallPipelined("TORC.CONSISTENCY PIPELINE-ORDER STRICT", "TORC.CONSISTENCY GET").ShouldEndWith("$6 strict");
        node.CallPipelined("TORC.CONSISTENCY PIPELINE-ORDER some").ShouldStartWith("-ERR unknown pipeline order 'some'");
        node.CallPipelined("RESET", "SELECT 1", "TORC.CONSISTENCY GET").ShouldEndWith("$4 bulk");
    }

    [Fact]
    public void Changing_the_pipeline_order_of_a_database_requires_cluster_level_8()
    {
        var cluster = new LoopCluster(3, levelMax: ClusterLevel.PipelineOrders - 1);

        cluster[0].CallAndWait("TORC.CLUSTER", "PLAN", "KEYSPACE", "0", "PIPELINE-ORDER", "key")
            .ShouldContain("requires cluster level 8");
    }

    /// <summary>Creates a cluster in which the key "cold" has the value "b" and is only on disk.</summary>
    private static LoopCluster WithColdKey(int nodes)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = 1 << 14,
            ResidentBytesMax = 1 << 15,
            DirectoryBytesMax = 16 << 20,
            ReservedSegments = 0,
        };
        var cluster = new LoopCluster(nodes, shards: 1, storage: storage);
        cluster[0].Call("SET", "cold", "b").ShouldBe("+OK");
        for (int key = 0; key < 60; key++)
        {
            cluster[0].CallAndWait("SET", $"filler{key}", new string('f', 1_500)).ShouldBe("+OK");
            cluster.Elapse(20);
        }
        var record = new RecordKey(0, (ushort)cluster[0].PartitionOf("cold"), "cold"u8);
        cluster[0].Node.Shards[0].Store.Find(record, null, out _, out _).ShouldBe(FindOutcome.Cold);
        return cluster;
    }

    private static string[] RandomCommands(SeededRandom random)
    {
        string template = Templates[random.Below(Templates.Length)];
        int calls = random.Chance(0.1) ? 1 + random.Below(12) : 1;
        return [.. Enumerable.Repeat(template, calls).SelectMany(static text => text.Split('|')).Select(Fill)];

        string Fill(string command) => string.Join(' ', command.Split(' ').Select(word => word switch
        {
            "K" or "L" => $"key{random.Below(6)}",
            "V" => $"{random.Below(100)}",
            "D" => $"{random.Below(2)}",
            "R" => $"request{random.Below(int.MaxValue)}",
            _ => word,
        }));
    }

    private static Prepares PreparesAt(LoopNode node) => (Prepares)(node.Interceptor = new Prepares());

    /// <summary>
    /// Records the batch prepare messages and Paxos promise requests that a node receives from its peers.
    /// </summary>
    private sealed class Prepares : FrameTampering
    {
        public List<PrepareMode> Modes { get; } = [];

        public int Promises { get; private set; }

        public override void Deliver(Shard shard, ushort from, in PeerMessage message)
        {
            if (message.Kind == PeerMessageKind.Prepare)
                Modes.Add(PrepareMessage.Read(message.Body)!.Mode);
            Promises += message.Kind == PeerMessageKind.Promise ? 1 : 0;
            shard.OnPeerMessage(from, message);
        }
    }
}
