using System.Globalization;
using System.Numerics;

namespace Torc.Sql.Values;

/// <summary>
/// Converts, parses and formats numbers as PostgreSQL does. An integer is a long, a floating-point number a double,
/// and a numeric a string (see <see cref="Decimals"/>).
/// </summary>
internal static class Numbers
{
    private const double TwoToThe63 = 9_223_372_036_854_775_808;

    public static double ToDouble(object number) => number switch
    {
        long integer => integer,
        string exact => ParseReal(exact, SqlType.Float8)!.Value,
        _ => (double)number,
    };

    /// <summary>
    /// Converts a number to a type. When rounding to an integer, ties go to even for a double, and away from zero for a
    /// numeric.
    /// </summary>
    public static object CoerceTo(object number, SqlType type) => (type.Family, number) switch
    {
        (Family.Integer, long integer) => Fits(integer, type) ? number : throw OutOfRange(type),
        (Family.Integer, double real) =>
            real is >= -TwoToThe63 and < TwoToThe63 ? CoerceTo((long)Math.Round(real), type) : throw OutOfRange(type),
        (Family.Integer, _) => Decimals.Of(number).Round(0).Unscaled is var units && units.GetBitLength() < 64
            ? CoerceTo((long)units, type)
            : throw OutOfRange(type),
        (Family.Numeric, _) => Decimals.CoerceTo(number, type),
        (_, string exact) => ParseReal(exact, type)!.Value,
        (_, long integer) => type.Size == sizeof(float) ? (float)integer : (double)integer,
        _ => CheckFloatRange((double)number, type, mayBeInfinite: double.IsInfinity((double)number), mayBeZero: number is 0.0),
    };

    /// <summary>
    /// Rounds a result to its floating-point type, and refuses it if it has overflowed or underflowed.
    /// </summary>
    public static double CheckFloatRange(double result, SqlType type, bool mayBeInfinite, bool mayBeZero)
    {
        double rounded = type.Size == sizeof(float) ? (float)result : result;
        return (double.IsInfinity(rounded) && !mayBeInfinite) || (rounded == 0 && !mayBeZero)
            ? throw new SqlException(SqlState.OutOfRange,
                $"value out of range: {(rounded == 0 ? "underflow" : "overflow")}")
            : RefuseNaN(rounded);
    }

    /// <summary>Throws for NaN, because SQLite would turn it into a null.</summary>
    public static double RefuseNaN(double real) => double.IsNaN(real) ? throw SqlException.NotSupported("NaN") : real;

    /// <summary>Returns null if the text is not a number of the type.</summary>
    public static object? Parse(string text, SqlType type) => type.Family switch
    {
        Family.Integer when long.TryParse(text, CultureInfo.InvariantCulture, out long integer) => CoerceTo(integer, type),
        Family.Integer =>
            BigInteger.TryParse(text.AsSpan(0, Math.Min(text.Length, 100)), CultureInfo.InvariantCulture, out _)
            ? throw OutOfRange(type)
            : null,
        Family.Numeric => Decimals.Parse(text) is { } exact ? Decimals.CoerceTo(exact, type) : null,
        _ => ParseReal(text, type),
    };

    public static double? ParseReal(string text, SqlType type)
    {
        // .NET does not accept the abbreviation "inf", so expand it to "infinity".
        string normalized = text.Trim().ToLowerInvariant() is "inf" or "-inf" or "+inf" ? text.Trim() + "inity" : text;
        if (!double.TryParse(normalized, NumberStyles.Float, CultureInfo.InvariantCulture, out double real))
            return null;
        real = type.Size == sizeof(float)
            ? float.Parse(normalized, NumberStyles.Float, CultureInfo.InvariantCulture)
            : real;
        return (real == 0 || double.IsInfinity(real)) && text.Split('e', 'E')[0].AsSpan().ContainsAnyInRange('1', '9')
            ? throw new SqlException(SqlState.OutOfRange,
                $"{SqlException.Quote(text)} is out of range for type {type.DisplayName}")
            : RefuseNaN(real);
    }

    public static string Format(object number, SqlType type) => type.Family switch
    {
        Family.Integer => ((long)CoerceTo(number, type)).ToString(CultureInfo.InvariantCulture),
        Family.Numeric => (string)number,
        _ when double.IsInfinity(ToDouble(number)) => ToDouble(number) > 0 ? "Infinity" : "-Infinity",
        _ when type.Size == sizeof(float) => FormatFloat(Shortest((float)ToDouble(number)), 6),
        _ => FormatFloat(Shortest(ToDouble(number)), 15),
    };

    public static SqlException OutOfRange(SqlType type) => new(SqlState.OutOfRange, $"{type.DisplayName} out of range");

    public static SqlException DivisionByZero() => new(SqlState.DivisionByZero, "division by zero");

    private static bool Fits(long integer, SqlType type)
    {
        long bound = type.Size == 8 ? long.MaxValue
            : type.Size == 2 ? short.MaxValue
            : type.Oid == SqlType.Int4.Oid ? int.MaxValue : uint.MaxValue;
        return integer <= bound && integer >= -bound - 1;
    }

    /// <summary>
    /// Returns the shortest text that round-trips. For large values, .NET may choose digits that lie exactly halfway
    /// between two floating-point numbers. PostgreSQL does not, so digits are added in that case.
    /// </summary>
    private static string Shortest<T>(T real)
        where T : IFloatingPointIeee754<T>
    {
        string text = real.ToString("R", CultureInfo.InvariantCulture);
        T gap = T.Abs(real) - T.BitDecrement(T.Abs(real));
        if (gap <= T.One)
            return text;
        BigInteger exact = BigInteger.CreateChecked(real), halfGap = BigInteger.CreateChecked(gap) / 2;
        bool IsHalfway() => BigInteger.Abs(Decimals.Of(text).Round(0).Unscaled - exact) == halfGap;
        for (int digits = Split(text).Digits.Length; IsHalfway(); digits++)
            text = real.ToString($"E{digits}", CultureInfo.InvariantCulture);
        return text;
    }

    /// <summary>Uses scientific notation if the exponent is below -4 or at least the given threshold.</summary>
    private static string FormatFloat(string shortest, int threshold)
    {
        (string sign, string digits, int exponent) = Split(shortest);
        return exponent >= -4 && exponent < threshold
            ? FormatFixed(shortest)
            : $"{sign}{digits[0]}{(digits.Length > 1 ? "." : "")}{digits[1..]}e{exponent:+00;-00}";
    }

    private static string FormatFixed(string shortest)
    {
        (string sign, string digits, int exponent) = Split(shortest);
        return sign + (exponent < 0 ? $"0.{new string('0', -exponent - 1)}{digits}"
            : digits.Length > exponent + 1 ? digits.Insert(exponent + 1, ".")
            : digits.PadRight(exponent + 1, '0'));
    }

    /// <summary>
    /// Splits a number into its sign, its significant digits, and the power of ten of the first digit.
    /// </summary>
    private static (string Sign, string Digits, int Exponent) Split(string shortest)
    {
        string[] parts = shortest.TrimStart('-').Split('E'), sides = parts[0].Split('.');
        string all = string.Concat(sides), digits = all.TrimStart('0');
        int exponent = (parts.Length > 1 ? int.Parse(parts[1], CultureInfo.InvariantCulture) : 0) + sides[0].Length - 1 - (all.Length - digits.Length);
        string sign = shortest[0] == '-' ? "-" : "";
        return digits.Length == 0 ? (sign, "0", 0) : (sign, digits.TrimEnd('0'), exponent);
    }
}
