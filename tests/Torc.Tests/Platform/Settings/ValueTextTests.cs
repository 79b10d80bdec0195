using Torc.Base;
using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Settings;

public sealed class ValueTextTests
{
    [Theory]
    [InlineData("/x/db # main", "/x/db")]
    [InlineData("/x/db\t# main", "/x/db")]
    [InlineData("pass#word", "pass#word")]
    [InlineData("a#b #c", "a#b")]
    [InlineData("two words", "two words")]
    [InlineData("it's", "it's")]
    [InlineData("say \"hello\"", "say \"hello\"")]
    [InlineData("\"s3cret\"", "s3cret")]
    [InlineData("'s3cret'", "s3cret")]
    [InlineData("\"a # b\" # c", "a # b")]
    [InlineData("'a \" b'", "a \" b")]
    [InlineData("'it\\'s \\d'", "it's \\d")]
    [InlineData("\"\\\"\\\\\\n\\x41\\xc3\\xa9 é\"", "\"\\\nAé é")]
    [InlineData("\"\"", "")]
    [InlineData("# none", "")]
    public void Trailing_comments_and_enclosing_quotes_are_removed_from_a_value(string written, string value)
    {
        ValueText read = ValueText.Read(written);
        read.Problem.ShouldBe("");
        read.Value.ShouldBe(value);
    }

    [Theory]
    [InlineData("\"open", "the quote \" is not closed")]
    [InlineData("\"ab\"c", "there is text after the closing \"")]
    [InlineData("\"ab\"#c", "there is text after the closing \"")]
    [InlineData("\"\\d\"", "\\d is not a valid escape in double quotes")]
    [InlineData("“s3cret”", "“ is not a valid quote character")]
    [InlineData("\"\\xff\"", "its escapes do not form valid UTF-8")]
    public void A_malformed_value_is_reported_and_returned_unchanged(string written, string problem)
    {
        ValueText read = ValueText.Read(written);
        read.Problem.ShouldContain(problem);
        read.Value.ShouldBe(written);
    }

    [Fact]
    public void Random_values_survive_a_round_trip()
    {
        const string letters = "ab #\"'\\\n\r\té“=\u0001~";
        var random = new SeededRandom(17);
        for (int round = 0; round < 5_000; round++)
        {
            string value = string.Concat(Enumerable.Range(0, random.Below(7)).Select(_ => letters[random.Below(letters.Length)]));
            ValueText read = ValueText.Read(ValueText.Write(value));
            (read.Value, read.Problem).ShouldBe((value, ""), ValueText.Write(value));
        }
    }
}
