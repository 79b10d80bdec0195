using System.Globalization;
using System.Numerics;
using System.Text;
using Torc.Search.SqlScans;

namespace Torc.Sql.Values;

/// <summary>
/// Values of type <c>numeric</c>, which are strings in the form of <see cref="DecimalText"/>. A result is exact, or
/// rounded to the scale that PostgreSQL 15 chooses for it.
/// </summary>
internal static class Decimals
{
    /// <summary>An inexact result has about this many significant digits, and at most the maximum scale.</summary>
    public const int SignificantDigits = 16, ResultScaleMax = 1_000;

    /// <summary>PostgreSQL stores groups of four digits, and its rules for scales count in those groups.</summary>
    public const int GroupDigits = 4;

    private const int StackBytesMax = 64;

    /// <param name="value">An integer or a numeric.</param>
    public static BigDecimal Of(object value) => value is long integer ? new BigDecimal(integer)
        : Read((string)value) ?? throw (IsInfinite(value)
            ? SqlException.NotSupported("arithmetic on an infinite numeric")
            : Overflow());

    /// <summary>Whether the value is "Infinity" or "-Infinity", the only numerics that end in y.</summary>
    public static bool IsInfinite(object value) => value is string and [.., 'y'];

    public static string Text(BigDecimal number) =>
        number.ToString() is var text && number.Scale <= BigDecimal.DigitsMax
            && text.Length - number.Scale - (number.Sign < 0 ? 1 : 0) - Math.Sign(number.Scale) <= BigDecimal.DigitsMax
            ? text
            : throw Overflow();

    /// <summary>Returns null if the text is not a number.</summary>
    public static string? Parse(string text)
    {
        if (Read(text.Trim()) is { } number)
            return number.ToString();
        return Numbers.ParseReal(text, SqlType.Float8) switch
        {
            null => null,
            double.PositiveInfinity => "Infinity",
            double.NegativeInfinity => "-Infinity",
            _ => throw Overflow(),
        };
    }

    /// <summary>Keeps the 6 or 15 digits that the floating-point type always preserves.</summary>
    public static string OfReal(double real, SqlType type) =>
        Parse(real.ToString(type.Size == sizeof(float) ? "G6" : "G15", CultureInfo.InvariantCulture))!;

    /// <summary>Applies the precision and scale of a type such as <c>numeric(8, 2)</c>.</summary>
    public static string CoerceTo(object value, SqlType type)
    {
        if (type.Scale is not int scale)
            return value as string ?? ((long)value).ToString(CultureInfo.InvariantCulture);
        BigDecimal? rounded = IsInfinite(value) ? null : Of(value).Round(scale);
        return rounded is { } finite
            && (type.Length == 0 || BigInteger.Abs(finite.Unscaled) < BigDecimal.PowerOfTen(type.Length))
            ? Text(finite)
            : throw new SqlException(SqlState.OutOfRange, $"numeric field overflow: the value does not fit {type}");
    }

    public static BigDecimal Divide(BigDecimal dividend, BigDecimal divisor) =>
        dividend.Divide(NonZero(divisor), QuotientScale(dividend, divisor));

    public static BigDecimal IntegerQuotient(BigDecimal dividend, BigDecimal divisor) =>
        dividend.Divide(NonZero(divisor), 0, MidpointRounding.ToZero);

    public static int QuotientScale(BigDecimal dividend, BigDecimal divisor)
    {
        (int weight, int group) = LeadingDigitGroup(dividend);
        (int divisorWeight, int divisorGroup) = LeadingDigitGroup(divisor);
        int quotientWeight = weight - divisorWeight - (group <= divisorGroup ? 1 : 0);
        return ResultScale(quotientWeight * GroupDigits, Math.Max(dividend.Scale, divisor.Scale));
    }

    /// <param name="magnitude">An estimate of the result's power of ten.</param>
    /// <param name="inputScale">The largest scale of the operands.</param>
    public static int ResultScale(int magnitude, int inputScale) =>
        Math.Min(Math.Max(SignificantDigits - magnitude, inputScale), ResultScaleMax);

    /// <summary>The power of ten of the first digit that is not zero; 0 for zero.</summary>
    public static int Magnitude(BigDecimal number) => number.Sign == 0 ? 0
        : BigInteger.Abs(number.Unscaled).ToString(CultureInfo.InvariantCulture).Length - 1 - number.Scale;

    /// <summary>The first digit in base 10,000 that is not zero, and its power of 10,000.</summary>
    public static (int Weight, int Group) LeadingDigitGroup(BigDecimal number)
    {
        int weight = (int)Math.Floor(Magnitude(number) / (double)GroupDigits);
        int shift = number.Scale + (weight * GroupDigits);
        var units = BigInteger.Abs(number.Unscaled);
        return (weight,
            (int)(shift >= 0 ? units / BigDecimal.PowerOfTen(shift) : units * BigDecimal.PowerOfTen(-shift)));
    }

    public static SqlException Overflow() => new(SqlState.OutOfRange,
        $"value overflows numeric format: the limit is {BigDecimal.DigitsMax} digits on each side of the point");

    private static BigDecimal NonZero(BigDecimal divisor) =>
        divisor.Sign != 0 ? divisor : throw Numbers.DivisionByZero();

    private static BigDecimal? Read(string text)
    {
        Span<byte> buffer = stackalloc byte[StackBytesMax];
        return Encoding.UTF8.TryGetBytes(text, buffer, out int length)
            ? BigDecimal.Parse(buffer[..length])
            : BigDecimal.Parse(Encoding.UTF8.GetBytes(text));
    }
}
