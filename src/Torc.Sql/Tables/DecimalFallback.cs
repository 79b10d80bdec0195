using Torc.Base;
using Torc.Search.Rows;

namespace Torc.Sql.Tables;

/// <summary>
/// Runs a scan with decimal columns below cluster level 7, where a shard may not know them. The shards return those
/// columns as text and apply only the other filters, and this node does the rest for each of their replies.
/// </summary>
internal sealed class DecimalFallback(RowScan scan)
{
    public RowScan ShardScan => scan with
    {
        Columns = [.. scan.Columns.Select(static column =>
            IsDecimal(column) ? new RowColumn(column.Origin, Reading.Text, column.Path) : column)],
        Shown = scan.Columns.Count,
        Filters = [.. scan.Filters.Where(filter => !IsDecimal(scan.Columns[filter.Column]))],
        Sums = [],
        Order = [],
        Limit = long.MaxValue,
    };

    public static bool IsNeeded(RowScan scan) => scan.Columns.Any(IsDecimal);

    public ReadOnlyMemory<byte> Finish(ReadOnlySpan<byte> rows)
    {
        var sieve = new RowSieve(scan);
        for (var cells = new ByteReader(rows); cells.Remaining > 0;)
        {
            sieve.BeginRow();
            foreach (RowColumn column in scan.Columns)
            {
                Cell cell = Cell.Read(ref cells);
                sieve.Add(IsDecimal(column) && !cell.IsNull ? StoredValues.Read(cell.Bytes, column) : cell);
            }
            sieve.EndRow();
        }
        using var finished = new ByteWriter();
        sieve.WriteRows(finished);
        return finished.Written.ToArray();
    }

    private static bool IsDecimal(RowColumn column) => column.Reading == Reading.Decimal;
}
