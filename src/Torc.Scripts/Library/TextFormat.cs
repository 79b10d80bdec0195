using System.Globalization;
using System.Text;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>Implements <c>string.format</c>: the printf conversions that Lua supports, and <c>%q</c>.</summary>
internal static class TextFormat
{
    private const int FlagsMax = 5;
    // As in Lua 5.1, %s without a precision copies a string of at least this length unchanged, including NUL bytes.
    private const int VerbatimLengthMin = 100;

    public static int Run(NativeCall call)
    {
        ReadOnlySpan<byte> format = call.Text(1).Bytes;
        using var to = new TextBuilder(call.Heap);
        int argument = 1;
        for (int at = 0; at < format.Length; at++)
        {
            if (format[at] != '%')
            {
                to.WriteByte(format[at]);
            }
            else if (at + 1 < format.Length && format[at + 1] == '%')
            {
                to.WriteByte(format[++at]);
            }
            else
            {
                if (++argument > call.Count)
                    throw call.ArgumentError(argument, "no value");
                at++;
                Conversion conversion = Parse(format, ref at);
                Write(call, argument, conversion, to);
            }
        }
        return call.Return(call.Heap.NewString(to.Written));
    }

    private static Conversion Parse(ReadOnlySpan<byte> format, ref int at)
    {
        var conversion = new Conversion { Precision = -1 };
        int start = at;
        while (at < format.Length && "-+ #0"u8.IndexOf(format[at]) is >= 0 and int flag)
        {
            conversion.Flags |= (Flags)(1 << flag);
            at++;
        }
        if (at - start > FlagsMax)
            throw new LuaError("invalid format (repeated flags)");
        conversion.Width = ParseDigits(format, ref at);
        if (at < format.Length && format[at] == '.')
        {
            at++;
            conversion.Precision = ParseDigits(format, ref at);
        }
        if (at < format.Length && char.IsAsciiDigit((char)format[at]))
            throw new LuaError("invalid format (width or precision too long)");
        conversion.Kind = at < format.Length ? (char)format[at] : '\0';
        return conversion;
    }

    /// <summary>Parses a width or precision of at most two digits.</summary>
    private static int ParseDigits(ReadOnlySpan<byte> format, ref int at)
    {
        int value = 0;
        for (int digits = 0; digits < 2 && at < format.Length && char.IsAsciiDigit((char)format[at]); digits++)
            value = value * 10 + format[at++] - '0';
        return value;
    }

    private static void Write(NativeCall call, int argument, in Conversion conversion, TextBuilder to)
    {
        switch (conversion.Kind)
        {
            case 'c':
                byte letter = (byte)call.Integer(argument);
                if (letter != 0) // Lua 5.1 drops a NUL, because it ends the C string
                    Pad(conversion, "", ((char)letter).ToString(), to);
                break;
            case 'd' or 'i':
                WriteInteger(conversion, LuaArithmetic.ToInt64(call.Number(argument)), to);
                break;
            case 'u' or 'o' or 'x' or 'X':
                WriteUnsigned(conversion, (ulong)LuaArithmetic.ToInt64(call.Number(argument)), to);
                break;
            case 'e' or 'E' or 'f' or 'g' or 'G':
                WriteDouble(conversion, call.Number(argument), to);
                break;
            case 'q':
                Quote(call.Text(argument).Bytes, to);
                break;
            case 's':
                LuaString text = call.Text(argument);
                if (conversion.Precision < 0 && text.Length >= VerbatimLengthMin)
                {
                    to.Write(text.Bytes);
                    break;
                }
                ReadOnlySpan<byte> shown = text.Bytes;
                shown = shown.IndexOf((byte)0) is >= 0 and int end ? shown[..end] : shown;
                if (conversion.Precision >= 0 && conversion.Precision < shown.Length)
                    shown = shown[..conversion.Precision];
                Pad(conversion with { Flags = conversion.Flags & ~Flags.Zeros }, "", Encoding.Latin1.GetString(shown), to);
                break;
            default:
                throw new LuaError($"invalid option '%{(conversion.Kind == '\0' ? "" : conversion.Kind)}' to 'format'");
        }
    }

    private static void WriteInteger(in Conversion conversion, long value, TextBuilder to)
    {
        string digits = value.ToString(CultureInfo.InvariantCulture).TrimStart('-');
        WriteDigits(conversion, Sign(conversion, value < 0), digits, to);
    }

    private static void WriteUnsigned(in Conversion conversion, ulong value, TextBuilder to)
    {
        string digits = conversion.Kind switch
        {
            'x' => value.ToString("x", CultureInfo.InvariantCulture),
            'X' => value.ToString("X", CultureInfo.InvariantCulture),
            'o' => Convert.ToString((long)value, 8),
            _ => value.ToString(CultureInfo.InvariantCulture),
        };
        bool hasPrefix = conversion.Has(Flags.Alternate) && value != 0 && conversion.Kind != 'u';
        WriteDigits(conversion, hasPrefix ? conversion.Kind switch { 'x' => "0x", 'X' => "0X", _ => "0" } : "", digits, to);
    }

    private static void WriteDigits(in Conversion conversion, string sign, string digits, TextBuilder to)
    {
        if (conversion.Precision == 0 && digits == "0")
            digits = "";
        Flags flags = conversion.Precision >= 0 ? conversion.Flags & ~Flags.Zeros : conversion.Flags;
        Pad(conversion with { Flags = flags }, sign, digits.PadLeft(Math.Max(conversion.Precision, 0), '0'), to);
    }

    private static void WriteDouble(in Conversion conversion, double value, TextBuilder to)
    {
        int precision = conversion.Precision < 0 ? 6 : conversion.Precision;
        double magnitude = Math.Abs(value);
        string text = char.ToLowerInvariant(conversion.Kind) switch
        {
            'e' => NumberText.Scientific(magnitude, precision),
            'f' => NumberText.Fixed(magnitude, precision),
            _ => NumberText.FormatGeneral(magnitude, precision, conversion.Has(Flags.Alternate)),
        };
        if (char.IsAsciiLetterUpper(conversion.Kind))
            text = text.ToUpperInvariant();
        Flags flags = double.IsFinite(value) ? conversion.Flags : conversion.Flags & ~Flags.Zeros;
        Pad(conversion with { Flags = flags }, Sign(conversion, double.IsNegative(value)), text, to);
    }

    private static string Sign(in Conversion conversion, bool isNegative) =>
        isNegative ? "-" : conversion.Has(Flags.Plus) ? "+" : conversion.Has(Flags.Space) ? " " : "";

    private static void Pad(in Conversion conversion, string sign, string text, TextBuilder to)
    {
        int missing = conversion.Width - sign.Length - text.Length;
        if (missing > 0)
        {
            if (conversion.Has(Flags.Left))
                text += new string(' ', missing);
            else if (conversion.Has(Flags.Zeros))
                text = new string('0', missing) + text;
            else
                sign = new string(' ', missing) + sign;
        }
        to.Write(Encoding.Latin1.GetBytes(sign + text));
    }

    private static void Quote(ReadOnlySpan<byte> text, TextBuilder to)
    {
        to.WriteByte((byte)'"');
        foreach (byte letter in text)
        {
            if (letter is (byte)'"' or (byte)'\\' or (byte)'\n')
                to.WriteByte((byte)'\\');
            if (letter == '\r')
                to.Write("\\r"u8);
            else if (letter == 0)
                to.Write("\\000"u8);
            else
                to.WriteByte(letter);
        }
        to.WriteByte((byte)'"');
    }

    [Flags]
    private enum Flags
    {
        Left = 1,
        Plus = 2,
        Space = 4,
        Alternate = 8,
        Zeros = 16,
    }

    private record struct Conversion(char Kind, Flags Flags, int Width, int Precision)
    {
        public readonly bool Has(Flags flag) => (Flags & flag) != 0;
    }
}
