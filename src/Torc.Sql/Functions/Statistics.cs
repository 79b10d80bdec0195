using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>The aggregates that are computed from an array of all their inputs.</summary>
internal static class Statistics
{
    /// <summary>Computes the variance or the standard deviation. Returns null if there are too few numbers.</summary>
    public static object? VarianceOrStdDev(string function, object?[] items, SqlType type)
    {
        object[] numbers = [.. items.OfType<object>()];
        int degreesOfFreedom = numbers.Length - (function.EndsWith("_pop", StringComparison.Ordinal) ? 0 : 1);
        bool isStdDev = function.StartsWith("stddev", StringComparison.Ordinal);
        return degreesOfFreedom <= 0 ? null
            : type.Family == Family.Real ? OfReals(numbers, degreesOfFreedom, isStdDev)
            : Decimals.Text(OfDecimals(numbers, degreesOfFreedom, isStdDev));
    }

    /// <param name="items">The input values, already sorted.</param>
    public static object? Percentile(object?[] items, double fraction, bool isContinuous)
    {
        object[] values = [.. items.OfType<object>()];
        if (fraction is < 0 or > 1)
            throw new SqlException(SqlState.OutOfRange, $"percentile value {fraction} is not between 0 and 1");
        if (values.Length == 0 || !isContinuous)
            return values.ElementAtOrDefault(Math.Max((int)Math.Ceiling(fraction * values.Length) - 1, 0));
        double position = fraction * (values.Length - 1), below = Numbers.ToDouble(values[(int)position]);
        return below + ((Numbers.ToDouble(values[(int)Math.Ceiling(position)]) - below) * (position - Math.Floor(position)));
    }

    private static double OfReals(object[] values, int degreesOfFreedom, bool isStdDev)
    {
        double first = Numbers.ToDouble(values[0]);
        double[] numbers = [.. values.Select(value => Numbers.ToDouble(value) - first)]; // so equal numbers give exactly 0
        double mean = numbers.Average(), variance = numbers.Sum(number => (number - mean) * (number - mean)) / degreesOfFreedom;
        variance = Numbers.CheckFloatRange(variance, SqlType.Float8, mayBeInfinite: false, mayBeZero: true);
        return isStdDev ? Math.Sqrt(variance) : variance;
    }

    private static BigDecimal OfDecimals(object[] values, int degreesOfFreedom, bool isStdDev)
    {
        BigDecimal sum = default, squares = default;
        foreach (BigDecimal number in values.Select(Decimals.Of))
        {
            sum += number;
            squares += number * number;
        }
        BigDecimal spread = (new BigDecimal(values.Length) * squares) - (sum * sum);
        if (spread.Sign == 0)
            return default;
        BigDecimal variance = Decimals.Divide(spread, new BigDecimal((long)values.Length * degreesOfFreedom));
        return isStdDev ? DecimalMath.Sqrt(variance, variance.Scale) : variance;
    }
}
