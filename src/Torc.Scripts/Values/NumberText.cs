using System.Globalization;
using System.Text;

namespace Torc.Scripts.Values;

/// <summary>Formats and parses Lua numbers as C's printf and strtod do.</summary>
internal static class NumberText
{
    private const int ShownDigits = 14;

    /// <summary>Longer strings are not parsed as numbers, which bounds the time of a conversion.</summary>
    private const int TextBytesMax = 4096;

    private const ulong NotANumber = 0x7FF8_0000_0000_0000;

    /// <summary>Integers below this value have at most <see cref="ShownDigits"/> digits.</summary>
    private const double ShortIntegerMax = 1e14;

    private static ReadOnlySpan<byte> WhiteSpace => " \t\n\v\f\r"u8;

    /// <summary>Converts a number to a string, as <c>tostring</c> and <c>..</c> do.</summary>
    public static LuaString ToText(double value, Heap heap)
    {
        Span<byte> text = stackalloc byte[40];
        return heap.NewString(text[..Format(value, text)]);
    }

    /// <summary>Formats a number like <c>%.14g</c>. <paramref name="to"/> must have room for 40 bytes.</summary>
    public static int Format(double value, Span<byte> to)
    {
        if (Math.Abs(value) < ShortIntegerMax && Math.Truncate(value) == value && !(value == 0 && double.IsNegative(value)))
        {
            ((long)value).TryFormat(to, out int length, default, CultureInfo.InvariantCulture);
            return length;
        }
        return Encoding.ASCII.GetBytes(FormatGeneral(value, ShownDigits, keepsZeros: false), to);
    }

    /// <summary>Converts a number or a numeric string to a number.</summary>
    public static bool TryConvert(in LuaValue value, Heap heap, out double number)
    {
        const int bytesPerStep = 8;
        number = value.Number;
        if (value.Object is not LuaString text)
            return value.IsNumber;
        ReadOnlySpan<byte> trimmed = text.Bytes.Trim(WhiteSpace);
        int examinedBytes = text.Length - trimmed.Length + Math.Min(trimmed.Length, TextBytesMax);
        heap.ChargeCpuSteps(examinedBytes / bytesPerStep);
        return TryParse(trimmed, out number);
    }

    /// <summary>
    /// Parses a decimal or hexadecimal number, <c>inf</c> or <c>nan</c>, ignoring surrounding white space.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out double value)
    {
        text = text.Trim(WhiteSpace);
        ReadOnlySpan<byte> digits = text.Length > 0 && text[0] is (byte)'-' or (byte)'+' ? text[1..] : text;
        value = 0;
        if (digits.IsEmpty || digits.Length > TextBytesMax)
            return false;
        bool isNegative = text[0] == '-';
        if (digits.Length > 2 && digits[0] == '0' && digits[1] is (byte)'x' or (byte)'X')
        {
            bool isHex = TryParseHex(digits[2..], out value);
            value = isNegative ? -value : value;
            return isHex;
        }
        if (char.IsAsciiLetter((char)digits[0]))
        {
            bool isInfinite = Ascii.EqualsIgnoreCase(digits, "inf"u8) || Ascii.EqualsIgnoreCase(digits, "infinity"u8);
            value = !isInfinite ? BitConverter.UInt64BitsToDouble(isNegative ? NotANumber | 1UL << 63 : NotANumber)
                : isNegative ? double.NegativeInfinity : double.PositiveInfinity;
            return isInfinite || Ascii.EqualsIgnoreCase(digits, "nan"u8);
        }
        return double.TryParse(
            text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent,
            CultureInfo.InvariantCulture, out value);
    }

    /// <summary>
    /// Returns the length of the prefix that C's <c>strtod</c> would parse as a number, or 0 if there is none.
    /// </summary>
    public static int NumberPrefixLength(ReadOnlySpan<byte> text)
    {
        int sign = text.Length > 0 && text[0] is (byte)'-' or (byte)'+' ? 1 : 0;
        ReadOnlySpan<byte> rest = text[sign..];
        foreach (string word in (ReadOnlySpan<string>)["infinity", "inf", "nan"])
        {
            if (rest.Length >= word.Length && Ascii.EqualsIgnoreCase(rest[..word.Length], word))
                return sign + word.Length;
        }
        bool isHex = rest.Length > 2 && rest[0] == '0' && (rest[1] | 0x20) == 'x' && char.IsAsciiHexDigit((char)rest[2]);
        int length = isHex ? 2 : 0, digits = CountDigits(rest[length..], isHex), fraction = 0;
        length += digits;
        if (length < rest.Length && rest[length] == '.')
        {
            fraction = CountDigits(rest[(length + 1)..], isHex);
            length += digits + fraction > 0 ? fraction + 1 : 0;
        }
        if (digits + fraction == 0)
            return 0;
        if (length < rest.Length && (rest[length] | 0x20) == (isHex ? 'p' : 'e'))
        {
            int exponent = length + 1 < rest.Length && rest[length + 1] is (byte)'-' or (byte)'+' ? 2 : 1;
            int power = length + exponent <= rest.Length ? CountDigits(rest[(length + exponent)..], isHex: false) : 0;
            length += power > 0 ? exponent + power : 0;
        }
        return sign + length;
    }

    /// <summary>
    /// Formats a number like <c>%g</c>. <paramref name="keepsZeros"/> corresponds to the <c>#</c> flag.
    /// </summary>
    public static string FormatGeneral(double value, int precision, bool keepsZeros)
    {
        if (!double.IsFinite(value))
            return FormatNonFinite(value);
        precision = Math.Max(precision, 1);
        string exact = value.ToString($"E{precision - 1}", CultureInfo.InvariantCulture);
        int mark = exact.IndexOf('E', StringComparison.Ordinal),
            exponent = int.Parse(exact.AsSpan(mark + 1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        if (exponent >= -4 && exponent < precision)
        {
            string plain = Fixed(value, precision - 1 - exponent);
            return keepsZeros ? plain : TrimZeros(plain);
        }
        string mantissa = exact[..mark];
        return (keepsZeros ? mantissa : TrimZeros(mantissa)) + ExponentText(exponent);
    }

    /// <summary>Formats a number like <c>%f</c>.</summary>
    public static string Fixed(double value, int precision) =>
        double.IsFinite(value) ? value.ToString($"F{precision}", CultureInfo.InvariantCulture) : FormatNonFinite(value);

    /// <summary>Formats a number like <c>%e</c>.</summary>
    public static string Scientific(double value, int precision)
    {
        if (!double.IsFinite(value))
            return FormatNonFinite(value);
        string exact = value.ToString($"E{precision}", CultureInfo.InvariantCulture);
        int mark = exact.IndexOf('E', StringComparison.Ordinal);
        return exact[..mark] + ExponentText(int.Parse(exact.AsSpan(mark + 1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture));
    }

    private static int CountDigits(ReadOnlySpan<byte> text, bool isHex)
    {
        int count = 0;
        while (count < text.Length && (isHex ? char.IsAsciiHexDigit((char)text[count]) : char.IsAsciiDigit((char)text[count])))
            count++;
        return count;
    }

    private static string FormatNonFinite(double value) => double.IsNaN(value) ? (double.IsNegative(value) ? "-nan" : "nan") : value > 0 ? "inf" : "-inf";

    private static string TrimZeros(string text) => text.Contains('.', StringComparison.Ordinal) ? text.TrimEnd('0').TrimEnd('.') : text;

    private static string ExponentText(int exponent) => string.Create(CultureInfo.InvariantCulture, $"e{(exponent < 0 ? '-' : '+')}{Math.Abs(exponent):00}");

    private static bool TryParseHex(ReadOnlySpan<byte> text, out double value)
    {
        value = 0;
        int at = 0, scale = 0;
        bool isFraction = false, hasDigits = false;
        for (; at < text.Length; at++)
        {
            if (text[at] == '.' && !isFraction)
            {
                isFraction = true;
                continue;
            }
            if (!char.IsAsciiHexDigit((char)text[at]))
                break;
            value = value * 16 + Convert.ToInt32(((char)text[at]).ToString(), 16);
            scale -= isFraction ? 4 : 0;
            hasDigits = true;
        }
        if (hasDigits && at < text.Length && text[at] is (byte)'p' or (byte)'P')
        {
            if (!int.TryParse(text[(at + 1)..], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int power))
                return false;
            scale += Math.Clamp(power, -5000, 5000);
            at = text.Length;
        }
        value *= Math.Pow(2, scale);
        return hasDigits && at == text.Length;
    }
}
