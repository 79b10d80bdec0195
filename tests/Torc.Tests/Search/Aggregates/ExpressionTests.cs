using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates;

namespace Torc.Tests.Search.Aggregates;

public sealed class ExpressionTests
{
    private readonly AggregateBench _bench = new("SCHEMA n NUMERIC none NUMERIC t TEXT at GEO when NUMERIC", parts: 1);

    public ExpressionTests() => _bench.Put("k", "n", "7", "t", "Hello, Wörld", "at", "13.361389,38.115556", "when", "1517417144");

    [Theory]
    [InlineData("1 + 2 * 3 - 4 / 8", "6.5")]
    [InlineData("(1+2)*3", "9")]
    [InlineData("@n-1-1", "5")]
    [InlineData("2^3^2", "512")]
    [InlineData("-@n^2 + -2^2", "-45")]
    [InlineData("@n % 4", "3")]
    [InlineData("1/3", "0.333333333333")]
    [InlineData("1.5e-7", "1.5e-07")]
    [InlineData("1e15 + 1", "1000000000000001")]
    [InlineData("1e30", "1e+30")]
    [InlineData("1234567890123.5", "1.23456789012e+12")]
    [InlineData("0.0001234", "0.0001234")]
    [InlineData("0.00001234", "1.234e-05")]
    [InlineData("-1/0 == -inf", "1")]
    [InlineData("0/0", "nan")]
    [InlineData("'4' * \"2\"", "8")]
    [InlineData("@n > 5 && @n <= 7 || 0", "1")]
    [InlineData("!@n == 8", "1")]
    [InlineData("@n == '7.0' && @n != 'seven' && 'b' > 'ab' && '10' < '9'", "1")]
    [InlineData("NULL == NULL && NULL < 0 && !NULL", "1")]
    [InlineData("exists(@none) && @none > 1", "0")]
    [InlineData("case(exists(@none), @none, 'no')", "no")]
    [InlineData("floor(-1.5) + ceil(1.2) + abs(-3) + sqrt(16) + log2(8) + log(exp(2))", "12")]
    [InlineData("sqrt(@t)", "nan")]
    [InlineData("UPPER(@t)", "HELLO, WöRLD")]
    [InlineData("lower(@n)", "(nil)")]
    [InlineData("strlen(@t)", "13")]
    [InlineData("format('%s|%s|%s|%s', substr(@t, 1, 3), substr(@t, -3, -1), substr(@t, 99, 1), substr(@t, 0, -9))", "ell|rld||Hell")]
    [InlineData("substr('hello', -6, 2)", "")]
    [InlineData("format('%s %s %s %s', '' + 2, '' == 0, exp(''), year(''))", "2 1 1 1970")]
    [InlineData("substr('hello', 0, -2)", "hel")]
    [InlineData("substr('abc', 1e300, -1e300)", "")]
    [InlineData("startswith(@t, 'Hell') + startswith(@t, 'hell')", "1")]
    [InlineData("format('%s %s %s', contains('aaaa', 'aa'), contains('abcabd', 'abd'), contains('ab', ''))", "3 1 3")]
    [InlineData("format('%s%% of %s', @n / 2, NULL)", "3.5% of (null)")]
    [InlineData("split('a, b,,c ')", "[a, b, c]")]
    [InlineData("split('-a-;b|c', ';|', '-')", "[a, b, c]")]
    [InlineData("to_number('1e2') + strlen(to_str(2.5))", "103")]
    [InlineData(@"'it\'s \\ \n'", @"it's \ \n")]
    [InlineData("timefmt(@when)", "2018-01-31T16:45:44Z")]
    [InlineData("timefmt(@when, '%a %A %b %B %e %j %I%p %y %-m %U %W %V %u %s %Z %% %Q')",
        "Wed Wednesday Jan January 31 031 04PM 18 1 04 05 05 3 1517417144 GMT % %Q")]
    [InlineData("timefmt(1e300)", "(nil)")]
    [InlineData("format('%s %s %s %s', minute(@when), hour(@when), day(@when), month(@when))", "1517417100 1517414400 1517356800 1514764800")]
    [InlineData("format('%s %s %s %s %s', dayofweek(@when), dayofmonth(@when), dayofyear(@when), monthofyear(@when), year(@when))", "3 31 30 0 2018")]
    [InlineData("year(-1)", "(nil)")]
    [InlineData("year(-0.5)", "(nil)")]
    [InlineData("parsetime('2018-01-31T16:45:44Z', '%FT%TZ')", "1517417144")]
    [InlineData("parsetime('wed, 31 January 18  5:45:44 pm +01:00', '%a, %d %b %y %I:%M:%S %p %z')", "1517417144")]
    [InlineData("parsetime('2018-13-01', '%F')", "(nil)")]
    [InlineData("geodistance(@at, '15.087269,37.502669')", "166274.26")]
    [InlineData("geodistance(@at, 15.087269, 37.502669) == geodistance(13.361389, 38.115556, 15.087269, 37.502669)", "1")]
    [InlineData("geodistance(15.087269, 37.502669, @at)", "166274.26")]
    [InlineData("geodistance(@t, @at)", "nan")]
    [InlineData("$p", "') || @n")]
    [InlineData("@__key", "k")]
    public void An_expression_evaluates_to_the_expected_value(string expression, string value) => Apply(expression).Items[1]["x"]!.ToString().Replace("\"", "").ShouldBe(value);

    [Theory]
    [InlineData("1 +", "Syntax error at offset 3 at the end: expected a number, a string")]
    [InlineData("(1 2)", "at offset 3 near '2)': expected an operator or ')'")]
    [InlineData("@n = 1", "at offset 3 near '= 1': expected an operator or the end")]
    [InlineData("'abc", "at offset 4 at the end: expected the closing '")]
    [InlineData("1.2.3", "at offset 0 near '1.2.3': expected a number")]
    [InlineData("1 + n", "at offset 4 near 'n': Unknown symbol 'n'")]
    [InlineData("2 * sin(1)", "at offset 4 near 'sin(1)': Unknown function name 'sin': expected one of abs")]
    [InlineData("substr(@t)", "Function 'substr' expects 3 arguments, but got 1")]
    [InlineData("1 + @other", "Property `other` not loaded nor in pipeline, at offset 4")]
    [InlineData("$q", "No such parameter `q`")]
    [InlineData("@none + 1", "consider using EXISTS if applicable for none")]
    [InlineData("@t * 2", "Could not convert value to a number: 'Hello, Wörld'")]
    [InlineData("@t < 2", "Error converting string 'Hello, Wörld' to number")]
    [InlineData("strlen(@n)", "Invalid type for argument 1 of strlen(): expected a string")]
    [InlineData("format('%d', 1)", "expected %s or %%")]
    [InlineData("format('%s')", "Not enough arguments for format")]
    public void An_invalid_expression_gives_the_expected_error(string expression, string error) => Apply(expression).Text.ShouldContain(error);

    [Theory]
    [InlineData("(", "the limit is 100")]
    [InlineData("!", "the limit is 100")]
    [InlineData("1^", "the limit is 100")]
    [InlineData("abs(", "the limit is 100")]
    [InlineData("1+", "at most 1000 operands")]
    public void Length_and_depth_have_limits(string piece, string error) =>
        Apply(string.Concat(Enumerable.Repeat(piece, 100_000)) + "1").Text.ShouldContain(error);

    [Fact]
    public void String_growth_is_limited() =>
        _bench.Ask("* " + string.Concat(Enumerable.Repeat("APPLY format('%s%s%s%s',@t,@t,@t,@t) AS t ", 100))).ShouldContain("a row is too costly to process");

    [Fact]
    public void Random_input_gives_a_value_or_an_error()
    {
        string[] pieces =
        [
            "@n", "@t", "@", "$", "1", "-", "e", ".", "(", ")", ",", "'", "\\", "%", "!", "&&", "==", "^", " ", "ÿ",
            "substr(", "timefmt(", "parsetime(", "split(", "geodistance(", "'%'", "NULL"
        ];
        var random = new SeededRandom(5);
        int values = 0;
        for (int attempt = 0; attempt < 3_000; attempt++)
        {
            RespValue reply = Apply(string.Concat(Enumerable.Range(0, 1 + random.Below(6)).Select(_ => pieces[random.Below(pieces.Length)])));
            if (reply.IsError)
                reply.Text.ShouldStartWith("ERR ");
            values += reply.IsError ? 0 : 1;
        }
        values.ShouldBeGreaterThan(50);
    }

    [Theory]
    [InlineData("@age > 16", true)]
    [InlineData("@age > 16 && startswith(@name, 'b')", false)]
    [InlineData("@none == 1 || @name == 'ada'", true)]
    [InlineData("@none != 1", false)]
    [InlineData("!exists(@none)", true)]
    [InlineData("!(@name > 1)", false)]
    public void An_index_filter_treats_missing_fields_and_errors_as_false(string text, bool accepts)
    {
        DocumentFilter.TryParse(Encoding.UTF8.GetBytes(text), out DocumentFilter? filter, out _).ShouldBeTrue();
        Value[] values = [.. filter!.FieldNames.Select(name => name switch
        {
            "age" => Value.Of("17"u8.ToArray()),
            "name" => Value.Of("ada"u8.ToArray()),
            _ => Value.Missing
        })];
        filter.Accepts(values).ShouldBe(accepts);
    }

    private RespValue Apply(string expression) => _bench.Reply(["*", "APPLY", expression, "AS", "x", "PARAMS", "2", "p", "') || @n"]);
}
