using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Tests.Search;

/// <summary>Malformed or oversized search input must get a reply or an error reply, and must never throw.</summary>
public sealed class HostileQueryTests
{
    private const string Create =
        "FT.CREATE i SCHEMA t TEXT PHONETIC dm:en g TAG INDEXMISSING n NUMERIC p GEO v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC COSINE";

    private readonly SplitIndex _index = new(Create);
    private readonly SeededRandom _random = new(3);

    public HostileQueryTests()
    {
        _index.Hash("mine", "t", "hello world", "g", "ada", "n", 1, "p", "1,1", "v", "ab");
        _index.Hash("theirs", "t", "secret", "g", "bob", "n", 2, "v", "ba");
    }

    [Theory]
    [InlineData("ada} | @g:{bob")]
    [InlineData("ada|bob")]
    [InlineData("*")]
    [InlineData("b*")]
    [InlineData("-hello")]
    [InlineData(") | (secret")]
    [InlineData("%secrat%")]
    [InlineData("$other")]
    [InlineData("the")]
    [InlineData("")]
    public void A_parameter_value_is_never_parsed_as_query_syntax(string value)
    {
        object[] parameters = ["PARAMS", 4, "p", value, "other", "bob"];
        _index.Keys(["@g:{$p}", .. parameters]).ShouldBeEmpty();
        _index.Keys(["@n:[0 9] $p -secret", .. parameters]).ShouldBe(value == "-hello" ? ["mine"] : []);
        _index.Search(["@n:[$p 9]", .. parameters]).Text.ShouldStartWith("ERR Syntax error at offset 4 near `$p 9]`: expected a number");
    }

    [Theory]
    [InlineData("(", 100_000, "nested at most 64 deep")]
    [InlineData("-", 100_000, "nested at most 64 deep")]
    [InlineData("@t:(~", 100_000, "a field is already specified")]
    [InlineData("word|", 100_000, "at most 16384 clauses")]
    [InlineData("x", 2_000_000, "limited to 1048576 bytes")]
    [InlineData("$long ", 1000, "limited to 1048576 bytes")]
    public void A_query_that_is_nested_too_deeply_or_is_too_long_is_refused(string piece, int times, string error) =>
        _index.Search(string.Concat(Enumerable.Repeat(piece, times)), "PARAMS", 2, "long", new string('x', 10_000)).Text.ShouldContain(error);

    [Fact]
    public void Nesting_does_not_multiply_the_work_of_SLOP_without_bound()
    {
        string words = string.Join('|', Enumerable.Repeat("hello", 2000));
        string nested = string.Concat(Enumerable.Repeat("(world (x | ", 20)) + words + new string(')', 40);
        _index.Keys(nested).ShouldBe(["mine"]);
        _index.Search(nested, "SLOP", 0).Text.ShouldContain("too many nested words");
    }

    [Fact]
    public void Exceeding_a_limit_fails_the_query_with_the_name_of_the_setting()
    {
        for (int key = 0; key < 60; key++)
            _index.Hash($"k{key}", "g", $"g{key}", "big", new string('x', 1000));
        _index.Limits = new SearchLimits { DocumentsReadMax = 10 };
        _index.Search("*").Text.ShouldContain("more than 10 documents (search-documents-max)");
        _index.Keys("@g:{ada}").ShouldBe(["mine"]);
        _index.Execute(SplitIndex.Line("FT.INFO i"))["num_docs"]!.Integer.ShouldBe(62);
        _index.Limits = new SearchLimits { MemoryBytesMax = 5000 };
        _index.Search("*").Text.ShouldContain("(search-memory-max)");
        _index.Keys("*").Length.ShouldBe(10);
        _index.Limits = new SearchLimits { ResultsMax = 10 };
        _index.Search("*", "LIMIT", int.MaxValue, int.MaxValue).Text.ShouldContain("(search-results-max)");
        _index.Keys("@g:{g1}", "LIMIT", 0, int.MaxValue).ShouldBe(["k1"]);
        // Only the merged result exceeds the limit, because no single shard has 11 matches.
        _index.Search("@g:{g1*}", "LIMIT", 0, 11).Text.ShouldContain("(search-results-max)");
        _index.Search("*=>[KNN 11 @v $v]", "PARAMS", 2, "v", "ab").Text.ShouldContain("(search-results-max)");
        _index.Execute(SplitIndex.Line("FT.TAGVALS i g")).Text.ShouldContain("(search-results-max)");
    }

    [Fact]
    public void Random_queries_and_options_get_a_reply()
    {
        string[] pieces =
        [
            "(", ")", "|", "-", "~", "*", "%", "\"", "'", "w'", "\\", " ", " ", "@t:", "@g:{", "}", "@n:[", "@n>", "]",
            "@p:[1 1 ", "km", "$v", "$", "hello", "the", "1 ", "inf",
            "=>", "{$weight:", "{$slop:", ";", "[KNN 1 @v $v", "@v:[VECTOR_RANGE 1 $v]", " AS d", "ismissing(@g)",
            "é", "\0"
        ];
        string[] words =
        [
            "LIMIT", "RETURN", "SORTBY", "HIGHLIGHT", "SUMMARIZE", "FIELDS", "INKEYS", "INFIELDS", "FILTER",
            "GEOFILTER", "SLOP", "INORDER", "DIALECT", "WITHSCORES", "WITHSORTKEYS",
            "AS", "LEN", "FRAGS", "0", "1", "1", "-1", "t", "n", "v", "p", "g", "", "99999999999"
        ];
        int answered = 0;
        for (int round = 0; round < 4000; round++)
        {
            byte[] query = round % 2 == 0 ? Encoding.UTF8.GetBytes(string.Concat(PickSeveral(pieces, 7))) : "hello | sec*"u8.ToArray();
            if (round % 10 == 0 && query.Length > 0)
                query[_random.Below(query.Length)] = (byte)(0x80 + _random.Below(0x80));
            CommandBuffer command = SplitIndex.Command(
                ["FT.PROFILE", "i", "SEARCH", "QUERY", query, "PARAMS", 2, "v", "ab",
                .. round % 2 == 0 ? [] : PickSeveral(words, 4)]);
            RespValue reply = _index.Execute(command, round % 4 < 2 ? RespProtocol.Resp2 : RespProtocol.Resp3);
            Assert.True(!reply.IsError || reply.Text.StartsWith("ERR "));
            answered += reply.IsError ? 0 : 1;
        }
        answered.ShouldBeGreaterThan(300);
    }

    [Fact]
    public void Random_paths_and_broken_documents_are_refused_or_indexed()
    {
        string[] steps =
            [".a", ".b", "[", "]", "[0]", "[-1]", "[*]", "..", ".*", "[?", "(", ")", "@", "==", ">1", "'", "\"a\"", ":", ",", "\\",
            " ", "length(", "!", "1e999", "[::0]", "[0:2147483647]", "[-9007199254740991:]"];
        string[] texts =
        [
            """{"a":[1,"x",{"b":null,"a":true}],"b":{"a":"\ud800"}}""", """{"a":1,"a":2}""", """{"a":[1,""",
            "", "text", "[1]]", new string('[', 500) + new string(']', 500)
        ];
        int indexed = 0;
        for (int round = 0; round < 400; round++)
        {
            CommandBuffer create = SplitIndex.Command(
                "FT.CREATE", "i", "ON", round % 2 == 0 ? "STRING" : "JSON",
                "SCHEMA", "$" + string.Concat(PickSeveral(steps, 5)), "TAG");
            if (!IndexDefinition.TryParse(create, out IndexDefinition? definition, out _))
                continue;
            var part = new IndexPart(definition, 0);
            indexed += texts.Count(text => part.Put(0, "k"u8, default, 0, Document.OfJson(Encoding.UTF8.GetBytes(text))));
        }
        indexed.ShouldBeGreaterThan(50);
    }

    [Theory]
    [InlineData("FT.SEARCH i 'hello|secret' WITHSCORES")]
    [InlineData("FT.SEARCH i * SORTBY g WITHSORTKEYS")]
    public void A_truncated_partial_result_or_index_definition_fails_to_decode(string line)
    {
        SearchQuery.TryParse(_index.Definition, SplitIndex.Line(line), _index.Limits, out IndexQuery? query, out _).ShouldBeTrue();
        using var encoded = new ByteWriter();
        _index.Gather(query, out _)!.Encode(encoded);
        query.Decode(encoded.Written).ShouldNotBeNull();
        Enumerable.Range(0, encoded.Length).Count(length => query.Decode(encoded.Written[..length]) is not null).ShouldBe(0);
        byte[] definition = _index.Definition.Encode();
        Enumerable.Range(0, definition.Length).Count(length => IndexDefinition.Decode(definition.AsSpan(0, length)) is not null).ShouldBe(0);
    }

    [Fact]
    public void A_costly_query_over_long_documents_yields_after_each_document()
    {
        for (int key = 0; key < 30; key++)
            _index.Hash($"k{key}", "t", string.Concat(Enumerable.Repeat("one two three ", 200)) + (key % 2 == 0 ? "two" : ""));
        int steps = 0;
        (_index.StepWork, _index.BetweenSteps) = (20, () => steps++);
        _index.Search("one -\"three two\"", "LIMIT", 0, 0).Items[0].Integer.ShouldBe(15);
        steps.ShouldBeGreaterThan(30);
        _index.StepWork = 1;
        _index.Search("hello", "RETURN", 4, "n", "g", "t", "p").ToString()
            .ShouldBe("""[(integer) 1, "mine", ["n", "1", "g", "ada", "t", "hello world", "p", "1,1"]]""");
    }

    [Fact]
    public void A_document_with_too_many_words_is_not_indexed_and_leaks_no_memory()
    {
        long bytes = _index.Parts.Sum(part => part.Bytes);
        _index.Hash("long", "t", string.Concat(Enumerable.Repeat("words ", 100_001))).ShouldBeFalse();
        _index.Hash("many", "g", string.Concat(Enumerable.Repeat("a,", 100_001))).ShouldBeFalse();
        _index.Parts.Sum(part => part.Bytes).ShouldBe(bytes);
    }

    private string[] PickSeveral(string[] pieces, int maxCount) => [.. Enumerable.Range(0, 1 + _random.Below(maxCount)).Select(_ => pieces[_random.Below(pieces.Length)])];
}
