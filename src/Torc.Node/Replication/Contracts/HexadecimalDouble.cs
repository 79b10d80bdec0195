using System.Globalization;

namespace Torc.Node.Replication.Contracts;

/// <summary>Parses C's hexadecimal floating-point notation, such as <c>0x1.8p+1</c>, as <c>strtod</c> does.</summary>
internal static class HexadecimalDouble
{
    private const int DigitBits = 4;

    /// <summary>Returns false for other text, and for a number that is too large or too small for a double.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out double value)
    {
        value = 0;
        ReadOnlySpan<byte> unsigned = text is [(byte)'-' or (byte)'+', ..] ? text[1..] : text;
        if (unsigned is not [(byte)'0', (byte)'x' or (byte)'X', .. var digits])
            return false;
        int power = 0, mark = digits.IndexOfAny((byte)'p', (byte)'P');
        if (mark >= 0 && !TryParsePower(digits[(mark + 1)..], out power))
            return false;
        if (!TryParseDigits(mark < 0 ? digits : digits[..mark], out long mantissa, out long shift))
            return false;
        value = Math.ScaleB(mantissa, (int)Math.Clamp(power + shift, int.MinValue, int.MaxValue));
        value = text[0] == '-' ? -value : value;
        return mantissa == 0 || (value != 0 && double.IsFinite(value));
    }

    private static bool TryParsePower(ReadOnlySpan<byte> text, out int power) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out power) && text[^1] != 0;

    /// <summary>The value of the digits is the mantissa times 2 to the power of the shift.</summary>
    private static bool TryParseDigits(ReadOnlySpan<byte> digits, out long mantissa, out long shift)
    {
        mantissa = 0;
        shift = 0;
        bool isFraction = false;
        foreach (byte character in digits)
        {
            if (character == '.' && !isFraction)
            {
                isFraction = true;
                continue;
            }
            if (!char.IsAsciiHexDigit((char)character))
                return false;
            long digit = character <= '9' ? character - '0' : (character | 0x20) - 'a' + 10;
            bool fits = mantissa <= long.MaxValue >> DigitBits;

            // A digit that does not fit affects only rounding, so fold it into the lowest (sticky) bit.
            mantissa = fits ? (mantissa << DigitBits) | digit : mantissa | Math.Min(digit, 1);
            shift += (fits ? 0 : DigitBits) - (isFraction ? DigitBits : 0);
        }
        return digits.Length > (isFraction ? 1 : 0);
    }
}
