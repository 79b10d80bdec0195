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
        Value.Of(!(operand is Property property ? row[property.Slot] : operand.Evaluate(row, budget)).IsNullOrMissing);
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
        if (!TryNumber(left.Evaluate(row, budget), budget, out double leftValue) || !TryNumber(right.Evaluate(row, budget), budget, out double rightValue))
            return Value.Missing;
        return Value.Of(kind switch
        {
            Operator.Plus => leftValue + rightValue,
            Operator.Minus => leftValue - rightValue,
            Operator.Times => leftValue * rightValue,
            Operator.Divide => leftValue / rightValue,
            Operator.Remainder => leftValue % rightValue,
            _ => Math.Pow(leftValue, rightValue),
        });
    }

    /// <summary>
    /// Converts a number or a numeric string. Returns false for any other value, and records an error unless the value
    /// is missing.
    /// </summary>
    public static bool TryNumber(in Value value, Budget budget, out double number)
    {
        number = value.Number;
        if (value.IsNumber || (budget.SpendBytes(value.Text.Length) && value.TryCoerceToNumber(out number)))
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
        Value leftValue = left.Evaluate(row, budget), rightValue = right.Evaluate(row, budget);
        if (leftValue.IsNumber && rightValue.IsNumber)
            return Compare(leftValue.Number, rightValue.Number);
        if (leftValue.IsMissing || rightValue.IsMissing || !budget.SpendBytes(leftValue.Bytes + rightValue.Bytes))
            return Value.Of(false);
        if (leftValue.IsNullOrMissing || rightValue.IsNullOrMissing)
            return Compare(leftValue.IsNullOrMissing ? 0 : 1, rightValue.IsNullOrMissing ? 0 : 1);
        if (!leftValue.IsNumber && !rightValue.IsNumber)
            return Compare(Values.Compare(leftValue, rightValue), 0);
        if (leftValue.TryCoerceToNumber(out double first) && rightValue.TryCoerceToNumber(out double second))
            return Compare(first, second);
        return kind is Operator.Equal or Operator.Unequal
            ? Value.Of(kind == Operator.Unequal)
            : budget.Fail($"Error converting string '{(leftValue.IsNumber ? rightValue : leftValue)}' to number");
    }

    private Value Compare(double leftValue, double rightValue) => Value.Of(kind switch
    {
        Operator.Equal => leftValue == rightValue,
        Operator.Unequal => leftValue != rightValue,
        Operator.Less => leftValue < rightValue,
        Operator.AtMost => leftValue <= rightValue,
        Operator.Greater => leftValue > rightValue,
        _ => leftValue >= rightValue,
    });
}

/// <summary>
/// A function call. It charges the budget for reading the arguments, so a function only has to charge for additional
/// work.
/// </summary>
internal sealed class Call(Function function, Expression[] arguments) : Expression
{
    private const int InlineArgumentsMax = 4;

    public override Value Evaluate(ReadOnlySpan<Value> row, Budget budget)
    {
        ArgumentBuffer buffer = default;
        Span<Value> values = arguments.Length <= InlineArgumentsMax ? buffer[..arguments.Length] : new Value[arguments.Length];
        for (int at = 0; at < values.Length; at++)
        {
            values[at] = arguments[at].Evaluate(row, budget);
            if (values[at].IsMissing || !budget.SpendBytes(values[at].Text.Length))
                return Value.Missing;
            if (at < function.StringArguments && !values[at].IsText)
                return budget.Fail($"Invalid type for argument {at + 1} of {function.Name}(): expected a string, got '{values[at]}'");
        }
        return function.Body(values, budget);
    }

    [InlineArray(InlineArgumentsMax)]
    private struct ArgumentBuffer
    {
        private Value _first;
    }
}
