namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests WATCH when the MULTI block contains an index query, which makes EXEC run the block in several parts.
/// </summary>
public sealed class SplitWatchTests
{
    private const string Query = "TS.MGET FILTER room=hall";

    [Theory]
    [InlineData($"MULTI|{Query}|SET @k 10|EXEC")]
    [InlineData($"MULTI|GET @other|{Query}|SET @k 10|EXEC")]
    [InlineData($"MULTI|SELECT 1|{Query}|SELECT 0|SET @k 10|EXEC|EXISTS @k")]
    public void A_write_during_the_query_aborts_exec(string commands) =>
        Interleavings.ShouldBeSerializable("SET @k 0|WATCH @k", commands, "INCR @k");

    [Fact]
    public void Writes_in_the_same_MULTI_block_do_not_abort_exec()
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[0].CallPipelined("WATCH k", "MULTI", Query, "INCR k", Query, "INCR k", Query);
        cluster[0].CallAndWait("EXEC").ShouldBe("*5 *0 :1 *0 :2 *0");
        cluster[0].CallPipelined("WATCH k", "MULTI", Query, "FLUSHDB", "INCR k");
        cluster[0].CallAndWait("EXEC").ShouldBe("*3 *0 +OK :1");
    }
}
