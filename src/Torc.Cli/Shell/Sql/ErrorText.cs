using System.Globalization;
using System.Text.RegularExpressions;
using Torc.Cli.Shell.Editing;
using Torc.Cli.Terminal;

namespace Torc.Cli.Shell.Sql;

/// <summary>
/// Formats a <c>TORC.SQL</c> error for display: the message, the source line with a caret under the error, and the
/// hint.
/// </summary>
internal static partial class ErrorText
{
    internal const int DefaultColumns = 120;
    private const string Indent = "  ", Ellipsis = "...";

    /// <param name="linePrefix">
    /// The text before the line number, such as a file name, or null to omit the line number.
    /// </param>
    internal static string Of(string error, InputStatement statement, string? linePrefix, int columns)
    {
        Match parts = Parts().Match(error);
        string message = parts.Success ? $"{parts.Groups["message"]} (SQLSTATE {parts.Groups["code"]})" : error;
        List<string> lines = [];
        int line = statement.Line;
        if (statement.Text.Length > 0 && int.TryParse(parts.Groups["position"].ValueSpan, CultureInfo.InvariantCulture, out int position))
        {
            int at = statement.Text.EnumerateRunes().Take(position - 1).Sum(static rune => rune.Utf16SequenceLength);
            string before = statement.Text[..at], after = statement.Text[at..];
            if (string.IsNullOrWhiteSpace(after))
                before = before.TrimEnd('\r', '\n');
            line += before.AsSpan().Count('\n');
            lines.AddRange(WithCaret(Escape(before[(before.LastIndexOf('\n') + 1)..]),
                Escape(after.Split('\n', 2)[0].TrimEnd()), columns - Indent.Length - (2 * Ellipsis.Length)));
        }
        if (parts.Groups["hint"].Length > 0)
            lines.Add(TerminalEscaping.Text(parts.Groups["hint"].Value));
        string head = $"{(linePrefix is null ? "" : $"{linePrefix}{line}: ")}"
            + $"{(message.StartsWith("ERR ", StringComparison.Ordinal) ? $"ERROR: {message[4..]}" : message)}";
        return string.Join('\n', lines.Prepend(TerminalEscaping.Text(head)));
    }

    private static string Escape(string text) => TerminalEscaping.Text(text.Replace('\t', ' '));

    /// <summary>
    /// Returns the source line and the caret line. A long line is trimmed to the text around the error.
    /// </summary>
    private static string[] WithCaret(string before, string after, int width)
    {
        int kept = FittingLength(before.EnumerateRunes().Reverse(), Math.Max(width * 2 / 3, width - TerminalCells.WidthOf(after)));
        int following = FittingLength(after.EnumerateRunes(), width - TerminalCells.WidthOf(before[^kept..]));
        string left = Indent + (kept < before.Length ? Ellipsis : "") + before[^kept..];
        return [left + after[..following] + (following < after.Length ? Ellipsis : ""), new string(' ', TerminalCells.WidthOf(left)) + "^"];
    }

    /// <summary>Returns the UTF-16 length of the longest prefix that fits in the given number of columns.</summary>
    private static int FittingLength(IEnumerable<System.Text.Rune> runes, int width) =>
        runes.TakeWhile(rune => (width -= TerminalCells.WidthOf(rune)) >= 0).Sum(static rune => rune.Utf16SequenceLength);

    [GeneratedRegex(@"^(?<message>.*) \(SQLSTATE (?<code>\w{5})(, position (?<position>\d+))?\)\.? ?(?<hint>.*)$", RegexOptions.Singleline)]
    private static partial Regex Parts();
}
