using System.Buffers;
using System.Globalization;
using System.Text;

namespace Torc.Search.Json;

/// <summary>A position in the text of a path, which <see cref="PathParser"/> and its filters share.</summary>
/// <param name="text">Begins with <c>$</c>.</param>
/// <param name="added">
/// The length of the prefix that was added to a RedisJSON legacy path (one without <c>$</c>). Error messages omit it.
/// </param>
internal sealed class PathScanner(string text, int added)
{
    public const string WhiteSpace = " \t\n\r";

    private const int UnicodeEscapeLength = 6;

    public int Position { get; set; } = 1;

    /// <summary>Whether the path has syntax that older nodes (below cluster feature level 7) cannot parse.</summary>
    public bool NeedsClusterLevel7 { get; set; }

    public bool IsAtEnd => Position == text.Length;

    public char Next => IsAtEnd ? '\0' : text[Position];

    /// <summary>RedisJSON allows more characters in an unquoted name than RFC 9535 does.</summary>
    public static bool IsNameCharacter(char letter) =>
        char.IsAsciiLetterOrDigit(letter) || letter > 0x7F || "-_`~+#%$^/:".Contains(letter);

    public string TextFrom(int start) => text[start..Position];

    public void SkipWhiteSpace()
    {
        for (; WhiteSpace.Contains(Next); Position++)
            NeedsClusterLevel7 |= Next != ' ';
    }

    /// <summary>Skips white space, and then the token if it is next.</summary>
    public bool Take(string token)
    {
        SkipWhiteSpace();
        return TakeAdjacent(token);
    }

    /// <summary>Takes the name of a function and its opening parenthesis.</summary>
    public bool TakeFunction(string name)
    {
        bool found = Take(name + "(");
        NeedsClusterLevel7 |= found;
        return found;
    }

    public bool TakeAdjacent(string token)
    {
        bool found = text.AsSpan(Position).StartsWith(token, StringComparison.Ordinal);
        Position += found ? token.Length : 0;
        return found;
    }

    public string TakeWhile(Predicate<char> accepts)
    {
        int start = Position;
        while (!IsAtEnd && accepts(Next))
            Position++;
        return TextFrom(start);
    }

    /// <summary>Reads a quoted string. An unknown escape keeps its backslash, so that <c>\d</c> works.</summary>
    /// <param name="isPattern">
    /// Only the quote and the backslash are unescaped, because <c>\b</c> means a word boundary after <c>=~</c>.
    /// </param>
    public string ReadString(bool isPattern = false)
    {
        char quote = text[Position++];
        var read = new StringBuilder();
        while (!IsAtEnd && Next != quote)
        {
            if (text.AsSpan(Position) is ['\\', char escaped, ..] && (escaped == quote || escaped == '\\'))
                Position++;
            else if (Next == '\\' && !isPattern && TryReadEscape(read))
                continue;
            read.Append(text[Position++]);
        }
        if (IsAtEnd)
            throw Expected("a closing quote");
        Position++;
        return read.ToString();
    }

    public JsonRefusalException Expected(string what) => Invalid($"expected {what}", Position);

    public JsonRefusalException Invalid(string reason, int position) =>
        new($"ERR invalid path '{text[added..]}' at position {Math.Max(position - added, 0) + 1}: {reason}");

    private static char? CodeUnitAt(ReadOnlySpan<char> rest) =>
        rest.Length >= UnicodeEscapeLength && rest.StartsWith(@"\u", StringComparison.Ordinal)
        && ushort.TryParse(rest[2..UnicodeEscapeLength], NumberStyles.AllowHexSpecifier, null, out ushort unit)
            ? (char)unit
            : null;

    private bool TryReadEscape(StringBuilder to)
    {
        ReadOnlySpan<char> rest = text.AsSpan(Position);
        if (rest.Length > 1 && "bfnrt/".IndexOf(rest[1]) is >= 0 and int letter)
        {
            to.Append("\b\f\n\r\t/"[letter]);
            Position += 2;
            return true;
        }
        if (CodeUnitAt(rest) is not { } first)
            return false;
        ReadOnlySpan<char> units = [first, CodeUnitAt(rest[UnicodeEscapeLength..]) ?? '\0'];
        if (Rune.DecodeFromUtf16(units, out _, out int count) != OperationStatus.Done)
            return false;
        to.Append(units[..count]);
        Position += count * UnicodeEscapeLength;
        return true;
    }
}
