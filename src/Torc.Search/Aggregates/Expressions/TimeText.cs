using System.Globalization;
using System.Text;

namespace Torc.Search.Aggregates.Expressions;

/// <summary>
/// Implements <c>timefmt</c>, which works like C's <c>strftime</c> in UTC and in English, for the years 1 to 9999.
/// </summary>
internal static class TimeText
{
    private const int LengthMax = 1023;
    private const double SecondsMin = -62_135_596_800, SecondsMax = 253_402_300_799;

    public static DateTimeFormatInfo Names => DateTimeFormatInfo.InvariantInfo;

    public static long SecondsOf(DateTime time) => (time.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerSecond;

    public static bool TryTime(in Value value, out DateTime time)
    {
        bool isTime = value.TryCoerceToNumber(out double seconds) && seconds is >= SecondsMin and <= SecondsMax;
        time = DateTime.UnixEpoch.AddTicks(isTime ? (long)seconds * TimeSpan.TicksPerSecond : 0);
        return isTime;
    }

    /// <summary>
    /// Returns the expansion of a composite specifier such as <c>%F</c>, or an empty span for any other specifier.
    /// </summary>
    public static ReadOnlySpan<byte> ExpandSpecifier(char letter) => letter switch
    {
        'c' => "%a %b %e %H:%M:%S %Y"u8,
        'D' or 'x' => "%m/%d/%y"u8,
        'F' => "%Y-%m-%d"u8,
        'r' => "%I:%M:%S %p"u8,
        'R' => "%H:%M"u8,
        'T' or 'X' => "%H:%M:%S"u8,
        _ => default,
    };

    public static Value Format(ReadOnlySpan<Value> arguments, Budget budget)
    {
        if (arguments.Length > 1 && !arguments[1].IsText)
            return budget.Fail($"Invalid type for argument 2 of timefmt(): expected a string, got '{arguments[1]}'");
        if (!TryTime(arguments[0], out DateTime time))
            return Value.Null;
        var text = new StringBuilder();
        Append(text, time, arguments.Length > 1 ? arguments[1].Text : "%FT%TZ"u8);
        budget.Spend(text.Length);
        return text.Length is 0 or > LengthMax ? Value.Null : Value.Of(Encoding.Latin1.GetBytes(text.ToString()));
    }

    private static void Append(StringBuilder to, DateTime time, ReadOnlySpan<byte> format)
    {
        for (int at = 0; at < format.Length && to.Length <= LengthMax; at++)
        {
            if (format[at] != '%' || at + 1 == format.Length)
            {
                to.Append((char)format[at]);
                continue;
            }
            int start = at;
            char flag = format[at + 1] is (byte)'-' or (byte)'_' or (byte)'0' or (byte)'E' or (byte)'O' && at + 2 < format.Length ? (char)format[++at] : ' ';
            char letter = (char)format[++at];
            if (ExpandSpecifier(letter) is { IsEmpty: false } expansion)
                Append(to, time, expansion);
            else if (NumberOf(letter, time) is (long number, int width, char padding))
                to.Append(number.ToString(CultureInfo.InvariantCulture).PadLeft(flag == '-' ? 0 : width, flag switch { '_' => ' ', '0' => '0', _ => padding }));
            else
                to.Append(WordOf(letter, time) ?? Encoding.Latin1.GetString(format[start..(at + 1)]));
        }
    }

    private static (long Number, int Width, char Padding)? NumberOf(char letter, DateTime time) => letter switch
    {
        'C' => (time.Year / 100, 2, '0'),
        'd' => (time.Day, 2, '0'),
        'e' => (time.Day, 2, ' '),
        'G' => (ISOWeek.GetYear(time), 1, '0'),
        'g' => (ISOWeek.GetYear(time) % 100, 2, '0'),
        'H' => (time.Hour, 2, '0'),
        'I' => ((time.Hour + 11) % 12 + 1, 2, '0'),
        'j' => (time.DayOfYear, 3, '0'),
        'k' => (time.Hour, 2, ' '),
        'l' => ((time.Hour + 11) % 12 + 1, 2, ' '),
        'M' => (time.Minute, 2, '0'),
        'm' => (time.Month, 2, '0'),
        'S' => (time.Second, 2, '0'),
        's' => (SecondsOf(time), 1, '0'),
        'U' => ((time.DayOfYear + 6 - (int)time.DayOfWeek) / 7, 2, '0'),
        'u' => (((int)time.DayOfWeek + 6) % 7 + 1, 1, '0'),
        'V' => (ISOWeek.GetWeekOfYear(time), 2, '0'),
        'W' => ((time.DayOfYear + 6 - ((int)time.DayOfWeek + 6) % 7) / 7, 2, '0'),
        'w' => ((int)time.DayOfWeek, 1, '0'),
        'Y' => (time.Year, 1, '0'),
        'y' => (time.Year % 100, 2, '0'),
        _ => null,
    };

    private static string? WordOf(char letter, DateTime time) => letter switch
    {
        'A' => Names.GetDayName(time.DayOfWeek),
        'a' => Names.GetAbbreviatedDayName(time.DayOfWeek),
        'B' => Names.GetMonthName(time.Month),
        'b' or 'h' => Names.GetAbbreviatedMonthName(time.Month),
        'n' => "\n",
        'P' => time.Hour < 12 ? "am" : "pm",
        'p' => time.Hour < 12 ? "AM" : "PM",
        't' => "\t",
        'Z' => "GMT",
        'z' => "+0000",
        '%' => "%",
        _ => null,
    };
}
