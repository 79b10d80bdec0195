using System.Globalization;

namespace Torc.Sql.Values;

/// <summary>
/// An interval. Months and days are stored separately from the time, because a month has no fixed length and PostgreSQL
/// displays 24 hours differently from one day. SQLite holds it as a string of the three numbers.
/// </summary>
internal readonly record struct Interval(int Months, int Days, long Micros)
{
    public const int DaysPerMonth = 30, MonthsPerYear = 12;

    /// <summary>Intervals are compared by this length in microseconds, in which a month has 30 days.</summary>
    public Int128 TotalMicros => ((((Int128)Months * DaysPerMonth) + Days) * Times.Day) + Micros;

    public string Encoded => string.Create(CultureInfo.InvariantCulture, $"{Months} {Days} {Micros}");

    public static Interval operator -(Interval value) =>
        Checked(-(Int128)value.Months, -(Int128)value.Days, -(Int128)value.Micros);

    public static Interval operator +(Interval left, Interval right) =>
        Checked((long)left.Months + right.Months, (long)left.Days + right.Days, (Int128)left.Micros + right.Micros);

    public static Interval Of(object value)
    {
        ReadOnlySpan<char> text = (string)value;
        int first = text.IndexOf(' '), last = text.LastIndexOf(' ');
        return new Interval(
            int.Parse(text[..first], CultureInfo.InvariantCulture),
            int.Parse(text[first..last], CultureInfo.InvariantCulture),
            long.Parse(text[last..], CultureInfo.InvariantCulture));
    }

    /// <summary>Splits a duration into days and the rest.</summary>
    public static Interval OfMicros(Int128 micros) => Checked(0, micros / Times.Day, micros % Times.Day);

    public static Interval Checked(Int128 months, Int128 days, Int128 micros) =>
        months == (int)months && days == (int)days && micros == (long)micros
            ? new Interval((int)months, (int)days, (long)micros)
            : throw new SqlException(SqlState.TimeOutOfRange, "interval out of range");

    public Interval Multiply(double factor) => Scaled(part => part * factor);

    public Interval Divide(double divisor) =>
        divisor == 0 ? throw Numbers.DivisionByZero() : Scaled(part => part / divisor);

    /// <summary>Adds the months first, so January 31 plus one month and one day is the first of March.</summary>
    public long AddTo(long time) => Times.IsInfinite(time) ? time
        : Times.CheckRange((Months == 0 ? time : Times.AddMonths(time, Months)) + ((Int128)Days * Times.Day) + Micros);

    /// <summary>A fraction of a month becomes days, and a fraction of a day becomes time.</summary>
    private Interval Scaled(Func<double, double> scale)
    {
        const double SecondsPerDay = Times.Day / Times.Second;
        static double Fraction(double number) => number - Math.Truncate(number);
        static double Rounded(double number) => Math.Round(number * Times.Second) / Times.Second;
        double months = scale(Months), days = scale(Days);
        double daysOfMonths = Rounded(Fraction(months) * DaysPerMonth);
        double seconds = Rounded((Fraction(days) + daysOfMonths - Math.Truncate(daysOfMonths)) * SecondsPerDay);
        double daysOfSeconds = Math.Truncate(seconds / SecondsPerDay);
        double micros = Math.Round(scale(Micros) + ((seconds - (daysOfSeconds * SecondsPerDay)) * Times.Second));
        double allDays = Math.Truncate(days) + Math.Truncate(daysOfMonths) + daysOfSeconds;
        return Checked((Int128)months, (Int128)allDays, double.IsNaN(micros) ? Int128.MaxValue : (Int128)micros);
    }
}
