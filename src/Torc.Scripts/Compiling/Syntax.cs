using Torc.Scripts.Values;

namespace Torc.Scripts.Compiling;

/// <summary>An expression in the Lua syntax tree, with its source line for error messages.</summary>
internal abstract class Expression
{
    public int Line { get; init; }
}

internal sealed class ConstantExpression(LuaValue value) : Expression
{
    public LuaValue Value => value;
}

internal sealed class VarargExpression : Expression;

/// <summary>The number of variable arguments.</summary>
internal sealed class VarargCountExpression : Expression;

internal sealed class LocalExpression(LocalVariable variable) : Expression
{
    public LocalVariable Variable => variable;
}

internal sealed class UpvalueExpression(int index, LuaString name) : Expression
{
    public int Index => index;

    public LuaString Name => name;
}

internal sealed class GlobalExpression(LuaString name) : Expression
{
    public LuaString Name => name;
}

internal sealed class IndexExpression(Expression target, Expression key) : Expression
{
    public Expression Target => target;

    public Expression Key => key;
}

internal sealed class CallExpression(Expression target, LuaString? method, List<Expression> arguments) : Expression
{
    public Expression Target => target;

    public LuaString? Method => method;

    public List<Expression> Arguments => arguments;
}

internal sealed class BinaryExpression(TokenKind operation, Expression left, Expression right) : Expression
{
    public TokenKind Operation => operation;

    public Expression Left => left;

    public Expression Right => right;
}

/// <summary>
/// Unary minus, <c>not</c> or <c>#</c>. The operation <see cref="TokenKind.OpenParen"/> stands for parentheses, which
/// truncate multiple results to one value.
/// </summary>
internal sealed class UnaryExpression(TokenKind operation, Expression operand) : Expression
{
    public TokenKind Operation => operation;

    public Expression Operand => operand;
}

internal sealed class TableExpression(List<(Expression? Key, Expression Value)> items) : Expression
{
    public List<(Expression? Key, Expression Value)> Items => items;
}

internal sealed class FunctionExpression(FunctionScope scope, List<Statement> body, int endLine) : Expression
{
    public FunctionScope Scope => scope;

    public List<Statement> Body => body;

    public int EndLine => endLine;
}

internal abstract class Statement
{
    public int Line { get; init; }
}

internal sealed class LocalStatement(List<LocalVariable> variables, List<Expression> values) : Statement
{
    public List<LocalVariable> Variables => variables;

    public List<Expression> Values => values;
}

/// <summary>
/// <c>local function</c>. The variable is declared before the function's body, so that the function can call itself.
/// </summary>
internal sealed class LocalFunctionStatement(LocalVariable variable, FunctionExpression function) : Statement
{
    public LocalVariable Variable => variable;

    public FunctionExpression Function => function;
}

internal sealed class AssignStatement(List<Expression> targets, List<Expression> values) : Statement
{
    public List<Expression> Targets => targets;

    public List<Expression> Values => values;
}

internal sealed class CallStatement(CallExpression call) : Statement
{
    public CallExpression Call => call;
}

internal sealed class BlockStatement(List<Statement> body) : Statement
{
    public List<Statement> Body => body;
}

internal sealed class WhileStatement(Expression condition, List<Statement> body) : Statement
{
    public Expression Condition => condition;

    public List<Statement> Body => body;
}

internal sealed class RepeatStatement(List<Statement> body, Expression condition) : Statement
{
    public List<Statement> Body => body;

    public Expression Condition => condition;
}

internal sealed class IfStatement(List<(Expression Condition, List<Statement> Body)> branches, List<Statement>? otherwise) : Statement
{
    public List<(Expression Condition, List<Statement> Body)> Branches => branches;

    public List<Statement>? Otherwise => otherwise;
}

internal sealed class NumericForStatement(LocalVariable variable, Expression[] range, List<Statement> body) : Statement
{
    public LocalVariable Variable => variable;

    /// <summary>Start, limit and step.</summary>
    public Expression[] Range => range;

    public List<Statement> Body => body;
}

internal sealed class GenericForStatement(List<LocalVariable> variables, List<Expression> iterator, List<Statement> body) : Statement
{
    public List<LocalVariable> Variables => variables;

    public List<Expression> Iterator => iterator;

    public List<Statement> Body => body;
}

internal sealed class ReturnStatement(List<Expression> values) : Statement
{
    public List<Expression> Values => values;
}

internal sealed class BreakStatement : Statement;
