using System.Globalization;
using System.Text.Json;

namespace Torc.Sql.Values;

/// <summary>
/// The types whose stored text is not the value that queries work with: intervals, <c>char(n)</c>, and arrays of these
/// or of numerics. Shards return that text unchanged, so they cannot filter, sort or add up these values.
/// </summary>
internal static class StoredForm
{
    public static bool NeedsConversion(SqlType type) =>
        (type.Element ?? type) is { IsBlankPadded: true } or { Family: Family.Interval }
        || type.Element?.Family == Family.Numeric;

    public static string Read(string stored, SqlType type) => type.Family switch
    {
        Family.Interval => long.TryParse(stored, CultureInfo.InvariantCulture, out long micros)
            ? Interval.OfMicros(micros).Encoded
            : IntervalText.Parse(stored).Encoded,
        Family.Array => Arrays.Write(ItemsOf(stored).Select(item => item is null ? null : Read(item, type.Element!))),
        Family.Numeric => (string)TextForm.Parse(stored, type with { Length = 0 }), // only writes check the precision
        _ => (string)TextForm.Parse(stored, type),
    };

    /// <summary>
    /// An interval is stored as a number of microseconds if that loses nothing, and otherwise as text.
    /// </summary>
    /// <param name="isString">Whether JSON needs quotes around the result.</param>
    public static string Write(string value, SqlType type, out bool isString)
    {
        isString = type.IsBlankPadded;
        if (type.Element is { } element)
            return $"[{string.Join(',', Arrays.Read(value).Select(item => ItemText((string?)item, element)))}]";
        if (type.Family != Family.Interval)
            return TextForm.Unpadded(value, type);
        var interval = Interval.Of(value);
        isString = interval.TotalMicros != (long)interval.TotalMicros || interval != Interval.OfMicros(interval.TotalMicros);
        return isString ? IntervalText.Format(interval) : interval.TotalMicros.ToString(CultureInfo.InvariantCulture);
    }

    private static string ItemText(string? item, SqlType type) => item is null ? "null"
        : Write(item, type, out bool isString) is var text && (isString || Decimals.IsInfinite(text))
            ? JsonValues.Quote(text)
        : text;

    private static IEnumerable<string?> ItemsOf(string stored) =>
        JsonValues.Parse(stored) is { ValueKind: JsonValueKind.Array } items
            ? items.EnumerateArray().Select(JsonValues.AsText)
            : throw new SqlException(SqlState.BadText,
                $"the stored value {SqlException.Quote(stored)} is not an array");
}
