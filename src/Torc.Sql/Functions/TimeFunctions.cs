using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>The date and time functions. A time is represented as microseconds since 1970 in UTC.</summary>
internal static class TimeFunctions
{
    private const int SleepStepMs = 20;

    /// <summary>
    /// Each signature lists a function's names, its parameter types (? marks an optional one) and its result type. The
    /// pseudo-type <c>time</c> accepts any date or timestamp, and the result <c>same</c> has that argument's type.
    /// </summary>
    public static IEnumerable<Scalar> All =>
    [
        new("now current_timestamp transaction_timestamp statement_timestamp() timestamptz", static a => a.Session.NowMicros),
        new("localtimestamp() timestamp", static a => a.Session.NowMicros),
        new("current_date() date", static a => Times.DateOf(a.Session.NowMicros)),
        new("clock_timestamp() timestamptz", static a => a.Session.Host.WallMicros) { IsVolatile = true },
        new("to_timestamp(float8) timestamptz", static a => OfUnixSeconds(a.Real(0))),
        new("to_timestamp(text, text) timestamptz", static a => TimeTemplate.Parse(a.Text(0), a.Text(1))),
        new("to_date(text, text) date", static a => Times.DateOf(TimeTemplate.Parse(a.Text(0), a.Text(1)))),
        new("to_char(time, text) text", static a => Times.IsInfinite(a.Micros(0)) || a.Text(1).Length == 0
            ? null
            : TimeTemplate.Format(a.Micros(0), a.Types[0], a.Text(1))),
        new("date(time) date", static a => Times.DateOf(a.Micros(0))),
        new("isfinite(time) bool", static a => !Times.IsInfinite(a.Micros(0))),
        new("make_date(int4, int4, int4) date", static a => MakeTime(a)),
        new("make_timestamp(int4, int4, int4, int4, int4, float8) timestamp", static a => MakeTime(a)),
        new("make_interval(int4?, int4?, int4?, int4?, int4?, int4?, float8?) interval", static a => MakeInterval(a)),
        new("age(time) interval", static a => TimeFields.Age(Times.DateOf(a.Session.NowMicros), a.Micros(0))),
        new("age(time, time) interval", static a => TimeFields.Age(a.Micros(0), a.Micros(1))),
        new("date_trunc(text, time) same", static a => TimeFields.Truncate(TimeUnits.Of(a.Text(0)), a.Micros(1))),
        new("date_trunc(text, timestamptz, text) timestamptz", static a =>
            TimeZones.Truncate(TimeUnits.Of(a.Text(0)), a.Micros(1), Zone(a, 2))),
        new("date_trunc(text, interval) interval", static a => TimeFields.Truncate(a.Text(0), a.Interval(1))),
        new("date_bin(interval, time, time) same", static a => Bin(a.Interval(0), a.Micros(1), a.Micros(2))),
        new("extract(text, time) numeric", static a => TimeFields.Extract(a.Text(0), a.Micros(1))),
        new("extract(text, date) numeric", static a => TimeFields.ExtractFromDate(a.Text(0), a.Micros(1))),
        new("extract(text, interval) numeric", static a => TimeFields.Extract(a.Text(0), a.Interval(1))),
        new("date_part(text, time) float8", static a => RealOf(TimeFields.Extract(a.Text(0), a.Micros(1)))),
        new("date_part(text, interval) float8", static a => RealOf(TimeFields.Extract(a.Text(0), a.Interval(1)))),
        new("timezone(text, time) same", static a => a.Types[1].Oid == SqlType.Timestamp.Oid
            ? TimeZones.ToUtc(Zone(a, 0), a.Micros(1))
            : TimeZones.ToLocal(Zone(a, 0), a.Micros(1))),
        new("generate_series(time, timestamptz, interval) same[]", static a =>
            Arrays.Write(Series(a))) { ReturnsRows = true },
        new("pg_sleep(float8) text", static a => Sleep(a.Session, a.Real(0))) { IsVolatile = true },
    ];

    private static ZoneOffsets Zone(in Arguments a, int index) => TimeZones.Find(a.Text(index), a.Session.Host);

    private static double RealOf(BigDecimal number) => Numbers.ToDouble(number.ToString());

    /// <summary>
    /// Converts Unix seconds to a timestamp. It computes relative to PostgreSQL's epoch (the year 2000), so that the
    /// double is rounded as in PostgreSQL.
    /// </summary>
    private static long OfUnixSeconds(double seconds) =>
        double.IsInfinity(seconds) ? (seconds > 0 ? long.MaxValue : long.MinValue)
        : Times.CheckRange((Int128)(long)Math.Round((seconds - (Times.PostgresEpoch / Times.Second)) * Times.Second)
            + Times.PostgresEpoch);

    private static long MakeTime(Arguments a)
    {
        long? time = a.Count == 3 ? Times.Of(a.Integer(0), a.Integer(1), a.Integer(2))
            : a.Real(5) is < 0 or > 60 ? null
            : Times.Of(a.Integer(0), a.Integer(1), a.Integer(2), a.Integer(3),
                a.Integer(4), (long)Math.Round(a.Real(5) * Times.Second));
        return time ?? throw Times.FieldOutOfRange(string.Join(", ", Enumerable.Range(0, a.Count).Select(a.Formatted)));
    }

    private static Interval MakeInterval(Arguments a)
    {
        Int128 Part(int index) => index < a.Count ? a.Integer(index) : 0;
        long seconds = a.Count > 6 ? (long)Numbers.CoerceTo(a.Real(6) * Times.Second, SqlType.Int8) : 0;
        return Interval.Checked(
            (Part(0) * Interval.MonthsPerYear) + Part(1),
            (Part(2) * 7) + Part(3),
            (Part(4) * Times.Hour) + (Part(5) * Times.Minute) + seconds);
    }

    private static long Bin(Interval stride, long time, long origin)
    {
        if (stride.Months != 0)
            throw SqlException.NotSupported("binning timestamps into intervals that contain months or years");
        if (stride.TotalMicros <= 0)
            throw new SqlException(SqlState.TimeOutOfRange, "stride must be greater than zero");
        return Times.IsInfinite(time) ? time
            : Times.CheckRange(origin + Times.Floor(time - Times.CheckRange(origin), checked((long)stride.TotalMicros)));
    }

    private static IEnumerable<object?> Series(Arguments a)
    {
        Interval step = a.Interval(2);
        long first = Times.CheckRange(a.Micros(0)), last = Times.CheckRange(a.Micros(1));
        if (step.TotalMicros == 0)
            throw NumberFunctions.ZeroStep();
        NumberFunctions.RequireShortSeries((last - first) / (double)step.TotalMicros);
        int rows = 0;
        for (long time = first; step.TotalMicros > 0 ? time <= last : time >= last; time = step.AddTo(time))
        {
            NumberFunctions.RequireShortSeries(rows++); // a step such as 1 month -29 days may never reach the end
            a.Session.Budget.CheckTimeout();
            yield return time;
        }
    }

    private static string Sleep(ISessionFacts session, double seconds)
    {
        double end = session.Host.MonotonicMicros + (seconds * Times.Second);
        for (; session.Host.MonotonicMicros < end; session.Budget.CheckTimeout())
            session.Host.Sleep(SleepStepMs);
        return "";
    }
}
