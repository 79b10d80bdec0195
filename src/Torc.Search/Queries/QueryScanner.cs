using System.Text;
using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Indexing;
using Torc.Search.Words;

namespace Torc.Search.Queries;

/// <summary>
/// Reads the tokens of a query string. A parameter's value is returned as is and is never scanned, so it cannot inject
/// query syntax.
/// </summary>
internal sealed class QueryScanner(byte[] text, Dictionary<string, byte[]> parameters)
{
    /// <summary>The size limit for the query string plus its parameter values, each counted once per use.</summary>
    public const int BytesMax = 1024 * 1024;

    private const int ExcerptBytesMax = 24;

    private long _bytes = text.Length;

    public int Position { get; set; }

    /// <summary>The next byte; -1 at the end.</summary>
    public int Peek => PeekAt(0);

    public bool IsAtWord => Peek >= 0 && (Letters.IsLetter((byte)Peek) || (Peek == '\\' && PeekAt(1) >= 0));

    public bool IsAtParameter => Peek == '$' && PeekAt(1) >= 0 && Letters.IsLetter((byte)PeekAt(1));

    public int PeekAt(int ahead) => Position + ahead < text.Length ? text[Position + ahead] : -1;

    public ReadOnlySpan<byte> TextSince(int start) => text.AsSpan(start, Position - start);

    public void SkipSpaces()
    {
        while (Peek is >= 0 and <= ' ')
            Position++;
    }

    /// <summary>Skips white space, and punctuation that only separates words.</summary>
    public void SkipSeparators()
    {
        while (Peek is (>= 0 and <= ' ') or ',' or '.' or '!' or '#' or '&' or '+' or '/' or '?' or '^' or '`' or 127
            || Peek is '<' or '>'
            || (Peek == '=' && PeekAt(1) != '>')
            || (Peek == '\'' && !IsAtSingleQuoted()))
            Position++;
    }

    /// <summary>Consumes the given text if it comes next, ignoring case and without skipping white space.</summary>
    public bool TakeAdjacent(string expected)
    {
        if (Position + expected.Length > text.Length || !Ascii.EqualsIgnoreCase(text.AsSpan(Position, expected.Length), expected))
            return false;
        Position += expected.Length;
        return true;
    }

    public bool Take(string expected)
    {
        SkipSpaces();
        return TakeAdjacent(expected);
    }

    /// <summary>Consumes the given word, unless it is only the prefix of a longer word.</summary>
    public bool TakeWord(string word)
    {
        int start = Position;
        if (Take(word) && !IsAtWord)
            return true;
        Position = start;
        return false;
    }

    public void Expect(string expected)
    {
        if (!Take(expected))
            throw Expected($"`{expected}`");
    }

    /// <summary>Reads a word of letters and escaped characters, and unescapes it.</summary>
    public byte[] Word(string description)
    {
        if (!IsAtWord)
            throw Expected(description);
        int start = Position;
        while (IsAtWord)
            Position += Peek == '\\' ? 2 : 1;
        return Unescape(TextSince(start));
    }

    public string Name(string description) => Encoding.UTF8.GetString(Word(description));

    public byte[] Parameter()
    {
        SkipSpaces();
        int start = Position;
        if (!TakeAdjacent("$"))
            throw Expected("a parameter, such as $name");
        if (!parameters.TryGetValue(Name("the name of a parameter"), out byte[]? value))
            throw new SearchException(
                $"ERR No such parameter `{SearchException.Quote(TextSince(start + 1))}` at offset {start}: "
                    + "define it in PARAMS");
        return (_bytes += value.Length) <= BytesMax ? value : throw TooLong();
    }

    public bool IsAtDefinedParameter()
    {
        if (!IsAtParameter)
            return false;
        int start = Position++;
        bool isDefined = parameters.ContainsKey(Name("the name of a parameter"));
        Position = start;
        return isDefined;
    }

    public byte[] WordOrParameter(string description) => IsAtParameter ? Parameter() : Word(description);

    /// <summary>
    /// Reads the quoted string at the current position. Returns its contents without unescaping them.
    /// </summary>
    public byte[] Quoted()
    {
        int quote = text[Position++], start = Position;
        while (Peek != quote)
        {
            if (Peek < 0)
                throw Expected($"the closing {(char)quote}");
            Position += Peek == '\\' && PeekAt(1) >= 0 ? 2 : 1;
        }
        return text[start..Position++];
    }

    /// <summary>
    /// Reads a range bound: an optionally signed number or numeric parameter. A leading <c>(</c> sets
    /// <paramref name="isExclusive"/>.
    /// </summary>
    public double ReadBound(string description, out bool isExclusive)
    {
        while (Peek is (>= 0 and <= ' ') or ',')
            Position++;
        int start = Position;
        isExclusive = TakeAdjacent("(");
        bool isNegated = PeekAt(1) == '$' && !TakeAdjacent("+") && TakeAdjacent("-");
        int digits = Position;
        while (Peek is '+' or '-' or '.' || (Peek >= 0 && char.IsAsciiLetterOrDigit((char)Peek)))
            Position++;
        if (NumericField.TryParse(Position == digits && IsAtParameter ? Parameter() : TextSince(digits), out double value))
            return isNegated ? -value : value;
        Position = start;
        throw Expected(description);
    }

    public double Number(string description, double min, double max)
    {
        SkipSpaces();
        int start = Position;
        double value = ReadBound(description, out bool isExclusive);
        if (!isExclusive && value >= min && value <= max)
            return value;
        Position = start;
        throw Expected($"{description} from {min} to {max}");
    }

    public int Integer(string description, int min, int max)
    {
        SkipSpaces();
        int start = Position;
        double value = Number(description, min, max);
        if (double.IsInteger(value))
            return (int)value;
        Position = start;
        throw Expected($"{description}, an integer");
    }

    public SearchException Expected(string description, int? at = null)
    {
        int offset = Math.Min(at ?? Position, text.Length);
        string near = offset == text.Length ? "the end" : $"`{Encoding.UTF8.GetString(text.AsSpan(offset, Math.Min(ExcerptBytesMax, text.Length - offset)))}`";
        return new SearchException($"ERR Syntax error at offset {offset} near {near}: expected {description}");
    }

    public static SearchException TooLong() =>
        new($"ERR A query is limited to {BytesMax} bytes, including its parameters");

    public static byte[] Unescape(ReadOnlySpan<byte> escaped)
    {
        if (!escaped.Contains((byte)'\\'))
            return escaped.ToArray();
        using var plain = new ByteWriter(escaped.Length);
        for (int at = 0; at < escaped.Length; at++)
            plain.WriteByte(escaped[escaped[at] == '\\' && at + 1 < escaped.Length ? ++at : at]);
        return plain.Written.ToArray();
    }

    /// <summary>In a tag, a backslash escapes only punctuation and white space, so <c>C:\data</c> is kept.</summary>
    public static byte[] UnescapeTag(ReadOnlySpan<byte> escaped)
    {
        using var plain = new ByteWriter(escaped.Length);
        for (int at = 0; at < escaped.Length; at++)
        {
            bool isEscape = escaped[at..] is [(byte)'\\', < 0x80 and var next, ..]
                && !char.IsAsciiLetterOrDigit((char)next);
            plain.WriteByte(escaped[isEscape ? ++at : at]);
        }
        return plain.Written.ToArray();
    }

    /// <summary>
    /// Whether the single quote at the current position opens a quoted string, as opposed to being an apostrophe.
    /// </summary>
    private bool IsAtSingleQuoted() => (Position == 0 || !Letters.IsLetter(text[Position - 1])) && text.AsSpan(Position + 1).Contains((byte)'\'');
}
