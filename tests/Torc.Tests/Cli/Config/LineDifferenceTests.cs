using Torc.Cli.Config;

namespace Torc.Tests.Cli.Config;

public sealed class LineDifferenceTests
{
    [Theory]
    [InlineData("a b c d", "a x c d e", "- b|+ x|+ e")]
    [InlineData("a a", "a a a", "+ a")]
    [InlineData(null, "a", "+ a")]
    [InlineData("a b", null, "- a|- b")]
    [InlineData("a b", "a b", "")]
    public void Only_lines_that_differ_are_reported(string? before, string? after, string expected) =>
        string.Join('|', LineDifference.Of(before?.Replace(' ', '\n'), after?.Replace(' ', '\n'))).ShouldBe(expected);
}
