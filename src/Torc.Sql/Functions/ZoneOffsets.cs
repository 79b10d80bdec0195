using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>
/// The UTC offsets of a time zone, read from a TZif file (RFC 8536). TimeZoneInfo reads the same files, but it rounds
/// offsets to minutes, and many zones had offsets with seconds well into the 20th century.
/// </summary>
/// <param name="changes">The times at which the offset changes, in seconds since 1970.</param>
/// <param name="offsets">In seconds east of UTC: the offset before the first change, then after each change.</param>
/// <param name="summer">The yearly rule after the last change, if the zone still has daylight saving time.</param>
internal sealed partial class ZoneOffsets(long[] changes, int[] offsets, ZoneOffsets.SummerTime? summer)
{
    private const int HeaderBytes = 44, CountsStart = 20, TypeBytes = 6;

    public static ZoneOffsets Fixed(int hours) => new([], [hours * 3_600], null);

    /// <summary>Returns null unless the file is of version 2 or later, without leap seconds.</summary>
    public static ZoneOffsets? Parse(byte[] file)
    {
        if (!file.AsSpan().StartsWith("TZif"u8) || file[4] == 0)
            return null;
        int Int32(int at) => BinaryPrimitives.ReadInt32BigEndian(file.AsSpan(at));
        // A header has six counts, in this order: UT indicators, standard time indicators, leap seconds, transitions,
        // local time types, and characters of abbreviations.
        int Count(int header, int index) => Int32(header + CountsStart + (4 * index));
        int BlockEnd(int header, int timeBytes) => header + HeaderBytes + Count(header, 0) + Count(header, 1)
            + (Count(header, 2) * (timeBytes + 4)) + (Count(header, 3) * (timeBytes + 1))
            + (Count(header, 4) * TypeBytes) + Count(header, 5);

        int v2Header = BlockEnd(0, sizeof(int)), count = Count(v2Header, 3);
        int times = v2Header + HeaderBytes, indexes = times + (count * sizeof(long)), types = indexes + count;
        Match footer = Footer().Match(Encoding.ASCII.GetString(file.AsSpan(BlockEnd(v2Header, sizeof(long)))));
        if (!footer.Success || Count(v2Header, 2) > 0)
            return null;
        long TimeOf(int change) => BinaryPrimitives.ReadInt64BigEndian(file.AsSpan(times + (change * sizeof(long))));
        return new ZoneOffsets(
            [.. Enumerable.Range(0, count).Select(TimeOf)],
            [Int32(types), .. file[indexes..types].Select(type => Int32(types + (type * TypeBytes)))],
            footer.Groups["month"].Success ? SummerTime.Of(footer.Groups) : null);
    }

    /// <summary>Returns the UTC offset at a point in time. Both values are in microseconds.</summary>
    public long OffsetAt(long utc)
    {
        long seconds = Times.Floor(utc, Times.Second) / Times.Second;
        int found = Array.BinarySearch(changes, seconds), passed = found >= 0 ? found + 1 : ~found;
        return Times.Second * (passed == changes.Length && summer is not null ? summer.OffsetAt(seconds) : offsets[passed]);
    }

    /// <summary>A POSIX TZ string such as <c>CET-1CEST,M3.5.0,M10.5.0/3</c>.</summary>
    [GeneratedRegex("""
        ^\n (?: (?:[A-Za-z]+|<[^>]+>) (?<standard>[-+0-9:]+)
            (?: (?:[A-Za-z]+|<[^>]+>) (?<summer>[-+0-9:]*)
                (?: ,M (?<month>[0-9]+) \. (?<week>[1-5]) \. (?<day>[0-6]) /? (?<time>[-+0-9:]*) ){2} )? )? \n\z
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Footer();

    /// <summary>
    /// A yearly transition at a local time on the nth weekday of a month. Week 5 means the last week.
    /// </summary>
    internal sealed record YearlyChange(int Month, int Week, int Weekday, int Seconds)
    {
        public long LocalSecondsIn(int year)
        {
            var first = new DateTime(year, Month, 1);
            int days = ((Weekday - (int)first.DayOfWeek + 7) % 7) + (7 * (Week - 1));
            days -= days >= DateTime.DaysInMonth(year, Month) ? 7 : 0;
            return (Times.Of(first.AddDays(days)) / Times.Second) + Seconds;
        }
    }

    internal sealed record SummerTime(int Standard, int Summer, YearlyChange Start, YearlyChange End)
    {
        /// <summary>
        /// Parses the rule in a POSIX TZ string, whose offsets are positive west of UTC. By default the clock moves by
        /// one hour at 02:00.
        /// </summary>
        public static SummerTime Of(GroupCollection fields)
        {
            string Field(string name, int index) => fields[name].Captures[index].Value;
            YearlyChange Change(int index) => new(Number(Field("month", index)), Number(Field("week", index)),
                Number(Field("day", index)), Seconds(Field("time", index)) ?? 7_200);
            int standard = -Seconds(Field("standard", 0))!.Value;
            return new SummerTime(standard, -Seconds(Field("summer", 0)) ?? standard + 3_600, Change(0), Change(1));
        }

        public int OffsetAt(long seconds)
        {
            int year = Times.ToDateTime(Math.Min(seconds * Times.Second, Times.Of(DateTime.MaxValue))).Year;
            long start = Start.LocalSecondsIn(year) - Standard, end = End.LocalSecondsIn(year) - Summer;
            bool isSummer = start < end ? seconds >= start && seconds < end : seconds >= start || seconds < end;
            return isSummer ? Summer : Standard;
        }

        private static int Number(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);

        private static int? Seconds(string clock) => clock.Length == 0 ? null : (clock[0] == '-' ? -1 : 1)
            * clock.TrimStart('-').Split(':').Zip([3_600, 60, 1], static (part, unit) => Number(part) * unit).Sum();
    }
}
