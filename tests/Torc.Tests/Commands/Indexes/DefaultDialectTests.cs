namespace Torc.Tests.Commands.Indexes;

/// <summary>
/// Tests the setting search-default-dialect, which is 1 only on node 1. With five nodes, the others compute parts of
/// its queries.
/// </summary>
public sealed class DefaultDialectTests
{
    /// <summary>Dialect 1 negates both conditions together, and dialect 2 only the first.</summary>
    private const string Query = "-@t:{odd} @n:[0 9]";

    private readonly IndexedCluster _cluster = new(5);

    public DefaultDialectTests()
    {
        _cluster.Fill(40);
        _cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        _cluster.Configure(1, options => options with { DefaultDialect = 1 });
    }

    [Theory]
    [InlineData("FT.SEARCH", "NOCONTENT SORTBY n")]
    [InlineData("FT.AGGREGATE", "GROUPBY 0 REDUCE COUNT 0")]
    [InlineData("FT.EXPLAIN", "VERBATIM")]
    public void The_default_of_the_node_that_receives_a_query_applies(string command, string options)
    {
        string first = Ask(0, "DIALECT", "1"), second = Ask(0, "DIALECT", "2");

        first.ShouldNotBe(second);
        (Ask(1), Ask(1, "DIALECT", "2"), Ask(0)).ShouldBe((first, second, second));

        string Ask(int node, params string[] dialect) =>
            _cluster.Call(node, [command, "i", Query, .. dialect, .. options.Split(' ')]);
    }

    [Theory]
    [InlineData("FT.TAGVALS i t")]
    [InlineData("FT.SPELLCHECK i word")]
    [InlineData("FT.MGET i d:1")]
    public void Other_queries_still_work(string command)
    {
        _cluster.Ask(1, command).ShouldStartWith("*");
        _cluster.Ask(1, command).ShouldBe(_cluster.Ask(0, command));
    }

    [Theory]
    [InlineData("FT.INFO i", "*")]
    [InlineData("FT.PROFILE i SEARCH QUERY * SORTBY n", "*2 *")]
    [InlineData("FT.SEARCH i * SUMMARIZE HIGHLIGHT", "*")]
    [InlineData("FT.AGGREGATE i * LOAD * WITHCURSOR", "*2 *")]
    [InlineData("FT.DEL i d:1", ":1")]
    [InlineData("FT.DROPINDEX i DD", "+OK")]
    public void The_added_dialect_does_not_break_a_command(string command, string reply) =>
        _cluster.Ask(1, command).ShouldStartWith(reply);

    [Fact]
    public void The_dialect_in_effect_is_reported()
    {
        _cluster.Ask(0, "FT.CONFIG GET DEFAULT_DIALECT").ShouldEndWith("$1 2");
        _cluster.Ask(1, "FT.CONFIG GET DEFAULT_DIALECT").ShouldEndWith("$1 1");
    }
}
