using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Torc.Sql.Values;

/// <summary>
/// Reads intervals in PostgreSQL's, the SQL standard's and ISO 8601's notation, and writes them in PostgreSQL's.
/// </summary>
internal static partial class IntervalText
{
    private const int TextLengthMax = 200;

    public static Interval Parse(string text)
    {
        string lower = text.Length <= TextLengthMax ? text.Trim().ToLowerInvariant() : "";
        Match match = lower is ['p', _, ..] ? IsoForm().Match(lower) : WordForm().Match(lower);
        HashSet<TimeUnit> used = [];
        Interval sum = default;
        void Add(Interval part, params ReadOnlySpan<TimeUnit> units)
        {
            foreach (TimeUnit unit in units)
                _ = used.Add(unit) ? unit : throw Invalid(text);
            sum += part;
        }
        foreach ((Capture count, Capture name) in match.Groups["count"].Captures.Zip(match.Groups["unit"].Captures))
        {
            TimeUnit unit = UnitOf(name, match) ?? throw Invalid(text);
            Add(Of(count.Value, unit), unit);
        }
        if (match.Groups["years"].Success)
            Add(OfYearsAndMonths(match, text), TimeUnit.Year, TimeUnit.Month);
        if (match.Groups["clock"].Success)
            Add(OfClock(match.Groups["clock"].Value, text), TimeUnit.Hour, TimeUnit.Minute,
                TimeUnit.Second, TimeUnit.Millisecond, TimeUnit.Microsecond);
        return used.Count == 0 ? throw Invalid(text) : match.Groups["ago"].Success ? -sum : sum;
    }

    public static string Format(Interval interval)
    {
        var text = new StringBuilder();
        bool followsNegative = false;
        (int years, int months) = Math.DivRem(interval.Months, Interval.MonthsPerYear);
        (int, string)[] parts = [(years, "year"), (months, "mon"), (interval.Days, "day")];
        foreach ((int count, string unit) in parts)
        {
            if (count == 0)
                continue;
            text.Append(followsNegative && count > 0 ? "+" : "").Append(count).Append(' ').Append(unit);
            text.Append(count == 1 ? " " : "s ");
            followsNegative = count < 0;
        }
        if (interval.Micros == 0 && text.Length > 0)
            return text.ToString().TrimEnd();
        (long hours, long rest) = Math.DivRem(interval.Micros, Times.Hour);
        DateTime clock = DateTime.MinValue.AddTicks(Math.Abs(rest) * TimeSpan.TicksPerMicrosecond);
        return text.Append(interval.Micros < 0 ? "-" : followsNegative ? "+" : "")
            .Append(CultureInfo.InvariantCulture, $"{Math.Abs(hours):00}:{clock:mm:ss.FFFFFF}").ToString();
    }

    /// <summary>
    /// Returns the unit of a number. Without an explicit unit, a number means days if a clock time follows it, as in "3
    /// 04:05", and seconds if it ends the text.
    /// </summary>
    private static TimeUnit? UnitOf(Capture name, Match match)
    {
        if (match.Value[0] == 'p')
            return name.Value == "m" && !match.ValueSpan[..name.Index].Contains('t')
                ? TimeUnit.Month
                : TimeUnits.Find(name.Value);
        if (name.Length > 0)
            return TimeUnits.Find(name.Value);
        return name.Index == match.Length
            ? TimeUnit.Second
            : name.Index == match.Groups["clock"].Index ? TimeUnit.Day : null;
    }

    /// <summary>
    /// Converts a quantity such as 1.5 days. The fraction carries over into smaller units, except that a fraction of a
    /// year is rounded to whole months.
    /// </summary>
    private static Interval Of(string number, TimeUnit unit)
    {
        decimal count = decimal.Parse(number, NumberStyles.Float, CultureInfo.InvariantCulture);
        var whole = (Int128)decimal.Truncate(count);
        double fraction = double.Parse($"{count % 1}", CultureInfo.InvariantCulture);
        (int months, int days, long micros) = unit.ToInterval();
        if (months > 1)
            return Interval.Checked((whole * months) + (long)Math.Round(fraction * months), 0, 0);
        if (micros > 0)
            return Interval.Checked(0, 0, (whole * micros) + Nearest(fraction * micros));
        double moreDays = fraction * (months == 1 ? Interval.DaysPerMonth : days);
        return Interval.Checked(whole * months, (whole * days) + (long)moreDays, Nearest(moreDays % 1 * Times.Day));
    }

    /// <summary>PostgreSQL rounds half a microsecond toward zero here.</summary>
    private static long Nearest(double micros) => (long)micros + (long)Math.Round(micros % 1);

    private static Interval OfYearsAndMonths(Match match, string text)
    {
        string years = match.Groups["years"].Value;
        int months = int.Parse(match.Groups["months"].Value, CultureInfo.InvariantCulture);
        return months < Interval.MonthsPerYear
            ? Of(years, TimeUnit.Year) + new Interval(years[0] == '-' ? -months : months, 0, 0)
            : throw FieldOutOfRange(text);
    }

    /// <summary>
    /// Parses h:m:s. Two fields mean hours and minutes, or minutes and seconds if there is a fraction.
    /// </summary>
    private static Interval OfClock(string clock, string text)
    {
        string[] fields = clock.TrimStart('+', '-').Split(':');
        fields = fields.Length == 3 ? fields : fields[1].Contains('.') ? ["0", .. fields] : [.. fields, "0"];
        Interval minutes = Of(fields[1], TimeUnit.Minute);
        long seconds = Times.ParseSeconds(fields[2]);
        if (minutes.Micros >= Times.Hour || seconds >= Times.Minute + Times.Second)
            throw FieldOutOfRange(text);
        Interval sum = Of(fields[0], TimeUnit.Hour) + minutes + new Interval(0, 0, seconds);
        return clock[0] == '-' ? -sum : sum;
    }

    private static SqlException FieldOutOfRange(string text) =>
        new("22015", $"interval field value out of range: {SqlException.Quote(text)}");

    private static SqlException Invalid(string text) =>
        new(SqlState.BadTime, $"invalid input syntax for type interval: {SqlException.Quote(text)}")
        {
            Hint = "Write it as 90 minutes, or 1 year 2 months 3 days 04:05:06.",
        };

    [GeneratedRegex("""
        ^@?\s*
        (?: (?<years>[+-]?[0-9]{1,10}) - (?<months>[0-9]{1,2}) (?:\s+|\z) )?
        (?: (?<count>(?>[+-]?[0-9]{1,19}(?:\.[0-9]{1,18})?|\.[0-9]{1,18})) (?![-+:.0-9]) (?>\s*)
            (?<unit>(?>[a-z]*)) (?![-+.]) (?>\s*) )*
        (?<clock>[+-]?[0-9]{1,10} : [0-9]{1,2} (?::[0-9]{1,2})? (?:\.[0-9]+)?)?
        \s* (?<ago>ago)? \z
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex WordForm();

    [GeneratedRegex("""
        ^p (?: (?<count>-?[0-9]{1,15}(?:\.[0-9]{1,15})?) (?<unit>[ymwd]) )*
        (?: t (?: (?<count>-?[0-9]{1,15}(?:\.[0-9]{1,15})?) (?<unit>[hms]) )+ )? \z
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex IsoForm();
}
