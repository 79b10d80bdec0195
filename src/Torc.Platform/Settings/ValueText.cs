using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;

namespace Torc.Platform.Settings;

/// <summary>
/// A value as the user wrote it in the settings file. Surrounding whitespace is ignored, a <c>#</c> after whitespace
/// starts a comment, and the value can be quoted. Double quotes allow the escapes of redis.conf: <c>\" \\ \n \r \t \b
/// \a \xHH</c>. Single quotes allow only <c>\'</c>.
/// </summary>
/// <param name="Value">The parsed value.</param>
/// <param name="AsWritten">
/// The raw text with its quotes and comment, which Torc's first release used as the value.
/// </param>
internal readonly record struct ValueText(string Value, string AsWritten)
{
    private const string TypographicQuotes = "“”„‟«»‘’‚‹›";
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Takes the text literally, without interpreting quotes, escapes or comments.</summary>
    internal static ValueText Plain(string text) => new(text, text);

    internal bool IsQuoted { get; init; }

    /// <summary>The trailing comment, including its <c>#</c>, or empty.</summary>
    internal string Comment { get; init; } = "";

    /// <summary>
    /// The syntax error and how to fix it, or empty. After an error, <see cref="Value"/> is the raw text.
    /// </summary>
    internal string Problem { get; init; } = "";

    /// <param name="text">The trimmed text that follows the setting's name.</param>
    /// <param name="isAfterSpace">Whether whitespace preceded the text, so that a leading # starts a comment.</param>
    internal static ValueText Read(string text, bool isAfterSpace = true)
    {
        if (text.Length > 0 && text[0] is '"' or '\'')
            return ReadQuoted(text);
        if (text.Length > 0 && TypographicQuotes.Contains(text[0], StringComparison.Ordinal))
            return Invalid(text, $"{text[0]} is not a valid quote character");
        for (int at = 0; at < text.Length; at++)
        {
            if (text[at] == '#' && (at == 0 ? isAfterSpace : char.IsWhiteSpace(text[at - 1])))
                return new ValueText(text[..at].TrimEnd(), text) { Comment = text[at..] };
        }
        return Plain(text);
    }

    /// <summary>Formats a value so that <see cref="Read"/> parses it back, with quotes only if needed.</summary>
    internal static string Write(string value)
    {
        ValueText bare = Read(value);
        if (value.Length > 0 && bare.Value == value && !bare.IsQuoted && bare.Problem.Length == 0 && value.Trim() == value && !value.Any(char.IsControl))
            return value;
        var quoted = new StringBuilder("\"");
        foreach (char letter in value)
        {
            quoted.Append(letter switch
            {
                '"' => "\\\"",
                '\\' => "\\\\",
                '\n' => "\\n",
                '\r' => "\\r",
                '\t' => "\\t",
                < ' ' or '\x7f' => string.Create(CultureInfo.InvariantCulture, $"\\x{(int)letter:x2}"),
                _ => letter.ToString(),
            });
        }
        return quoted.Append('"').ToString();
    }

    private static ValueText ReadQuoted(string text)
    {
        char quote = text[0];
        var bytes = new List<byte>();
        int at = 1;
        while (at < text.Length && text[at] != quote)
        {
            if (text[at] == '\\' && TryEscape(text, at, quote, out byte escaped, out int length))
            {
                bytes.Add(escaped);
                at += length;
                continue;
            }
            if (text[at] == '\\' && quote == '"')
                return Invalid(text,
                    $"{text.AsSpan(at, Math.Min(2, text.Length - at))} is not a valid escape in double quotes (write "
                    + "\\\\ for a backslash)");
            int end = text.AsSpan(at + 1).IndexOfAny('\\', quote) is >= 0 and int next ? at + 1 + next : text.Length;
            bytes.AddRange(Encoding.UTF8.GetBytes(text[at..end]));
            at = end;
        }
        if (at == text.Length)
            return Invalid(text, $"the quote {quote} is not closed");
        string rest = text[(at + 1)..];
        string comment = rest.TrimStart();
        if (comment.Length > 0 && (comment[0] != '#' || comment.Length == rest.Length))
            return Invalid(text, $"there is text after the closing {quote}");
        return TryDecode([.. bytes], out string? value)
            ? new ValueText(value, text) { IsQuoted = true, Comment = comment }
            : Invalid(text, "its escapes do not form valid UTF-8");
    }

    private static bool TryEscape(string text, int at, char quote, out byte value, out int length)
    {
        char letter = at + 1 < text.Length ? text[at + 1] : '\0';
        length = 2;
        value = (quote, letter) switch
        {
            ('\'', '\'') => (byte)'\'',
            ('"', '"') => (byte)'"',
            ('"', '\\') => (byte)'\\',
            ('"', 'n') => (byte)'\n',
            ('"', 'r') => (byte)'\r',
            ('"', 't') => (byte)'\t',
            ('"', 'b') => (byte)'\b',
            ('"', 'a') => (byte)'\a',
            _ => 0,
        };
        if (value != 0)
            return true;
        length = 4;
        return quote == '"' && letter == 'x' && at + length <= text.Length
            && byte.TryParse(text.AsSpan(at + 2, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out value);
    }

    private static bool TryDecode(byte[] bytes, [NotNullWhen(true)] out string? text)
    {
        try
        {
            text = StrictUtf8.GetString(bytes);
            return true;
        }
        catch (DecoderFallbackException)
        {
            text = null;
            return false;
        }
    }

    private static ValueText Invalid(string text, string why) =>
        new(text, text) { Problem = $"{why}. Enclose the whole value in '...' or \"...\"" };
}
