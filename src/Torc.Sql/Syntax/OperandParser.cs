using System.Globalization;

namespace Torc.Sql.Syntax;

/// <summary>
/// Parses operands: literals, names, function calls and keyword forms such as CASE, including any trailing casts and
/// subscripts.
/// </summary>
internal sealed class OperandParser(Tokens tokens, ExpressionParser expressions, QueryParser queries)
{
    public const int ParametersMax = 65_535;

    private readonly CallParser _calls = new(tokens, expressions);

    public CallParser Calls => _calls;

    public Expression Read()
    {
        Expression operand = ReadPrimary();
        for (int at = tokens.Offset; ; at = tokens.Offset)
        {
            if (tokens.Take("::"))
            {
                operand = new Cast(at, operand, TypeNames.ReadCastType(tokens));
            }
            else if (tokens.Take("["))
            {
                operand = new Subscript(at, operand, expressions.Read());
                tokens.Expect("]");
            }
            else if (tokens.Take("."))
            {
                // Only _pg_expandarray returns records. Its fields x and n are read by the functions ".x" and ".n".
                string field = tokens.TakeAny("x", "n") ?? throw SqlException.NotSupported("a field of a record", at);
                operand = new Call(at, "." + field, operand);
            }
            else if (tokens.Take("collate"))
            {
                SkipCollation(tokens);
            }
            else
            {
                return operand;
            }
            tokens.IncreaseDepth();
        }
    }

    /// <summary>Skips a collation name, and throws unless it means byte order, the only supported collation.</summary>
    public static void SkipCollation(Tokens tokens)
    {
        tokens.Take("pg_catalog", ".");
        int at = tokens.Offset;
        if (tokens.ExpectNameOrKeyword("a collation") is not ("default" or "C" or "POSIX" or "ucs_basic") and var name)
            throw new SqlException(SqlState.NoObject, $"collation {SqlException.Quote(name)} does not exist", at)
            {
                Hint = "Strings are ordered by their bytes, as with COLLATE \"C\".",
            };
    }

    /// <summary>Parses a parenthesized subquery, expression or row.</summary>
    public Expression ReadParenthesized()
    {
        int at = tokens.Offset;
        return tokens.InParentheses(() =>
        {
            if (queries.IsAtQuery)
                return new Subquery(at, SubqueryKind.Value, queries.Read());
            Expression[] items = expressions.ReadList();
            if (items is [Subquery { Kind: SubqueryKind.Value } first] && !tokens.Is(")"))
                return first with { Query = queries.ReadRest(first.Query) };
            return items.Length == 1 ? items[0] : new RowConstructor(at, items);
        });
    }

    private Expression ReadPrimary()
    {
        Token next = tokens.Next;
        return next.Kind switch
        {
            TokenKind.Number => new Literal(next.At, LiteralKind.Number, tokens.Take().Text),
            TokenKind.Text => new Literal(next.At, LiteralKind.Text, tokens.Take().Text),
            TokenKind.Parameter => int.TryParse(tokens.Take().Text, out int number) && number is > 0 and <= ParametersMax
                ? new Parameter(next.At, number)
                : throw new SqlException(SqlState.NoParameter,
                    $"parameters must be numbered from $1 to ${ParametersMax}", next.At),
            TokenKind.Symbol when next.Text == "(" => ReadParenthesized(),
            TokenKind.Word when Keyword(next.At, next.Text) is { } form => form,
            _ => ReadColumnOrCall(next.At),
        };
    }

    private Expression? Keyword(int at, string word)
    {
        bool isCalled = tokens.Is("(", 1);
        if (TypeNames.BeginsLiteral(tokens))
            return TypedLiteral(at);
        Func<Expression>? read = word switch
        {
            "null" => () => new Literal(at, LiteralKind.Null),
            "true" or "false" => () => new Literal(at, LiteralKind.Boolean, word),
            "default" => () => new DefaultValue(at),
            "case" => () => ReadCase(at),
            "cast" => () => tokens.InParentheses(() => CastOf(at, expressions.Read())),
            "array" => () => tokens.Is("(") ? new Subquery(at, SubqueryKind.Array, tokens.InParentheses(queries.Read)) : ReadArray(at),
            "exists" when isCalled => () => new Subquery(at, SubqueryKind.Exists, tokens.InParentheses(queries.Read)),
            "row" when isCalled => () => new RowConstructor(at, tokens.InParentheses(expressions.ReadList)),
            "current_date" or "current_timestamp" or "localtimestamp" or "current_user" or "session_user"
                or "current_role" or "current_catalog" or "current_schema" when !isCalled => () => new Call(at, word),
            "left" or "right" or "current_schema" when isCalled => () => _calls.Read(at, word),
            _ => null,
        };
        if (read is not null)
            tokens.Take();
        return read?.Invoke();
    }

    private Cast TypedLiteral(int at)
    {
        TypeName type = TypeNames.Read(tokens);
        int textAt = tokens.Offset;
        string text = tokens.ExpectString("a quoted string");
        if (type.Name == "interval" && tokens.TakeAny("year", "month", "day", "hour", "minute", "second") is { } unit)
        {
            // Only a plain number is supported. After other text, PostgreSQL would truncate the interval to the unit.
            text = decimal.TryParse(text, CultureInfo.InvariantCulture, out _)
                && (unit == "second" || !text.Contains('.'))
                ? $"{text} {unit}"
                : throw SqlException.NotSupported("a unit after an interval that is not a whole number", textAt,
                    "Put the unit inside the quotes.");
        }
        return new Cast(at, new Literal(textAt, LiteralKind.Text, text), type);
    }

    private Cast CastOf(int at, Expression operand)
    {
        tokens.Expect("as");
        return new Cast(at, operand, TypeNames.ReadCastType(tokens));
    }

    private ArrayConstructor ReadArray(int at)
    {
        tokens.Expect("[");
        Expression[] items = tokens.Is("]") ? [] : expressions.ReadList();
        tokens.Expect("]");
        return new ArrayConstructor(at, items);
    }

    private Case ReadCase(int at)
    {
        Expression? operand = tokens.Is("when") ? null : expressions.Read();
        List<(Expression, Expression)> branches = [];
        do
        {
            tokens.Expect("when");
            Expression when = expressions.Read();
            tokens.Expect("then");
            branches.Add((when, expressions.Read()));
        }
        while (tokens.Is("when"));
        Expression? otherwise = tokens.Take("else") ? expressions.Read() : null;
        tokens.Expect("end");
        return new Case(at, operand, [.. branches], otherwise);
    }

    /// <summary>Parses a column reference or a function call. Schema qualifiers are ignored.</summary>
    private Expression ReadColumnOrCall(int at)
    {
        (string? table, string name) = (null, tokens.ExpectName("an expression"));
        while (tokens.Take("."))
        {
            if (tokens.Take("*"))
                return new Star(at, name);
            (table, name) = (name, tokens.ExpectNameOrKeyword("a name"));
        }
        return tokens.Is("(") ? _calls.Read(at, name) : new ColumnName(at, table, name);
    }
}
