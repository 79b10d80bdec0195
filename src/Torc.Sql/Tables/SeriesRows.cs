using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Tables;

/// <summary>
/// Presents one time series, or all series with a key prefix, as a table with one row per sample. Conditions on keys
/// and labels select the series, and conditions on time select the range to read from each.
/// </summary>
internal sealed class SeriesRows(Table table, RowScan scan, Store store, Budget budget)
{
    private const int SamplesPerBatch = 10_000;
    private const long MicrosPerMs = 1_000;
    private const string LabelPrefix = "label ";

    private static readonly TableColumn Key = TableColumn.Of("key", SqlType.Text, Origin.Field, "key"),
        Time = TableColumn.Of("time", SqlType.TimestampTz, Origin.Field, "time"), Value = TableColumn.Of("value", SqlType.Float8, Origin.Field, "value");

    private static readonly long LastMs = Times.Of(DateTime.MaxValue) / MicrosPerMs;

    /// <summary>
    /// Returns a table for the series with this exact name, or else for all series with the prefix. Returns null if
    /// there are none.
    /// </summary>
    public static Table? InferTable(string name, byte[] prefix, Store store)
    {
        byte[] exactKey = Store.Utf8(name);
        RespValue[] candidates = ListSeries(store, prefix.Length < exactKey.Length ? prefix : exactKey), exact = Array.FindAll(candidates, series => KeyOf(series).SequenceEqual(exactKey));
        RespValue[] all = exact.Length > 0 ? exact : Array.FindAll(candidates, series => KeyOf(series).StartsWith(prefix));
        string[] labels = [.. all.SelectMany(static series => series.Items[1].Items).CountBy(static label => label.Items[0].Text)
            .OrderByDescending(static label => label.Value).Take(IndexDefinition.FieldsMax).Select(static label => label.Key).Order(StringComparer.Ordinal)];
        return all.Length == 0 ? null : Table.OfSeries(name, exact.Length > 0 ? exactKey : prefix, exact.Length > 0 ? SeriesScope.One : SeriesScope.Prefix,
            [Key, Time, Value, .. labels.Select(label => TableColumn.Of(
                label is "key" or "time" or "value" ? UniqueColumnName(label, labels) : label,
                SqlType.Text, Origin.Field, LabelPrefix + label))]);
    }

    /// <summary>Returns buffers of encoded rows, in the same format as a shard's reply to a scan.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Read(Action<long> onRead)
    {
        (long from, long to) = Range();
        bool pushesLimit = scan is { Order: [var order], Aggregates: [] } && IsColumn(order.Column, Time)
            && !scan.Filters.Any(filter => IsColumn(filter.Column, Value) || (IsColumn(filter.Column, Time) && filter.Comparison is Comparison.In or Comparison.NotIn));
        bool isBackwards = pushesLimit && scan.Order[0].IsDescending;
        foreach (RespValue series in ListSeries(store, table.Prefix)
            .Where(series => table.Series == SeriesScope.Prefix || KeyOf(series).Length == table.Prefix.Length))
        {
            byte[][] cells = [.. scan.Columns.Select(column => CellOf(series, column))];
            bool isChosen = scan.Filters.All(filter => IsColumn(filter.Column, Time) || IsColumn(filter.Column, Value) || filter.Accepts(Cell.Decode(cells[filter.Column])));
            for ((long first, long last, long left) = (from, to, pushesLimit ? scan.Limit : long.MaxValue); isChosen && first <= last && left > 0;)
            {
                long wanted = Math.Min(left, SamplesPerBatch);
                IReadOnlyList<RespValue> samples = Fetch(series, isBackwards, first, last, wanted);
                onRead(samples.Count);
                budget.CountRows(samples.Count);
                yield return ApplyScan(cells, samples);
                if (samples.Count < wanted)
                    break;
                long reached = samples[^1].Items[0].Integer;
                (first, last, left) = (isBackwards ? first : reached + 1, isBackwards ? reached - 1 : last, left - wanted);
            }
        }
    }

    private static string UniqueColumnName(string name, string[] labels) => labels.Contains(name) ? UniqueColumnName(name + "_label", labels) : name;

    /// <summary>
    /// Lists the series with a prefix. Each item consists of a key and its (name, value) label pairs.
    /// </summary>
    private static RespValue[] ListSeries(Store store, byte[] prefix) => [.. store.Call("TORC.ROWS", Store.Utf8("SERIES"), prefix).Items];

    private static ReadOnlySpan<byte> KeyOf(RespValue series) => series.Items[0].Bytes.Span;

    private bool IsColumn(int index, TableColumn column) => scan.Columns[index] == column.Source;

    /// <summary>Returns the cell (encoded value) of a key or label column, and a null cell for other columns.</summary>
    private byte[] CellOf(RespValue series, RowColumn column) => (column == Key.Source
        ? Cell.OfText(KeyOf(series)[(table.Series == SeriesScope.One ? 0 : table.Prefix.Length)..])
        : series.Items[1].Items.FirstOrDefault(label => LabelPrefix + label.Items[0].Text == column.Path) is { } found
            ? Cell.OfText(found.Items[1].Bytes.Span)
            : default).Encode();

    /// <summary>
    /// Returns the inclusive time range to read, in milliseconds. Samples after the year 9999 are omitted.
    /// </summary>
    private (long From, long To) Range()
    {
        (long from, long to) = (0, LastMs);
        foreach (RowFilter filter in scan.Filters.Where(filter => IsColumn(filter.Column, Time) && filter.Values.Length > 0))
        {
            static long MsOf(byte[] bound, long offsetMicros) => Times.Floor(
                Math.Clamp(Cell.Decode(bound).Integer, -MicrosPerMs, (LastMs + 1) * MicrosPerMs) + offsetMicros,
                MicrosPerMs) / MicrosPerMs;
            if (filter.Comparison is Comparison.In or Comparison.Greater or Comparison.GreaterOrEqual)
                from = Math.Max(from, MsOf(filter.Values[0], filter.Comparison == Comparison.Greater ? 0 : -1) + 1);
            if (filter.Comparison is Comparison.In or Comparison.Less or Comparison.LessOrEqual)
                to = Math.Min(to, MsOf(filter.Values[^1], filter.Comparison == Comparison.Less ? -1 : 0));
        }
        return (from, to);
    }

    /// <summary>
    /// Reads a range of samples. Returns none if the series was deleted or replaced after it was listed.
    /// </summary>
    private IReadOnlyList<RespValue> Fetch(RespValue series, bool isBackwards, long from, long to, long count)
    {
        budget.CheckTimeout();
        store.Add(isBackwards ? "TS.REVRANGE" : "TS.RANGE", KeyOf(series).ToArray(),
            Store.Utf8($"{from}"), Store.Utf8($"{to}"), Store.Utf8("COUNT"), Store.Utf8($"{count}"));
        RespValue reply = store.Send()[0];
        return reply.IsError && (reply.Text.StartsWith("WRONGTYPE", StringComparison.Ordinal)
            || reply.Text.EndsWith("key does not exist", StringComparison.Ordinal))
            ? []
            : Store.ThrowIfError(reply).Items;
    }

    private byte[] ApplyScan(byte[][] cells, IReadOnlyList<RespValue> samples)
    {
        var processor = new RowProcessor(scan);
        (int time, int value) = (scan.Columns.ToList().IndexOf(Time.Source), scan.Columns.ToList().IndexOf(Value.Source));
        foreach (RespValue sample in samples)
        {
            processor.BeginRow();
            for (int index = 0; index < cells.Length; index++)
            {
                processor.Add(index == time ? Cell.Of(sample.Items[0].Integer * MicrosPerMs)
                    : index == value && RespDouble.TryParse(sample.Items[1].Bytes.Span, out double number) ? Cell.Of(number) : Cell.Decode(cells[index]));
            }
            processor.EndRow();
        }
        using var rows = new ByteWriter();
        processor.WriteRows(rows);
        return rows.Written.ToArray();
    }
}
