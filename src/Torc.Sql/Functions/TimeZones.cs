using System.Text.RegularExpressions;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>Converts between UTC and the local time of a zone in the system's time zone database.</summary>
internal static partial class TimeZones
{
    /// <summary>Earlier offsets are local mean times with seconds, which .NET rounds to minutes.</summary>
    private const int FirstYear = 1900;

    /// <summary>As in PostgreSQL, an abbreviation means a fixed offset, so CET has no summer time.</summary>
    private static readonly Dictionary<string, TimeZoneInfo> Abbreviations = new (string Names, int Hours)[]
    {
        ("UTC GMT Z WET", 0), ("CET BST", 1), ("CEST EET", 2), ("EEST", 3), ("JST", 9),
        ("EDT", -4), ("EST CDT", -5), ("CST MDT", -6), ("MST PDT", -7), ("PST", -8),
    }.SelectMany(static zone => zone.Names.Split(' '), static (zone, name) =>
        TimeZoneInfo.CreateCustomTimeZone(name, TimeSpan.FromHours(zone.Hours), name, name))
        .ToDictionary(static zone => zone.Id, StringComparer.OrdinalIgnoreCase);

    public static long ToLocal(string zone, long utc) =>
        Times.IsInfinite(utc) ? utc : Times.Checked(utc + OffsetAt(Find(zone), utc));

    /// <summary>
    /// A local time that occurs twice is the later one, and one that is skipped has the earlier offset.
    /// </summary>
    public static long ToUtc(string name, long local)
    {
        if (Times.IsInfinite(local))
            return local;
        TimeZoneInfo zone = Find(name);
        long after = OffsetAt(zone, local + Times.Day);
        return Times.Checked(
            local - (OffsetAt(zone, local - after) == after ? after : OffsetAt(zone, local - Times.Day)));
    }

    /// <summary>Units below a day keep the offset, so the hour that occurs twice in the fall stays two hours.</summary>
    public static long Truncate(TimeUnit unit, long utc, string zone)
    {
        long local = ToLocal(zone, utc), truncated = TimeFields.Truncate(unit, local);
        return unit < TimeUnit.Day ? utc - (local - truncated) : ToUtc(zone, truncated);
    }

    private static long OffsetAt(TimeZoneInfo zone, long utc)
    {
        DateTime time = Times.ToDateTime(Math.Clamp(utc, Times.Of(DateTime.MinValue), Times.Of(DateTime.MaxValue)));
        return time.Year >= FirstYear || Abbreviations.ContainsKey(zone.Id)
            ? zone.GetUtcOffset(time).Ticks / TimeSpan.TicksPerMicrosecond
            : throw SqlException.NotSupported($"converting a time before {FirstYear} to or from zone {zone.Id}");
    }

    /// <summary>.NET ignores the case of a name only once it has loaded that zone.</summary>
    private static TimeZoneInfo Find(string name) => Abbreviations.GetValueOrDefault(name)
        ?? (!ZoneName().IsMatch(name) ? null
            : TimeZoneInfo.TryFindSystemTimeZoneById(name, out TimeZoneInfo? zone) ? zone
            : TimeZoneInfo.GetSystemTimeZones(skipSorting: true)
                .FirstOrDefault(known => known.Id.Equals(name, StringComparison.OrdinalIgnoreCase)))
        ?? throw Scalar.Refusal($"time zone {SqlException.Quote(name)} not recognized");

    [GeneratedRegex("^[A-Za-z_]{1,20}(/[A-Za-z0-9_+-]{1,30}){1,2}\\z")]
    private static partial Regex ZoneName();
}
