using System.Text.RegularExpressions;
using Torc.Tests.Architecture;

namespace Torc.Tests.Pages;

/// <summary>Keeps the error reference from quoting messages that Torc no longer sends.</summary>
public sealed partial class ErrorPageTests
{
    [Fact]
    public void Every_quoted_message_is_in_the_source()
    {
        string source = string.Concat(Repository.CodeFiles
            .Where(static path => path.StartsWith("src/", StringComparison.Ordinal))
            .Select(static path => CommentOrConcatenation().Replace(Repository.Read(path), "")));
        string[] fragments = [.. Repository.Read("docs/reference/errors.md").Split('\n')
            .Where(static row => row.StartsWith("| `", StringComparison.Ordinal))
            .SelectMany(static row => CodeSpan().Matches(row.Split(" | ")[0]))
            .SelectMany(static message => FragmentEnd().Split(message.Groups[1].Value))
            .Select(static fragment => fragment.Trim())];

        fragments.ShouldNotBeEmpty();
        fragments.Where(fragment => !source.Contains(fragment, StringComparison.Ordinal)).ShouldBeEmpty();
    }

    [GeneratedRegex("^ *//.*|\"(?:u8)?\\s*\\+\\s*\\$?\"", RegexOptions.Multiline)]
    private static partial Regex CommentOrConcatenation();

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex CodeSpan();

    /// <summary>
    /// Matches the places where a documented message may not be one literal in the source: a placeholder (… or N), or
    /// the space after the error code.
    /// </summary>
    [GeneratedRegex(@"…|\bN\b|(?<=^[A-Z]+) ")]
    private static partial Regex FragmentEnd();
}
