using System.Collections.Frozen;

namespace Torc.Sql.Syntax;

/// <summary>The token stream that the parsers share, with lookahead.</summary>
internal sealed class Tokens(string text)
{
    /// <summary>
    /// The maximum nesting depth of expressions and queries. It bounds recursion in parsers and binders.
    /// </summary>
    public const int DepthMax = 200;

    /// <summary>Keywords that can be used as names only if they are quoted, or follow a dot or AS.</summary>
    private static readonly FrozenSet<string> Reserved = (
        "all analyze and any array as asc both case cast check collate column constraint create cross current_catalog "
        + "current_date current_role current_schema current_time current_timestamp current_user default desc distinct "
        + "do else end except false fetch for foreign from full grant group having ilike in inner intersect into is "
        + "isnull join lateral leading left like limit localtimestamp natural not notnull null offset on only or "
        + "order outer primary references returning right select session_user similar some symmetric table then to "
        + "trailing true union unique using when where window with").Split(' ').ToFrozenSet();

    private readonly Lexer _lexer = new(text);
    private readonly List<Token> _ahead = [];
    private int _depth;

    public Token Next => Peek(0);

    public int Offset => Next.At;

    /// <summary>The end offset of the last consumed token.</summary>
    public int End { get; private set; }

    public bool IsName => Next.Kind == TokenKind.QuotedName || (Next.Kind == TokenKind.Word && !Reserved.Contains(Next.Text));

    public static IEnumerable<string> ReservedWords => Reserved.Order(StringComparer.Ordinal);

    public static bool IsReserved(string word) => Reserved.Contains(word);

    public Token Peek(int distance)
    {
        while (_ahead.Count <= distance)
            _ahead.Add(Checked(_lexer.Next()));
        return _ahead[distance];
    }

    /// <summary>Returns the source text from an offset to the end of the last consumed token.</summary>
    public string TextSince(int at) => text[at..End];

    /// <summary>Whether the token at the given lookahead distance is this keyword or symbol.</summary>
    public bool Is(string word, int distance = 0) => Peek(distance) is { Kind: TokenKind.Word or TokenKind.Symbol } token && token.Text == word;

    public Token Take()
    {
        Token token = Next;
        _ahead.RemoveAt(0);
        End = token.End;
        return token;
    }

    /// <summary>Consumes a sequence of keywords and symbols if all of them match, and otherwise nothing.</summary>
    public bool Take(params ReadOnlySpan<string> words)
    {
        for (int distance = 0; distance < words.Length; distance++)
        {
            if (!Is(words[distance], distance))
                return false;
        }
        for (int left = words.Length; left > 0; left--)
            Take();
        return true;
    }

    /// <summary>Consumes and returns the next token if it is one of the given words. Otherwise returns null.</summary>
    public string? TakeAny(params ReadOnlySpan<string> words) =>
        Next.Kind is TokenKind.Word or TokenKind.Symbol && words.Contains(Next.Text) ? Take().Text : null;

    public void Expect(params ReadOnlySpan<string> words)
    {
        foreach (string word in words)
        {
            if (!Take(word))
                throw Expected(char.IsAsciiLetter(word[0]) ? word.ToUpperInvariant() : $"\"{word}\"");
        }
    }

    public string ExpectName(string description) => IsName ? Take().Text : throw Expected(description);

    /// <summary>Consumes a name in a position where reserved words are also allowed.</summary>
    public string ExpectNameOrKeyword(string description) => Next.Kind is TokenKind.Word or TokenKind.QuotedName ? Take().Text : throw Expected(description);

    public string ExpectString(string description) => Next.Kind == TokenKind.Text ? Take().Text : throw Expected(description);

    public int ExpectInteger(string description) => Next.Kind == TokenKind.Number && int.TryParse(Next.Text, out _) ? int.Parse(Take().Text) : throw Expected(description);

    /// <summary>Parses a comma-separated list of one or more items.</summary>
    public T[] ReadList<T>(Func<T> read)
    {
        List<T> items = [];
        do
            items.Add(read());
        while (Take(","));
        return [.. items];
    }

    public T InParentheses<T>(Func<T> read)
    {
        Expect("(");
        T inner = Nested(read);
        Expect(")");
        return inner;
    }

    /// <summary>Parses a parenthesized list of column names. Returns null if no parenthesis follows.</summary>
    public string[]? ReadOptionalColumnList() => Is("(") ? InParentheses(() => ReadList(() => ExpectName("the name of a column"))) : null;

    public T Nested<T>(Func<T> read)
    {
        int depth = _depth;
        IncreaseDepth();
        T inner = read();
        _depth = depth;
        return inner;
    }

    /// <summary>
    /// Counts one more nesting level, for when a parsed node becomes the child of a new node. The level counts until
    /// the enclosing <see cref="Nested"/> call returns.
    /// </summary>
    public void IncreaseDepth()
    {
        if (++_depth > DepthMax)
            throw new SqlException(SqlState.TooComplex, $"the statement is nested more than {DepthMax} deep", Offset);
    }

    public SqlException Expected(string description) =>
        new(SqlState.Syntax, Next.Kind == TokenKind.EndOfInput
            ? "syntax error at end of input"
            : $"syntax error at or near {SqlException.Quote(text[Offset..Next.End])}", Offset)
        {
            Hint = $"Expected {description}."
        };

    /// <summary>
    /// Rejects non-ASCII spaces in a word. The lexer treats a no-break space as a letter, which would otherwise cause a
    /// confusing error about a statement that looks correct.
    /// </summary>
    private static Token Checked(Token token)
    {
        for (int index = 0; token.Kind == TokenKind.Word && index < token.Text.Length; index++)
        {
            if (char.IsWhiteSpace(token.Text[index]))
                throw new SqlException(SqlState.Syntax,
                    $"syntax error at a non-ASCII space (U+{(int)token.Text[index]:X4})", token.At + index)
                {
                    Hint = "Replace it with an ordinary space.",
                };
        }
        return token;
    }
}
