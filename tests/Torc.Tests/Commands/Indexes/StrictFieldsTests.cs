namespace Torc.Tests.Commands.Indexes;

/// <summary>Tests the setting search-strict-fields, which is enabled only on node 1.</summary>
public sealed class StrictFieldsTests
{
    private const string Refusal = "-ERR Property `t` not loaded nor in pipeline";

    private readonly IndexedCluster _cluster = new(3);

    public StrictFieldsTests()
    {
        _cluster.Fill(4);
        _cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        _cluster.Ask(0, "FT.CREATE j ON JSON SCHEMA $.t AS t TAG").ShouldBe("+OK");
        _cluster.Ask(0, """JSON.SET j:1 $ {"t":"odd"}""").ShouldBe("+OK");
        _cluster.Configure(1, options => options with { HasStrictFields = true });
    }

    [Theory]
    [InlineData("FT.AGGREGATE i * APPLY upper(@t) AS u")]
    [InlineData("FT.AGGREGATE i * LOAD 1 @n FILTER @t=='odd'")]
    [InlineData("FT.AGGREGATE j * LOAD * APPLY upper(@t) AS u")]
    [InlineData("FT.PROFILE i AGGREGATE QUERY * APPLY upper(@t) AS u")]
    public void Only_a_strict_node_refuses_a_field_that_is_not_loaded(string command)
    {
        _cluster.Ask(1, command).ShouldStartWith(Refusal);
        _cluster.Ask(0, command).ShouldContain("odd");
    }

    [Theory]
    [InlineData("FT.AGGREGATE i * APPLY @n+1 AS m")]
    [InlineData("FT.AGGREGATE i * LOAD 1 @t APPLY upper(@t) AS u")]
    [InlineData("FT.AGGREGATE i * LOAD * APPLY upper(@t) AS u")]
    [InlineData("FT.AGGREGATE i * GROUPBY 1 @t APPLY upper(@t) AS u")]
    [InlineData("FT.AGGREGATE j * LOAD 1 @t APPLY upper(@t) AS u")]
    [InlineData("FT.SEARCH i * SORTBY n RETURN 2 @t t")]
    public void A_query_that_follows_the_rules_of_Redis_is_unaffected(string command)
    {
        string reply = _cluster.Ask(1, command);

        reply.ShouldStartWith("*");
        reply.ShouldBe(_cluster.Ask(0, command));
    }

    [Fact]
    public void Only_a_strict_node_ignores_a_returned_field_with_an_at_sign()
    {
        const string Search = "FT.SEARCH i * SORTBY n LIMIT 1 1 RETURN 2 @t n";

        _cluster.Ask(1, Search).ShouldBe("*3 :4 $3 d:1 *2 $1 n $1 1");
        _cluster.Ask(0, Search).ShouldBe("*3 :4 $3 d:1 *4 $1 t $3 odd $1 n $1 1");
    }
}
