using System.Buffers.Binary;
using System.Numerics;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>
/// The mathematical functions. The float8 overload of a function is listed before the numeric overload, because integer
/// arguments must resolve to float8.
/// </summary>
/// <remarks>
/// Each signature has the form <c>names(parameters) result</c>, where the names are aliases, <c>?</c> marks an optional
/// parameter and <c>...</c> a variadic one. The result type <c>same</c> is the type of the argument.
/// </remarks>
internal static class NumberFunctions
{
    private const int SeriesMax = 5_000_000;

    public static IEnumerable<Scalar> All =>
    [
        new("abs(number) same", static a => Absolute(a[0], a.Types[0])),
        new("sign(float8) float8", static a => (double)Math.Sign(a.Real(0))),
        new("sign(numeric) numeric", static a => new BigDecimal(a.Decimal(0).Sign)),
        new("ceil ceiling(float8) float8", static a => Math.Ceiling(a.Real(0))),
        new("ceil ceiling(numeric) numeric", static a => a.Decimal(0).Round(0, MidpointRounding.ToPositiveInfinity)),
        new("floor(float8) float8", static a => Math.Floor(a.Real(0))),
        new("floor(numeric) numeric", static a => a.Decimal(0).Round(0, MidpointRounding.ToNegativeInfinity)),
        new("round(float8) float8", static a => Math.Round(a.Real(0))),
        new("round(numeric, int4?) numeric", static a => Rounded(a, MidpointRounding.AwayFromZero)),
        new("trunc(float8) float8", static a => Math.Truncate(a.Real(0))),
        new("trunc(numeric, int4?) numeric", static a => Rounded(a, MidpointRounding.ToZero)),
        new("div(numeric, numeric) numeric", static a => Decimals.IntegerQuotient(a.Decimal(0), a.Decimal(1))),
        new("scale(numeric) int4", static a => a.Decimal(0).Scale),
        new("trim_scale(numeric) numeric", static a =>
            a.Text(0).Contains('.') ? a.Text(0).TrimEnd('0').TrimEnd('.') : a[0]),
        new("power pow ^(float8, float8) float8", static a => Power(a.Real(0), a.Real(1))),
        new("power pow ^(numeric, numeric) numeric", static a => DecimalMath.Power(a.Decimal(0), a.Decimal(1))),
        new("sqrt(float8) float8", static a =>
            a.Real(0) >= 0 ? Math.Sqrt(a.Real(0)) : throw DecimalMath.NegativeRoot()),
        new("sqrt(numeric) numeric", static a => DecimalMath.Sqrt(a.Decimal(0))),
        new("cbrt(float8) float8", static a => Math.Cbrt(a.Real(0))),
        new("exp(float8) float8", static a => Checked(Math.Exp(a.Real(0)), a.Real(0))),
        new("exp(numeric) numeric", static a => DecimalMath.Exp(a.Decimal(0))),
        new("ln(float8) float8", static a => Math.Log(Positive(a.Real(0)))),
        new("ln(numeric) numeric", static a => DecimalMath.Ln(a.Decimal(0))),
        new("log log10(float8) float8", static a => Math.Log10(Positive(a.Real(0)))),
        new("log log10(numeric) numeric", static a => DecimalMath.Log(new BigDecimal(10), a.Decimal(0))),
        new("log(numeric, numeric) numeric", static a => DecimalMath.Log(a.Decimal(0), a.Decimal(1))),
        new("pi() float8", static _ => Math.PI),
        new("sin(float8) float8", static a => Finite(Math.Sin(a.Real(0)))),
        new("cos(float8) float8", static a => Finite(Math.Cos(a.Real(0)))),
        new("tan(float8) float8", static a => Finite(Math.Tan(a.Real(0)))),
        new("asin(float8) float8", static a => Finite(Math.Asin(a.Real(0)))),
        new("acos(float8) float8", static a => Finite(Math.Acos(a.Real(0)))),
        new("atan(float8) float8", static a => Math.Atan(a.Real(0))),
        new("atan2(float8, float8) float8", static a => Math.Atan2(a.Real(0), a.Real(1))),
        new("radians(float8) float8", static a => Arithmetic.Apply("*", a[0], Math.PI / 180, SqlType.Float8)),
        new("degrees(float8) float8", static a => Arithmetic.Apply("/", a[0], Math.PI / 180, SqlType.Float8)),
        new("random() float8", static a => RandomFraction(a.Session.Host)) { IsVolatile = true },
        new("to_char(number, text) text", static a => NumberTemplate.Format(a[0], a.Text(1))),
        new("generate_series(int8, int8, int8?) int8[]", static a => Series(a, static item => (long)item.Unscaled))
        {
            ReturnsRows = true,
        },
        new("generate_series(numeric, numeric, numeric?) numeric[]", static a => Series(a, Decimals.Text))
        {
            ReturnsRows = true,
        },
    ];

    /// <summary>Throws if a series would have too many rows. Call it with an estimate before generating them.</summary>
    public static void RequireShortSeries(double rows)
    {
        if (rows > SeriesMax)
        {
            throw new SqlException(SqlState.LimitExceeded, $"a series can have at most {SeriesMax} rows")
            {
                Hint = "Join two shorter series.",
            };
        }
    }

    public static SqlException ZeroStep() => Scalar.InvalidArgument("step size cannot equal zero");

    private static string Series(Arguments a, Func<BigDecimal, object> valueOf)
    {
        BigDecimal first = a.Decimal(0), step = a.Count > 2 ? a.Decimal(2) : new BigDecimal(1);
        if (step.Sign == 0)
            throw ZeroStep();
        BigInteger steps = (a.Decimal(1) - first).Divide(step, 0, MidpointRounding.ToNegativeInfinity).Unscaled;
        RequireShortSeries((double)steps);
        int rows = (int)BigInteger.Max(steps + 1, 0);
        Scalar.CheckLength((double)rows * a.Values.Max(static bound => (bound as string)?.Length ?? 0));
        return Arrays.Write(Enumerable.Range(0, rows)
            .Select(index => valueOf(index == 0 ? first : first + (step * new BigDecimal(index)))));
    }

    private static object Absolute(object number, SqlType type) =>
        type.Family == Family.Real ? Math.Abs(Numbers.ToDouble(number))
        : number is < 0L or string and ['-', ..] ? Arithmetic.Negate(number, type)
        : number;

    private static BigDecimal Rounded(in Arguments a, MidpointRounding mode) =>
        a.Decimal(0).Round(
            a.Count == 1 ? 0 : (int)Math.Clamp(a.Integer(1), -BigDecimal.DigitsMax - 1, BigDecimal.DigitsMax), mode);

    private static double Power(double number, double exponent) =>
        (number == 0 && exponent < 0) || (number < 0 && Math.Floor(exponent) != exponent)
            ? throw DecimalMath.UndefinedPower()
        : number == 0 ? Math.Pow(number, exponent)
        : Checked(Math.Pow(number, exponent), double.IsInfinity(number) ? number : exponent);

    /// <summary>
    /// Throws on overflow or underflow: the result may be infinite or zero only if the argument is infinite.
    /// </summary>
    private static double Checked(double result, double argument) =>
        Numbers.CheckFloatRange(result, SqlType.Float8, double.IsInfinity(argument), double.IsInfinity(argument));

    private static double RandomFraction(ISqlHost host)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        host.FillRandom(bytes);
        return (BinaryPrimitives.ReadUInt64LittleEndian(bytes) >> 11) / (double)(1L << 53);
    }

    private static double Positive(double number) => number > 0 ? number : throw DecimalMath.UndefinedLogarithm();

    private static double Finite(double result) =>
        double.IsFinite(result) ? result : throw new SqlException(SqlState.OutOfRange, "input is out of range");
}
