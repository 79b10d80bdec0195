using System.Globalization;

namespace Torc.Services.Backups.Repository;

/// <summary>Formats and parses human-readable times and durations.</summary>
internal static class TimeFormat
{
    internal const string DurationForm = "a number followed by s, m (minutes), h or d, such as 6h";
    private const long DurationMsMax = 36_500 * 86_400_000L;
    private static readonly (char Letter, long Ms)[] Units = [('d', 86_400_000), ('h', 3_600_000), ('m', 60_000), ('s', 1_000)];

    /// <summary>Returns the ID of a backup that is requested at this time. IDs sort chronologically.</summary>
    internal static string BackupId(long wallMs) => Format(wallMs, "yyyyMMdd'T'HHmmss.fff'Z'");

    internal static string Timestamp(long wallMs) => Format(wallMs, "yyyy-MM-dd'T'HH:mm:ss.fff'Z'");

    internal static string Duration(long ms) => Units.Where(unit => ms % unit.Ms == 0).Select(unit => $"{ms / unit.Ms}{unit.Letter}").FirstOrDefault($"{ms}ms");

    /// <summary>
    /// Parses a duration such as 6h. A capital M is rejected, because a user who sets the retention to 6M means months,
    /// and would lose the backups after six minutes.
    /// </summary>
    internal static bool TryReadDuration(string text, out long ms)
    {
        long unitMs = text is [] or [.., 'M'] ? 0 : Array.Find(Units, unit => unit.Letter == char.ToLowerInvariant(text[^1])).Ms;
        ms = unitMs > 0 && int.TryParse(text.AsSpan(0, text.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture, out int count) ? count * unitMs : 0;
        return ms is > 0 and <= DurationMsMax;
    }

    private static string Format(long wallMs, string form) => DateTimeOffset.FromUnixTimeMilliseconds(wallMs).ToString(form, CultureInfo.InvariantCulture);
}
