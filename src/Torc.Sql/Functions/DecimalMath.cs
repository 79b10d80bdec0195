using System.Numerics;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>
/// Roots, powers and logarithms of numerics. Each is computed with guard digits, and rounded to the scale that
/// PostgreSQL 15 derives from an estimate of the result's size.
/// </summary>
/// <remarks>
/// A magnitude is the power of ten of a number's first digit. PostgreSQL stores numerics in groups of four digits, and
/// a group's weight is its power of 10,000.
/// </remarks>
internal static class DecimalMath
{
    private const int GuardDigits = 30, ExactPowerDigitsMax = 20_000;

    private static readonly BigDecimal One = new(1);

    public static BigDecimal Sqrt(BigDecimal number) =>
        Sqrt(number,
            Decimals.ResultScale((Decimals.LeadingDigitGroup(number).Weight * Decimals.GroupDigits / 2) + 1, number.Scale));

    public static BigDecimal Sqrt(BigDecimal number, int scale)
    {
        if (number.Sign < 0)
            throw NegativeRoot();
        BigInteger square = number.Round(2 * (scale + 1), MidpointRounding.ToZero).Unscaled;
        BigInteger root = square.IsZero ? 0 : BigInteger.One << (int)((square.GetBitLength() + 1) / 2);
        while (!root.IsZero && (root + (square / root)) / 2 is var next && next < root)
            root = next;
        return new BigDecimal(root, scale + 1).Round(scale);
    }

    public static BigDecimal Exp(BigDecimal exponent) => ExpToScaleOf(exponent, exponent.Scale);

    public static BigDecimal Ln(BigDecimal number)
    {
        int scale = Decimals.ResultScale(MagnitudeOfLn(number), number.Scale);
        return Ln(number, scale + GuardDigits).Round(scale);
    }

    public static BigDecimal Log(BigDecimal radix, BigDecimal number)
    {
        int radixMagnitude = MagnitudeOfLn(radix), magnitude = MagnitudeOfLn(number) - radixMagnitude;
        int scale = Decimals.ResultScale(magnitude, Math.Max(radix.Scale, number.Scale));
        int digits = scale + Math.Abs(magnitude) + Math.Abs(radixMagnitude) + GuardDigits;
        BigDecimal divisor = Ln(radix, digits);
        return divisor.Sign == 0 ? throw Numbers.DivisionByZero() : Ln(number, digits).Divide(divisor, scale);
    }

    public static BigDecimal Power(BigDecimal number, BigDecimal exponent)
    {
        BigDecimal rounded = exponent.Round(0);
        bool isInteger = (rounded - exponent).Sign == 0;
        if ((number.Sign == 0 && exponent.Sign < 0) || (number.Sign < 0 && !isInteger))
            throw UndefinedPower();
        int integerPowerScale = Decimals.ResultScale(0, number.Scale);
        if (isInteger
            && BigInteger.Abs(rounded.Unscaled) * (Decimals.Magnitude(number) + number.Scale + 1) <= ExactPowerDigitsMax
            && BigInteger.Abs(rounded.Unscaled) * number.Scale <= ExactPowerDigitsMax)
        {
            int times = (int)BigInteger.Abs(rounded.Unscaled);
            var power = new BigDecimal(BigInteger.Pow(number.Unscaled, times), number.Scale * times);
            return rounded.Sign < 0 ? One.Divide(power, integerPowerScale) : power.Round(integerPowerScale);
        }
        if (isInteger)
            throw SqlException.NotSupported("a power of a numeric with such a large exponent",
                hint: "Cast the base to float8.");
        if (number.Sign == 0)
            return number.Round(Decimals.SignificantDigits);
        int inputScale = Math.Max(number.Scale, exponent.Scale);
        int digits = inputScale + GuardDigits + Math.Max(Decimals.Magnitude(exponent), 0);
        int magnitude = MagnitudeOfExp(Ln(number, digits) * exponent);
        return ExpToScaleOf(Ln(number, digits + Math.Abs(magnitude) + Decimals.SignificantDigits) * exponent,
            inputScale);
    }

    public static SqlException NegativeRoot() => new("2201F", "cannot take square root of a negative number");

    public static SqlException UndefinedPower() =>
        new("2201F", "zero raised to a negative power, or a negative number to a fractional power, is undefined");

    public static SqlException UndefinedLogarithm() =>
        new("2201E", "cannot take logarithm of zero or a negative number");

    private static int MagnitudeOfExp(BigDecimal exponent) =>
        Numbers.ToDouble(exponent.Round(GuardDigits).ToString()) * Math.Log10(Math.E) is var magnitude
            && Math.Abs(magnitude) < Decimals.ResultScaleMax ? (int)magnitude : throw Decimals.Overflow();

    private static int MagnitudeOfLn(BigDecimal number)
    {
        if (number.Sign <= 0)
            throw UndefinedLogarithm();
        BigDecimal distance = number - One;
        if (BigInteger.Abs(distance.Unscaled) * 10 <= BigDecimal.PowerOfTen(distance.Scale))
            return Decimals.Magnitude(distance);

        // PostgreSQL estimates from the first two groups of digits, which matters next to a power of ten.
        int scale = (1 - Decimals.LeadingDigitGroup(number).Weight) * Decimals.GroupDigits;
        BigDecimal leading = number.Round(scale, MidpointRounding.ToZero);
        return (int)Math.Log10(Math.Abs(BigInteger.Log(leading.Unscaled) - (leading.Scale * Math.Log(10))));
    }

    /// <summary>
    /// Computes e to the given power. Halves the exponent repeatedly so that the Taylor series converges quickly, and
    /// then squares the sum once for each halving.
    /// </summary>
    private static BigDecimal ExpToScaleOf(BigDecimal exponent, int inputScale)
    {
        const int Halvings = 24;
        int magnitude = MagnitudeOfExp(exponent), scale = Decimals.ResultScale(magnitude, inputScale);
        int digits = scale + Math.Max(magnitude, 0) + GuardDigits;
        BigInteger unit = BigDecimal.PowerOfTen(digits), small = exponent.Round(digits).Unscaled >> Halvings, sum = 0;
        for ((BigInteger term, int n) = (unit, 1); !term.IsZero; term = term * small / unit / n++)
            sum += term;
        for (int left = Halvings; left > 0; left--)
            sum = sum * sum / unit;
        return new BigDecimal(sum, digits).Round(scale);
    }

    /// <summary>Splits the number into a power of two and a factor near one, whose series converges quickly.</summary>
    private static BigDecimal Ln(BigDecimal number, int digits)
    {
        BigInteger numerator = number.Unscaled, denominator = BigDecimal.PowerOfTen(number.Scale);
        int twos = (int)(numerator.GetBitLength() - denominator.GetBitLength());
        BigInteger rest = LnOfRatio(numerator << Math.Max(-twos, 0), denominator << Math.Max(twos, 0), digits);
        return new BigDecimal(rest + (twos * LnOfRatio(2, 1, digits)), digits);
    }

    /// <summary>ln(a / b) = 2 (z + z³/3 + z⁵/5 + …), where z = (a - b) / (a + b).</summary>
    private static BigInteger LnOfRatio(BigInteger numerator, BigInteger denominator, int digits)
    {
        BigInteger unit = BigDecimal.PowerOfTen(digits), power = (numerator - denominator) * unit / (numerator + denominator), sum = 0;
        BigInteger square = power * power / unit;
        for (int n = 1; !power.IsZero; n += 2, power = power * square / unit)
            sum += power / n;
        return 2 * sum;
    }
}
