using System.Globalization;
using System.Text.RegularExpressions;

namespace Torc.Cli.Migration.Text;

/// <summary>
/// The field <c>expires_at</c>. It is written in ISO 8601, and read in the forms that databases and standard libraries
/// print. A form is accepted only if it names one instant wherever the file is imported.
/// </summary>
internal static partial class ExpiryText
{
    /// <summary>A smaller number could also be Unix seconds, or a TTL.</summary>
    private const long UnixMsMin = 100_000_000_000;

    /// <summary>Returns null for a key without an expiry time.</summary>
    internal static string? Format(long unixMs) => unixMs == 0 ? null
        : unixMs > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() ? $"{unixMs}"
        : DateTimeOffset.FromUnixTimeMilliseconds(unixMs)
            .ToString("yyyy-MM-dd'T'HH:mm:ss.FFF'Z'", CultureInfo.InvariantCulture);

    /// <summary>Returns Unix milliseconds, or 0 if the field is absent.</summary>
    /// <exception cref="InvalidDataException">The text is not a time, or is ambiguous.</exception>
    internal static long Parse(string? text)
    {
        if (text is null)
            return 0;
        // pandas writes whole numbers as 2.0. An exponent is refused, because a spreadsheet has then rounded the time.
        if (long.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out long ms)
            && ms >= UnixMsMin)
        {
            return ms;
        }
        Match iso = IsoTime().Match(text);
        if (iso.Success && !iso.Groups["zone"].Success)
        {
            throw new InvalidDataException(
                $"expires_at {TextRow.Quote(text)} has no time zone. Add Z for UTC, or an offset such as +01:00");
        }
        (string normal, string format) = iso.Success ? (Normalize(iso), "yyyy-MM-dd HH:mm:ss.fff zzz") : (text, "R");
        return DateTimeOffset.TryParseExact(
            normal, format, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? Math.Max(1, time.ToUnixTimeMilliseconds())
            : throw new InvalidDataException($"expires_at {TextRow.Quote(text)} is neither Unix milliseconds nor a "
                + "time with a zone, such as 2030-01-31T12:00:00Z");
    }

    private static string Normalize(Match iso)
    {
        string Part(string name) => iso.Groups[name].Value.PadLeft(2, '0');
        string milliseconds = iso.Groups["fraction"].Value.PadRight(3, '0')[..3];
        return $"{Part("year")}-{Part("month")}-{Part("day")} {Part("hour")}:{Part("minute")}:{Part("second")}"
            + $".{milliseconds} {(iso.Groups["sign"].Value == "-" ? '-' : '+')}{Part("hours")}:{Part("minutes")}";
    }

    /// <summary>Go adds the zone's abbreviation after the offset, and Java adds its name in brackets.</summary>
    [GeneratedRegex("""
        ^ (?<year>[0-9]{4}) -? (?<month>[0-9]{2}) -? (?<day>[0-9]{2})
        [T\x20] (?<hour>[0-9]{2}) :? (?<minute>[0-9]{2}) (?: :? (?<second>[0-9]{2}) (?:[.,](?<fraction>[0-9]*))? )?
        \x20? (?<zone> Z | UTC | GMT
            | (?<sign>[+-]) (?<hours>[0-9]{1,2}) (?: :? (?<minutes>[0-9]{2}) )? (?:\x20[A-Z]{3,5})? )?
        (?:\[[\w/+-]+\])? \z
        """, RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex IsoTime();
}
