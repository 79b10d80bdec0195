namespace Torc.Sql.Syntax;

/// <summary>
/// Parses operators with PostgreSQL's precedence. BETWEEN is rewritten as two comparisons, and forms such as NOT IN as
/// NOT applied to the positive form.
/// </summary>
internal sealed class ExpressionParser
{
    private readonly Tokens _tokens;
    private readonly OperandParser _operands;

    public ExpressionParser(Tokens tokens, QueryParser queries) => (_tokens, _operands) = (tokens, new OperandParser(tokens, this, queries));

    /// <summary>The precedence levels, from the lowest to the highest.</summary>
    private enum Precedence
    {
        Not,
        Is,
        Comparison,
        Pattern,
        OtherOperator,
        Sum,
        Product,
        Power,
        AtTimeZone,
        Sign,
    }

    public OperandParser Operands => _operands;

    public Expression Read() => ReadLogical(isAnd: false);

    public Expression[] ReadList() => _tokens.ReadList(Read);

    /// <summary>
    /// Parses an expression without comparison or logical operators, for contexts in which a following IN, NOT or NULL
    /// belongs to the enclosing syntax.
    /// </summary>
    public Expression ReadWithoutComparisons() => Read(Precedence.OtherOperator);

    private static Expression Negated(Expression test, bool isNegated) => isNegated ? new Unary(test.At, "not", test) : test;

    private static Precedence? PrecedenceOf(string op) => op switch
    {
        "=" or "<>" or "<" or "<=" or ">" or ">=" => Precedence.Comparison,
        "+" or "-" => Precedence.Sum,
        "*" or "/" or "%" => Precedence.Product,
        "^" => Precedence.Power,
        "(" or ")" or "[" or "]" or "," or ";" or "." or ":" => null,
        _ => Precedence.OtherOperator,
    };

    private Expression ReadLogical(bool isAnd)
    {
        int at = _tokens.Offset;
        List<Expression> operands = [];
        do
            operands.Add(isAnd ? Read(Precedence.Not) : ReadLogical(isAnd: true));
        while (_tokens.Take(isAnd ? "and" : "or"));
        return operands.Count == 1 ? operands[0] : new LogicalOperation(at, isAnd, [.. operands]);
    }

    private Expression Read(Precedence minLevel) => _tokens.Nested(() =>
    {
        Expression left = ReadUnary();
        while (TryReadOperator(left, minLevel) is { } extended)
        {
            _tokens.IncreaseDepth();
            left = extended;
        }
        return left;
    });

    private Expression ReadUnary()
    {
        int at = _tokens.Offset;
        if (_tokens.Take("not"))
            return new Unary(at, "not", Read(Precedence.Not));
        if (_tokens.TakeAny("-", "+", "~") is not { } op)
            return _operands.Read();
        Expression operand = Read(Precedence.Sign);
        return op == "-" && operand is Literal { Kind: LiteralKind.Number, Text: [not '-', ..] } number
            ? number with { At = at, Text = "-" + number.Text }
            : new Unary(at, op, operand);
    }

    /// <summary>
    /// Extends the left operand with the next operator. Returns null if no operator of at least the given precedence
    /// follows.
    /// </summary>
    private Expression? TryReadOperator(Expression left, Precedence minLevel)
    {
        int at = _tokens.Offset;
        if (_tokens.Next.Kind == TokenKind.Symbol)
            return PrecedenceOf(_tokens.Next.Text) is { } level && level >= minLevel ? ReadRightOperand(at, _tokens.Take().Text, left, level) : null;
        if (minLevel <= Precedence.OtherOperator && _tokens.Take("operator", "("))
        {
            _tokens.Take("pg_catalog", ".");
            string op = _tokens.Next.Kind == TokenKind.Symbol ? _tokens.Take().Text : throw _tokens.Expected("an operator");
            _tokens.Expect(")");
            return ReadRightOperand(at, op, left, Precedence.OtherOperator);
        }
        if (minLevel <= Precedence.AtTimeZone && _tokens.Take("at", "time", "zone"))
            return new Call(at, "timezone", Read(Precedence.Sign), left);
        if (minLevel <= Precedence.Is && _tokens.TakeAny("is", "isnull", "notnull") is { } word)
            return word == "is" ? ReadIsTest(at, left) : Negated(new Unary(at, "is null", left), word == "notnull");
        int distance = _tokens.Is("not") ? 1 : 0;
        if (minLevel > Precedence.Pattern || _tokens.Peek(distance) is not { Kind: TokenKind.Word, Text: "in" or "between" or "like" or "ilike" or "similar" })
            return null;
        return Pattern(at, left, _tokens.Take("not"), _tokens.Take().Text);
    }

    private Expression ReadRightOperand(int at, string op, Expression left, Precedence level) =>
        _tokens.TakeAny("any", "some", "all") is { } quantifier
            ? new Quantified(at, op, quantifier == "all", left, _operands.ReadParenthesized())
            : new Binary(at, op, left, Read(level + 1));

    private Expression ReadIsTest(int at, Expression left)
    {
        bool isNegated = _tokens.Take("not");
        if (_tokens.Take("distinct", "from"))
            return Negated(new Binary(at, "is not distinct from", left, Read(Precedence.Comparison)), !isNegated);
        string keyword = _tokens.TakeAny("null", "true", "false", "unknown") ?? throw _tokens.Expected("NULL, TRUE, FALSE or DISTINCT FROM");
        return Negated(new Unary(at, keyword == "unknown" ? "is null" : "is " + keyword, left), isNegated);
    }

    private Expression Pattern(int at, Expression left, bool isNegated, string word)
    {
        switch (word)
        {
            case "in":
                Expression items = _operands.ReadParenthesized();
                return Negated(
                    items is Subquery { Kind: SubqueryKind.Value }
                        ? new Quantified(at, "=", false, left, items)
                        : new InList(at, left,
                            items is RowConstructor row && (left is not RowConstructor || row.Items[0] is RowConstructor) ? row.Items : [items]),
                    isNegated);
            case "between":
                Expression low = Read(Precedence.OtherOperator);
                _tokens.Expect("and");
                return Negated(new LogicalOperation(at, true, [new Binary(at, ">=", left, low), new Binary(at, "<=", left, Read(Precedence.OtherOperator))]), isNegated);
            case "similar":
                throw SqlException.NotSupported("SIMILAR TO", at, "Use LIKE, or ~ with a regular expression.");
            default:
                // As in PostgreSQL, LIKE becomes the operator ~~ and ILIKE becomes ~~*.
                Expression like = ReadRightOperand(at, (isNegated ? "!" : "") + (word == "like" ? "~~" : "~~*"), left, Precedence.Pattern);
                return like is Binary plain && _tokens.Take("escape")
                    ? plain with { Right = new Call(at, "like_escape", plain.Right, Read(Precedence.OtherOperator)) }
                    : like;
        }
    }
}
