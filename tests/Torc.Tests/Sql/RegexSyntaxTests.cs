using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>The less common syntax of regular expressions.</summary>
public sealed class RegexSyntaxTests : IDisposable
{
    private const string MarkMatches = @"SELECT regexp_replace($1, $2, '<\&>', 'g')";

    private readonly LoopSql _sql = new(new IndexedCluster(1, partitions: 4));

    /// <summary>The expected values are those of PostgreSQL 15.</summary>
    [Theory]
    [InlineData("ab", "a(?#x)b", "<ab>")]
    [InlineData("aab", "(?#start)a(?#x)+", "<aa>b")]
    [InlineData("a\nb", "(?m)^.*$", "<a>\n<b>")]
    [InlineData("a\nb", "(?n)[^x]+", "<a>\n<b>")]
    [InlineData("a\nb", @"(?n)\A.|.\Z|\W", "<a><\n><b>")]
    [InlineData("a\nb", "(?p)^.+", "<a>\nb")]
    [InlineData("a\nb\nc", "(?w)^b.*", "a\n<b\nc>")]
    [InlineData("a\nb", "(?ms)^b", "a\nb")]
    [InlineData("A\nb", "(?im)^(a|B)$", "<A>\n<b>")]
    [InlineData("aab #", "(?x) a + # letters\n b \\  [#]", "<aab #>")]
    [InlineData("a b", "(?xt)a b", "<a b>")]
    [InlineData("a.( ab(", "(?q)a.(", "<a.(> ab(")]
    [InlineData("a\tA\n", @"\011\101\cJ|\0", "a<\tA\n>")]
    [InlineData("A\t-", @"[\101\x9]", "<A><\t>-")]
    [InlineData("ab", "(a){0}b", "a<b>")]
    [InlineData("a]-\\^", @"[]\\^-]", @"a<]><-><\><^>")]
    [InlineData("1٣a", @"[\D]", "1<٣><a>")]
    public void Patterns_match_as_in_PostgreSQL(string text, string pattern, string marked) =>
        _sql.ShouldAnswer(marked, MarkMatches, text, pattern);

    /// <summary>
    /// PostgreSQL refuses these forms, but an earlier Torc release (5bbd9a3a) accepted them with their .NET meaning.
    /// </summary>
    [Theory]
    [InlineData("a\na", @"a\z", "a\n<a>")]
    [InlineData("aÉ1😀", @"\p{Lu}|[\p{Nd}]", "a<É><1>😀")]
    [InlineData("a1", @"\P{L}", "a<1>")]
    [InlineData("ab", "(?<first>a)(?'second'b)", "<ab>")]
    [InlineData("Ab AB", "(?i:a)b", "<Ab> AB")]
    [InlineData("aBc aBC ABc", "(a(?i)b)c", "<aBc> aBC ABc")]
    [InlineData("Ab AB", "(?i)a(?-i)b", "<Ab> AB")]
    [InlineData("aaa", "^a{1,1000}$", "<aaa>")]
    public void Unambiguous_syntax_of_an_earlier_release_keeps_working(string text, string pattern, string marked) =>
        _sql.ShouldAnswer(marked, MarkMatches, text, pattern);

    [Theory]
    [InlineData(@"regexp_replace(E'a\nb', '^', '>', 'gn'), regexp_like('ab', 'a b', 'x')", ">a\n>b|t")]
    [InlineData("regexp_match('b', '(a){0}(b)'), regexp_match('ab', '(?<x>a)(?<y>b)')", "{NULL,b}|{a,b}")]
    public void Functions_accept_flags_and_return_capture_groups(string expressions, string expected) =>
        _sql.ShouldAnswer(expected, "SELECT " + expressions);

    [Theory]
    [InlineData(@"(a)\1")]
    [InlineData("(?=a)")]
    [InlineData("(?<=a)b")]
    [InlineData("(?b)a")]
    [InlineData("a(?m)")]
    [InlineData("(?<name>a)(b)")]
    [InlineData("[b-a]")]
    [InlineData(@"[a-\d]")]
    [InlineData("[a-z-[aeiou]]")]
    [InlineData("[a")]
    [InlineData("[[:nope:]]")]
    [InlineData("[[.a.]]")]
    [InlineData(@"\p{Nope}")]
    [InlineData(@"\U00110000")]
    [InlineData(@"\xFFFFFFFFFF")]
    [InlineData(@"a\")]
    [InlineData("a**")]
    [InlineData("a{2,1}")]
    [InlineData("(a")]
    [InlineData("a)")]
    public void Invalid_or_unsupported_syntax_is_refused(string pattern) =>
        _sql.ShouldAnswer("2201B", MarkMatches, "a", pattern);

    public void Dispose() => _sql.Dispose();
}
