using Torc.Node.Replication.Contracts;
using Torc.Tests.Node.Replication.Chunks;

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
