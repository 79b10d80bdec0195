using System.Globalization;
using System.Text.Json;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Tables;

/// <summary>Converts a value to an equal one that its table can store, and refuses it if there is none.</summary>
internal static class StorageLimits
{
    /// <summary>
    /// Normalizes an interval if an earlier release may read it or has indexed its column, because those releases treat
    /// an interval as a single number. For example, 36 hours becomes the equal interval of 1 day and 12 hours. Any
    /// other value is returned unchanged.
    /// </summary>
    public static object? Normalize(Table table, TableColumn column, object? value)
    {
        if (value is null || (column.Type.Element ?? column.Type).Family != Family.Interval
            || !(table.MayBeReadByOldRelease || column.IsIndexedAsNumber))
        {
            return value;
        }
        object? AsNumber(object? item) => item is null ? null
            : Interval.Of(item) is { Months: 0 } interval && interval.TotalMicros == (long)interval.TotalMicros
                ? Interval.OfMicros(interval.TotalMicros).Encoded
                : throw UnsupportedInterval(table, column, item);
        return column.Type.Element is null
            ? AsNumber(value)
            : Arrays.Write(Arrays.Read((string)value).Select(AsNumber));
    }

    public static void Check(Table table, TableColumn column, object value)
    {
        Family family = (column.Type.Element ?? column.Type).Family;
        bool isIndexedNumber = family == Family.Numeric && column.IsIndexedAsNumber;
        bool mayBeRounded = table.Kind == DocumentKind.Json
            && family is Family.Numeric or Family.Timestamp or Family.Json;
        if (!isIndexedNumber && !mayBeRounded)
            return;
        string text = RowEditor.TextOf(column, value, out bool isString);
        if (isIndexedNumber)
            Numbers.ParseReal(text, SqlType.Float8); // throws if the value is out of range for the index's doubles
        if (mayBeRounded && !isString && NumbersIn(JsonValues.Parse(text)).FirstOrDefault(IsRounded) is { } rounded)
        {
            throw new SqlException(SqlState.OutOfRange,
                $"a JSON document cannot store the number {SqlException.Quote(rounded)} of column "
                    + $"{SqlException.Quote(column.Name)} exactly")
            {
                Hint = "Round it to 15 digits, or use a table of type hash or string.",
            };
        }
    }

    private static SqlException UnsupportedInterval(Table table, TableColumn column, object interval) =>
        SqlException.NotSupported(
            $"storing the interval {SqlException.Quote(TextForm.Format(interval, SqlType.Interval))} "
                + $"in column {SqlException.Quote(column.Name)}",
            hint: table.MayBeReadByOldRelease
                ? "Months and years need cluster level 7. Finish the upgrade, or give the interval in days."
                : "An earlier release declared this column, which cannot hold months or years. "
                    + "Remove the declaration with FT.DROPINDEX, and run CREATE TABLE again.");

    private static IEnumerable<string> NumbersIn(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Number => [value.GetRawText()],
        JsonValueKind.Array => value.EnumerateArray().SelectMany(NumbersIn),
        JsonValueKind.Object => value.EnumerateObject().SelectMany(static member => NumbersIn(member.Value)),
        _ => [],
    };

    /// <summary>
    /// Whether the JSON type would round the number, which it stores as a 64-bit integer or a double.
    /// </summary>
    private static bool IsRounded(string number)
    {
        if (long.TryParse(number, CultureInfo.InvariantCulture, out _)
            || ulong.TryParse(number, CultureInfo.InvariantCulture, out _))
            return false;
        BigDecimal kept = Decimals.Of(Numbers.ToDouble(number).ToString("R", CultureInfo.InvariantCulture));
        return (kept - Decimals.Of(number)).Sign != 0;
    }
}
