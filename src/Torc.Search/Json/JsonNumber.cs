using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Search.Json;

/// <summary>
/// A number as RedisJSON represents it: a 64-bit integer, or a double, whose text always has a decimal point or an
/// exponent.
/// </summary>
/// <param name="Integer">Null for a double.</param>
/// <param name="Real">The value, or the double that is nearest to it.</param>
public readonly record struct JsonNumber(long? Integer, double Real)
{
    /// <summary>Between these powers of ten a double is written without an exponent.</summary>
    private const int PlainExponentMin = -5, PlainExponentMax = 15;

    private const int TextBytesMax = 32, SafeInt64Digits = 18;

    public static JsonNumber Of(ReadOnlySpan<byte> compact) =>
        long.TryParse(compact, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long integer)
            ? new(integer, integer)
            : new(null, double.Parse(compact, CultureInfo.InvariantCulture));

    /// <summary>Appends the canonical form of a valid JSON number.</summary>
    public static void Compact(ReadOnlySpan<byte> input, ByteWriter to)
    {
        bool isInteger = !input.ContainsAny(".eE"u8) && !input.SequenceEqual("-0"u8);
        if (isInteger && (input.Length <= SafeInt64Digits
            || long.TryParse(input, CultureInfo.InvariantCulture, out _)
            || ulong.TryParse(input, CultureInfo.InvariantCulture, out _)))
        {
            to.Write(input);
            return;
        }
        double real = double.Parse(input, CultureInfo.InvariantCulture);
        WriteReal(double.IsFinite(real) ? real : throw new JsonRefusalException("ERR invalid JSON: number out of range"), to);
    }

    public static int Compare(JsonNumber left, JsonNumber right) =>
        left.Integer is { } first && right.Integer is { } second
        ? first.CompareTo(second)
        : left.Real.CompareTo(right.Real);

    public JsonNumber Plus(JsonNumber other) => Result((Int128?)Integer + other.Integer, Real + other.Real);

    public JsonNumber Times(JsonNumber other) => Result((Int128?)Integer * other.Integer, Real * other.Real);

    /// <summary>
    /// Returns an integer if the base is an integer and the exponent is a non-negative integer. The loop is capped,
    /// preserving parity, because an exponent of 64 or more overflows for every base except -1, 0 and 1.
    /// </summary>
    public JsonNumber ToThePowerOf(JsonNumber other)
    {
        if (Integer is not { } factor || other.Integer is not (>= 0 and long exponent))
            return Result(null, Math.Pow(Real, other.Real));
        var power = new JsonNumber(1, 1);
        for (long left = exponent > 64 ? 64 + (exponent & 1) : exponent; left > 0; left--)
            power = power.Times(new JsonNumber(factor, factor));
        return power;
    }

    public void Write(ByteWriter to)
    {
        if (Integer is not { } integer)
            WriteReal(Real, to);
        else if (integer.TryFormat(to.GetSpan(TextBytesMax), out int length, default, CultureInfo.InvariantCulture))
            to.Advance(length);
    }

    public void Reply(ByteWriter to, RespProtocol protocol)
    {
        if (Integer is { } integer)
            to.Integer(integer);
        else
            to.Double(Real, protocol);
    }

    private static JsonNumber Result(Int128? integer, double real)
    {
        if (integer is { } exact)
            return exact >= long.MinValue && exact <= long.MaxValue
                ? new((long)exact, (long)exact)
                : throw new JsonRefusalException("ERR numeric overflow: the result does not fit in a 64-bit integer");
        return double.IsFinite(real) ? new(null, real) : throw new JsonRefusalException("ERR result is not a number");
    }

    /// <summary>
    /// Writes the shortest decimal form that round-trips to this double, such as 0.25, 100.0, 1e21 or 1.5e-7.
    /// </summary>
    private static void WriteReal(double real, ByteWriter to)
    {
        Span<byte> text = stackalloc byte[TextBytesMax];
        Math.Abs(real).TryFormat(text, out int length, "R", CultureInfo.InvariantCulture);
        text = text[..length];
        if (double.IsNegative(real))
            to.WriteByte((byte)'-');
        int exponentAt = text.IndexOf((byte)'E');
        if (exponentAt < 0 && Math.Abs(real) < 1e16)
        {
            to.Write(text);
            to.Write(text.Contains((byte)'.') ? default : ".0"u8);
            return;
        }
        int exponent = exponentAt < 0 ? text.Length - 1 : int.Parse(text[(exponentAt + 1)..], CultureInfo.InvariantCulture);
        ReadOnlySpan<byte> rest = (exponentAt < 0 ? text : text[..exponentAt])[1..].TrimStart((byte)'.').TrimEnd((byte)'0'), zeros = "000000000000000"u8;
        if (exponent is < PlainExponentMin or > PlainExponentMax)
        {
            to.Write([text[0], .. rest.IsEmpty ? default : "."u8, .. rest, (byte)'e']);
            new JsonNumber(exponent, exponent).Write(to);
        }
        else if (exponent < 0)
        {
            to.Write([.. "0."u8, .. zeros[..(-exponent - 1)], text[0], .. rest]);
        }
        else if (rest.Length <= exponent)
        {
            to.Write([text[0], .. rest, .. zeros[..(exponent - rest.Length)], .. ".0"u8]);
        }
        else
        {
            to.Write([text[0], .. rest[..exponent], (byte)'.', .. rest[exponent..]]);
        }
    }
}
