using Torc.Commands;
using Torc.Commands.Search.Indexes;
using Torc.Storage;

namespace Torc.Tests.Commands.Indexes;

/// <summary>
/// Tests that FT.* commands accept the same paths as JSON.* commands, and limit the work of evaluating them.
/// </summary>
public sealed class IndexPathTests
{
    private const string Shop = """{"home":"b","a-b":{"x":1},"q\"":2,"items":[{"n":"Ada","p":1e300,"s":"a"},{"n":"😀","p":2.5,"s":"b"},{"n":"adder","s":"b"}],"tags":["x","y","z"],"one":5}""";
    private const string Costly = "$..*..*..*..*..*..none";

    private static readonly string Deep = new string('[', 100) + new string(']', 100);

    private readonly IndexedCluster _cluster = new(1);

    [Theory]
    [InlineData("$.items[?(@.n =~ '(?i)^ad')].n")]
    [InlineData("$.items[?(@.s == $.home)].n")]
    [InlineData("$.items[?(@.p > 2)].s")]
    [InlineData("$.items[?(@.p == @.none || @.s == 'a')].s")]
    [InlineData("$.one[?(@ > 1)]")]
    [InlineData("$..a-b.x")]
    [InlineData("$.items.[-2].n")]
    [InlineData("$.tags[::-1]")]
    [InlineData("$['q\"']")]
    [InlineData("$.items[*].n")]
    [InlineData("$.tags[1]")]
    public void A_path_finds_what_JSON_GET_finds(string path)
    {
        _cluster.Call(0, "JSON.SET", "d", "$", Shop).ShouldBe("+OK");
        _cluster.Call(0, "FT.CREATE", "i", "ON", "JSON", "SCHEMA", path, "AS", "f", "TAG").ShouldBe("+OK");
        string found = _cluster.Call(0, "JSON.GET", "d", path);
        found.ShouldNotEndWith("[]");
        _cluster.Call(0, "FT.SEARCH", "i", "*", "RETURN", "1", "f", "DIALECT", "3").ShouldBe($"*3 :1 $1 d *2 $1 f {found}");
    }

    [Fact]
    public void JSON_in_a_string_key_may_contain_whitespace_and_escapes()
    {
        _cluster.Call(0, "FT.CREATE", "i", "ON", "STRING", "SCHEMA", "$.pets[?(@.kind == 'cat')].name", "AS", "f", "TAG").ShouldBe("+OK");
        _cluster.Call(0, "SET", "d", """ { "pets": [ {"k\u0069nd": "c\u0061t", "name": "tom"}, {"kind": "hen", "name": "ida"} ] } """).ShouldBe("+OK");
        _cluster.Ask(0, "FT.TAGVALS i f").ShouldBe("*1 $3 tom");
    }

    [Fact]
    public void A_document_that_exceeds_the_path_work_limit_is_not_indexed()
    {
        _cluster.Ask(0, $"FT.CREATE i ON JSON SCHEMA {Costly} AS f TAG").ShouldBe("+OK");
        _cluster.Ask(0, "JSON.SET flat $ [1]").ShouldBe("+OK");
        _cluster.Ask(0, "JSON.SET d $ [1]").ShouldBe("+OK");
        _cluster.Ask(0, $"JSON.SET d $ {Deep}").ShouldBe("+OK");
        _cluster.Ask(0, "FT.SEARCH i * NOCONTENT").ShouldBe("*2 :1 $4 flat");
        _cluster.Ask(0, "FT.INFO i").ShouldContain("over the limit of");
    }

    [Fact]
    public void The_paths_of_a_schema_share_the_limit()
    {
        _cluster.Ask(0, $"JSON.SET d $ {Deep}").ShouldBe("+OK");
        _cluster.Ask(0, "FT.CREATE one ON JSON SCHEMA $..*..none AS f TAG").ShouldBe("+OK");
        _cluster.Ask(0, "FT.CREATE many ON JSON SCHEMA "
            + string.Join(' ', Enumerable.Range(0, 100).Select(static n => $"$..*..none AS f{n} TAG")))
            .ShouldBe("+OK");
        _cluster.Count(0, index: "one").ShouldBe("1");
        _cluster.Count(0, index: "many").ShouldBe("0");
    }

    [Fact]
    public void An_index_build_yields_to_other_requests_when_paths_are_expensive()
    {
        var cluster = new IndexedCluster(1, partitions: 1, shards: 1);
        for (int key = 0; key < 108; key++)
            cluster.Ask(0, $"JSON.SET d:{key} $ {(key % 6 == 0 ? "[1]" : Deep)}").ShouldBe("+OK");
        cluster[0].HeldReads = [];
        cluster.Ask(0, $"FT.CREATE i ON JSON SCHEMA {Costly} AS f TAG").ShouldBe("+OK");
        cluster.Loop.Elapse(200);
        ShardIndexes indexes = cluster[0].Node.Shards[0]!.Indexes;
        indexes.PathSteps.ShouldBeInRange(1, 2 * ShardIndexes.PathStepsPerSliceMax);
        var held = cluster[0].HeldReads!;
        cluster[0].HeldReads = null;
        while (held.TryDequeue(out (int Shard, ColdRead Read) work))
            cluster[0].Read(work.Shard, work.Read);
        cluster.Count(0).ShouldBe("18");
        indexes.PathSteps.ShouldBeGreaterThan(3 * ShardIndexes.PathStepsPerSliceMax);
    }

    [Theory]
    [InlineData("FT.SEARCH i * RETURN 1")]
    [InlineData("FT.AGGREGATE i * LOAD 1")]
    public void A_query_whose_path_takes_too_long_names_the_limit(string query)
    {
        _cluster.Ask(0, "FT.CREATE i ON JSON SCHEMA $.a AS f TAG").ShouldBe("+OK");
        _cluster.Ask(0, $"JSON.SET d $ {Deep}").ShouldBe("+OK");
        _cluster.Ask(0, $"{query} {Costly}").ShouldMatch("^-ERR .* over the limit of [0-9]+ steps");
    }
}
