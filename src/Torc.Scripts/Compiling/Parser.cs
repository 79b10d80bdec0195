using Torc.Scripts.Values;

namespace Torc.Scripts.Compiling;

/// <summary>Parses the statements of a Lua chunk. <see cref="ExpressionParser"/> parses their expressions.</summary>
internal sealed class Parser
{
    private readonly Lexer _lexer;
    private readonly ExpressionParser _expressions;
    private int _loops;

    private Parser(Lexer lexer)
    {
        _lexer = lexer;
        _expressions = new ExpressionParser(lexer, ParseFunctionBody);
    }

    private FunctionScope Scope => _expressions.Scope;

    public static FunctionExpression ParseChunk(byte[] source, string chunk)
    {
        var parser = new Parser(new Lexer(source, chunk));
        parser._expressions.Scope = new FunctionScope(null, 0) { IsVararg = true };
        List<Statement> body = parser.ParseBlock();
        parser._lexer.Expect(TokenKind.EndOfInput);
        return new FunctionExpression(parser.Scope, body, parser._lexer.Current.Line);
    }

    private FunctionExpression ParseFunctionBody(bool isMethod, int line)
    {
        FunctionScope outer = Scope;
        int outerLoops = _loops;
        _loops = 0;
        _expressions.Scope = new FunctionScope(outer, line);
        if (isMethod)
            DeclareParameter(LuaString.Constant("self"));
        _lexer.Take(TokenKind.OpenParen);
        if (_lexer.Current.Kind != TokenKind.CloseParen)
            ParseParameters();
        _lexer.Take(TokenKind.CloseParen);
        List<Statement> body = Scope.IsVararg ? ParseVarargBody(line) : ParseBlock();
        int endLine = _lexer.Current.Line;
        _lexer.TakeClosing(TokenKind.EndKeyword, TokenKind.Function, line);
        var function = new FunctionExpression(Scope, body, endLine) { Line = line };
        _expressions.Scope = outer;
        _loops = outerLoops;
        return function;
    }

    /// <summary>
    /// Lua 5.1 gives a vararg function the local variable <c>arg</c> of Lua 5.0: a table of the variable arguments,
    /// with their number in <c>n</c>. The variable is nil if the body uses <c>...</c>.
    /// </summary>
    private List<Statement> ParseVarargBody(int line)
    {
        var variable = new LocalVariable(_lexer.Intern(LuaString.Constant("arg")));
        Scope.Declare(variable, _lexer);
        List<Statement> body = ParseBlock();
        var countKey = new ConstantExpression(_lexer.Intern(LuaString.Constant("n")));
        var table = new TableExpression([(countKey, new VarargCountExpression()), (null, new VarargExpression())]);
        body.Insert(0, new LocalStatement([variable], Scope.UsesVarargs ? [] : [table]) { Line = line });
        return body;
    }

    private void ParseParameters()
    {
        do
        {
            if (_lexer.TryTake(TokenKind.Ellipsis))
                Scope.IsVararg = true;
            else if (_lexer.Current.Kind == TokenKind.Name)
                DeclareParameter(_lexer.TakeName());
            else
                throw _lexer.Error("<name> or '...' expected");
        } while (!Scope.IsVararg && _lexer.TryTake(TokenKind.Comma));
    }

    private void DeclareParameter(LuaString name)
    {
        var parameter = new LocalVariable(_lexer.Intern(name));
        Scope.Parameters.Add(parameter);
        Scope.Declare(parameter, _lexer);
    }

    private List<Statement> ParseBlock()
    {
        int opened = Scope.OpenBlock();
        List<Statement> body = ParseStatements();
        Scope.CloseBlock(opened);
        return body;
    }

    private List<Statement> ParseStatements()
    {
        var statements = new List<Statement>();
        _expressions.Enter();
        while (_lexer.Current.Kind is not (TokenKind.EndOfInput or TokenKind.Else or TokenKind.ElseIf or TokenKind.EndKeyword or TokenKind.Until))
        {
            Statement statement = ParseStatement();
            statements.Add(statement);
            _lexer.TryTake(TokenKind.Semicolon);
            if (statement is ReturnStatement or BreakStatement)
                break;
        }
        _expressions.Leave();
        return statements;
    }

    private Statement ParseStatement()
    {
        int line = _lexer.Current.Line;
        switch (_lexer.Current.Kind)
        {
            case TokenKind.If:
                return ParseIf(line);
            case TokenKind.While:
                _lexer.Advance();
                Expression condition = _expressions.Parse();
                _lexer.Take(TokenKind.Do);
                return new WhileStatement(condition, ParseLoopBody(TokenKind.While, line)) { Line = line };
            case TokenKind.Do:
                _lexer.Advance();
                List<Statement> body = ParseBlock();
                _lexer.TakeClosing(TokenKind.EndKeyword, TokenKind.Do, line);
                return new BlockStatement(body) { Line = line };
            case TokenKind.For:
                return ParseFor(line);
            case TokenKind.Repeat:
                return ParseRepeat(line);
            case TokenKind.Function:
                return ParseFunction(line);
            case TokenKind.Local:
                _lexer.Advance();
                return _lexer.TryTake(TokenKind.Function) ? ParseLocalFunction(line) : ParseLocal(line);
            case TokenKind.Return:
                return ParseReturn(line);
            case TokenKind.Break:
                _lexer.Advance();
                return _loops > 0 ? new BreakStatement { Line = line } : throw _lexer.Error("no loop to break");
            default:
                return ParseCallOrAssignment(line);
        }
    }

    private List<Statement> ParseLoopBody(TokenKind opening, int line)
    {
        _loops++;
        List<Statement> body = ParseBlock();
        _loops--;
        _lexer.TakeClosing(TokenKind.EndKeyword, opening, line);
        return body;
    }

    private IfStatement ParseIf(int line)
    {
        var branches = new List<(Expression, List<Statement>)>();
        do
        {
            _lexer.Advance();
            Expression condition = _expressions.Parse();
            _lexer.Take(TokenKind.Then);
            branches.Add((condition, ParseBlock()));
        } while (_lexer.Current.Kind == TokenKind.ElseIf);
        List<Statement>? otherwise = _lexer.TryTake(TokenKind.Else) ? ParseBlock() : null;
        _lexer.TakeClosing(TokenKind.EndKeyword, TokenKind.If, line);
        return new IfStatement(branches, otherwise) { Line = line };
    }

    private RepeatStatement ParseRepeat(int line)
    {
        _lexer.Advance();
        int opened = Scope.OpenBlock();
        _loops++;
        List<Statement> body = ParseStatements();
        _loops--;
        _lexer.TakeClosing(TokenKind.Until, TokenKind.Repeat, line);
        Expression condition = _expressions.Parse(); // the body's locals are still in scope
        Scope.CloseBlock(opened);
        return new RepeatStatement(body, condition) { Line = line };
    }

    private Statement ParseFor(int line)
    {
        _lexer.Advance();
        var variables = new List<LocalVariable> { new(_lexer.TakeName()) };
        if (_lexer.TryTake(TokenKind.Assign))
        {
            Expression start = _expressions.Parse();
            _lexer.Take(TokenKind.Comma);
            Expression limit = _expressions.Parse();
            Expression step = _lexer.TryTake(TokenKind.Comma) ? _expressions.Parse() : new ConstantExpression(1.0) { Line = line };
            return new NumericForStatement(variables[0], [start, limit, step], ParseForBody(variables, line)) { Line = line };
        }
        if (_lexer.Current.Kind is not (TokenKind.Comma or TokenKind.In))
            throw _lexer.Error("'=' or 'in' expected");
        while (_lexer.TryTake(TokenKind.Comma))
            variables.Add(new LocalVariable(_lexer.TakeName()));
        _lexer.Take(TokenKind.In);
        List<Expression> iterator = _expressions.ParseList();
        return new GenericForStatement(variables, iterator, ParseForBody(variables, line)) { Line = line };
    }

    private List<Statement> ParseForBody(List<LocalVariable> variables, int line)
    {
        _lexer.Take(TokenKind.Do);
        int opened = Scope.OpenBlock();
        foreach (LocalVariable variable in variables)
            Scope.Declare(variable, _lexer);
        List<Statement> body = ParseLoopBody(TokenKind.For, line);
        Scope.CloseBlock(opened);
        return body;
    }

    private AssignStatement ParseFunction(int line)
    {
        _lexer.Advance();
        Expression target = Scope.Resolve(_lexer.TakeName(), line, _lexer);
        bool isMethod = false;
        while (!isMethod && _lexer.Current.Kind is TokenKind.Dot or TokenKind.Colon)
        {
            isMethod = _lexer.Current.Kind == TokenKind.Colon;
            _lexer.Advance();
            target = new IndexExpression(target, new ConstantExpression(_lexer.TakeName())) { Line = line };
        }
        return new AssignStatement([target], [ParseFunctionBody(isMethod, line)]) { Line = line };
    }

    private LocalFunctionStatement ParseLocalFunction(int line)
    {
        var variable = new LocalVariable(_lexer.TakeName());
        Scope.Declare(variable, _lexer);
        return new LocalFunctionStatement(variable, ParseFunctionBody(isMethod: false, line)) { Line = line };
    }

    private LocalStatement ParseLocal(int line)
    {
        var variables = new List<LocalVariable>();
        do
            variables.Add(new LocalVariable(_lexer.TakeName()));
        while (_lexer.TryTake(TokenKind.Comma));
        List<Expression> values = _lexer.TryTake(TokenKind.Assign) ? _expressions.ParseList() : [];
        foreach (LocalVariable variable in variables)
            Scope.Declare(variable, _lexer);
        return new LocalStatement(variables, values) { Line = line };
    }

    private ReturnStatement ParseReturn(int line)
    {
        _lexer.Advance();
        bool isEmpty = _lexer.Current.Kind is TokenKind.EndOfInput or TokenKind.Else or TokenKind.ElseIf or TokenKind.EndKeyword
            or TokenKind.Until or TokenKind.Semicolon;
        return new ReturnStatement(isEmpty ? [] : _expressions.ParseList()) { Line = line };
    }

    private Statement ParseCallOrAssignment(int line)
    {
        Expression first = _expressions.ParsePrimary();
        if (first is CallExpression call)
            return new CallStatement(call) { Line = line };
        var targets = new List<Expression> { first };
        while (_lexer.TryTake(TokenKind.Comma))
            targets.Add(_expressions.ParsePrimary());
        if (targets.Exists(target => target is CallExpression or UnaryExpression))
            throw _lexer.Error("syntax error");
        _lexer.Take(TokenKind.Assign);
        return new AssignStatement(targets, _expressions.ParseList()) { Line = line };
    }
}
