using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates;
using Torc.Search.Indexing;
using Torc.Search.Running;

namespace Torc.Tests.Search.Aggregates;

/// <summary>
/// Tests FT.AGGREGATE on an index of several parts, one for each shard. In a query line, a tilde stands for a space
/// within an argument.
/// </summary>
public sealed class AggregateTests
{
    private const string Schema = "SCHEMA shop TAG price NUMERIC note TEXT";

    private readonly AggregateBench _bench = new(Schema);

    public AggregateTests()
    {
        _bench.Put("a", "shop", "North", "price", "30", "note", "red apple", "tags", "x,y");
        _bench.Put("b", "shop", "South", "price", "5", "note", "green apple apple", "tags", "y");
        _bench.Put("c", "shop", "North", "price", "12.5", "note", "pear", "tags", "");
        _bench.Put("d", "note", "nothing", "tags", "y");
    }

    [Theory]
    [InlineData("*", "[4, [], [], [], []]")]
    [InlineData("apple LOAD 4 @__key @tags AS t", "[2, [__key, a, t, x,y], [__key, b, t, y]]")]
    [InlineData("pear LOAD * APPLY strlen(@tags) AS n", "[1, [tags, , n, 0, shop, North, price, 12.5, note, pear]]")]
    [InlineData("* GROUPBY 1 @shop REDUCE SUM 1 @price REDUCE count 0 AS n",
        "[3, [shop, North, __generated_aliassumprice, 42.5, n, 2], [shop, South, __generated_aliassumprice, 5, n, 1], "
        + "[shop, (nil), __generated_aliassumprice, nan, n, 1]]")]
    [InlineData("* LOAD 1 tags APPLY split(@tags) AS tag GROUPBY 1 @tag REDUCE COUNT 0 AS n", "[3, [tag, x, n, 1], [tag, y, n, 3], [tag, (nil), n, 1]]")]
    [InlineData("* SORTBY 2 @price DESC", "[4, [price, 30], [price, 12.5], [price, 5], []]")]
    [InlineData("* SORTBY 1 @price MAX 1", "[4, [price, 5]]")]
    [InlineData("* LIMIT 1 1 SORTBY 1 @price", "[4, [price, 12.5]]")]
    [InlineData("* LIMIT 0 0", "[4]")]
    [InlineData("* LIMIT 9223372036854775807 9223372036854775807", "[4]")]
    [InlineData("* SORTBY 2 @price DESC GROUPBY 0 REDUCE TOLIST 1 @shop AS shops REDUCE FIRST_VALUE 1 @note AS top",
        "[1, [shops, [North, South], top, red apple]]")]
    [InlineData("@price:[$low~+inf] FILTER @shop==$shop PARAMS 4 low 10 shop North DIALECT 2", "[2, [shop, North], [shop, North]]")]
    [InlineData("apple ADDSCORES LOAD 1 __key APPLY @__score>0 AS __score", "[2, [__score, 1, __key, a], [__score, 1, __key, b]]")]
    [InlineData("plum GROUPBY 0 REDUCE COUNT 0", "[0]")]
    public void A_pipeline_returns_the_expected_rows(string line, string reply) => _bench.Ask(line).ShouldBe(reply);

    [Theory]
    [InlineData("", "expected a query")]
    [InlineData("* WHAT", "Unknown argument `WHAT` at position 3")]
    [InlineData("* GROUPBY 5 @shop", "at position 4: expected the count of GROUPBY")]
    [InlineData("* GROUPBY 1 shop", "Did you mean `@shop`?")]
    [InlineData("* GROUPBY 1 @tags", "Property `tags` not loaded nor in schema")]
    [InlineData("* GROUPBY 1 @shop SORTBY 1 @price", "after GROUPBY there are only")]
    [InlineData("* GROUPBY 1 @shop LOAD 1 price", "LOAD cannot be applied after")]
    [InlineData("* GROUPBY 1 @shop REDUCE COUNT 0 AS shop", "specified more than once")]
    [InlineData("* GROUPBY 0 REDUCE MEDIAN 1 @price", "No such reducer: MEDIAN: expected one of AVG")]
    [InlineData("* GROUPBY 0 REDUCE SUM 0", "Bad arguments for SUM: expected a property")]
    [InlineData("* GROUPBY 0 REDUCE QUANTILE 2 @price 2", "a number between 0 and 1")]
    [InlineData("* GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @price 1001", "at most 1000")]
    [InlineData("* GROUPBY 0 REDUCE FIRST_VALUE 2 @price BY", "Bad arguments for FIRST_VALUE")]
    [InlineData("* LOAD 2 price AS", "must be accompanied with NAME")]
    [InlineData("* SORTBY 1 price", "MISSING ASC or DESC")]
    [InlineData("* SORTBY 1 @price SORTBY 1 @shop", "Multiple SORTBY steps")]
    [InlineData("* LIMIT -1 5", "expected LIMIT, an integer")]
    [InlineData("* WITHCURSOR COUNT 0", "expected COUNT, an integer")]
    public void An_invalid_pipeline_is_refused(string line, string error) => _bench.Ask(line).ShouldContain(error);

    [Fact]
    public void Cursor_pages_have_the_right_shape_in_RESP2_and_RESP3()
    {
        const string Line = "* GROUPBY 1 @shop REDUCE COUNT 0 AS n WITHCURSOR COUNT 2 MAXIDLE 500";
        var query = (AggregateQuery)_bench.ParseQuery(Line);
        (query.CursorCount, query.CursorIdleMs).ShouldBe((2, 500));
        AggregateResult result = _bench.Run(AggregateBench.Words(Line), out _)!;
        NextPage(RespProtocol.Resp2).ShouldBe("*3 :3 *4 $4 shop $5 North $1 n $1 2 *4 $4 shop $5 South $1 n $1 1 ");
        result.Remaining.ShouldBe(1);
        NextPage(RespProtocol.Resp3).ShouldBe(
            "%5 +attributes *0 +format +STRING +results *1 %2 +extra_attributes %2 $4 shop _ $1 n $1 1 +values *0 +total_results :3 +warning *0 ");
        result.Remaining.ShouldBe(0);

        string NextPage(RespProtocol protocol)
        {
            using var to = new ByteWriter();
            result.Write(to, protocol, 2);
            return System.Text.Encoding.UTF8.GetString(to.Written).Replace("\r\n", " ");
        }
    }

    [Fact]
    public void A_sortable_field_is_in_lower_case_unless_it_is_loaded_or_UNF()
    {
        var bench = new AggregateBench("SCHEMA name TEXT SORTABLE tag TAG SORTABLE exact TAG SORTABLE UNF");
        bench.Put("a", "name", "Zoë", "tag", "X", "exact", "X");
        bench.Put("b", "name", "ada", "tag", "x", "exact", "x");
        bench.Ask("* SORTBY 1 @name").ShouldBe("[2, [name, ada], [name, zoë]]");
        bench.Ask("* LOAD 1 name SORTBY 1 @name").ShouldBe("[2, [name, Zoë], [name, ada]]");
        bench.Ask("* GROUPBY 1 @tag").ShouldBe("[1, [tag, x]]");
        bench.Ask("* GROUPBY 1 @exact").ShouldBe("[2, [exact, X], [exact, x]]");
    }

    [Fact]
    public void A_tag_that_reuses_the_slot_of_a_removed_tag_during_a_query_gets_its_own_group()
    {
        var bench = new AggregateBench(Schema, parts: 1);
        for (int number = 0; number < 3_000; number++)
            bench.Put($"k{number}", "shop", number == 0 ? "gone" : "stays");
        IndexQuery query = bench.ParseQuery("* GROUPBY 1 @shop REDUCE COUNT 0 AS n");
        QueryRun run = query.Start(bench.Parts[0], new RunScope(PartitionSet.All, 1, bench.Limits));
        while (run.Matched == 0)
            run.Step(bench, 1);
        bench.Put("k0", "shop", "stays");
        bench.Put("k2999", "shop", "new");
        while (run.Step(bench) == StepOutcome.More)
        {
        }
        using var reply = new ByteWriter();
        run.Result.WriteReply(reply, RespProtocol.Resp2);
        AggregateBench.Parse(reply.Written).Items.Skip(1).Select(row => $"{row["shop"]!.Text} {row["n"]!.Text}").ShouldBe(["gone 1", "new 1", "stays 2998"]);
    }

    [Fact]
    public void Json_is_loaded_by_path_with_its_types()
    {
        var bench = new AggregateBench("ON JSON SCHEMA $.shop AS shop TAG $.price AS price NUMERIC");
        bench.Put("a", """{"shop":"North","price":3,"weight":10,"to":["x","y"]}""");
        bench.Put("b", """{"shop":"South","price":4,"weight":9,"to":[]}""");
        bench.Ask("* LOAD 4 $.weight AS w $.to[*] SORTBY 1 @w").ShouldBe("[2, [w, 9], [w, 10, $.to[*], x]]");
        bench.Ask("* LOAD 1 @price APPLY @price*2 AS twice LIMIT 0 1 DIALECT 3").ShouldBe("[2, [price, [3], twice, 6]]");
        bench.Ask("@shop:{south} LOAD *").ShouldBe("[1, [$, {shop:South,price:4,weight:9,to:[]}]]");
    }

    [Fact]
    public void KNN_feeds_the_nearest_neighbors_across_all_parts_into_the_pipeline()
    {
        var bench = new AggregateBench("SCHEMA n NUMERIC v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2");
        for (int n = 0; n < 26; n++)
            bench.Put($"k{n}", "n", $"{n}", "v", $"{(char)('a' + n)}");
        bench.Ask("*=>[KNN~3~@v~$v~AS~d] LOAD 1 n PARAMS 2 v k DIALECT 2").ShouldBe("[3, [d, 0, n, 10], [d, 1, n, 9], [d, 1, n, 11]]");
        bench.Ask("*=>[KNN~3~@v~$v] GROUPBY 0 REDUCE SUM 1 n AS sum PARAMS 2 v k DIALECT 2").ShouldBe("[1, [sum, 30]]");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void The_distinct_estimate_is_exact_for_256_values_with_duplicates(int parts)
    {
        var bench = new AggregateBench(Schema, parts);
        for (int number = 0; number < 4 * 512; number++)
            bench.Put($"k{number}", "shop", $"s{number % 4}", "price", $"{number % 1024}");
        bench.Ask("* GROUPBY 1 @shop REDUCE COUNT_DISTINCTISH 1 price AS n GROUPBY 1 @n").ShouldBe("[1, [n, 256]]");
    }

    [Fact]
    public void Estimates_are_accurate_and_samples_are_unbiased()
    {
        AggregateBench bench = WithDocuments(30_000);
        RespValue row = bench.Reply(AggregateBench.Words(
            "* GROUPBY 0 REDUCE QUANTILE 2 price 0.9 AS q REDUCE COUNT_DISTINCTISH 1 price AS about "
            + "REDUCE COUNT_DISTINCT 1 price AS exact REDUCE RANDOM_SAMPLE 2 price 500 AS some")).Items[1];
        double.Parse(row["q"]!.Text).ShouldBe(27_000, 150);
        double.Parse(row["about"]!.Text).ShouldBe(30_000, 1_500);
        row["exact"]!.Text.ShouldBe("30000");
        double[] sample = [.. row["some"]!.Items.Select(item => double.Parse(item.Text)).Distinct()];
        sample.Length.ShouldBe(500);
        sample.Average().ShouldBe(15_000, 1_500);
        bench.MergeSteps.ShouldBeGreaterThan(10, "one group with many items is merged in steps too");
    }

    [Fact]
    public void Each_limit_error_names_the_limit()
    {
        AggregateBench bench = WithDocuments(300);
        bench.Limits = SearchLimits.Default with { ResultsMax = 200, GroupsMax = 250 };
        bench.Ask("*").ShouldContain("more than 200 rows (search-results-max)");
        bench.Ask("* GROUPBY 1 @price LIMIT 0 1").ShouldContain("more than 250 groups (search-groups-max)");
        bench.Run(["*", "WITHCURSOR"], out _)!.Remaining.ShouldBe(300);
        bench.Ask("* SORTBY 1 @price LIMIT 1 1").ShouldBe("[300, [price, 1]]");
        bench.Limits = SearchLimits.Default with { MemoryBytesMax = 10_000 };
        bench.Ask("* GROUPBY 0 REDUCE TOLIST 1 @price").ShouldContain("search-memory-max");
        bench.Limits = SearchLimits.Default;
        string list = $"split('{string.Join(',', Enumerable.Repeat('x', 1000))}')";
        bench.Ask($"* APPLY {list} AS a APPLY @a AS b APPLY @a AS c GROUPBY 3 @a @b @c").ShouldContain("a row is too costly to process");
    }

    [Fact]
    public void Documents_are_read_only_for_values_that_the_index_lacks()
    {
        AggregateBench bench = WithDocuments(3_000);
        bench.Ask("* LOAD 1 note FILTER @price<2 GROUPBY 1 @shop REDUCE SUM 1 price AS sum").ShouldBe("[2, [shop, s0, sum, 0], [shop, s1, sum, 1]]");
        bench.RowsRead.ShouldBe(0);
        bench.Ask("* LOAD * SORTBY 1 @price MAX 1").ShouldBe("[3000, [price, 0, shop, s0]]");
        bench.RowsRead.ShouldBeLessThan(100);
    }

    [Theory]
    [InlineData("* GROUPBY 0 REDUCE SUM 1 price")]
    [InlineData("* GROUPBY 1 @shop REDUCE SUM 1 price REDUCE COUNT 0")]
    [InlineData("* APPLY @price*2 AS twice FILTER @shop!='s1' GROUPBY 1 @shop REDUCE AVG 1 twice")]
    public void A_sum_allocates_nothing_per_document(string line)
    {
        long Bytes(AggregateBench bench) => Allocations.MinBytes(() => bench.RunOn(bench.ParseQuery(line), bench.Parts[0]).Error.ShouldBeNull());
        (Bytes(WithDocuments(12_000, parts: 1)) - Bytes(WithDocuments(2_000, parts: 1))).ShouldBeLessThan(10_000);
    }

    [Fact]
    public void A_corrupt_partial_result_gives_a_reply_or_an_error()
    {
        var bench = new AggregateBench(Schema, parts: 1);
        bench.Put("a", "shop", "North", "price", "30");
        foreach (string line in (string[])["* LOAD * SORTBY 1 @price",
            "* GROUPBY 1 @shop REDUCE TOLIST 1 price REDUCE QUANTILE 2 price 1 REDUCE COUNT_DISTINCTISH 1 price "
            + "REDUCE FIRST_VALUE 1 price REDUCE RANDOM_SAMPLE 2 price 1"])
        {
            IndexQuery query = bench.ParseQuery(line);
            using var encoded = new ByteWriter();
            bench.RunOn(query, bench.Parts[0]).Result.Encode(encoded);
            query.Decode(encoded.Written).ShouldNotBeNull();
            for (int change = 0; change < encoded.Length * 3; change++)
            {
                byte[] bytes = encoded.Written.ToArray();
                bytes[change / 3] ^= (byte)((change % 3) switch { 0 => 1, 1 => 7, _ => 0xFF });
                using var reply = new ByteWriter();
                query.Decode(bytes)?.WriteReply(reply, RespProtocol.Resp3);
                if (reply.Length > 0)
                    AggregateBench.Parse(reply.Written).Kind.ShouldBeOneOf(RespKind.Map, RespKind.Error);
            }
        }
    }

    private static AggregateBench WithDocuments(int count, int parts = 3)
    {
        var bench = new AggregateBench(Schema, parts) { WorkPerStep = QueryRun.StepWork };
        for (int number = 0; number < count; number++)
            bench.Put($"k{number}", "shop", $"s{number % 10}", "price", $"{number}");
        return bench;
    }
}
