using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests commands that run as a transaction when they name several keys. A roll-up is the destination series of a
/// TS.CREATERULE, and "@" stands for a fresh key prefix.
/// </summary>
public sealed class MultiKeyAtomicityTests
{
    [Theory]
    [InlineData("RPUSH @b x", "LMPOP 2 @a @b LEFT", "MULTI|RPUSH @a y|DEL @b|EXEC")]
    [InlineData("ZADD @b 1 x", "ZMPOP 2 @a @b MIN", "MULTI|ZADD @a 1 y|DEL @b|EXEC")]
    [InlineData("TS.CREATE @a|TS.CREATE @b", "TS.MADD @a 1 1 @b 1 1", "MULTI|TS.GET @a|TS.GET @b|EXEC")]
    [InlineData(
        "XGROUP CREATE @a g 0 MKSTREAM|XGROUP CREATE @b g 0 MKSTREAM|XADD @a 1 f v|XADD @b 1 f v",
        "XREADGROUP GROUP g c STREAMS @a @b > >",
        "XGROUP DESTROY @b g")]
    public void A_command_on_several_keys_is_atomic(string setup, string command, string other) =>
        Interleavings.ShouldBeSerializable(setup, command, other);

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 1)]
    [InlineData(5, 2)]
    public void Samples_for_several_series_fail_separately_and_reach_their_roll_ups(int nodes, int shards)
    {
        var cluster = new LoopCluster(nodes, shards: shards);
        LoopNode client = cluster[0];
        client.CallPipelined("TS.CREATE a", "TS.CREATE b", "TS.CREATE sums");
        client.CallAndWait("TS.CREATERULE a sums AGGREGATION sum 10".Split(' ')).ShouldBe("+OK");

        client.CallAndWait("TS.MADD a 1 2 missing 1 1 b 1 x a 2 3 b 2 1 a 11 1".Split(' '))
            .ShouldMatch(@"^\*6 :1 -ERR .* -ERR .* :2 :2 :11$");

        client.CallAndWait("TS.GET", "sums").ShouldMatch(@"^\*2 :0 .*5$");
    }

    [Theory]
    [InlineData("> $", "-ERR The $ ID is meaningless")]
    [InlineData("+ >", "-ERR The + ID is meaningless")]
    [InlineData("> x", "-ERR Invalid stream ID")]
    public void An_invalid_ID_for_one_stream_delivers_nothing_from_the_others(string ids, string error)
    {
        LoopNode client = new LoopCluster(3)[0];
        client.CallPipelined("XADD a 1 f v", "XADD b 1 f v", "XGROUP CREATE a g 0", "XGROUP CREATE b g 0");

        client.CallPipelined($"XREADGROUP GROUP g c STREAMS a b {ids}").ShouldStartWith(error);

        client.CallPipelined("XPENDING a g - + 9", "XPENDING b g - + 9").ShouldBe("*0 *0");
    }

    [Fact]
    [Trait("Category", "Nightly")]
    [Trait("Nightly", "slow")]
    public void Samples_are_added_key_by_key_if_their_roll_ups_exceed_the_key_limit()
    {
        const int Series = 50_001;
        var cluster = new LoopCluster(1, shards: 1);
        for (int key = 0; key < Series; key++)
        {
            Ask($"TS.CREATE s{key}").ShouldBe("+OK");
            Ask($"TS.CREATE r{key}").ShouldBe("+OK");
            Ask($"TS.CREATERULE s{key} r{key} AGGREGATION sum 10").ShouldBe("+OK");
            Ask($"TS.ADD s{key} 1 1").ShouldBe(":1");
        }
        IEnumerable<string> samples = Enumerable.Range(0, Series).Select(static key => $"s{key} 11 1");

        string reply = Ask($"TS.MADD {string.Join(' ', samples)}");

        reply.Split(' ').Distinct().ShouldBe([$"*{Series}", ":11"]);
        Ask($"TS.GET r{Series - 1}").ShouldBe("*2 :0 +1");

        string Ask(string command) => Caches.Ask(cluster, 0, command.Split(' '));
    }
}
