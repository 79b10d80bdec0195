using System.Globalization;
using System.Text.Json;
using Torc.Search.Definitions;
using Torc.Search.Rows;
using Torc.Sql.Values;

namespace Torc.Sql.Tables;

/// <summary>Converts a value to an equal one that its table can store, and refuses it if there is none.</summary>
internal static class StorageLimits
{
    /// <summary>
    /// An earlier release reads an interval only as a number, and has indexed its interval columns as numbers. In both
    /// cases 36 hours are stored as the equal interval of 1 day and 12 hours. Any other value is returned unchanged.
    /// </summary>
    public static object? Normalize(Table table, TableColumn column, object? value) =>
        value is not null && column.Type.Family == Family.Interval && (column.IsIndexedAsNumber || table.HasOldReaders)
        && Interval.Of(value) is { Months: 0 } interval
            ? Interval.OfMicros(interval.Length).Value
            : value;

    public static void Check(Table table, TableColumn column, object value)
    {
        Family family = (column.Type.Element ?? column.Type).Family;
        if (family == Family.Interval && table.HasOldReaders)
            CheckOldReaders(column, value);
        bool isIndexedNumber = family is Family.Interval or Family.Numeric && column.IsIndexedAsNumber;
        bool mayBeRounded = table.Kind == DocumentKind.Json
            && family is Family.Numeric or Family.Timestamp or Family.Json;
        if (!isIndexedNumber && !mayBeRounded)
            return;
        string text = RowEditor.TextOf(column, value, out bool isString);
        if (isIndexedNumber && isString)
        {
            throw SqlException.NotSupported(
                $"storing the interval {SqlException.Quote(text)} in column {SqlException.Quote(column.Name)}",
                hint: "An earlier release declared this column, which cannot hold months or years. "
                    + "Remove the declaration with FT.DROPINDEX, and run CREATE TABLE again.");
        }
        if (isIndexedNumber && family == Family.Numeric)
            Numbers.ParseReal(text, SqlType.Float8); // the index needs a double, and this throws if there is none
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

    /// <summary>A node of an earlier release would read an interval that is stored as text as a null.</summary>
    private static void CheckOldReaders(TableColumn column, object value)
    {
        string text = RowEditor.TextOf(column, value, out bool isString);
        if (isString || text.Contains('"', StringComparison.Ordinal))
            throw SqlException.NotSupported(
                $"storing the interval {SqlException.Quote(text)} below cluster level 7",
                hint: "Upgrade all nodes first, or write the interval in days.");
    }

    private static IEnumerable<string> NumbersIn(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Number => [value.GetRawText()],
        JsonValueKind.Array => value.EnumerateArray().SelectMany(NumbersIn),
        JsonValueKind.Object => value.EnumerateObject().SelectMany(static member => NumbersIn(member.Value)),
        _ => [],
    };

    /// <summary>The JSON type keeps a number as a 64-bit integer or as a double.</summary>
    private static bool IsRounded(string number)
    {
        if (long.TryParse(number, CultureInfo.InvariantCulture, out _)
            || ulong.TryParse(number, CultureInfo.InvariantCulture, out _))
            return false;
        BigDecimal kept = Decimals.Of(Numbers.Real(number).ToString("R", CultureInfo.InvariantCulture));
        return (kept - Decimals.Of(number)).Sign != 0;
    }
}
