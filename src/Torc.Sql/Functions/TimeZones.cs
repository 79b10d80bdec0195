using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Torc.Sql.Values;

namespace Torc.Sql.Functions;

/// <summary>Converts between UTC and the local time of a zone in the system's time zone database.</summary>
internal static partial class TimeZones
{
    /// <summary>
    /// The zones that were used so far, and the abbreviations. As in PostgreSQL, an abbreviation means a fixed
    /// offset, so CET has no summer time.
    /// </summary>
    private static readonly ConcurrentDictionary<string, ZoneOffsets> Known = new(
        new (string Names, int Hours)[]
        {
            ("UTC GMT Z WET", 0), ("CET BST", 1), ("CEST EET", 2), ("EEST", 3), ("JST", 9),
            ("EDT", -4), ("EST CDT", -5), ("CST MDT", -6), ("MST PDT", -7), ("PST", -8),
        }.SelectMany(static zone => zone.Names.Split(' '), static (zone, name) =>
            KeyValuePair.Create(name, ZoneOffsets.Fixed(zone.Hours))),
        StringComparer.OrdinalIgnoreCase);

    public static ZoneOffsets Find(string name, ISqlHost host) => Known.GetOrAdd(name, Load, host);

    public static long ToLocal(ZoneOffsets zone, long utc) =>
        Times.IsInfinite(utc) ? utc : Times.CheckRange(utc + zone.OffsetAt(utc));

    /// <summary>
    /// Converts a local time to UTC. An ambiguous time (when clocks go back) means its later occurrence, and a
    /// nonexistent time (when clocks go forward) uses the offset from before the transition.
    /// </summary>
    public static long ToUtc(ZoneOffsets zone, long local)
    {
        if (Times.IsInfinite(local))
            return local;
        long after = zone.OffsetAt(local + Times.Day);
        return Times.CheckRange(local - (zone.OffsetAt(local - after) == after ? after : zone.OffsetAt(local - Times.Day)));
    }

    /// <summary>
    /// Truncates a timestamp in a time zone. Units shorter than a day keep the original UTC offset, so the two
    /// occurrences of the repeated hour at the end of daylight saving time remain distinct.
    /// </summary>
    public static long Truncate(TimeUnit unit, long utc, ZoneOffsets zone)
    {
        long local = ToLocal(zone, utc), truncated = TimeFields.Truncate(unit, local);
        return unit < TimeUnit.Day ? utc - (local - truncated) : ToUtc(zone, truncated);
    }

    private static ZoneOffsets Load(string name, ISqlHost host) =>
        (ZoneName().IsMatch(name) && host.ReadTimeZone(name) is { } file ? ZoneOffsets.Parse(file) : null)
        ?? throw Scalar.InvalidArgument($"time zone {SqlException.Quote(name)} not recognized");

    [GeneratedRegex("^[A-Za-z_]{1,20}(/[A-Za-z0-9_+-]{1,30}){1,2}\\z")]
    private static partial Regex ZoneName();
}
