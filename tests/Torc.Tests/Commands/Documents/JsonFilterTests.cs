using Torc.Tests.Node;

namespace Torc.Tests.Commands.Documents;

public sealed class JsonFilterTests
{
    private const string Shirts = """
        [{"id":1,"c":["red","tan"],"n":"Ösel😀"},{"id":2,"c":["red"],"n":"a\nb"},{"id":3,"c":[],"n":"oak","p":"^o"}]
        """;

    private readonly LoopNode _node = new LoopCluster(1, replicas: 1)[0];

    [Theory]
    [InlineData("@.c[*]=='red'", "[1,2]")]
    [InlineData("'tan'==@.c[*]", "[1]")]
    [InlineData("@.c[*]!='red'", "[3]")]
    [InlineData("@.c[*]>'s'", "[1]")]
    [InlineData("@..*=~'^t'", "[1]")]
    [InlineData("@.c[*]", "[1,2]")]
    [InlineData("!@.c[*]", "[3]")]
    [InlineData("@.c[?@=='tan']", "[1]")]
    [InlineData("@.c[*]==$[0].c[1:]", "[1]")]
    [InlineData("@.n=~$..p", "[3]")]
    [InlineData("@.x==@.y", "[]")]
    [InlineData("@.p==length(@.y)", "[1,2]")]
    [InlineData("@['p','n']=='oak'", "[3]")]
    [InlineData("length(@.n)==5", "[1]")]
    [InlineData("length(@.c)<2&&length(@)==3", "[2]")]
    [InlineData("length(@.id)>=0", "[]")]
    [InlineData("count(@.c[*])==0", "[3]")]
    [InlineData("value(@.c[*])=='red'", "[2]")]
    [InlineData("match(@.n,'o|oa')", "[]")]
    [InlineData("match(@.n,'o|oak')", "[3]")]
    [InlineData("!search(@.n,'a')", "[1]")]
    [InlineData(@"@.n=='a\nb'", "[2]")]
    [InlineData(@"@.n=='\u00d6sel\ud83d\ude00'", "[1]")]
    [InlineData(@"@.n=~'\bb'", "[2]")]
    [InlineData("@.id==3,0,?@.id==2", "[3,1,2]")]
    [InlineData("\n@\t.id\r\n>\t2 ", "[3]")]
    [InlineData("(true && @id==1)", "[1]")]
    public void A_filter_selects_the_matching_elements(string filter, string ids) => Get(Shirts, $"$[?{filter}].id").ShouldBe(ids);

    [Theory]
    [InlineData("$.n[?(@>1)]", "[2]")]
    [InlineData("$.n[?(@.x!=1)]", "[]")]
    [InlineData("$..[?(@>1)]", "[2,3]")]
    public void A_filter_applies_to_a_scalar_itself_only_if_it_refers_to_no_child_of_it(string path, string values) =>
        Get("""{"n":2,"a":[3]}""", path).ShouldBe(values);

    [Theory]
    [InlineData(@"^\p{L}+$", "Oak", "42")]
    [InlineData(@"^\PN$", "x", "½")]
    [InlineData(@"^[\p{Lu}\d]+$", "𝐀1", "a1")]
    [InlineData(@"(?i)^\P{Lu}$", "1", "a")]
    [InlineData("^[[:alpha:]]+$", "Oak", "a]")]
    [InlineData("^[^[:digit:][xy]]$", "a", "y")]
    [InlineData(@"^\x41\u00e9\x{1F600}$", "Aé😀", "x41")]
    [InlineData(@"\<oak\>", "an oak", "<oaks>")]
    [InlineData("^(?P<a>x)(?<b>y)$", "xy", "x")]
    [InlineData("(?i)a(?-i:b)", "Ab", "AB")]
    [InlineData("(?i)^ς$", "σ", "s")]
    [InlineData(@"^\w+$", "हिन्दी", "a-b")]
    public void A_pattern_has_the_meaning_that_it_has_in_RedisJSON(string pattern, string match, string other) =>
        Get($"[\"{match}\",\"{other}\"]", $"$[?(@=~'{pattern}')]").ShouldBe($"[\"{match}\"]");

    [Theory]
    [InlineData(@"!(@.n=~'\p{Greek}')", "regular expression")]
    [InlineData("!(@.n=~'(?=a)')", "regular expression")]
    [InlineData("!(@.n=~'[a-z&&[^b]]')", "regular expression")]
    [InlineData("!(@.n=~'(?x)a b')", "regular expression")]
    [InlineData(@"!(@.n=~'(a)\1')", "regular expression")]
    [InlineData("!search(@.missing,'(')", "regular expression")]
    [InlineData("!(@.n=~@.p)", "regular expression")]
    [InlineData("false", "path")]
    [InlineData("@[0,'n']!=1", "path")]
    [InlineData("@.n=='a'||'b'", "path")]
    [InlineData("length(@.n)", "path")]
    [InlineData("length(@.*)!=1", "path")]
    [InlineData("count(1)!=0", "path")]
    [InlineData("match(@.n,'a')!=true", "path")]
    public void A_filter_that_cannot_be_evaluated_deletes_nothing(string filter, string invalid)
    {
        const string Document = """[{"n":"x","p":"y"},{"n":"Oak","p":"("}]""";
        _node.Ask("JSON.SET", "k", "$", Document).Text.ShouldBe("OK");

        _node.Ask("JSON.DEL", "k", $"$[?({filter})]").ToString().ShouldContain($"ERR invalid {invalid} ");
        _node.Ask("JSON.GET", "k").Text.ShouldBe(Document);
    }

    [Fact]
    public void Deleting_by_inequality_keeps_an_element_that_has_the_value_among_others()
    {
        _node.Ask("JSON.SET", "k", "$", Shirts).Text.ShouldBe("OK");

        _node.Ask("JSON.DEL", "k", "$[?(@.c[*]!=\"red\")]").Integer.ShouldBe(1);
        _node.Ask("JSON.GET", "k", "$[*].id").Text.ShouldBe("[1,2]");
    }

    [Theory]
    [InlineData("@==$.a[-1]")]
    [InlineData("@>=length($.a)")]
    [InlineData("@>=count($.a[*])")]
    [InlineData("$.a[*]==3000&&@==3000")]
    public void The_parts_of_a_filter_that_start_at_the_root_are_evaluated_once(string filter) =>
        Get($"{{\"a\":[{string.Join(',', Enumerable.Range(1, 3_000))}]}}", $"$.a[?({filter})]").ShouldBe("[3000]");

    [Fact]
    public void Pairwise_comparisons_count_toward_the_work_limit() =>
        Get($"[{string.Join(',', Enumerable.Repeat("null", 5_000))}]", "$[?$[*]<$[*]]")
            .ShouldStartWith("ERR the command is over the limit");

    private string Get(string document, string path)
    {
        _node.Ask("JSON.SET", "k", "$", document).Text.ShouldBe("OK");
        return _node.Ask("JSON.GET", "k", path).Text;
    }
}
