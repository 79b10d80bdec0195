using System.Text;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;

namespace Torc.Search.Aggregates.Expressions;

/// <summary>
/// Parses an aggregation expression by precedence climbing. From lowest to highest precedence, the operators are
/// <c>||</c>, <c>&amp;&amp;</c>, <c>!</c>, comparisons, <c>+ -</c>, <c>* / %</c> and <c>^</c>. A <c>$parameter</c>
/// becomes a literal, and its text is never parsed.
/// </summary>
internal sealed class ExpressionParser
{
    /// <summary>
    /// Limits the size of an expression, and so the work per row and the recursion depth of evaluation.
    /// </summary>
    private const int NodesMax = 1000;

    private const int DepthMax = 100;
    private const int TextBytesMax = 1 << 20, NameBytesMax = 4096;
    private const int ShownBytesMax = 20;
    private const int ComparisonPrecedence = 3, PowerPrecedence = 6;

    /// <summary>
    /// The binary operators and their binding strength (precedence). The first match wins, so an operator must come
    /// before any shorter one that is its prefix.
    /// </summary>
    private static readonly (string Text, Operator Kind, int Strength)[] Operators =
    [
        ("||", Operator.Or, 1), ("&&", Operator.And, 2),
        ("==", Operator.Equal, 3), ("!=", Operator.Unequal, 3), ("<=", Operator.AtMost, 3), (">=", Operator.AtLeast, 3),
        ("<", Operator.Less, 3), (">", Operator.Greater, 3),
        ("+", Operator.Plus, 4), ("-", Operator.Minus, 4),
        ("*", Operator.Times, 5), ("/", Operator.Divide, 5), ("%", Operator.Remainder, 5),
        ("^", Operator.Power, 6),
    ];

    private readonly byte[] _text;
    private readonly IExpressionScope _scope;
    private int _at, _nodes, _depth;

    private ExpressionParser(byte[] text, IExpressionScope scope)
    {
        _text = text;
        _scope = scope;
    }

    private int Next => Peek(0);

    /// <summary>
    /// Parses an expression. <paramref name="nodes"/> is its number of operands, which estimates the cost of evaluating
    /// it.
    /// </summary>
    /// <exception cref="SearchException">
    /// The text has a syntax error, or an unknown property, parameter or function.
    /// </exception>
    public static Expression Parse(byte[] text, IExpressionScope scope, out int nodes)
    {
        var parser = new ExpressionParser(text, scope);
        if (text.Length > TextBytesMax)
            throw parser.SyntaxError(TextBytesMax, $"expected the end: an expression has at most {TextBytesMax} bytes");
        Expression expression = parser.ReadOperations(0);
        nodes = parser._nodes;
        return parser.Next < 0 ? expression : throw parser.SyntaxError(parser._at, "expected an operator or the end");
    }

    private Expression ReadOperations(int precedenceMin)
    {
        if (++_depth > DepthMax)
            throw SyntaxError(_at, $"expected less nesting: the limit is {DepthMax}");
        Expression left = ReadOperand();
        while (FindOperator() is { } found && found.Strength >= precedenceMin)
        {
            _at += found.Text.Length;
            Expression right = ReadOperations(found.Kind == Operator.Power ? found.Strength : found.Strength + 1);
            left = found.Strength switch
            {
                < ComparisonPrecedence => new Logic(found.Kind, left, right),
                ComparisonPrecedence => new Comparison(found.Kind, left, right),
                _ => new Arithmetic(found.Kind, left, right),
            };
        }
        _depth--;
        return left;
    }

    private (string Text, Operator Kind, int Strength)? FindOperator()
    {
        SkipSpaces();
        foreach ((string Text, Operator Kind, int Strength) candidate in Operators)
        {
            if (Next == candidate.Text[0] && (candidate.Text.Length == 1 || Peek(1) == candidate.Text[1]))
                return candidate;
        }
        return null;
    }

    private Expression ReadOperand()
    {
        SkipSpaces();
        int start = _at;
        if (++_nodes > NodesMax)
            throw SyntaxError(start, $"expected the end: an expression has at most {NodesMax} operands");
        if (IsDigit(Next) || (Next is '-' or '+' or '.' && IsDigit(Peek(1))))
            return ReadNumber();
        if (char.IsAsciiLetter((char)Next))
            return ReadSymbol();
        int first = Next;
        _at++;
        switch (first)
        {
            case '(':
                Expression inner = ReadOperations(0);
                return Take(')') ? inner : throw SyntaxError(_at, "expected an operator or ')'");
            case '!':
                return new Not(ReadOperations(ComparisonPrecedence));
            case '-' or '+':
                return new Arithmetic(Operator.Times, new Literal(Value.Of(first == '-' ? -1.0 : 1.0)), ReadOperations(PowerPrecedence));
            case '"' or '\'':
                return ReadText(first);
            case '@':
                string name = ReadName("expected the name of a property");
                int slot = _scope.SlotOf(name);
                return slot >= 0
                    ? new Property(name, slot, _scope.AllowsMissing)
                    : throw new SearchException($"ERR Property `{name}` not loaded nor in pipeline, at offset {start}: LOAD it, or name it in GROUPBY");
            case '$':
                string parameter = ReadName("expected the name of a parameter");
                return new Literal(Value.Of(_scope.Parameter(parameter) ?? throw SyntaxError(start, $"No such parameter `{parameter}`: expected one of PARAMS")));
            default:
                throw SyntaxError(start, "expected a number, a string, a @property, a $parameter, a function or '('");
        }
    }

    private Literal ReadNumber()
    {
        int start = _at++;
        while (IsDigit(Next) || Next is '.' or 'e' or 'E' || (Next is '-' or '+' && Peek(-1) is 'e' or 'E'))
            _at++;
        return RespDouble.TryParse(_text.AsSpan(start.._at), out double number) ? new Literal(Value.Of(number)) : throw SyntaxError(start, "expected a number");
    }

    private Literal ReadText(int quote)
    {
        var text = new List<byte>();
        while (Next != quote)
        {
            if (Next < 0)
                throw SyntaxError(_at, $"expected the closing {(char)quote}");
            if (IsEscape())
                _at++;
            text.Add(_text[_at++]);
        }
        _at++;
        return new Literal(Value.Of(text.ToArray()));
    }

    private string ReadName(string expected)
    {
        var name = new List<byte>();
        while (IsNameChar(Next) || IsEscape())
        {
            if (IsEscape())
                _at++;
            name.Add(_text[_at++]);
        }
        if (name.Count > NameBytesMax)
            throw SyntaxError(_at - name.Count, $"expected a name of at most {NameBytesMax} bytes");
        return name.Count > 0 ? Encoding.UTF8.GetString([.. name]) : throw SyntaxError(_at, expected);
    }

    private Expression ReadSymbol()
    {
        int start = _at;
        string name = ReadName("expected a function");
        if (!Take('('))
        {
            return name switch
            {
                "NULL" => new Literal(Value.Null),
                "inf" => new Literal(Value.Of(double.PositiveInfinity)),
                _ => throw SyntaxError(start, $"Unknown symbol '{name}': expected '@' before a property, or quotes around a string"),
            };
        }
        Function function = Functions.Find(name) ?? throw SyntaxError(start, $"Unknown function name '{name}': expected one of {Functions.Names}");
        var arguments = new List<Expression>();
        if (!Take(')'))
        {
            do
                arguments.Add(ReadOperations(0));
            while (Take(','));
            if (!Take(')'))
                throw SyntaxError(_at, "expected an operator, ',' or ')'");
        }
        if (arguments.Count < function.ArgumentsMin || arguments.Count > function.ArgumentsMax)
        {
            string count = function.ArgumentsMin == function.ArgumentsMax
                ? $"{function.ArgumentsMin}"
                : $"between {function.ArgumentsMin} and {function.ArgumentsMax}";
            throw SyntaxError(start, $"Function '{function.Name}' expects {count} arguments, but got {arguments.Count}");
        }
        return function.Name switch
        {
            "exists" => new Exists(arguments[0]),
            "case" => new Case(arguments[0], arguments[1], arguments[2]),
            _ => new Call(function, [.. arguments]),
        };
    }

    private bool Take(char wanted)
    {
        SkipSpaces();
        if (Next != wanted)
            return false;
        _at++;
        return true;
    }

    private void SkipSpaces()
    {
        while (Next is >= 0 and <= ' ')
            _at++;
    }

    private int Peek(int ahead) => _at + ahead < _text.Length ? _text[_at + ahead] : -1;

    /// <summary>
    /// Whether the next byte starts an escape. A backslash escapes punctuation and spaces, but is literal before a
    /// letter or digit.
    /// </summary>
    private bool IsEscape() => Next == '\\' && Peek(1) >= 0 && (Peek(1) == '_' || !IsNameChar(Peek(1)));

    private static bool IsDigit(int letter) => letter is >= '0' and <= '9';

    private static bool IsNameChar(int letter) => letter is '_' or >= 0x80 || (letter > 0 && char.IsAsciiLetterOrDigit((char)letter));

    private SearchException SyntaxError(int offset, string message)
    {
        string near = Encoding.UTF8.GetString(_text.AsSpan(offset, Math.Min(_text.Length - offset, ShownBytesMax)));
        return new SearchException($"ERR Syntax error at offset {offset} {(near.Length > 0 ? $"near '{near}'" : "at the end")}: {message}");
    }
}
