namespace Torc.Sql.Syntax;

/// <summary>
/// Parses a function call from its opening parenthesis: the arguments, keyword forms such as <c>trim(x FROM y)</c>, and
/// the trailing WITHIN GROUP, FILTER and OVER clauses.
/// </summary>
internal sealed class CallParser(Tokens tokens, ExpressionParser expressions)
{
    public Call Read(int at, string name)
    {
        Call call = tokens.InParentheses(() => ReadKeywordArguments(at, name) ?? ReadPlainArguments(at, name));
        if (tokens.Take("within", "group"))
            call = call with { IsWithinGroup = true, Order = tokens.InParentheses(ReadOrderBy) };
        if (tokens.Take("filter", "(", "where"))
        {
            call = call with { Filter = expressions.Read() };
            tokens.Expect(")");
        }
        if (tokens.Take("over"))
            call = call with { Over = tokens.Is("(") ? ReadWindow() : new Window(tokens.Offset, tokens.ExpectName("a window"), [], [], null) };
        return call;
    }

    /// <summary>Parses an optional ORDER BY clause. Returns an empty array if it is absent.</summary>
    public Ordering[] ReadOrderBy() => !tokens.Take("order", "by") ? [] : tokens.ReadList(() =>
    {
        Expression key = expressions.Read();
        bool isDescending = tokens.TakeAny("asc", "desc") == "desc";
        return new Ordering(key, isDescending, tokens.Take("nulls", "first") || (!tokens.Take("nulls", "last") && isDescending));
    });

    public Window ReadWindow() => tokens.InParentheses(() => new Window(
        tokens.Offset,
        tokens.IsName && tokens.Next is not { Kind: TokenKind.Word, Text: "partition" or "rows" or "range" or "groups" } ? tokens.Take().Text : null,
        tokens.Take("partition", "by") ? expressions.ReadList() : [],
        ReadOrderBy(),
        tokens.TakeAny("rows", "range", "groups") is { } unit ? ReadFrame(unit) : null));

    private Call ReadPlainArguments(int at, string name)
    {
        if (tokens.Is(")") || (name == "count" && tokens.Take("*")))
            return new Call(at, name);
        bool isDistinct = tokens.TakeAny("distinct", "all") == "distinct";
        return new Call(at, name, expressions.ReadList()) { IsDistinct = isDistinct, Order = ReadOrderBy() };
    }

    private Call? ReadKeywordArguments(int at, string name) => name switch
    {
        "extract" => new Call(at, name,
            new Literal(tokens.Offset, LiteralKind.Text,
                tokens.Next.Kind == TokenKind.Text ? tokens.Take().Text : tokens.ExpectNameOrKeyword("a part of a time")),
            ReadAfter("from")),
        "position" => Position(at, expressions.ReadWithoutComparisons()),
        "substring" => Substring(at),
        "trim" => Trim(at),
        "make_interval" when tokens.Is("=>", 1) => NamedInterval(at),
        _ => null,
    };

    private Expression ReadAfter(string word)
    {
        tokens.Expect(word);
        return expressions.Read();
    }

    /// <summary>Parses named arguments, as in <c>make_interval(days => 3)</c>. No other function takes them.</summary>
    private Call NamedInterval(int at)
    {
        string[] names = ["years", "months", "weeks", "days", "hours", "mins", "secs"];
        Expression?[] given = new Expression?[names.Length];
        do
        {
            string[] unused = [.. names.Where((_, index) => given[index] is null)];
            string name = tokens.TakeAny(unused) ?? throw tokens.Expected("one of " + string.Join(", ", unused));
            given[Array.IndexOf(names, name)] = ReadAfter("=>");
        }
        while (tokens.Take(","));
        return new Call(at, "make_interval",
            [.. given.Select(value => value ?? new Literal(at, LiteralKind.Number, "0"))]);
    }

    private Call Position(int at, Expression sought) => new(at, "position", ReadAfter("in"), sought);

    private Call Substring(int at)
    {
        Expression[] arguments = expressions.ReadList();
        if (arguments.Length == 1)
            arguments = [arguments[0], tokens.Is("for") ? new Literal(at, LiteralKind.Number, "1") : ReadAfter("from")];
        return new Call(at, "substring", tokens.Take("for") ? [.. arguments, expressions.Read()] : arguments);
    }

    private Call Trim(int at)
    {
        string name = tokens.TakeAny("leading", "trailing", "both") switch { "leading" => "ltrim", "trailing" => "rtrim", _ => "btrim" };
        Expression[] first = tokens.Is("from") ? [] : expressions.ReadList();
        return new Call(at, name, tokens.Take("from") ? [.. expressions.ReadList(), .. first] : first);
    }

    private Frame ReadFrame(string unit)
    {
        bool hasEnd = tokens.Take("between");
        FrameBound start = ReadFrameBound();
        if (hasEnd)
            tokens.Expect("and");
        FrameBound end = hasEnd ? ReadFrameBound() : new FrameBound(null, "current row");
        string? exclusion = !tokens.Take("exclude") ? null
            : tokens.Take("current", "row") ? "current row"
            : tokens.Take("no", "others") ? "no others"
            : tokens.TakeAny("group", "ties") ?? throw tokens.Expected("CURRENT ROW, GROUP, TIES or NO OTHERS");
        return new Frame(unit, start, end, exclusion);
    }

    private FrameBound ReadFrameBound()
    {
        if (tokens.Take("current", "row"))
            return new FrameBound(null, "current row");
        Expression? offset = tokens.Take("unbounded") ? null : expressions.ReadWithoutComparisons();
        string side = tokens.TakeAny("preceding", "following") ?? throw tokens.Expected("PRECEDING or FOLLOWING");
        return new FrameBound(offset, offset is null ? "unbounded " + side : side);
    }
}
