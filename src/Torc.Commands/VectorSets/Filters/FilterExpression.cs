namespace Torc.Commands.VectorSets.Filters;

internal enum FilterOperation
{
    Constant,
    Field,
    Open,
    Close,
    Not,
    Power,
    Multiply,
    Divide,
    Remainder,
    Add,
    Subtract,
    Greater,
    GreaterOrEqual,
    Less,
    LessOrEqual,
    Equal,
    NotEqual,
    In,
    And,
    Or,
}

/// <param name="Operation">What the token does.</param>
/// <param name="Value">The value of a constant.</param>
/// <param name="Field">The name of a field.</param>
internal readonly record struct FilterToken(
    FilterOperation Operation, FilterValue Value = default, byte[]? Field = null);

/// <summary>The FILTER of VSIM, as a program for a stack machine.</summary>
/// <param name="program">The tokens in postfix order, without parentheses.</param>
/// <param name="textBytes">The length of the expression.</param>
internal sealed class FilterExpression(List<FilterToken> program, int textBytes)
{
    /// <summary>The most work for one element. It also bounds memory, because each field parses its own value.</summary>
    public const int WorkMax = 16 << 20;

    private readonly FilterValue[] _stack = new FilterValue[program.Count];
    private readonly int _fields = program.Count(static token => token.Operation == FilterOperation.Field);

    /// <summary>The work of one call of <see cref="Matches"/>.</summary>
    public long WorkFor(int attributeBytes) => (2L * textBytes) + ((long)_fields * attributeBytes);

    /// <summary>As in Redis, attributes that lack any of the expression's fields never match.</summary>
    public bool Matches(ReadOnlySpan<byte> attributes)
    {
        if (attributes.IsEmpty)
            return false;
        int top = -1;
        foreach (FilterToken token in program)
        {
            switch (token.Operation)
            {
                case FilterOperation.Constant:
                    _stack[++top] = token.Value;
                    break;
                case FilterOperation.Field:
                    if (new AttributeReader(attributes).Find(token.Field) is not { } value)
                        return false;
                    _stack[++top] = value;
                    break;
                case FilterOperation.Not:
                    _stack[top] = new FilterValue(!_stack[top].IsTrue);
                    break;
                default:
                    top--;
                    _stack[top] = Apply(token.Operation, _stack[top], _stack[top + 1]);
                    break;
            }
        }
        return _stack[0].IsTrue;
    }

    private static FilterValue Apply(FilterOperation operation, FilterValue left, FilterValue right) => operation switch
    {
        FilterOperation.Power => new(Math.Pow(left.Number, right.Number)),
        FilterOperation.Multiply => new(left.Number * right.Number),
        FilterOperation.Divide => new(left.Number / right.Number),
        FilterOperation.Remainder => new(left.Number % right.Number),
        FilterOperation.Add => new(left.Number + right.Number),
        FilterOperation.Subtract => new(left.Number - right.Number),
        FilterOperation.Greater => new(left.Number > right.Number),
        FilterOperation.GreaterOrEqual => new(left.Number >= right.Number),
        FilterOperation.Less => new(left.Number < right.Number),
        FilterOperation.LessOrEqual => new(left.Number <= right.Number),
        FilterOperation.Equal => new(left.IsEqualTo(right)),
        FilterOperation.NotEqual => new(!left.IsEqualTo(right)),
        FilterOperation.In => new(left.IsIn(right)),
        FilterOperation.And => new(left.IsTrue && right.IsTrue),
        FilterOperation.Or => new(left.IsTrue || right.IsTrue),
        _ => throw new InvariantException($"{operation} does not take two operands"),
    };
}
