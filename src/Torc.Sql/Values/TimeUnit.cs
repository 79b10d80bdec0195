namespace Torc.Sql.Values;

/// <summary>The units of intervals, <c>date_trunc</c> and <c>extract</c>, from the shortest to the longest.</summary>
internal enum TimeUnit
{
    Microsecond,
    Millisecond,
    Second,
    Minute,
    Hour,
    Day,
    Week,
    Month,
    Quarter,
    Year,
    Decade,
    Century,
    Millennium,
}

internal static class TimeUnits
{
    public static TimeUnit? Find(string name) => name.ToLowerInvariant() switch
    {
        "us" or "usec" or "usecs" or "microsecond" or "microseconds" => TimeUnit.Microsecond,
        "ms" or "msec" or "msecs" or "millisecond" or "milliseconds" => TimeUnit.Millisecond,
        "s" or "sec" or "secs" or "second" or "seconds" => TimeUnit.Second,
        "m" or "min" or "mins" or "minute" or "minutes" => TimeUnit.Minute,
        "h" or "hr" or "hrs" or "hour" or "hours" => TimeUnit.Hour,
        "d" or "day" or "days" => TimeUnit.Day,
        "w" or "week" or "weeks" => TimeUnit.Week,
        "mon" or "mons" or "month" or "months" => TimeUnit.Month,
        "qtr" or "quarter" => TimeUnit.Quarter,
        "y" or "yr" or "yrs" or "year" or "years" => TimeUnit.Year,
        "decade" or "decades" => TimeUnit.Decade,
        "century" or "centuries" => TimeUnit.Century,
        "millennium" or "millennia" => TimeUnit.Millennium,
        _ => null,
    };

    public static TimeUnit Of(string name) =>
        Find(name) ?? throw new SqlException(SqlState.BadParameter, $"unit {SqlException.Quote(name)} not recognized");

    public static Interval ToInterval(this TimeUnit unit) => unit switch
    {
        TimeUnit.Microsecond => new(0, 0, 1),
        TimeUnit.Millisecond => new(0, 0, 1_000),
        TimeUnit.Second => new(0, 0, Times.Second),
        TimeUnit.Minute => new(0, 0, Times.Minute),
        TimeUnit.Hour => new(0, 0, Times.Hour),
        TimeUnit.Day => new(0, 1, 0),
        TimeUnit.Week => new(0, 7, 0),
        TimeUnit.Month => new(1, 0, 0),
        TimeUnit.Quarter => new(3, 0, 0),
        TimeUnit.Year => new(12, 0, 0),
        TimeUnit.Decade => new(120, 0, 0),
        TimeUnit.Century => new(1_200, 0, 0),
        _ => new(12_000, 0, 0),
    };
}
