using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Tests unusual arguments against the replies of Redis 8.8.</summary>
public sealed class RedisEdgeCaseTests
{
    private readonly LoopNode _node = new LoopCluster(1)[0];

    [Theory]
    [InlineData("GET fixed", "*2 $-1 $-1")]
    [InlineData("GET fixed GET # GET w* GET fixed", "*8 $-1 $1 1 $1 5 $-1 $-1 $1 2 $1 6 $-1")]
    [InlineData("BY nosort BY w*", "*2 $1 2 $1 1")]
    public void A_SORT_pattern_without_an_asterisk_reads_no_key(string options, string expected)
    {
        _node.CallAndWait("MSET", "", "empty", "fixed", "f", "w1", "5", "w2", "6").ShouldBe("+OK");
        _node.CallAndWait("RPUSH", "list", "2", "1");
        _node.CallAndWait(["SORT", "list", .. options.Split(' ')]).ShouldBe(expected);
    }

    [Theory]
    [InlineData("1e-6000", "-ERR value is not a valid float")]
    [InlineData("1e-4951", "-ERR value is not a valid float")]
    [InlineData("2e-4951", "$1 0")]
    public void An_increment_that_underflows_to_zero_is_refused(string increment, string expected) =>
        _node.CallAndWait("INCRBYFLOAT", "n", increment).ShouldBe(expected);

    [Theory]
    [InlineData("geosearchstore", "01")]
    [InlineData("sinterstore", "01")]
    [InlineData("zunionstore", "01")]
    [InlineData("bitop", "01")]
    [InlineData("lmove", "01")]
    [InlineData("lcs", "00")]
    [InlineData("sort", "02")]
    public void COMMAND_DOCS_links_each_key_argument_to_its_key_specification(string command, string indexes)
    {
        string[] parts = _node.CallAndWait("COMMAND", "DOCS", command).Split("key_spec_index :");
        string.Concat(parts.Skip(1).Select(static part => part[0])).ShouldBe(indexes);
    }
}
