using System.Globalization;
using System.Text.RegularExpressions;

namespace Torc.Sql.Values;

/// <summary>
/// Dates and timestamps in PostgreSQL's ISO style. Both are microseconds since 1970 in UTC, within the years 1 to
/// 9999. The largest and the smallest integer stand for <c>infinity</c> and <c>-infinity</c>.
/// </summary>
internal static partial class Times
{
    public const long Second = 1_000_000, Minute = 60 * Second, Hour = 60 * Minute, Day = 24 * Hour;

    /// <summary>The start of 2000, from which PostgreSQL counts.</summary>
    public const long PostgresEpoch = 946_684_800 * Second;

    public const int FractionDigits = 6;

    private const int TextLengthMax = 200, OffsetHoursMax = 15;

    public static long Of(DateTime time) =>
        (time.Ticks / TimeSpan.TicksPerMicrosecond) - (DateTime.UnixEpoch.Ticks / TimeSpan.TicksPerMicrosecond);

    /// <summary>Returns null if a field is out of range. The time of day can be 24:00:00, but no later.</summary>
    public static long? Of(long year, long month, long day, long hour = 0, long minute = 0, long secondMicros = 0)
    {
        long clock = (hour * Hour) + (minute * Minute) + secondMicros;
        return year is >= 1 and <= 9999 && month is >= 1 and <= 12
            && day >= 1 && day <= DateTime.DaysInMonth((int)year, (int)month)
            && hour is >= 0 and <= 24 && minute is >= 0 and < 60
                && secondMicros is >= 0 and < Minute + Second && clock <= Day
            ? CheckRange(Of(new DateTime((int)year, (int)month, (int)day)) + clock)
            : null;
    }

    public static bool IsInfinite(long micros) => micros is long.MaxValue or long.MinValue;

    public static long CheckRange(Int128 micros) =>
        micros >= Of(DateTime.MinValue) && micros <= Of(DateTime.MaxValue) ? (long)micros : throw OutOfRange();

    public static DateTime ToDateTime(long micros) =>
        DateTime.UnixEpoch.AddTicks(CheckRange(micros) * TimeSpan.TicksPerMicrosecond);

    /// <summary>Rounds down to a multiple of a unit, also before 1970.</summary>
    public static long Floor(long micros, long unit) => micros - (((micros % unit) + unit) % unit);

    public static long DateOf(long micros) => IsInfinite(micros) ? micros : Floor(micros, Day);

    /// <summary>Applies the precision of a type such as <c>timestamp(3)</c>.</summary>
    public static long RoundToPrecision(long micros, SqlType type) => type.Scale is int digits && !IsInfinite(micros)
        ? CheckRange(PostgresEpoch + Round(micros - PostgresEpoch, digits))
        : micros;

    public static Interval RoundToPrecision(Interval interval, SqlType type) =>
        type.Scale is int digits
            ? Interval.Checked(interval.Months, interval.Days, Round(interval.Micros, digits))
            : interval;

    public static long AddMonths(long micros, long months)
    {
        DateTime time = ToDateTime(micros);
        // Counted in months since the year 0, the result must be within the years 1 to 9999.
        return (time.Year * 12L) + time.Month - 1 + months is >= 12 and < 120_000
            ? Of(time.AddMonths((int)months))
            : throw OutOfRange();
    }

    public static long Parse(string text, SqlType type)
    {
        Match match = text.Length <= TextLengthMax ? TimeForm().Match(text) : Match.Empty;
        if (!match.Success)
            return ParseSpecialValue(text, type);
        int Part(string name) =>
            match.Groups[name].Success ? int.Parse(match.Groups[name].ValueSpan, CultureInfo.InvariantCulture) : 0;
        long seconds = match.Groups["second"].Success ? ParseSeconds(match.Groups["second"].Value) : 0;
        long local = Of(Part("year"), Part("month"), Part("day"), Part("hour"), Part("minute"), seconds)
            ?? throw FieldOutOfRange(text);
        if (Part("offsetHours") > OffsetHoursMax || Part("offsetMinutes") >= 60)
            throw new SqlException("22009", $"time zone displacement out of range: {SqlException.Quote(text)}");
        if (type.Family == Family.Date)
            return Of(Part("year"), Part("month"), Part("day"))!.Value;
        long offset = (Part("offsetHours") * Hour) + (Part("offsetMinutes") * Minute);
        offset *= type.Oid != SqlType.TimestampTz.Oid ? 0 : match.Groups["sign"].Value == "-" ? -1 : 1;
        return RoundToPrecision(CheckRange(local - offset), type);
    }

    /// <summary>Reads seconds with an optional fraction, and returns microseconds.</summary>
    public static long ParseSeconds(string text)
    {
        string[] sides = text.Split('.');
        double fraction = sides.Length == 1 ? 0 : double.Parse("0." + sides[1], CultureInfo.InvariantCulture);
        return (long.Parse(sides[0], CultureInfo.InvariantCulture) * Second) + (long)Math.Round(fraction * Second);
    }

    /// <summary>
    /// Returns null unless the text is a word such as <c>today</c>, which depends on the current time.
    /// </summary>
    public static long? ParseRelative(string text, long now) => text.Trim().ToLowerInvariant() switch
    {
        "now" => now,
        "today" => DateOf(now),
        "tomorrow" => DateOf(now) + Day,
        "yesterday" => DateOf(now) - Day,
        _ => null,
    };

    public static string Format(long micros, SqlType type)
    {
        if (IsInfinite(micros))
            return micros > 0 ? "infinity" : "-infinity";
        string format = type.Family == Family.Date ? "yyyy-MM-dd" : "yyyy-MM-dd HH:mm:ss.FFFFFF";
        string zone = type.Oid == SqlType.TimestampTz.Oid ? "+00" : "";
        return ToDateTime(micros).ToString(format, CultureInfo.InvariantCulture) + zone;
    }

    /// <summary>Returns the form that times have in JSON.</summary>
    public static string FormatIso(long micros, SqlType type) =>
        Format(micros, type).Replace(' ', 'T').Replace("+00", "+00:00", StringComparison.Ordinal);

    public static SqlException FieldOutOfRange(string text) =>
        new(SqlState.TimeOutOfRange, $"date/time field value out of range: {SqlException.Quote(text)}");

    private static Int128 Round(Int128 micros, int digits)
    {
        long unit = (long)Math.Pow(10, FractionDigits - digits);
        return (micros + (Int128.Sign(micros) * (unit / 2))) / unit * unit;
    }

    private static long ParseSpecialValue(string text, SqlType type) => text.Trim().ToLowerInvariant() switch
    {
        "epoch" => 0,
        "infinity" => long.MaxValue,
        "-infinity" => long.MinValue,
        _ => throw new SqlException(SqlState.BadTime,
            $"invalid input syntax for type {type.DisplayName}: {SqlException.Quote(text)}")
        {
            Hint = "Write it as 2026-01-31 or 2026-01-31 12:00:00+01.",
        },
    };

    private static SqlException OutOfRange() =>
        new(SqlState.TimeOutOfRange, "timestamp out of range: the year must be from 1 to 9999");

    [GeneratedRegex("""
        ^\s* (?<year>[0-9]{4}) - (?<month>[0-9]{1,2}) - (?<day>[0-9]{1,2})
        (?: [\x20T] (?<hour>[0-9]{1,2}) : (?<minute>[0-9]{2}) (?: : (?<second>[0-9]{2}(?:\.[0-9]+)?) )? )?
        \s* (?: Z | UTC | (?<sign>[+-]) (?<offsetHours>[0-9]{1,2}) (?: :? (?<offsetMinutes>[0-9]{2}) )? )? \s*\z
        """, RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex TimeForm();
}
