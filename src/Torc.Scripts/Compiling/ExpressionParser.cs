using Torc.Scripts.Values;

namespace Torc.Scripts.Compiling;

/// <summary>Parses Lua expressions by precedence climbing.</summary>
internal sealed class ExpressionParser(Lexer lexer, Func<bool, int, FunctionExpression> parseFunctionBody)
{
    /// <summary>How deep statements and expressions may nest.</summary>
    public const int NestingMax = 200;

    private const int UnaryPrecedence = 8;

    private int _nesting;

    /// <summary>The scope of the function that is being parsed.</summary>
    public FunctionScope Scope { get; set; } = null!;

    public void Enter()
    {
        if (++_nesting > NestingMax)
            throw lexer.ErrorWithoutToken("chunk has too many syntax levels");
    }

    public void Leave() => _nesting--;

    public Expression Parse() => ParseOperators(0);

    public List<Expression> ParseList()
    {
        var list = new List<Expression> { Parse() };
        while (lexer.TryTake(TokenKind.Comma))
            list.Add(Parse());
        return list;
    }

    /// <summary>
    /// Parses a name or a parenthesized expression, and any index operations and calls that follow it.
    /// </summary>
    public Expression ParsePrimary()
    {
        Expression result = ParsePrefix();
        while (true)
        {
            int line = lexer.Current.Line;
            switch (lexer.Current.Kind)
            {
                case TokenKind.Dot:
                    lexer.Advance();
                    result = new IndexExpression(result, new ConstantExpression(lexer.TakeName())) { Line = lexer.LastLine };
                    break;
                case TokenKind.OpenBracket:
                    lexer.Advance();
                    Expression key = Parse();
                    lexer.Take(TokenKind.CloseBracket);
                    result = new IndexExpression(result, key) { Line = lexer.LastLine };
                    break;
                case TokenKind.Colon:
                    lexer.Advance();
                    LuaString method = lexer.TakeName();
                    result = new CallExpression(result, method, ParseArguments()) { Line = line };
                    break;
                case TokenKind.OpenParen or TokenKind.Text or TokenKind.OpenBrace:
                    if (lexer.Current.Kind == TokenKind.OpenParen && line != lexer.LastLine)
                        throw lexer.Error("ambiguous syntax (function call x new statement)");
                    result = new CallExpression(result, null, ParseArguments()) { Line = line };
                    break;
                default:
                    return result;
            }
        }
    }

    private Expression ParsePrefix()
    {
        int line = lexer.Current.Line;
        if (lexer.Current.Kind == TokenKind.Name)
            return Scope.Resolve(lexer.TakeName(), line, lexer);
        if (!lexer.TryTake(TokenKind.OpenParen))
            throw lexer.Error("unexpected symbol");
        Expression inner = Parse();
        lexer.TakeClosing(TokenKind.CloseParen, TokenKind.OpenParen, line);
        return new UnaryExpression(TokenKind.OpenParen, inner) { Line = line };
    }

    private List<Expression> ParseArguments()
    {
        int line = lexer.Current.Line;
        switch (lexer.Current.Kind)
        {
            case TokenKind.Text:
                return [ParseSimple()];
            case TokenKind.OpenBrace:
                return [ParseTable()];
            case TokenKind.OpenParen:
                lexer.Advance();
                List<Expression> arguments = lexer.Current.Kind == TokenKind.CloseParen ? [] : ParseList();
                lexer.TakeClosing(TokenKind.CloseParen, TokenKind.OpenParen, line);
                return arguments;
            default:
                throw lexer.Error("function arguments expected");
        }
    }

    private Expression ParseOperators(int precedence)
    {
        Enter();
        Expression left;
        if (lexer.Current.Kind is TokenKind.Not or TokenKind.Minus or TokenKind.Hash)
        {
            TokenKind operation = lexer.Current.Kind;
            lexer.Advance();
            Expression operand = ParseOperators(UnaryPrecedence);
            left = FoldUnary(operation, operand) ?? new UnaryExpression(operation, operand) { Line = lexer.LastLine };
        }
        else
        {
            left = ParseSimple();
        }
        while (Precedence(lexer.Current.Kind) is var (before, after) && before > precedence)
        {
            TokenKind operation = lexer.Current.Kind;
            lexer.Advance();
            Expression right = ParseOperators(after);
            left = FoldBinary(operation, left, right) ?? new BinaryExpression(operation, left, right) { Line = lexer.LastLine };
        }
        Leave();
        return left;
    }

    private Expression ParseSimple()
    {
        Token token = lexer.Current;
        switch (token.Kind)
        {
            case TokenKind.Function:
                lexer.Advance();
                return parseFunctionBody(false, token.Line);
            case TokenKind.OpenBrace:
                return ParseTable();
            case TokenKind.Ellipsis:
                if (!Scope.IsVararg)
                    throw lexer.Error("cannot use '...' outside a vararg function");
                lexer.Advance();
                Scope.UsesVarargs = true;
                return new VarargExpression { Line = token.Line };
            case TokenKind.Number or TokenKind.Text or TokenKind.Nil or TokenKind.True or TokenKind.False:
                lexer.Advance();
                return new ConstantExpression(token.Kind switch
                {
                    TokenKind.Number => token.Number,
                    TokenKind.Text => token.Text,
                    TokenKind.Nil => default,
                    _ => token.Kind == TokenKind.True,
                })
                { Line = token.Line };
            default:
                return ParsePrimary();
        }
    }

    private TableExpression ParseTable()
    {
        int line = lexer.Current.Line;
        lexer.Take(TokenKind.OpenBrace);
        var items = new List<(Expression?, Expression)>();
        while (lexer.Current.Kind != TokenKind.CloseBrace)
        {
            Expression? key = null;
            if (lexer.Current.Kind == TokenKind.Name && lexer.Peek() == TokenKind.Assign)
            {
                key = new ConstantExpression(lexer.TakeName());
                lexer.Take(TokenKind.Assign);
            }
            else if (lexer.TryTake(TokenKind.OpenBracket))
            {
                key = Parse();
                lexer.Take(TokenKind.CloseBracket);
                lexer.Take(TokenKind.Assign);
            }
            items.Add((key, Parse()));
            if (!lexer.TryTake(TokenKind.Comma) && !lexer.TryTake(TokenKind.Semicolon))
                break;
        }
        lexer.TakeClosing(TokenKind.CloseBrace, TokenKind.OpenBrace, line);
        return new TableExpression(items) { Line = line };
    }

    private static Expression? FoldUnary(TokenKind operation, Expression operand) =>
        operation == TokenKind.Minus && operand is ConstantExpression { Value.IsNumber: true } number
            ? new ConstantExpression(-number.Value.Number) { Line = operand.Line }
            : null;

    private static Expression? FoldBinary(TokenKind operation, Expression left, Expression right)
    {
        if (operation is < TokenKind.Plus or > TokenKind.Caret
            || left is not ConstantExpression { Value.IsNumber: true } leftConstant
            || right is not ConstantExpression { Value.IsNumber: true } rightConstant)
            return null;
        double value = LuaArithmetic.Compute(operation - TokenKind.Plus, leftConstant.Value.Number, rightConstant.Value.Number);
        return double.IsNaN(value) ? null : new ConstantExpression(value) { Line = left.Line };
    }

    /// <summary>Returns an operator's left and right precedence. They differ for right-associative operators.</summary>
    private static (int Before, int After) Precedence(TokenKind operation) => operation switch
    {
        TokenKind.Or => (1, 1),
        TokenKind.And => (2, 2),
        TokenKind.Equal or TokenKind.NotEqual or TokenKind.Less or TokenKind.LessEqual or TokenKind.Greater or TokenKind.GreaterEqual => (3, 3),
        TokenKind.Concat => (5, 4),
        TokenKind.Plus or TokenKind.Minus => (6, 6),
        TokenKind.Star or TokenKind.Slash or TokenKind.Percent => (7, 7),
        TokenKind.Caret => (10, 9),
        _ => (0, 0),
    };
}
