using System.Runtime.CompilerServices;

namespace Torc.Search.Aggregates.Expressions;

/// <summary>
/// An immutable node of a parsed expression. If an operand is missing, so is the result, except in comparisons, AND and
/// OR.
/// </summary>
internal abstract class Expression
{
    public abstract Value Evaluate(ReadOnlySpan<Value> row, Budget budget);
}

internal enum Operator : byte
{
    Or,
    And,
    Equal,
    Unequal,
    Less,
    AtMost,
    Greater,
    AtLeast,
    Plus,
    Minus,
    Times,
    Divide,
    Remainder,
    Power,
}

internal sealed class Literal(Value value) : Expression
{
    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget) => value;
}

internal sealed class Property(string name, int slot, bool allowsMissing) : Expression
{
    public int Slot => slot;

    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget) => row[slot].IsMissing && !allowsMissing
        ? budget.Fail($"Could not find the value for a parameter name, consider using EXISTS if applicable for {name}")
        : row[slot];
}

internal sealed class Exists(Expression operand) : Expression
{
    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget) =>
        Value.Of(!(operand is Property property ? row[property.Slot] : operand.Evaluate(row, budget)).IsNothing);
}

internal sealed class Case(Expression condition, Expression whenTrue, Expression whenFalse) : Expression
{
    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget) =>
        (condition.Evaluate(row, budget).IsTrue ? whenTrue : whenFalse).Evaluate(row, budget);
}

internal sealed class Not(Expression operand) : Expression
{
    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget) =>
        operand.Evaluate(row, budget) is { IsMissing: false } value ? Value.Of(!value.IsTrue) : Value.Missing;
}

internal sealed class Logic(Operator kind, Expression left, Expression right) : Expression
{
    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget)
    {
        bool first = left.Evaluate(row, budget).IsTrue;
        return Value.Of(first == (kind == Operator.Or) ? first : right.Evaluate(row, budget).IsTrue);
    }
}

internal sealed class Arithmetic(Operator kind, Expression left, Expression right) : Expression
{
    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget)
    {
        if (!TryNumber(left.Evaluate(row, budget), budget, out double one) || !TryNumber(right.Evaluate(row, budget), budget, out double other))
            return Value.Missing;
        return Value.Of(kind switch
        {
            Operator.Plus => one + other,
            Operator.Minus => one - other,
            Operator.Times => one * other,
            Operator.Divide => one / other,
            Operator.Remainder => one % other,
            _ => Math.Pow(one, other),
        });
    }

    /// <summary>
    /// Converts a number or a numeric string. Returns false for any other value, and records an error unless the value
    /// is missing.
    /// </summary>
    public static bool TryNumber(in Value value, Budget budget, out double number)
    {
        number = value.Number;
        if (value.IsNumber || (budget.SpendBytes(value.Text.Length) && value.TryOperand(out number)))
            return true;
        if (!value.IsMissing)
            budget.Fail($"Could not convert value to a number: '{value}'");
        return false;
    }
}

/// <summary>
/// A comparison. A string that is compared with a number is converted to a number. Null is less than any other value.
/// </summary>
internal sealed class Comparison(Operator kind, Expression left, Expression right) : Expression
{
    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget)
    {
        Value one = left.Evaluate(row, budget), other = right.Evaluate(row, budget);
        if (one.IsNumber && other.IsNumber)
            return Holds(one.Number, other.Number);
        if (one.IsMissing || other.IsMissing || !budget.SpendBytes(one.Bytes + other.Bytes))
            return Value.Of(false);
        if (one.IsNothing || other.IsNothing)
            return Holds(one.IsNothing ? 0 : 1, other.IsNothing ? 0 : 1);
        if (!one.IsNumber && !other.IsNumber)
            return Holds(Values.Compare(one, other), 0);
        if (one.TryOperand(out double first) && other.TryOperand(out double second))
            return Holds(first, second);
        return kind is Operator.Equal or Operator.Unequal
            ? Value.Of(kind == Operator.Unequal)
            : budget.Fail($"Error converting string '{(one.IsNumber ? other : one)}' to number");
    }

    private Value Holds(double one, double other) => Value.Of(kind switch
    {
        Operator.Equal => one == other,
        Operator.Unequal => one != other,
        Operator.Less => one < other,
        Operator.AtMost => one <= other,
        Operator.Greater => one > other,
        _ => one >= other,
    });
}

/// <summary>
/// A function call. It charges the budget for reading the arguments, so a function only has to charge for additional
/// work.
/// </summary>
internal sealed class Call(Function function, Expression[] arguments) : Expression
{
    private const int FewMax = 4;

    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget)
    {
        Few few = default;
        Span<Value> values = arguments.Length <= FewMax ? few[..arguments.Length] : new Value[arguments.Length];
        for (int at = 0; at < values.Length; at++)
        {
            values[at] = arguments[at].Evaluate(row, budget);
            if (values[at].IsMissing || !budget.SpendBytes(values[at].Text.Length))
                return Value.Missing;
            if (at < function.TextsFirst && !values[at].IsText)
                return budget.Fail($"Invalid type for argument {at + 1} of {function.Name}(): expected a string, got '{values[at]}'");
        }
        return function.Body(values, budget);
    }

    [InlineArray(FewMax)]
    private struct Few
    {
        private Value _first;
    }
}
