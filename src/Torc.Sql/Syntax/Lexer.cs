using System.Buffers;
using System.Globalization;
using System.Text;

namespace Torc.Sql.Syntax;

internal enum TokenKind
{
    EndOfInput,

    /// <summary>A keyword or a name without quotes, in lower case.</summary>
    Word,
    QuotedName,
    Text,
    Number,
    Parameter,
    Symbol,
}

/// <param name="At">The token's start offset in the statement text.</param>
internal readonly record struct Token(TokenKind Kind, string Text, int At, int End);

/// <summary>Splits PostgreSQL's SQL into tokens, with <c>standard_conforming_strings</c> on.</summary>
internal sealed class Lexer(string text, int at = 0)
{
    private const string OperatorChars = "+-*/<>=~!@#%^&|`?";
    private const int OperatorLengthMax = 8;

    private static readonly SearchValues<char> StandardOperatorChars = SearchValues.Create("+-*/<>=");

    private int _at = at;

    /// <summary>Whether to decode numeric escapes in strings. If false, they are skipped without validation.</summary>
    public bool DecodesNumericEscapes { get; init; } = true;

    public Token Next()
    {
        SkipBlanks();
        int start = _at;
        (TokenKind kind, string value) = _at >= text.Length ? (TokenKind.EndOfInput, "") : Read(text[_at]);
        return new Token(kind, value, start, _at);
    }

    private static bool IsLetter(char letter) => char.IsAsciiLetter(letter) || letter is '_' or > '\x7f';

    private char Ahead(int distance) => _at + distance < text.Length ? text[_at + distance] : '\0';

    private (TokenKind, string) Read(char first) => first switch
    {
        '\'' => (TokenKind.Text, Quoted('\'', hasEscapes: false)),
        '"' => (TokenKind.QuotedName, Quoted('"', hasEscapes: false) is { Length: > 0 } name
            ? name
            : throw SyntaxError("zero-length delimited identifier", _at - 2)),
        'e' or 'E' or 'n' or 'N' when Ahead(1) == '\'' => (TokenKind.Text, Quoted(text[++_at], hasEscapes: first is 'e' or 'E')),
        '$' when char.IsAsciiDigit(Ahead(1)) => (TokenKind.Parameter, ReadWhile(_at + 1, char.IsAsciiDigit)),
        '$' => (TokenKind.Text, DollarQuoted()),
        _ when char.IsAsciiDigit(first) || (first == '.' && char.IsAsciiDigit(Ahead(1))) => (TokenKind.Number, Number()),
        _ when IsLetter(first) => (TokenKind.Word, FoldCase(ReadWhile(_at, static letter => IsLetter(letter) || char.IsAsciiDigit(letter) || letter == '$'))),
        _ => (TokenKind.Symbol, ReadSymbol(first)),
    };

    private static string FoldCase(string word) => word.AsSpan().ContainsAnyInRange('A', 'Z')
        ? new([.. word.Select(static letter => char.IsAsciiLetterUpper(letter) ? (char)(letter | 0x20) : letter)])
        : word;

    private string ReadWhile(int start, Func<char, bool> predicate)
    {
        for (_at = start; _at < text.Length && predicate(text[_at]);)
            _at++;
        return text[start.._at];
    }

    private void SkipBlanks()
    {
        while (_at < text.Length)
        {
            if (text[_at] is ' ' or (>= '\t' and <= '\r') or '\uFEFF')
                _at++;
            else if (text[_at] == '-' && Ahead(1) == '-')
                ReadWhile(_at, static letter => letter is not ('\n' or '\r'));
            else if (text[_at] == '/' && Ahead(1) == '*')
                SkipComment();
            else
                return;
        }
    }

    private void SkipComment()
    {
        int start = _at, depth = 0;
        do
        {
            if (_at >= text.Length)
                throw Unterminated("/* comment", start);
            int step = (text[_at], Ahead(1)) switch { ('/', '*') => 1, ('*', '/') => -1, _ => 0 };
            depth += step;
            _at += step == 0 ? 1 : 2;
        }
        while (depth > 0);
    }

    private string Number()
    {
        int start = _at;
        ReadWhile(_at, char.IsAsciiDigit);
        if (Ahead(0) == '.')
            ReadWhile(_at + 1, char.IsAsciiDigit);
        if (Ahead(0) is 'e' or 'E' && char.IsAsciiDigit(Ahead(Ahead(1) is '+' or '-' ? 2 : 1)))
            ReadWhile(_at + 2, char.IsAsciiDigit);
        return IsLetter(Ahead(0)) ? throw SyntaxError("trailing junk after numeric literal", start) : text[start.._at];
    }

    /// <summary>
    /// Reads an operator or a punctuation mark. As in PostgreSQL, an operator stops at the start of a comment, and a
    /// multi-character operator may end in + or - only if it contains a character that no standard SQL operator uses.
    /// </summary>
    private string ReadSymbol(char first)
    {
        int length = first == ':' && Ahead(1) == ':' ? 2 : 1;
        if (OperatorChars.Contains(first, StringComparison.Ordinal))
        {
            while (length < OperatorLengthMax && OperatorChars.Contains(Ahead(length), StringComparison.Ordinal)
                && (Ahead(length), Ahead(length + 1)) is not (('-', '-') or ('/', '*')))
                length++;
            while (length > 1 && Ahead(length - 1) is '+' or '-' && !text.AsSpan(_at, length).ContainsAnyExcept(StandardOperatorChars))
                length--;
        }
        string symbol = text.Substring(_at, length);
        _at += length;
        return symbol == "!=" ? "<>" : symbol;
    }

    private string Quoted(char quote, bool hasEscapes)
    {
        var value = new StringBuilder();
        for (int start = _at++; ; _at++)
        {
            if (_at >= text.Length)
                throw Unterminated(quote == '"' ? "quoted identifier" : "quoted string", start);
            if (hasEscapes && text[_at] == '\\')
                Unescape(value);
            else if (text[_at] != quote || (++_at < text.Length && text[_at] == quote))
                value.Append(text[_at]);
            else
                return hasEscapes ? CheckSurrogatePairs(value.ToString(), start) : value.ToString();
        }
    }

    private static string CheckSurrogatePairs(string value, int start)
    {
        for (int at = 0; at < value.Length; at++)
        {
            if (char.IsSurrogate(value[at]) && !char.IsSurrogatePair(value, at++))
                throw SyntaxError("invalid Unicode surrogate pair", start);
        }
        return value;
    }

    /// <summary>Decodes the escape at the current backslash, and stops on the escape's last character.</summary>
    private void Unescape(StringBuilder value)
    {
        int start = _at;
        char kind = Ahead(1);
        (int skip, int maxDigits, int radix) = kind switch
        {
            'x' => (2, 2, 16),
            'u' => (2, 4, 16),
            'U' => (2, 8, 16),
            >= '0' and <= '7' => (1, 3, 8),
            _ => (0, 0, 0)
        };
        int digits = 0;
        while (digits < maxDigits && (radix == 16 ? char.IsAsciiHexDigit(Ahead(skip + digits)) : Ahead(skip + digits) is >= '0' and <= '7'))
            digits++;
        if (digits == 0 || !DecodesNumericEscapes)
        {
            value.Append(kind switch { 'b' => '\b', 'f' => '\f', 'n' => '\n', 'r' => '\r', 't' => '\t', _ => kind });
            _at++;
            return;
        }
        long code = radix == 16
            ? long.Parse(text.AsSpan(_at + skip, digits), NumberStyles.HexNumber)
            : Convert.ToInt64(text.Substring(_at + skip, digits), radix);
        if (code == 0 || code > (maxDigits < 4 ? 0x7f : 0x10ffff))
            throw SyntaxError("invalid escape: write a non-ASCII character as \\uXXXX", start);
        value.Append(code > char.MaxValue ? char.ConvertFromUtf32((int)code) : $"{(char)code}");
        _at += skip + digits - 1;
    }

    private string DollarQuoted()
    {
        int start = _at;
        string tag = $"${ReadWhile(_at + 1, static letter => IsLetter(letter) || char.IsAsciiDigit(letter))}$";
        if (Ahead(0) != '$')
            throw SyntaxError("syntax error at or near \"$\"", start);
        int first = _at + 1, end = text.IndexOf(tag, first, StringComparison.Ordinal);
        if (end < 0)
            throw Unterminated("dollar-quoted string", start);
        _at = end + tag.Length;
        return text[first..end];
    }

    private static SqlException Unterminated(string token, int at) =>
        new(SqlState.Syntax, $"unterminated {token}", at) { IsUnterminated = true };

    private static SqlException SyntaxError(string message, int at) => new(SqlState.Syntax, message, at);
}
