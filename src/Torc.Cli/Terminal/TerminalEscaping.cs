using System.Text;

namespace Torc.Cli.Terminal;

/// <summary>
/// Escapes the characters that a terminal would interpret: control characters and bidirectional text controls.
/// </summary>
internal static class TerminalEscaping
{
    internal static string Text(string text) => Escape(text, static letter => letter switch
    {
        '\n' => "\\n",
        '\r' => "\\r",
        '\t' => "\\t",
        <= '\xff' => $"\\x{(int)letter:x2}",
        _ => UnicodeEscape(letter)
    });

    /// <summary>Returns the text as a quoted JSON string.</summary>
    internal static string JsonString(string text) =>
        $"\"{Escape(
            text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal),
            static letter => letter == '\n' ? "\\n" : UnicodeEscape(letter))}\"";

    /// <summary>
    /// Puts a JSON document on one line. Raw tabs and line breaks can only occur between tokens, so they become spaces.
    /// </summary>
    internal static string Json(string json) => Escape(json, static letter => letter is '\n' or '\r' or '\t' ? " " : UnicodeEscape(letter));

    private static string UnicodeEscape(char letter) => $"\\u{(int)letter:x4}";

    private static bool NeedsEscape(char letter) => char.IsControl(letter) || letter is (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069');

    private static string Escape(string text, Func<char, string> escape) => !text.Any(NeedsEscape) ? text
        : text.Aggregate(new StringBuilder(), (result, letter) => NeedsEscape(letter) ? result.Append(escape(letter)) : result.Append(letter)).ToString();
}
