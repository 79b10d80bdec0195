using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Transactions.Homes;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>Tests that commands which read several keys see whole transactions. "@" is a fresh key prefix.</summary>
public sealed class SnapshotReadTests
{
    private const string Strings = "MSET @a x @b y", SwapStrings = "MSET @a y @b x", Keys = "SET @a 1";
    private const string Sets = "SADD @a m", Move = "SMOVE @a @b m", Rename = "RENAME @a @b";
    private const string SortedSets = "ZADD @a 1 m", Weights = "RPUSH @l 1 2|MSET @w1 1 @w2 2";
    private const string SwapWeights = "MSET @w1 2 @w2 1";

    /// <summary>For each command, a transaction whose first or second half alone gives it a third reply.</summary>
    private static readonly Dictionary<string, (string Setup, string Read, string Write)> Examples = new()
    {
        ["exists"] = (Keys, "EXISTS @a @b", Rename),
        ["json.mget"] = ("JSON.SET @a $ 1", "JSON.MGET @a @b $", Rename),
        ["lcs"] = (Strings, "LCS @a @b", SwapStrings),
        ["mget"] = (Strings, "MGET @a @b", SwapStrings),
        ["pfcount"] = ("PFADD @a m", "PFCOUNT @a @b", Rename),
        ["sdiff"] = ("SADD @a m|SADD @b m", "SDIFF @a @b", "DEL @a @b"),
        ["sinter"] = (Sets, "SINTER @a @b", Move),
        ["sintercard"] = (Sets, "SINTERCARD 2 @a @b", Move),
        ["sort"] = (Weights, "SORT @l BY @w* GET @w*", SwapWeights),
        ["sort_ro"] = (Weights, "SORT_RO @l GET @w*", SwapWeights),
        ["sunion"] = (Sets, "SUNION @a @b", Move),
        ["touch"] = (Keys, "TOUCH @a @b", Rename),
        ["xread"] = ("XADD @a 1 f v", "XREAD STREAMS @a @b 0 0", Rename),
        ["zdiff"] = ("ZADD @a 1 m|ZADD @b 1 m", "ZDIFF 2 @a @b", "DEL @a @b"),
        ["zinter"] = (SortedSets, "ZINTER 2 @a @b", Rename),
        ["zintercard"] = (SortedSets, "ZINTERCARD 2 @a @b", Rename),
        ["zunion"] = (SortedSets, "ZUNION 2 @a @b WITHSCORES", Rename),
    };

    public static TheoryData<string> Commands => [.. Examples.Keys];

    [Fact]
    public void Every_command_that_can_read_several_keys_has_an_example() =>
        new LoopCluster(1).Commands.Public.Where(CanReadSeveralKeys).Select(static spec => spec.Name)
            .ShouldBe(Examples.Keys, ignoreOrder: true);

    [Theory]
    [MemberData(nameof(Commands))]
    public void A_read_of_several_keys_sees_all_or_none_of_a_transaction(string command)
    {
        (string setup, string read, string write) = Examples[command];

        Interleavings.ShouldBeSerializable(setup, read, write, nodes: 4);
    }

    [Theory]
    [InlineData("sunion")]
    [InlineData("sinter")]
    [InlineData("sort")]
    [InlineData("xread")]
    public void So_does_a_read_that_cannot_run_optimistically(string command)
    {
        (string setup, string read, string write) = Examples[command];

        Interleavings.ShouldBeSerializable(setup, $"TORC.CONSISTENCY READ ALL|{read}", write, nodes: 4);
    }

    [Fact]
    public void Values_that_are_too_large_for_a_transaction_can_still_be_read()
    {
        LoopCluster cluster = WithLargeSets(out string[] keys);

        cluster.Ask(0, ["SINTER", .. keys]).ShouldBe("*1 $6 common");

        cluster.Ask(0, ["SINTERSTORE", "result", .. keys]).ShouldStartWith("-ERR the values of these keys are over");
        cluster[0].Node.TransactionMemory.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public void SORT_can_read_more_keys_than_a_transaction()
    {
        var cluster = new LoopCluster(1);
        foreach (int[] elements in Enumerable.Range(0, 100_100).Chunk(1_000))
            cluster.Ask(0, ["RPUSH", "list", .. elements.Select(static element => $"{element}")]);
        cluster.Ask(0, "SET", "w7", "-1").ShouldBe("+OK");

        cluster.Ask(0, "SORT_RO", "list", "BY", "w*", "LIMIT", "0", "1").ShouldBe("*1 $1 7");
    }

    [Theory]
    [InlineData(2)]
    [InlineData(40)]
    public void A_read_finishes_while_its_keys_keep_changing(int keyCount)
    {
        LoopCluster cluster = WithLargeSets(out string[] keys);
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "ALL").ShouldBe("+OK");

        cluster[0].SendPipelined($"SINTER {string.Join(' ', keys[..keyCount])}");
        for (int hop = 0; !cluster[0].IsIdle; hop++)
        {
            hop.ShouldBeLessThan(2_000);
            if (cluster[1].IsIdle)
                cluster[1].SendPipelined($"SADD {keys[0]} {hop}");
            cluster.ElapseOneHop();
        }

        cluster[0].TakeOutput().ShouldBe("*1 $6 common");
        cluster[0].Node.TransactionMemory.ReservedBytes.ShouldBe(0);
        cluster.Elapse(100);
        cluster.Ask(2, "SADD", keys[0], "last").ShouldBe(":1");
    }

    [Fact]
    public void A_read_needs_only_a_majority_and_leaves_out_expired_keys()
    {
        var cluster = new LoopCluster(3);
        cluster[0].CallPipelined("SADD a 1", "SADD b 2", "SADD c 3", "PEXPIRE c 50").ShouldBe(":1 :1 :1 :1");
        cluster.Kill(2);
        cluster.Elapse(500);

        cluster.Ask(0, "SUNION", "a", "b", "c").ShouldBe("*2 $1 1 $1 2");

        cluster.Kill(1);
        cluster.Ask(0, "SUNION", "a", "b").ShouldStartWith("-UNAVAILABLE");
    }

    [Fact]
    public void Read_only_scripts_with_several_keys_run_as_scripts()
    {
        const string code = "#!lua name=lib\nredis.register_function{function_name='both',flags={'no-writes'},"
            + "callback=function(keys)return(redis.call('MGET',keys[1],keys[2]))end}";
        var cluster = new LoopCluster(3);
        cluster.Ask(0, "MSET", "a", "1", "b", "2").ShouldBe("+OK");
        cluster.Ask(0, "FUNCTION", "LOAD", code).ShouldBe("$3 lib");

        cluster.Ask(0, "EVAL_RO", "return redis.call('MGET', KEYS[1], KEYS[2])", "2", "a", "b")
            .ShouldBe("*2 $1 1 $1 2");
        cluster.Ask(0, "FCALL_RO", "both", "2", "a", "b").ShouldBe("*2 $1 1 $1 2");
    }

    [Theory]
    [InlineData("SUNION {q}a {q}b")]
    [InlineData("SORT {q}a BY {q}w*")]
    public void A_read_survives_the_failure_of_the_home_that_it_was_sent_to(string read)
    {
        var cluster = new HomeCluster();
        cluster.Run(cluster.Home, "SADD {q}a 1").ShouldBe(":1");
        cluster.Loop.RouteTo(HomeCluster.Tag, isBusy: true, "{q}a", "{q}b");
        LoopNode client = cluster.Outsider;
        cluster.Home.Interceptor = MessageFilter.Only();
        cluster.Send(client, read);
        cluster.Loop.Run();

        cluster.Loop.Kill(cluster.Home.Index);

        cluster.AwaitReplies(client);
        client.TakeOutput().ShouldBe("*1 $1 1");
    }

    [Theory]
    [InlineData(1, false, ClusterLevel.Newest)]
    [InlineData(4, false, ClusterLevel.Newest)]
    [InlineData(4, true, ClusterLevel.Newest)]
    [InlineData(4, true, 9)]
    [InlineData(4, false, ClusterLevel.AtomicCommits)]
    public void Large_values_on_disk_give_the_same_replies_as_separate_reads(int nodes, bool isPaged, byte level)
    {
        string[] reads =
        [
            "SINTER small big", "SINTERCARD 2 big big2", "SDIFF small big", "SUNION big small missing",
            "ZINTER 2 small big WITHSCORES", "SINTER big text", "SORT small BY w* GET w* ALPHA", "LCS w1 w2",
            "SORT_RO big BY w* LIMIT 0 3", "SORT small ALPHA GET text*", "PFCOUNT text w1",
            "TOUCH big big2 text missing", "XREAD COUNT 2 STREAMS x missing 0 0", "XREAD STREAMS x missing $ $",
        ];
        LoopCluster cluster = WithLargeValuesOnDisk(nodes, isPaged, level);
        string[] AskAll() => [.. reads.Select(read => cluster.Ask(0, read.Split(' ')))];
        string[] atQuorum = AskAll();
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "ALL").ShouldBe("+OK");
        string[] atAll = AskAll();
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        string[] separately = AskAll();
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "QUORUM").ShouldBe("+OK");
        if (nodes > 1)
            cluster.Kill(1);
        string[] withNodeDown = AskAll();

        separately[0].ShouldBe("*2 $1 1 $1 2");
        for (int read = 0; read < reads.Length; read++)
        {
            string[] replies = [atQuorum[read], atAll[read], withNodeDown[read]];
            string starts = string.Join(" | ", replies.Append(separately[read]).Select(StartOf));
            replies.Count(reply => reply == separately[read]).ShouldBe(3, $"{reads[read]}: {starts}");
        }
    }

    private static string StartOf(string reply) => reply[..Math.Min(reply.Length, 60)];

    private static LoopCluster WithLargeValuesOnDisk(int nodes, bool isPaged, byte level)
    {
        var paging = new PagingOptions { RowBytesMin = isPaged ? 64 << 10 : int.MaxValue };
        var cluster = new LoopCluster(
            nodes, levelMax: level, options: new NodeOptions { ChunkBytes = 4 << 10, Paging = paging },
            storage: new StorageOptions
            {
                SegmentBytes = 2 * ChunkedCluster.RecordBytes,
                Mode = StorageMode.Log,
                ResidentBytesMax = 1 << 20,
                LargeRows = new LargeCollections(),
            });
        cluster.Ask(0, "SADD", "small", "1", "2", "other").ShouldBe(":3");
        cluster.Ask(0, "MSET", "w1", "7", "w2", "5").ShouldBe("+OK");
        cluster.Ask(0, "XADD", "x", "1", "f", "v").ShouldBe("$3 1-0");
        foreach (string key in new[] { "text", "text1" })
            cluster.Ask(0, "SET", key, ChunkedCluster.Text(200_000)).ShouldBe("+OK");
        foreach (int[] members in Enumerable.Range(0, 3_000).Chunk(500))
        {
            string[] names = [.. members.Select(static member => $"{member}".PadLeft(member < 10 ? 0 : 60, '0'))];
            cluster.Ask(0, ["SADD", "big", .. names]).ShouldBe(":500");
            cluster.Ask(0, ["SADD", "big2", .. names]).ShouldBe(":500");
        }
        for (int filler = 0; filler < 100; filler++)
            cluster.Ask(0, "SET", $"filler{filler}", new string('x', 50_000)).ShouldBe("+OK");
        cluster.Elapse(1_000);
        return cluster;
    }

    /// <summary>Decides by the syntax that COMMAND reports, and not by the rule under test.</summary>
    private static bool CanReadSeveralKeys(CommandSpec spec) => !spec.IsScript
        && (spec.KeySpecFlags.Contains("? RO access")
            || (spec.Has(CommandFlags.ReadOnly) && !spec.Keys.IsNone
                && spec.Keys.Last != Math.Max(spec.Keys.First, 1)));

    private static LoopCluster WithLargeSets(out string[] keys)
    {
        var cluster = new LoopCluster(3, partitions: 64);
        keys = [.. Enumerable.Range(0, 40).Select(static key => $"k{key}")];
        foreach (string key in keys)
            cluster.Ask(0, "SADD", key, "common", key + new string('x', 100_000)).ShouldBe(":2");
        cluster[0].Node.TransactionMemory.BytesMax = 16_000_000;
        return cluster;
    }
}
