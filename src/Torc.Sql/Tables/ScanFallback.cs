using System.Text.Json;
using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;

namespace Torc.Sql.Tables;

/// <summary>
/// Runs a scan during a rolling upgrade (below cluster feature level 7), when some nodes may run an older release.
/// Their shards may not support decimals or type checks, and may hide the overflow of a floating-point sum. The shards
/// therefore apply only the safe filters and return the stored values, and this node runs the full scan on each of
/// their replies.
/// A type check reports a stored value that does not fit its column, such as "n/a" in an integer column. A cell is one
/// encoded column value.
/// </summary>
internal sealed class ScanFallback(RowScan scan)
{
    private static readonly RowColumn WholeDocument = new(Origin.Document, ReadType.Text);

    /// <summary>
    /// The columns that shards return after the key: a JSON document, or the needed fields of a hash.
    /// </summary>
    private readonly RowColumn[] _stored = scan.KeyType != DocumentKind.Hash ? [WholeDocument] :
    [
        .. scan.Columns.Where(static column => column.Origin is Origin.Field or Origin.Document)
            .Select(static column => new RowColumn(column.Origin, ReadType.Text, column.Path)).Distinct(),
    ];

    public RowScan ShardScan
    {
        get
        {
            RowFilter[] filters = [.. scan.Filters.Where(filter => ShardsCanFilter(scan.Columns[filter.Column]))];
            int outputCount = 1 + _stored.Length;
            return scan with
            {
                Columns = [Table.FullKey.Source, .. _stored, .. filters.Select(filter => scan.Columns[filter.Column])],
                OutputCount = outputCount,
                Filters = [.. filters.Select((filter, index) => filter with { Column = outputCount + index })],
                Aggregates = [],
                Order = [],
                Limit = long.MaxValue,
                Checks = TypeChecks.None,
            };
        }
    }

    public static bool IsNeeded(RowScan scan) =>
        scan.Columns.Any(column => column.ReadType == ReadType.Decimal || IsChecked(scan, column))
        || scan.Aggregates.Any(aggregate => aggregate.AggregateKind == AggregateKind.Sum && scan.Columns[aggregate.Column].ReadType == ReadType.Real);

    public ReadOnlyMemory<byte> ScanReply(ReadOnlySpan<byte> rows)
    {
        List<(byte[] Key, byte[] Document)> documents = [];
        for (var cells = new ByteReader(rows); cells.Remaining > 0;)
        {
            byte[] key = Cell.Read(ref cells).Bytes.ToArray();
            documents.Add(
                (key, scan.KeyType == DocumentKind.Hash ? ReadHash(ref cells) : Cell.Read(ref cells).Bytes.ToArray()));
        }
        return TableReader.ScanLocally(scan, documents);
    }

    /// <summary>
    /// Whether a column needs a type check. Text columns accept any value, except that a data-modifying statement
    /// rejects a string key whose value is not valid JSON.
    /// </summary>
    private static bool IsChecked(RowScan scan, RowColumn column) =>
        scan.Checks != TypeChecks.None && column.Origin == Origin.Field
        && (column.ReadType is not (ReadType.Text or ReadType.Json or ReadType.Bytes)
            || (scan.KeyType != DocumentKind.Hash && scan.Checks.HasFlag(TypeChecks.ForWrite)));

    /// <summary>
    /// Whether older shards may filter on a column. They silently skip a value of the wrong type, which must be an
    /// error if the column's type was inferred, or if the rows affect the outcome for other rows, as in NOT IN.
    /// </summary>
    private bool ShardsCanFilter(RowColumn column) => column.ReadType != ReadType.Decimal
        && (!IsChecked(scan, column) || (scan.Checks & (TypeChecks.InferredTypes | TypeChecks.StrictFilters)) == 0);

    private byte[] ReadHash(ref ByteReader cells)
    {
        SortedDictionary<byte[], byte[]> fields = HashFields.Of([]);
        foreach (RowColumn column in _stored)
        {
            Cell cell = Cell.Read(ref cells);
            if (column.Origin == Origin.Document)
            {
                foreach (JsonProperty field in JsonElement.Parse(cell.Bytes).EnumerateObject())
                    fields.TryAdd(Store.Utf8(field.Name), Store.Utf8(field.Value.GetString()!));
            }
            else if (!cell.IsNull)
            {
                fields[Store.Utf8(column.Path)] = cell.Bytes.ToArray();
            }
        }
        return HashFields.Write(fields);
    }
}
