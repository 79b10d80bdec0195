using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>
/// The arithmetic operators for which SQLite would round, wrap around, or return null instead of an error.
/// </summary>
internal static class Arithmetic
{
    public static object Apply(string op, object left, object right, SqlType type) => type.Family switch
    {
        Family.Integer => OfIntegers(op, (long)left, (long)right, type),
        Family.Numeric => Decimals.Text(OfDecimals(op, Decimals.Of(left), Decimals.Of(right))),
        _ => OfReals(op, Numbers.ToDouble(left), Numbers.ToDouble(right), type),
    };

    public static object Negate(object value, SqlType type) => type.Family switch
    {
        Family.Integer => OfIntegers("-", 0, (long)value, type),
        Family.Numeric when Decimals.IsInfinite(value) => value is "Infinity" ? "-Infinity" : "Infinity",
        Family.Numeric => Decimals.Text(-Decimals.Of(value)),
        Family.Interval => (-Interval.Of(value)).Encoded,
        _ => -Numbers.ToDouble(value),
    };

    /// <summary>Shifts wrap around, as they do in PostgreSQL. All other results are checked.</summary>
    private static object OfIntegers(string op, long left, long right, SqlType type)
    {
        if (op is "/" or "%" && right == 0)
            throw Numbers.DivisionByZero();
        Int128 result = op switch
        {
            "-" => (Int128)left - right,
            "/" => right == -1 ? -(Int128)left : left / right,
            "%" => right == -1 ? 0 : left % right,
            "<<" when type.Size == 8 => left << (int)right,
            "<<" => type.Size == 4 ? (int)left << (int)right : (short)((int)left << (int)right),
            _ => type.Size == 8 ? left >> (int)right : (int)left >> (int)right,
        };
        return result == (long)result ? Numbers.CoerceTo((long)result, type) : throw Numbers.OutOfRange(type);
    }

    private static BigDecimal OfDecimals(string op, BigDecimal left, BigDecimal right) => op switch
    {
        "+" => left + right,
        "-" => left - right,
        "*" => left * right,
        "/" => Decimals.Divide(left, right),
        _ => left - (Decimals.IntegerQuotient(left, right) * right),
    };

    private static double OfReals(string op, double left, double right, SqlType type)
    {
        (double result, bool mayBeZero) = op switch
        {
            "+" => (left + right, true),
            "-" => (left - right, true),
            "*" => (left * right, left == 0 || right == 0),
            _ => (right == 0 ? throw Numbers.DivisionByZero() : left / right, left == 0 || double.IsInfinity(right)),
        };
        return Numbers.CheckFloatRange(result, type, double.IsInfinity(left) || double.IsInfinity(right), mayBeZero);
    }
}
