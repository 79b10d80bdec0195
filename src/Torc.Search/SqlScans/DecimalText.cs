using System.Text;
using Torc.Search.Indexing;

namespace Torc.Search.SqlScans;

/// <summary>
/// Decimal numbers as canonical text, which is how SQL rows and SQLite hold them: an optional minus sign, digits
/// without leading zeros, and an optional fraction; or <c>Infinity</c> with an optional minus sign. Zero has no sign.
/// Most stored values already have this form, so they are read and compared without allocating.
/// </summary>
public static class DecimalText
{
    /// <summary>The buffer size that <see cref="Write"/> needs.</summary>
    public const int SmallBytesMax = 24;

    private const int SmallDigitsMax = 18;

    /// <summary>Returns the canonical form of a stored value, or an empty span if the value is not a number.</summary>
    /// <param name="scale">The decimal places to round or pad to. Null keeps those of the text.</param>
    public static ReadOnlySpan<byte> Normalize(ReadOnlySpan<byte> text, int? scale)
    {
        if (TryParseSmall(text, out long unscaled, out int textScale) && textScale == (scale ?? textScale)
            && text[text[0] == '-' ? 1.. : ..] is not [(byte)'0', not (byte)'.', ..] && (unscaled != 0 || text[0] != '-'))
        {
            return text;
        }
        if (BigDecimal.Parse(text) is { } number)
            return Encoding.ASCII.GetBytes(number.Round(scale ?? number.Scale).ToString());
        bool isWord = !text.ContainsAnyInRange((byte)'0', (byte)'9');
        return !isWord || !NumericField.TryParse(text, out double real) ? [] : real > 0 ? "Infinity"u8 : "-Infinity"u8;
    }

    /// <summary>Reads a number such as <c>-12.50</c> if it has at most 18 digits.</summary>
    public static bool TryParseSmall(ReadOnlySpan<byte> text, out long unscaled, out int scale)
    {
        unscaled = 0;
        scale = 0;
        bool isNegative = text is [(byte)'-', ..];
        text = text[(isNegative ? 1 : 0)..];
        if (text.Length is 0 or > SmallDigitsMax)
            return false;
        for (int at = 0; at < text.Length; at++)
        {
            if (char.IsAsciiDigit((char)text[at]))
                unscaled = (unscaled * 10) + (text[at] - '0');
            else if (text[at] == '.' && scale == 0 && at > 0 && at < text.Length - 1)
                scale = text.Length - 1 - at;
            else
                return false;
        }
        unscaled = isNegative ? -unscaled : unscaled;
        return true;
    }

    /// <summary>The reverse of <see cref="TryParseSmall"/>. Returns the part of the buffer that holds the text.</summary>
    public static ReadOnlySpan<byte> Write(long unscaled, int scale, Span<byte> buffer)
    {
        int at = buffer.Length;
        for (long rest = Math.Abs(unscaled), place = 0; rest > 0 || place <= scale; place++, rest /= 10)
        {
            if (place == scale && scale > 0)
                buffer[--at] = (byte)'.';
            buffer[--at] = (byte)('0' + (rest % 10));
        }
        if (unscaled < 0)
            buffer[--at] = (byte)'-';
        return buffer[at..];
    }

    /// <summary>Removes the trailing zeros of the fraction, so that equal numbers have equal bytes.</summary>
    public static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> text) =>
        text is [.., (byte)'0'] && text.Contains((byte)'.') ? text.TrimEnd((byte)'0').TrimEnd((byte)'.') : text;

    /// <summary>Compares by value, so 1.0 equals 1.</summary>
    public static int Compare(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        bool isNegative = left is [(byte)'-', ..];
        if (isNegative != right is [(byte)'-', ..])
            return isNegative ? -1 : 1;
        int order = IntegerLength(left).CompareTo(IntegerLength(right));
        order = order != 0 ? order : Math.Sign(Trim(left).SequenceCompareTo(Trim(right)));
        return isNegative ? -order : order;
    }

    public static bool IsInfinite(ReadOnlySpan<byte> text) => text is [.., (byte)'y'];

    private static int IntegerLength(ReadOnlySpan<byte> text) =>
        IsInfinite(text) ? int.MaxValue : text.IndexOf((byte)'.') is >= 0 and int point ? point : text.Length;
}
