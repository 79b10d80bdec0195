namespace Torc.Sql.Syntax;

/// <summary>Parses queries: SELECT, VALUES, WITH and set operations such as UNION.</summary>
internal sealed class QueryParser
{
    private readonly Tokens _tokens;

    public QueryParser(Tokens tokens) => (_tokens, Expressions) = (tokens, new ExpressionParser(tokens, this));

    public ExpressionParser Expressions { get; }

    /// <summary>The number of query terms (such as SELECT or VALUES) parsed so far, for detecting subqueries.</summary>
    public int QueriesParsed { get; private set; }

    /// <summary>
    /// Whether a query keyword comes next. An opening parenthesis does not count, because it may also start an
    /// expression or a join.
    /// </summary>
    public bool IsAtQuery => _tokens.Is("select") || _tokens.Is("with") || _tokens.Is("table") || (_tokens.Is("values") && _tokens.Is("(", 1));

    public Query Read() => Read(ReadWithClause());

    public Query Read(CommonTable[] with) => _tokens.Nested(() => ReadRest(Term()) is var query && with.Length == 0
        ? query
        : (query.With.Length == 0 ? query : Parenthesize(query)) with { With = with });

    /// <summary>Parses the set operations and trailing clauses that follow the first term of a query.</summary>
    public Query ReadRest(Query first)
    {
        Query query = ReadIntersects(first);
        for (int at = _tokens.Offset; _tokens.TakeAny("union", "except") is { } word; at = _tokens.Offset)
            query = ReadSetOperation(at, word, query, () => ReadIntersects(Term()));
        if (_tokens.Next is not { Kind: TokenKind.Word, Text: "order" or "limit" or "offset" or "fetch" or "for" })
            return query;
        if (query is not { Order: [], Limit: null, Offset: null })
            query = Parenthesize(query);
        query = query with { Order = Expressions.Operands.Calls.ReadOrderBy() };
        while (TryReadLimitOrLock(query) is { } extended)
            query = extended;
        return query;
    }

    /// <summary>Parses an optional WITH clause. Returns an empty array if it is absent.</summary>
    public CommonTable[] ReadWithClause()
    {
        if (!_tokens.Take("with"))
            return [];
        bool mayRecurse = _tokens.Take("recursive");
        return _tokens.ReadList(() =>
        {
            (int at, string name, string[]? columns) = (_tokens.Offset, _tokens.ExpectName("a name"), _tokens.ReadOptionalColumnList());
            _tokens.Expect("as");
            _ = _tokens.Take("not", "materialized") || _tokens.Take("materialized");
            return _tokens.Is("insert", 1) || _tokens.Is("update", 1) || _tokens.Is("delete", 1)
                ? throw SqlException.NotSupported("a data-modifying statement in WITH", _tokens.Peek(1).At,
                    "Run it as a separate statement in the same transaction.")
                : new CommonTable(at, name, columns, _tokens.InParentheses(Read), mayRecurse);
        });
    }

    public SelectItem[] ReadSelectItems() => _tokens.ReadList(() => _tokens.Is("*")
        ? new SelectItem(new Star(_tokens.Take().At, null))
        : new SelectItem(Expressions.Read(), _tokens.Take("as") ? _tokens.ExpectNameOrKeyword("a name") : _tokens.IsName ? _tokens.Take().Text : null));

    /// <summary>Parses the given keyword and the expression after it. Returns null if the keyword is absent.</summary>
    public Expression? ReadClause(string word) => _tokens.Take(word) ? Expressions.Read() : null;

    public Source ReadFromClause() => _tokens.Nested(() =>
    {
        Source sources = ReadJoins(ReadSource());
        for (int at = _tokens.Offset; _tokens.Take(","); at = _tokens.Offset)
        {
            _tokens.IncreaseDepth();
            sources = new Join(at, "inner", sources, ReadJoins(ReadSource()));
        }
        return sources;
    });

    public TableName ReadTableName()
    {
        _tokens.Take("only");
        var table = new TableName(_tokens.Offset, null, _tokens.ExpectName("a table"));
        while (_tokens.Take("."))
            table = table with { Schema = table.Name, Name = _tokens.ExpectNameOrKeyword("a table") };
        return table;
    }

    public Alias? ReadAlias() => _tokens.Take("as") || _tokens.IsName ? new Alias(_tokens.ExpectName("a name"), _tokens.ReadOptionalColumnList()) : null;

    private static Query Parenthesize(Query query) => new(query.At, new ParenthesizedQuery(query.At, query));

    private Query ReadIntersects(Query query)
    {
        for (int at = _tokens.Offset; _tokens.Take("intersect"); at = _tokens.Offset)
            query = ReadSetOperation(at, "intersect", query, Term);
        return query;
    }

    private Query ReadSetOperation(int at, string word, Query left, Func<Query> right)
    {
        _tokens.IncreaseDepth();
        return new Query(left.At, new SetOperation(at, word, _tokens.TakeAny("all", "distinct") == "all", left, right()));
    }

    private Query? TryReadLimitOrLock(Query query)
    {
        if (query.Limit is null && _tokens.Take("limit"))
            return query with { Limit = _tokens.Take("all") ? new Literal(_tokens.Offset, LiteralKind.Null) : Expressions.Read() };
        if (query.Offset is null && ReadClause("offset") is { } offset)
        {
            _tokens.TakeAny("row", "rows");
            return query with { Offset = offset };
        }
        if (query.Limit is null && (_tokens.Take("fetch", "first") || _tokens.Take("fetch", "next")))
        {
            Expression count = _tokens.Is("row") || _tokens.Is("rows") ? new Literal(_tokens.Offset, LiteralKind.Number, "1") : Expressions.ReadWithoutComparisons();
            _tokens.TakeAny("row", "rows");
            _tokens.Expect("only");
            return query with { Limit = count };
        }
        if (query.HasLockingClause || !_tokens.Take("for"))
            return null;
        return _tokens.Take("update") || _tokens.Take("share")
            || _tokens.Take("no", "key", "update") || _tokens.Take("key", "share")
            ? query with { HasLockingClause = true }
            : throw _tokens.Expected("UPDATE or SHARE");
    }

    private Query Term()
    {
        QueriesParsed++;
        int at = _tokens.Offset;
        if (_tokens.Is("("))
            return _tokens.InParentheses(Read);
        if (_tokens.Take("values"))
            return new Query(at, new ValueRows(at, _tokens.ReadList(() => _tokens.InParentheses(Expressions.ReadList))));
        if (_tokens.Take("table"))
            return new Query(at, new Select(at, [new SelectItem(new Star(at, null))]) { From = new NamedSource(ReadTableName()) });
        if (!_tokens.Take("select"))
            throw _tokens.Expected("SELECT");
        bool isDistinct = _tokens.TakeAny("distinct", "all") == "distinct";
        Expression[] on = isDistinct && _tokens.Take("on") ? _tokens.InParentheses(Expressions.ReadList) : [];
        return new Query(at, new Select(at, ReadSelectItems())
        {
            IsDistinct = isDistinct && on.Length == 0,
            DistinctOn = on,
            From = _tokens.Take("from") ? ReadFromClause() : null,
            Where = ReadClause("where"),
            GroupBy = !_tokens.Take("group", "by") ? null : _tokens.Take("(", ")") ? [] : _tokens.ReadList(GroupKey),
            Having = ReadClause("having"),
            Windows = _tokens.Take("window") ? _tokens.ReadList(NamedWindow) : [],
        });
    }

    private Expression GroupKey() =>
        ((_tokens.Is("rollup") || _tokens.Is("cube")) && _tokens.Is("(", 1))
        || (_tokens.Is("grouping") && _tokens.Is("sets", 1))
            ? throw SqlException.NotSupported("GROUP BY with ROLLUP, CUBE or GROUPING SETS", _tokens.Offset,
                "Combine one query for each grouping with UNION ALL.")
            : Expressions.Read();

    private (string, Window) NamedWindow()
    {
        string name = _tokens.ExpectName("a name");
        _tokens.Expect("as");
        return (name, Expressions.Operands.Calls.ReadWindow());
    }

    private Source ReadJoins(Source left)
    {
        while (true)
        {
            (int at, bool isNatural, string? kind) = (_tokens.Offset, _tokens.Take("natural"), _tokens.TakeAny("inner", "left", "right", "full", "cross"));
            if (!isNatural && kind is null && !_tokens.Is("join"))
                return left;
            _tokens.Take("outer");
            _tokens.Expect("join");
            _tokens.IncreaseDepth();
            bool hasCondition = !isNatural && kind != "cross";
            var join = new Join(at, kind is null or "cross" ? "inner" : kind, left, hasCondition ? ReadJoins(ReadSource()) : ReadSource()) { IsNatural = isNatural };
            left = !hasCondition ? join
                : _tokens.Take("using") ? join with { Using = _tokens.ReadOptionalColumnList() ?? throw _tokens.Expected("\"(\"") }
                : join with { On = ReadClause("on") ?? throw _tokens.Expected("ON or USING") };
        }
    }

    private Source ReadSource()
    {
        int at = _tokens.Offset;
        if (_tokens.Take("lateral") && _tokens.Is("("))
            throw SqlException.NotSupported("LATERAL with a subquery", at, "Use a subquery in the select list, or a window function.");
        if (_tokens.Is("("))
            return _tokens.InParentheses(() => InnerSource(at)) is var inner
                && inner is QuerySource { Alias: null } query
                ? query with { Alias = ReadAlias() }
                : inner;
        TableName table = ReadTableName();
        return _tokens.Is("(")
            ? new FunctionSource(
                Expressions.Operands.Calls.Read(at, table.Name), _tokens.Take("with", "ordinality"), ReadAlias())
            : new NamedSource(table, ReadAlias());
    }

    private Source InnerSource(int at)
    {
        if (IsAtQuery)
            return new QuerySource(at, Read(), null);
        Source first = ReadSource();
        return first is QuerySource { Alias: null } query ? query with { Query = ReadRest(query.Query) } : ReadJoins(first);
    }
}
