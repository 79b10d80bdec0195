using System.Globalization;
using System.Numerics;
using System.Text;

namespace Torc.Search.SqlScans;

/// <summary>
/// An exact decimal number, <c>Unscaled / 10^Scale</c>. The scale is never negative and is part of the value's text, as
/// in PostgreSQL: 1.50 has the scale 2. <see cref="decimal"/> is not used because it silently rounds to 28 digits.
/// </summary>
public readonly record struct BigDecimal(BigInteger Unscaled, int Scale = 0)
{
    /// <summary>
    /// The digit limit on each side of the decimal point. It bounds the time of an operation, which cannot be
    /// interrupted.
    /// </summary>
    public const int DigitsMax = 2_000;

    private static readonly BigInteger[] SmallPowers =
        [.. Enumerable.Range(0, 64).Select(static exponent => BigInteger.Pow(10, exponent))];

    public int Sign => Unscaled.Sign;

    public static BigDecimal operator -(BigDecimal value) => new(-value.Unscaled, value.Scale);

    public static BigDecimal operator +(BigDecimal left, BigDecimal right)
    {
        int scale = Math.Max(left.Scale, right.Scale);
        return new BigDecimal(left.Round(scale).Unscaled + right.Round(scale).Unscaled, scale);
    }

    public static BigDecimal operator -(BigDecimal left, BigDecimal right) => left + -right;

    public static BigDecimal operator *(BigDecimal left, BigDecimal right) =>
        new(left.Unscaled * right.Unscaled, left.Scale + right.Scale);

    public static BigInteger PowerOfTen(int exponent) =>
        exponent < SmallPowers.Length ? SmallPowers[exponent] : BigInteger.Pow(10, exponent);

    /// <summary>Reads digits with an optional sign, point and exponent.</summary>
    /// <returns>Null if the text is not a finite number, or has more than <see cref="DigitsMax"/> digits.</returns>
    public static BigDecimal? Parse(ReadOnlySpan<byte> text)
    {
        if (DecimalText.TryParseSmall(text, out long small, out int smallScale))
            return new BigDecimal(small, smallScale);
        short exponent = 0;
        int exponentAt = text.IndexOfAny("eE"u8);
        if (exponentAt >= 0 && !short.TryParse(text[(exponentAt + 1)..], NumberStyles.AllowLeadingSign, null, out exponent))
            return null;
        ReadOnlySpan<byte> digits = text[(text is [(byte)'-' or (byte)'+', ..] ? 1 : 0)..(exponentAt < 0 ? ^0 : exponentAt)];
        int point = digits.IndexOf((byte)'.');
        ReadOnlySpan<byte> integerPart = point < 0 ? digits : digits[..point];
        ReadOnlySpan<byte> fraction = point < 0 ? [] : digits[(point + 1)..];
        int scale = fraction.Length - exponent;
        if (integerPart.Length + fraction.Length == 0 || !AreDigits(integerPart) || !AreDigits(fraction)
            || scale > DigitsMax || integerPart.Length + exponent > DigitsMax)
        {
            return null;
        }
        var units = BigInteger.Parse(Encoding.ASCII.GetString([.. integerPart, .. fraction]), CultureInfo.InvariantCulture);
        units *= text[0] == '-' ? -1 : 1;
        return scale >= 0 ? new BigDecimal(units, scale) : new BigDecimal(units * PowerOfTen(-scale));
    }

    /// <summary>
    /// Rounds or pads to a number of decimal places. A negative number rounds to tens, hundreds and so on.
    /// </summary>
    public BigDecimal Round(int scale, MidpointRounding mode = MidpointRounding.AwayFromZero)
    {
        if (scale >= Scale)
            return scale == Scale ? this : new BigDecimal(Unscaled * PowerOfTen(scale - Scale), scale);
        BigInteger units = Quotient(Unscaled, PowerOfTen(Scale - scale), mode);
        return scale >= 0 ? new BigDecimal(units, scale) : new BigDecimal(units * PowerOfTen(-scale));
    }

    public BigDecimal Divide(BigDecimal divisor, int scale, MidpointRounding mode = MidpointRounding.AwayFromZero) =>
        new(Quotient(Unscaled * PowerOfTen(scale + divisor.Scale), divisor.Unscaled * PowerOfTen(Scale), mode), scale);

    /// <summary>Returns the canonical form that <see cref="DecimalText"/> describes.</summary>
    public override string ToString()
    {
        string digits = BigInteger.Abs(Unscaled).ToString(CultureInfo.InvariantCulture).PadLeft(Scale + 1, '0');
        string sign = Sign < 0 ? "-" : "";
        return Scale == 0 ? sign + digits : string.Concat(sign, digits.AsSpan(..^Scale), ".", digits.AsSpan(^Scale..));
    }

    private static bool AreDigits(ReadOnlySpan<byte> text) => !text.ContainsAnyExceptInRange((byte)'0', (byte)'9');

    private static BigInteger Quotient(BigInteger dividend, BigInteger divisor, MidpointRounding mode)
    {
        (BigInteger quotient, BigInteger rest) = BigInteger.DivRem(dividend, divisor);
        int sign = rest.Sign * divisor.Sign;
        bool roundsAway = mode switch
        {
            MidpointRounding.ToZero => false,
            MidpointRounding.ToPositiveInfinity => sign > 0,
            MidpointRounding.ToNegativeInfinity => sign < 0,
            _ => BigInteger.Abs(rest) * 2 >= BigInteger.Abs(divisor),
        };
        return roundsAway ? quotient + sign : quotient;
    }
}
