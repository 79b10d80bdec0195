using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Search.Aggregates;

/// <summary>
/// Formats numbers for aggregation replies: integers in full, and other numbers with twelve significant digits, like
/// C's <c>%.12g</c>.
/// </summary>
internal static class NumberText
{
    public const int BytesMax = RespDouble.TextBytesMax;

    private const double Int64Limit = 9223372036854775808.0;

    public static int Format(double number, Span<byte> to)
    {
        if (!double.IsFinite(number))
            return RespDouble.Format(number, to);
        int length;
        if (Math.Abs(number) < Int64Limit && Math.Truncate(number) == number)
            Check.That(((long)number).TryFormat(to, out length, default, CultureInfo.InvariantCulture));
        else
            Check.That(number.TryFormat(to, out length, "g12", CultureInfo.InvariantCulture));
        return length;
    }

    public static byte[] Of(double number)
    {
        Span<byte> text = stackalloc byte[BytesMax];
        return text[..Format(number, text)].ToArray();
    }
}
