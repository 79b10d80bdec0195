using System.Buffers;
using System.Text.RegularExpressions;

namespace Torc.Base;

/// <summary>
/// Splits files that people edit, such as settings, users and keys, into lines. A line break that the reader misses
/// extends a comment over the next line, which silently drops a password or a rule.
/// </summary>
public static partial class TextLines
{
    /// <summary>Editors may show these characters as line breaks, but they are also valid in a password.</summary>
    private static readonly SearchValues<char> OtherBreaks = SearchValues.Create("\v\f\u0085\u2028\u2029");

    /// <summary>Splits at CRLF, LF and CR. Each line keeps its line ending.</summary>
    public static string[] Split(string text) => AfterLineEnding().Split(text);

    /// <summary>Returns the problem if text in a comment may be meant as a line of its own, or null.</summary>
    public static string? CheckComment(string comment)
    {
        ReadOnlySpan<char> text = comment.AsSpan().Trim();
        int at = text.IndexOfAny(OtherBreaks);
        if (at < 0)
            return null;
        return $"the comment contains U+{(int)text[at]:X4}, which looks like a line break but does not end the line. "
            + "Save the file with LF or CRLF line endings";
    }

    [GeneratedRegex(@"(?<=\n)|(?<=\r)(?!\n)")]
    private static partial Regex AfterLineEnding();
}
