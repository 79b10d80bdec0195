using Torc.Base;
using Torc.Core.Rows.Trees;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Commands whose work is not bounded by their arguments run in steps. Their replies are compared with those of a node
/// on which every command takes a single step.
/// </summary>
public sealed class LongCommandTests
{
    private const int StepBytes = 2_048;

    private readonly LoopCluster _model = new(
        nodes: 1, partitions: 1, shards: 1,
        storage: new() { SegmentBytes = 16 << 20, Mode = StorageMode.Memory, LargeRows = new LargeCollections() });

    public static TheoryData<string, string> Commands => new()
    {
        { "list", "LPOS k missing" },
        { "list", "LPOS k e7 RANK -150 COUNT 3" },
        { "list", "LINSERT k AFTER last new" },
        { "list", "LREM k 0 e7" },
        { "list", "MULTI|RPUSH k e3|LREM k -190 e3|LPOS k last|EXEC" },
        { "list", "EVAL return(redis.call('LREM','k',redis.call('LPOS','k','last')%200,'e5')) 1 k" },
        { "stream", "XTRIM k MAXLEN 10 DELREF" },
        { "stream", "XADD k ACKED MINID 9999 9999-1 f v" },
        { "stream", "XGROUP DELCONSUMER k g c1" },
        { "stream", "XPENDING k g IDLE 900000000 - + 5" },
        { "stream", "MULTI|XADD k 9999-1 f v|XTRIM k MINID 550 DELREF|XLEN k|EXEC" },
        { "geo", "GEOSEARCH k FROMLONLAT 10 50 BYRADIUS 500 km COUNT 3" },
        { "series", "TS.RANGE k - + AGGREGATION twa 1700 EMPTY" },
        { "series", "TS.REVRANGE k - + AGGREGATION countAll,twa,max 1700" },
        { "series", "TS.REVRANGE k - + FILTER_BY_VALUE 0 0 COUNT 40" },
        { "string", "BITCOUNT k 3 -5 BIT" },
        { "string", "BITPOS k 1 1" },
        { "string", "DIGEST k" },
        { "string", "DELEX k IFDEQ 0123456789abcdef" },
        { "string", "MULTI|SETBIT k 9 1|DIGEST k|SETBIT k 10 1|DIGEST k|EXEC" },
    };

    [Theory]
    [MemberData(nameof(Commands))]
    [Trait("Category", "Long")]
    public void A_long_command_lets_other_keys_be_served_and_outlasts_the_timeout(string type, string command)
    {
        // A fourth node is not a replica of the key, so it forwards the command.
        foreach ((int nodes, bool isPaged) in ((int, bool)[])[(1, true), (1, false), (4, true)])
        {
            LoopCluster cluster = Open(nodes, isPaged);
            Fill(cluster, type);
            ushort[] replicas = cluster[0].ReplicasOf("k");
            int client = Enumerable.Range(0, nodes).FirstOrDefault(node => !replicas.Contains((ushort)node));

            (string reply, int elapsedMs) = RunSlowly(cluster, client, command.Split('|'));

            reply.ShouldBe(_model[0].CallPipelined(command.Split('|')), $"{nodes} nodes, paged: {isPaged}");
            elapsedMs.ShouldBeGreaterThan(cluster.Options.OperationTimeoutMs, $"{nodes} nodes, paged: {isPaged}");
            foreach (string read in ReadsOf(type))
                RunOnBoth(cluster, read);
            _model.Ask(0, "DEL", "k");
        }
    }

    [Theory]
    [InlineData("LPOS k last", true)]
    [InlineData("LPOS k last", false)]
    [InlineData("MULTI|LSET k 5 x|LPOS k last|EXEC", true)]
    public void A_search_ends_on_a_list_that_keeps_changing(string command, bool isPaged)
    {
        for (int reader = 0; reader < 3; reader++)
        {
            LoopCluster cluster = Open(3, isPaged);
            Fill(cluster, "list");
            var random = new SeededRandom((ulong)reader);
            int writer = (reader + 1) % 3, writes = 0;

            (string reply, int elapsedMs) = RunSlowly(cluster, reader, command.Split('|'), () =>
            {
                if (!cluster[writer].IsIdle)
                    return;
                cluster[writer].TakeOutput().ShouldNotContain("-");
                cluster[writer].SendPipelined($"LSET k {random.Below(2_000)} changed{writes++}");
            });

            reply.ShouldEndWith(":2000");
            elapsedMs.ShouldBeGreaterThan(cluster.Options.ForwardTimeoutMs, "the steps must not have grown");
            _model.Ask(0, "DEL", "k");
        }
    }

    [Fact]
    public void A_pipeline_stays_in_order_behind_a_long_command()
    {
        string[] commands = ["LREM k 0 e1", "RPUSH k e1", "LINSERT k BEFORE e1 x", "LRANGE k -3 -1"];
        for (int client = 0; client < 3; client++)
        {
            LoopCluster cluster = Open(3, isPaged: true);
            Fill(cluster, "list");

            RunSlowly(cluster, client, commands).Reply.ShouldBe(_model[0].CallPipelined(commands), $"node {client}");

            _model.Ask(0, "DEL", "k");
        }
    }

    [Fact]
    public void A_script_whose_commands_differ_in_each_attempt_fails_instead_of_repeating_forever()
    {
        const string Script = "return(redis.call('LPOS','k',table.concat(redis.call('TIME'))))";
        LoopCluster cluster = Open(1, isPaged: true);
        Fill(cluster, "list");

        RunSlowly(cluster, 0, [$"EVAL {Script} 1 k"]).Reply.ShouldStartWith("-BUSY");

        RunOnBoth(cluster, "RPUSH k more");
    }

    private static LoopCluster Open(int nodes, bool isPaged) => ChunkedCluster.Of(nodes, paging: new PagingOptions
    {
        RowBytesMin = isPaged ? 1_000 : int.MaxValue,
        UnpagedBytesMax = 4_000,
        Shape = new TreeShape(LeafBytesMax: 200, ChildrenMax: 8),
        StepBytes = StepBytes,
        PatchSplicesMax = 64,
    });

    private static string[] ReadsOf(string type) => type switch
    {
        "list" => ["LRANGE k 0 -1"],
        "stream" => ["XRANGE k - +", "XPENDING k g", "XREADGROUP GROUP g c0 STREAMS k 0", "XADD k 10000-1 f v"],
        _ => [],
    };

    /// <summary>Lets each turn of background work take 100 ms, and writes another key in between.</summary>
    private static (string Reply, int ElapsedMs) RunSlowly(
        LoopCluster cluster, int client, string[] commands, Action? betweenSteps = null)
    {
        LoopNode[] nodes =
            [.. Enumerable.Range(0, cluster[0].Node.View.Map!.Nodes.Count).Select(node => cluster[node])];
        Array.ForEach(nodes, static node => node.HeldReads = new());
        cluster[client].SendPipelined(commands);
        Session other = cluster[client].Connect();
        int elapsedMs = 0;
        for (; !cluster[client].IsIdle && elapsedMs < 200_000; elapsedMs += 100)
        {
            cluster[client].ReceiveFrom(other, "SET other 1\r\n"u8);
            betweenSteps?.Invoke();
            cluster.Elapse(100);
            Array.ForEach(nodes, static node => RunHeldReads(node, keepsHolding: true));
            cluster.Run();
        }
        (other.Output.Length / "+OK\r\n".Length).ShouldBeGreaterThanOrEqualTo((elapsedMs / 100) - 1);
        cluster[client].IsIdle.ShouldBeTrue("the command must end");
        Array.ForEach(nodes, static node => RunHeldReads(node, keepsHolding: false));
        return (cluster[client].TakeOutput(), elapsedMs);
    }

    private static void RunHeldReads(LoopNode node, bool keepsHolding)
    {
        Queue<(int Shard, ColdRead Read)> reads = node.HeldReads!;
        node.HeldReads = keepsHolding ? new() : null;
        foreach ((int shard, ColdRead read) in reads)
            node.Read(shard, read);
    }

    private static IEnumerable<string> FillCommands(string type) => type switch
    {
        "list" =>
            [.. Batches("RPUSH k", 2_000, static n => n % 2 == 1 ? $"e{n % 10}" : $"{n:D80}"), "RPUSH k last"],
        "geo" => Batches("GEOADD k", 1_000, static n => $"10.{n * 7 % 1000:D3} 50.{n * 13 % 1000:D3} place-number-{n}"),
        "series" => ["TS.CREATE k", .. Batches("TS.MADD", 5_000, static n => $"k {n * 3} {n * 7919 % 1009 / 7.0}")],
        "string" => ["SETBIT k 0 1", .. Enumerable.Range(1, 20).Select(static n => $"SETBIT k {n * 240_000} {n / 20}")],
        _ =>
        [
            .. Enumerable.Range(1, 3_000).Select(static n => $"XADD k {(n + 4) / 5}-{((n - 1) % 5) + 1} f v"),
            "XGROUP CREATE k g 0",
            .. Enumerable.Range(0, 60).Select(static n => $"XREADGROUP GROUP g c{n % 3} COUNT 50 STREAMS k >"),
            "XACK k g 1-1 500-2 501-1",
        ],
    };

    private static IEnumerable<string> Batches(string command, int count, Func<int, string> item) =>
        Enumerable.Range(0, count).Chunk(200).Select(batch => $"{command} {string.Join(' ', batch.Select(item))}");

    private void Fill(LoopCluster cluster, string type)
    {
        foreach (string command in FillCommands(type))
            RunOnBoth(cluster, command);
        cluster.Elapse(1_000);
        cluster.RowOf(cluster[0].ReplicasOf("k")[0], "k").ShouldNotBeNull();
    }

    private void RunOnBoth(LoopCluster cluster, string command) =>
        cluster.Ask(0, command.Split(' ')).ShouldBe(_model.Ask(0, command.Split(' ')), command);
}
