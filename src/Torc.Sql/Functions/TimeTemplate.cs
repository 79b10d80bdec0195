using System.Globalization;
using System.Text.RegularExpressions;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>
/// The templates of <c>to_char</c>, <c>to_date</c> and <c>to_timestamp</c>. All of PostgreSQL's patterns are
/// recognized, so one that is not implemented is refused instead of being copied as plain text.
/// </summary>
internal static partial class TimeTemplate
{
    private const int TemplateLengthMax = 1_000, NameWidth = 9;
    private const long JulianDayOf1970 = 2_440_588;

    private static readonly DateTimeFormatInfo Names = DateTimeFormatInfo.InvariantInfo;

    public static string Format(long micros, SqlType type, string template)
    {
        DateTime time = Times.ToDateTime(micros);
        return string.Concat(PartsOf(template).Select(part =>
        {
            string pattern = part.Groups["pattern"].Value, name = pattern.ToUpperInvariant();
            // The FM (fill mode) prefix suppresses padding, and the TH suffix adds an ordinal ending such as "st".
            bool isPadded = !part.Groups["fm"].Success;
            if (pattern.Length == 0)
                return LiteralOf(part);
            if (NumberOf(name, time) is (long number, int width))
            {
                bool isFraction = name is "MS" or "US" or ['F', 'F', _];
                string format = isPadded || isFraction ? $"D{width}" : "D";
                return number.ToString(format, CultureInfo.InvariantCulture) + Ordinal(number, part.Groups["th"].Value);
            }
            string word = WordOf(name, time, type, isPadded) is { } known && !part.Groups["th"].Success
                ? known
                : throw Unsupported(part);
            word = isPadded && name is "MONTH" or "DAY" ? word.PadRight(NameWidth) : word;
            return pattern == name ? word.ToUpperInvariant() : char.IsLower(pattern[0])
                ? word.ToLowerInvariant()
                : word;
        }));
    }

    /// <summary>Stricter than PostgreSQL: the text must have every field of the template, and nothing more.</summary>
    public static long Parse(string text, string template)
    {
        Dictionary<string, long> fields = [];
        ReadOnlySpan<char> rest = text.AsSpan().Trim(' ');
        foreach (Match part in PartsOf(template.Trim(' ')))
        {
            string name = part.Groups["pattern"].Value.ToUpperInvariant();
            bool matches = name.Length == 0 ? TrySkip(ref rest, LiteralOf(part))
                : TakeField(ref rest, part, name) is (string field, long value) && fields.TryAdd(field, value);
            if (!matches)
                throw Mismatch(text, template);
        }
        if (!rest.IsEmpty || (fields.ContainsKey("PM") && !fields.ContainsKey("HH12"))
            || (fields.TryGetValue("HH12", out long hour) && (hour is < 1 or > 12 || fields.ContainsKey("HH24"))))
        {
            throw Mismatch(text, template);
        }
        long Field(string name, long absent = 0) => fields.GetValueOrDefault(name, absent);
        hour = Field("HH24") + (hour % 12) + (12 * Field("PM"));
        long seconds = (Field("SS") * Times.Second) + Field("US");
        long? time = Times.Of(Field("YYYY"), Field("MM", 1), Field("DD", 1), hour, Field("MI"), seconds);
        return time is long valid && hour < 24 && seconds < Times.Minute ? valid : throw Times.FieldOutOfRange(text);
    }

    private static MatchCollection PartsOf(string template) => template.Length <= TemplateLengthMax
        ? Part().Matches(template)
        : throw Scalar.InvalidArgument($"a format template can have at most {TemplateLengthMax} characters");

    private static string LiteralOf(Match part) => part.Groups["unsupported"].Success ? throw Unsupported(part)
        : string.Concat(part.Groups["literal"].Captures.Select(static letter => letter.Value));

    private static (long Number, int Width)? NumberOf(string name, DateTime time)
    {
        long micros = Times.Of(time), fraction = micros - Times.Floor(micros, Times.Second);
        static (long, int) LastDigits(int year, int digits) => (year % (long)Math.Pow(10, digits), digits);
        (long, int) Fraction(int digits) => (fraction / (long)Math.Pow(10, Times.FractionDigits - digits), digits);
        return name switch
        {
            "YYYY" or "YYY" or "YY" or "Y" => LastDigits(time.Year, name.Length),
            "IYYY" or "IYY" or "IY" or "I" => LastDigits(ISOWeek.GetYear(time), name.Length),
            "CC" => ((time.Year + 99) / 100, 2),
            "Q" => ((time.Month + 2) / 3, 1),
            "MM" => (time.Month, 2),
            "WW" => ((time.DayOfYear + 6) / 7, 2),
            "IW" => (ISOWeek.GetWeekOfYear(time), 2),
            "W" => ((time.Day + 6) / 7, 1),
            "DDD" => (time.DayOfYear, 3),
            "IDDD" => (((ISOWeek.GetWeekOfYear(time) - 1) * 7) + TimeFields.IsoWeekday(time), 3),
            "DD" => (time.Day, 2),
            "D" => ((int)time.DayOfWeek + 1, 1),
            "ID" => (TimeFields.IsoWeekday(time), 1),
            "J" => (JulianDayOf1970 + (Times.DateOf(micros) / Times.Day), 1),
            "HH24" => (time.Hour, 2),
            "HH12" or "HH" => (((time.Hour + 11) % 12) + 1, 2),
            "MI" => (time.Minute, 2),
            "SS" => (time.Second, 2),
            "SSSS" or "SSSSS" => ((long)time.TimeOfDay.TotalSeconds, 1),
            "MS" => Fraction(3),
            "US" => Fraction(6),
            ['F', 'F', var digits] => Fraction(digits - '0'),
            _ => null,
        };
    }

    private static string? WordOf(string name, DateTime time, SqlType type, bool isPadded) => name switch
    {
        "MONTH" => Names.GetMonthName(time.Month),
        "MON" => Names.GetAbbreviatedMonthName(time.Month),
        "DAY" => Names.GetDayName(time.DayOfWeek),
        "DY" => Names.GetAbbreviatedDayName(time.DayOfWeek),
        "AM" or "PM" => time.Hour < 12 ? "AM" : "PM",
        "A.M." or "P.M." => time.Hour < 12 ? "A.M." : "P.M.",
        "AD" or "BC" => "AD",
        "A.D." or "B.C." => "A.D.",
        "TZ" => type.Oid == SqlType.TimestampTz.Oid ? "UTC" : "",
        "OF" => isPadded ? "+00" : "+0",
        "TZH" => "+00",
        "TZM" => "00",
        _ => null,
    };

    /// <param name="suffix">The template's ordinal modifier: TH, th or an empty string.</param>
    private static string Ordinal(long number, string suffix)
    {
        string ending = number % 100 is >= 11 and <= 13
            ? "th"
            : (number % 10) switch { 1 => "st", 2 => "nd", 3 => "rd", _ => "th" };
        return suffix == "th" ? ending : suffix == "TH" ? ending.ToUpperInvariant() : "";
    }

    /// <summary>
    /// Skips a literal of the template in the input. Any separator matches any other separator, and other characters
    /// must match exactly.
    /// </summary>
    private static bool TrySkip(ref ReadOnlySpan<char> rest, string literal)
    {
        static bool IsSeparator(char letter) => letter is >= ' ' and <= '~' && !char.IsAsciiLetterOrDigit(letter);
        foreach (char letter in literal)
        {
            if (rest is not [var next, ..] || (next != letter && !(IsSeparator(next) && IsSeparator(letter))))
                return false;
            rest = rest[1..];
        }
        return true;
    }

    private static (string Field, long Value)? TakeField(ref ReadOnlySpan<char> rest, Match part, string name)
    {
        if (name is "MONTH" or "MON" && !part.Groups["th"].Success)
            return TakeWord(ref rest, name == "MON" ? Names.AbbreviatedMonthNames : Names.MonthNames) is int month
                ? ("MM", month + 1)
                : null;
        if (name is "AM" or "PM" && !part.Groups["th"].Success)
            return TakeWord(ref rest, ["AM", "PM"]) is int half ? ("PM", half) : null;
        int width = part.Groups["th"].Success ? throw Unsupported(part) : name switch
        {
            "YYYY" => 4,
            "YY" or "MM" or "DD" or "HH24" or "HH12" or "HH" or "MI" or "SS" => 2,
            "MS" => 3,
            "US" => 6,
            _ => throw Unsupported(part),
        };
        int length = rest.IndexOfAnyExceptInRange('0', '9') is >= 0 and int end ? end : rest.Length;
        length = Math.Min(length, width);
        bool isCutShort = length < width && part.NextMatch().Groups["pattern"].Success;
        if (length == 0 || isCutShort)
            return null;
        long value = long.Parse(rest[..length], CultureInfo.InvariantCulture);
        rest = rest[length..];
        return name switch
        {
            "YY" => ("YYYY", value + (value < 70 ? 2000 : 1900)),
            "HH" => ("HH12", value),
            "MS" or "US" => ("US", value * (long)Math.Pow(10, Times.FractionDigits - length)),
            _ => (name, value),
        };
    }

    private static int? TakeWord(ref ReadOnlySpan<char> rest, string[] words)
    {
        foreach ((int index, string word) in words.Index())
        {
            if (word.Length > 0 && rest.StartsWith(word, StringComparison.OrdinalIgnoreCase))
            {
                rest = rest[word.Length..];
                return index;
            }
        }
        return null;
    }

    private static SqlException Unsupported(Match part) =>
        SqlException.NotSupported($"the format pattern {SqlException.Quote(part.Value)}",
            hint: "Put plain text in double quotes.");

    private static SqlException Mismatch(string text, string template) =>
        new(SqlState.BadTime, $"{SqlException.Quote(text)} does not match the format {SqlException.Quote(template)}");

    [GeneratedRegex("""
        " (?: \\(?<literal>.) | (?<literal>[^"]) )* "? | \\(?<literal>")
        | (?<fm>FM|fm)? (?<pattern>
            [AP]\.M\. | A\.D\. | B\.C\. | [AP]M | AD | BC | CC | DAY | DDD | DD | DY | FF[1-6] | FX | HH24 | HH12 | HH
            | IDDD | ID | IW | IY{0,3} | J | MI | MM | MONTH | MON | MS | OF | Q | RM | S{4,5} | SS | TZ[HM]? | US | WW?
            | Y,YYY | Y{1,4} | Day | Dy | Month | Mon | D
            | [ap]\.m\. | a\.d\. | b\.c\. | [ap]m | ad | bc | cc | day | ddd | dd | dy | ff[1-6] | fx | hh24 | hh12 | hh
            | iddd | id | iw | iy{0,3} | j | mi | mm | month | mon | ms | of | q | rm | s{4,5} | ss | tz[hm]? | us | ww?
            | y,yyy | y{1,4} | d ) (?<th>TH|th)? (?!SP)
        | (?<unsupported>FM|fm|TM|tm|SP) | (?<literal>.)
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline)]
    private static partial Regex Part();
}
