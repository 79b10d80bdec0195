using System.Buffers;
using System.Text;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.VectorSets.Filters;

/// <summary>
/// Parses a <see cref="FilterExpression"/> with the shunting-yard algorithm, which needs no recursion.
/// </summary>
internal ref struct FilterParser
{
    private const int TextBytesMax = 256 << 10, TokensMax = 4096;

    public static readonly string TooLongError = $"ERR a FILTER expression is limited to {TextBytesMax} bytes and "
        + $"{TokensMax} operators and operands; use 'in' with a list instead of many comparisons";

    private static readonly SearchValues<byte> NumberBytes = SearchValues.Create("0123456789.eE"u8);
    private static readonly SearchValues<byte> FieldBytes =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-"u8);

    /// <summary>An operator comes before the shorter ones with which it begins.</summary>
    private static readonly (string Text, FilterOperation Operation)[] Operators =
    [
        ("**", FilterOperation.Power), (">=", FilterOperation.GreaterOrEqual), ("<=", FilterOperation.LessOrEqual),
        ("==", FilterOperation.Equal), ("!=", FilterOperation.NotEqual), ("in", FilterOperation.In),
        ("and", FilterOperation.And), ("&&", FilterOperation.And), ("or", FilterOperation.Or),
        ("||", FilterOperation.Or), ("not", FilterOperation.Not), ("!", FilterOperation.Not),
        ("(", FilterOperation.Open), (")", FilterOperation.Close), ("*", FilterOperation.Multiply),
        ("/", FilterOperation.Divide), ("%", FilterOperation.Remainder), ("+", FilterOperation.Add),
        ("-", FilterOperation.Subtract), (">", FilterOperation.Greater), ("<", FilterOperation.Less),
    ];

    private ReadOnlySpan<byte> _rest;

    private FilterParser(ReadOnlySpan<byte> text) => _rest = text;

    /// <summary>Returns an error message, or null on success.</summary>
    public static string? Parse(ReadOnlySpan<byte> text, out FilterExpression? expression)
    {
        expression = null;
        if (text.Length > TextBytesMax)
            return TooLongError;
        var parser = new FilterParser(text);
        List<FilterToken> tokens = [];
        while (parser.SkipSpaces())
        {
            bool followsOperand = tokens is
                [.., { Operation: FilterOperation.Constant or FilterOperation.Field or FilterOperation.Close }];
            if (parser.ReadToken(followsOperand) is not { } token)
                return SyntaxError(parser._rest.IsEmpty ? text : parser._rest);
            if (tokens.Count == TokensMax)
                return TooLongError;
            tokens.Add(token);
        }
        if (ToPostfix(tokens) is not { } program || !HasOneResult(program))
            return SyntaxError(text);
        expression = new FilterExpression(program, text.Length);
        return null;
    }

    private static string SyntaxError(ReadOnlySpan<byte> near) =>
        $"ERR syntax error in FILTER expression near: {near.Text()}";

    private static int PrecedenceOf(FilterOperation operation) => operation switch
    {
        FilterOperation.Open => 0,
        FilterOperation.Or or FilterOperation.Close => 1,
        FilterOperation.And => 2,
        FilterOperation.Add or FilterOperation.Subtract => 4,
        FilterOperation.Multiply or FilterOperation.Divide or FilterOperation.Remainder => 5,
        FilterOperation.Power => 6,
        FilterOperation.Not => 7,
        _ => 3,
    };

    /// <summary>Returns null if the parentheses do not match.</summary>
    private static List<FilterToken>? ToPostfix(List<FilterToken> tokens)
    {
        List<FilterToken> program = [];
        Stack<FilterOperation> waiting = [];
        foreach (FilterToken token in tokens)
        {
            FilterOperation operation = token.Operation;
            if (operation is FilterOperation.Constant or FilterOperation.Field)
            {
                program.Add(token);
                continue;
            }
            int precedenceMin = PrecedenceOf(operation) + (operation == FilterOperation.Power ? 1 : 0);
            while (operation != FilterOperation.Open && waiting.TryPeek(out FilterOperation earlier)
                && PrecedenceOf(earlier) >= precedenceMin)
                program.Add(new FilterToken(waiting.Pop()));
            if (operation != FilterOperation.Close)
                waiting.Push(operation);
            else if (!waiting.TryPop(out _))
                return null;
        }
        program.AddRange(waiting.Select(static operation => new FilterToken(operation)));
        return waiting.Contains(FilterOperation.Open) ? null : program;
    }

    private static bool HasOneResult(List<FilterToken> program)
    {
        int depth = 0;
        foreach (FilterToken token in program)
        {
            depth += token.Operation switch
            {
                FilterOperation.Constant or FilterOperation.Field => 1,
                FilterOperation.Not => 0,
                _ => -1,
            };
            if (depth < 1)
                return false;
        }
        return depth == 1;
    }

    private static bool IsDigit(byte letter) => char.IsAsciiDigit((char)letter);

    /// <summary>Returns whether any text is left.</summary>
    private bool SkipSpaces()
    {
        _rest = _rest.TrimStart(AttributeReader.Spaces);
        return !_rest.IsEmpty;
    }

    private bool TryTake(string word)
    {
        bool isNext = _rest.Length >= word.Length && Ascii.Equals(_rest[..word.Length], word);
        _rest = isNext ? _rest[word.Length..] : _rest;
        return isNext;
    }

    /// <summary>Takes the first byte, and all allowed bytes after it.</summary>
    private ReadOnlySpan<byte> TakeRun(SearchValues<byte> allowed)
    {
        int length = _rest[1..].IndexOfAnyExcept(allowed) is >= 0 and int end ? end + 1 : _rest.Length;
        ReadOnlySpan<byte> run = _rest[..length];
        _rest = _rest[length..];
        return run;
    }

    private FilterToken? ReadToken(bool followsOperand)
    {
        bool isNegative = !followsOperand && _rest is [(byte)'-', byte next, ..] && IsDigit(next);
        if (isNegative || IsDigit(_rest[0]) || _rest[0] is (byte)'"' or (byte)'\'' or (byte)'[')
        {
            FilterValue? constant = TryTake("[") ? ReadList() : ReadScalar();
            return constant is { } value ? new FilterToken(FilterOperation.Constant, value) : null;
        }
        if (_rest is [(byte)'.', byte first, ..] && FieldBytes.Contains(first))
            return new FilterToken(FilterOperation.Field, Field: TakeRun(FieldBytes)[1..].ToArray());
        if (TryTake("null"))
            return new FilterToken(FilterOperation.Constant, FilterValue.Null);
        foreach ((string text, FilterOperation operation) in Operators)
        {
            if (TryTake(text))
                return new FilterToken(operation);
        }
        return null;
    }

    /// <summary>
    /// Reads a number or a string. As in Redis, a backslash protects a quote but stays in the string.
    /// </summary>
    private FilterValue? ReadScalar()
    {
        if (IsDigit(_rest[0]) || _rest[0] == '-')
            return RespDouble.TryParse(TakeRun(NumberBytes), out double number) ? new FilterValue(number) : null;
        if (_rest[0] is not ((byte)'"' or (byte)'\''))
            return null;
        return AttributeReader.TryTakeQuoted(ref _rest, out ReadOnlySpan<byte> text)
            ? new FilterValue(text.ToArray())
            : null;
    }

    private FilterValue? ReadList()
    {
        List<FilterValue> items = [];
        while (SkipSpaces())
        {
            if (TryTake("]"))
                return new FilterValue(items);
            if (ReadScalar() is not { } item || !SkipSpaces() || !(_rest[0] == ']' || TryTake(",")))
                return null;
            items.Add(item);
        }
        return null;
    }
}
