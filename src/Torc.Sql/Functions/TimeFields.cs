using System.Globalization;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>Extracts and truncates the calendar fields of times and intervals.</summary>
internal static class TimeFields
{
    private const long Week = 7 * Times.Day, FirstMondayOf1970 = 4 * Times.Day,
        AverageYear = (365 * Times.Day) + (6 * Times.Hour);

    public static int IsoWeekday(DateTime time) => (((int)time.DayOfWeek + 6) % 7) + 1;

    public static BigDecimal Extract(string field, long micros)
    {
        DateTime time = Times.ToDateTime(micros);
        return field.ToLowerInvariant() switch
        {
            "epoch" => new(micros, Times.FractionDigits),
            "dow" => new((int)time.DayOfWeek),
            "isodow" => new(IsoWeekday(time)),
            "doy" => new(time.DayOfYear),
            "isoyear" => new(ISOWeek.GetYear(time)),
            _ => TimeUnits.Of(field) switch
            {
                TimeUnit.Millennium => new((time.Year + 999) / 1_000),
                TimeUnit.Century => new((time.Year + 99) / 100),
                TimeUnit.Decade => new(time.Year / 10),
                TimeUnit.Year => new(time.Year),
                TimeUnit.Quarter => new((time.Month + 2) / 3),
                TimeUnit.Month => new(time.Month),
                TimeUnit.Week => new(ISOWeek.GetWeekOfYear(time)),
                TimeUnit.Day => new(time.Day),
                _ => Extract(field, new Interval(0, 0, micros - Times.DateOf(micros))),
            },
        };
    }

    public static BigDecimal ExtractFromDate(string field, long micros) => TimeUnits.Find(field) < TimeUnit.Day
        ? throw Unsupported(field, SqlType.Date)
        : Extract(field, micros).Round(0);

    public static BigDecimal Extract(string field, Interval interval)
    {
        (int years, int months) = Math.DivRem(interval.Months, Interval.MonthsPerYear);
        if (field.Equals("epoch", StringComparison.OrdinalIgnoreCase))
            return new(((Int128)years * AverageYear) + (interval with { Months = months }).TotalMicros,
                Times.FractionDigits);
        return TimeUnits.Of(field) switch
        {
            >= TimeUnit.Year and var unit => new(interval.Months / unit.ToInterval().Months),
            TimeUnit.Quarter => new((months / 3) + 1),
            TimeUnit.Month => new(months),
            TimeUnit.Day => new(interval.Days),
            TimeUnit.Hour => new(interval.Micros / Times.Hour),
            TimeUnit.Minute => new(interval.Micros % Times.Hour / Times.Minute),
            TimeUnit.Second => new(interval.Micros % Times.Minute, Times.FractionDigits),
            TimeUnit.Millisecond => new(interval.Micros % Times.Minute, 3),
            TimeUnit.Microsecond => new(interval.Micros % Times.Minute),
            _ => throw Unsupported(field, SqlType.Interval),
        };
    }

    public static long Truncate(TimeUnit unit, long micros)
    {
        if (Times.IsInfinite(micros))
            return micros;
        if (unit == TimeUnit.Week)
            return Times.Floor(micros - FirstMondayOf1970, Week) + FirstMondayOf1970;
        if (unit < TimeUnit.Month)
            return Times.Floor(micros, (long)unit.ToInterval().TotalMicros);
        DateTime time = Times.ToDateTime(micros);
        long start = unit >= TimeUnit.Century ? Interval.MonthsPerYear : 0; // centuries begin in the year 1
        long month = (time.Year * Interval.MonthsPerYear) + time.Month - 1;
        long first = Times.Floor(month - start, unit.ToInterval().Months) + start;
        return Times.AddMonths(Times.Of(new DateTime(time.Year, time.Month, 1)), first - month);
    }

    public static Interval Truncate(string field, Interval interval) => TimeUnits.Of(field) switch
    {
        TimeUnit.Week => throw Unsupported(field, SqlType.Interval),
        >= TimeUnit.Month and var unit => new(interval.Months - (interval.Months % unit.ToInterval().Months), 0, 0),
        TimeUnit.Day => interval with { Micros = 0 },
        var unit => interval with { Micros = interval.Micros - (interval.Micros % unit.ToInterval().Micros) },
    };

    /// <summary>Subtracts field by field. A borrowed month has the length of the earlier time's month.</summary>
    public static Interval Age(long end, long start)
    {
        if (end < start)
            return -Age(end: start, start: end);
        DateTime later = Times.ToDateTime(end), earlier = Times.ToDateTime(start);
        long micros = end - Times.DateOf(end) - (start - Times.DateOf(start));
        int days = later.Day - earlier.Day - (micros < 0 ? 1 : 0);
        int months = ((later.Year - earlier.Year) * Interval.MonthsPerYear) + later.Month - earlier.Month;
        return new Interval(
            days < 0 ? months - 1 : months,
            days < 0 ? days + DateTime.DaysInMonth(earlier.Year, earlier.Month) : days,
            micros < 0 ? micros + Times.Day : micros);
    }

    private static SqlException Unsupported(string field, SqlType type) =>
        SqlException.NotSupported($"unit {SqlException.Quote(field)} for type {type.DisplayName}");
}
