using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Rows;
using Torc.Sql.Values;

namespace Torc.Sql.Tables;

/// <summary>
/// Presents one time series, or all series with a key prefix, as a table with one row per sample. Conditions on keys
/// and labels select the series, and conditions on time select the range to read from each.
/// </summary>
internal sealed class SeriesRows(Table table, RowScan scan, Store store, Budget budget)
{
    private const int SamplesAtOnce = 10_000;
    private const long MicrosPerMs = 1_000;
    private const string LabelMark = "label ";

    private static readonly TableColumn Key = TableColumn.Of("key", SqlType.Text, Origin.Field, "key"),
        Time = TableColumn.Of("time", SqlType.TimestampTz, Origin.Field, "time"), Value = TableColumn.Of("value", SqlType.Float8, Origin.Field, "value");

    private static readonly long LastMs = Times.Of(DateTime.MaxValue) / MicrosPerMs;

    /// <summary>
    /// Returns a table for the series with this exact name, or else for all series with the prefix. Returns null if
    /// there are none.
    /// </summary>
    public static Table? Look(string name, byte[] prefix, Store store)
    {
        byte[] own = Store.Word(name);
        RespValue[] near = List(store, prefix.Length < own.Length ? prefix : own), one = Array.FindAll(near, series => KeyOf(series).SequenceEqual(own));
        RespValue[] all = one.Length > 0 ? one : Array.FindAll(near, series => KeyOf(series).StartsWith(prefix));
        string[] labels = [.. all.SelectMany(static series => series.Items[1].Items).CountBy(static label => label.Items[0].Text)
            .OrderByDescending(static label => label.Value).Take(IndexDefinition.FieldsMax).Select(static label => label.Key).Order(StringComparer.Ordinal)];
        return all.Length == 0 ? null : Table.OfSeries(name, one.Length > 0 ? own : prefix, one.Length > 0 ? SeriesScope.One : SeriesScope.Prefix,
            [Key, Time, Value, .. labels.Select(label => TableColumn.Of(
                label is "key" or "time" or "value" ? Renamed(label, labels) : label,
                SqlType.Text, Origin.Field, LabelMark + label))]);
    }

    /// <summary>Returns buffers of encoded rows, in the same format as a shard's reply to a scan.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Read(Action<long> onRead)
    {
        (long from, long to) = Range();
        bool takesFirst = scan is { Order: [var order], Sums: [] } && Is(order.Column, Time)
            && !scan.Filters.Any(filter => Is(filter.Column, Value) || (Is(filter.Column, Time) && filter.Comparison is Comparison.In or Comparison.NotIn));
        bool isBackwards = takesFirst && scan.Order[0].IsDescending;
        foreach (RespValue series in List(store, table.Prefix)
            .Where(series => table.Series == SeriesScope.Prefix || KeyOf(series).Length == table.Prefix.Length))
        {
            byte[][] cells = [.. scan.Columns.Select(column => CellOf(series, column))];
            bool isChosen = scan.Filters.All(filter => Is(filter.Column, Time) || Is(filter.Column, Value) || filter.Accepts(Cell.At(cells[filter.Column])));
            for ((long first, long last, long left) = (from, to, takesFirst ? scan.Limit : long.MaxValue); isChosen && first <= last && left > 0;)
            {
                long wanted = Math.Min(left, SamplesAtOnce);
                IReadOnlyList<RespValue> samples = Fetch(series, isBackwards, first, last, wanted);
                onRead(samples.Count);
                budget.CountRows(samples.Count);
                yield return Sift(cells, samples);
                if (samples.Count < wanted)
                    break;
                long reached = samples[^1].Items[0].Integer;
                (first, last, left) = (isBackwards ? first : reached + 1, isBackwards ? reached - 1 : last, left - wanted);
            }
        }
    }

    private static string Renamed(string name, string[] labels) => labels.Contains(name) ? Renamed(name + "_label", labels) : name;

    private static RespValue[] List(Store store, byte[] prefix) => [.. store.Call("TORC.ROWS", Store.Word("SERIES"), prefix).Items];

    private static ReadOnlySpan<byte> KeyOf(RespValue series) => series.Items[0].Bytes.Span;

    private bool Is(int place, TableColumn column) => scan.Columns[place] == column.Source;

    private byte[] CellOf(RespValue series, RowColumn column) => (column == Key.Source
        ? Cell.OfText(KeyOf(series)[(table.Series == SeriesScope.One ? 0 : table.Prefix.Length)..])
        : series.Items[1].Items.FirstOrDefault(label => LabelMark + label.Items[0].Text == column.Path) is { } found
            ? Cell.OfText(found.Items[1].Bytes.Span)
            : default).Encode();

    /// <summary>
    /// Returns the inclusive time range to read, in milliseconds. Samples after the year 9999 are omitted.
    /// </summary>
    private (long From, long To) Range()
    {
        (long from, long to) = (0, LastMs);
        foreach (RowFilter filter in scan.Filters.Where(filter => Is(filter.Column, Time) && filter.Values.Length > 0))
        {
            static long MsOf(byte[] bound, long microsMore) => Times.Floor(
                Math.Clamp(Cell.At(bound).Integer, -MicrosPerMs, (LastMs + 1) * MicrosPerMs) + microsMore,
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
        budget.Check();
        store.Add(isBackwards ? "TS.REVRANGE" : "TS.RANGE", KeyOf(series).ToArray(),
            Store.Word($"{from}"), Store.Word($"{to}"), Store.Word("COUNT"), Store.Word($"{count}"));
        RespValue reply = store.Send()[0];
        return reply.IsError && (reply.Text.StartsWith("WRONGTYPE", StringComparison.Ordinal)
            || reply.Text.EndsWith("key does not exist", StringComparison.Ordinal))
            ? []
            : Store.Checked(reply).Items;
    }

    private byte[] Sift(byte[][] cells, IReadOnlyList<RespValue> samples)
    {
        var sieve = new RowSieve(scan);
        (int time, int value) = (scan.Columns.ToList().IndexOf(Time.Source), scan.Columns.ToList().IndexOf(Value.Source));
        foreach (RespValue sample in samples)
        {
            sieve.BeginRow();
            for (int place = 0; place < cells.Length; place++)
            {
                sieve.Add(place == time ? Cell.Of(sample.Items[0].Integer * MicrosPerMs)
                    : place == value && RespDouble.TryParse(sample.Items[1].Bytes.Span, out double number) ? Cell.Of(number) : Cell.At(cells[place]));
            }
            sieve.EndRow();
        }
        using var rows = new ByteWriter();
        sieve.WriteRows(rows);
        return rows.Written.ToArray();
    }
}
