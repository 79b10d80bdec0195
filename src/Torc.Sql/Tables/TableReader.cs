using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;

namespace Torc.Sql.Tables;

/// <summary>A filter on one column that is pushed down into the read of a table.</summary>
internal sealed record Condition(TableColumn Column, Comparison Comparison, IReadOnlyCollection<byte[]> Values);

/// <summary>
/// Reads the rows for one table reference in a statement. The binder sets the columns, filters, aggregates, order and
/// limit. The reader pushes them down to the shards, or fetches rows by key and applies them locally. Rows that the
/// open transaction has modified are excluded from the shards' scan and added locally.
/// A document is the stored value of a row's key (a hash or JSON), and a cell is one encoded column value.
/// </summary>
internal sealed class TableReader(Table table, Schema schema, Store store, Transaction transaction, Budget budget) : IRowSource
{
    private const int KeysPerBatch = 500, EntryOverheadBytes = 100, SeriesRowEstimate = 1_000_000;

    /// <summary>Row estimates count the rows in one out of this many partitions.</summary>
    private const int EstimateDivisor = 32;

    /// <summary>
    /// A placeholder for a statement that needs no columns, because a row must have at least one cell. It reads the
    /// key's data type, which is cheap.
    /// </summary>
    private static readonly TableColumn DummyColumn = TableColumn.Of("", Values.SqlType.Int4, Origin.KeyType);

    private readonly List<TableColumn> _output = [];
    private double? _rows;

    public Table Table => table;

    public IReadOnlyList<TableColumn> OutputColumns => _output;

    public List<Condition> Conditions { get; } = [];

    /// <summary>
    /// The pushed-down aggregates, each with its function and its input column. If there are any, each
    /// row represents a group, and the aggregates follow its output columns.
    /// </summary>
    public List<(AggregateKind Function, TableColumn? Column)> Aggregates { get; } = [];

    public List<RowOrder> Order { get; } = [];

    public long Limit { get; set; } = long.MaxValue;

    /// <summary>
    /// The full documents read so far, by key, if the statement modifies or locks them. Otherwise null.
    /// </summary>
    public Dictionary<byte[], byte[]>? DocumentsByKey { get; private set; }

    /// <summary>If set, the reader returns these documents instead of reading the store.</summary>
    public IEnumerable<(byte[] Key, byte[] Document)>? SuppliedRows { get; set; }

    /// <summary>
    /// Whether the statement modifies data, so that a value of the wrong type must not be read as null.
    /// </summary>
    public bool StatementModifiesData { get; init; }

    public long RowsRead { get; private set; }

    /// <summary>Descriptions of the access paths that were used, for EXPLAIN.</summary>
    public SortedSet<string> AccessPaths { get; } = new(StringComparer.Ordinal);

    public int Width => Math.Max(_output.Count + Aggregates.Count, 1);

    /// <summary>The estimated number of rows, which is also an upper estimate of the number of groups.</summary>
    public double EstimatedRows => _rows ??= EstimateRows();

    /// <summary>Adds a column to the output if it is not there yet, and returns its position in the rows.</summary>
    public int AddOutput(TableColumn column)
    {
        if (!_output.Contains(column))
            _output.Add(column);
        return _output.IndexOf(column);
    }

    public void KeepDocuments() => DocumentsByKey = new(BytesComparer.Instance);

    /// <summary>
    /// Returns how rows would be found by these output columns. It tests the index with dummy values.
    /// </summary>
    public Lookup LookupBy(int[] columns) => SuppliedRows is not null || Aggregates.Count > 0 ? Lookup.Scan
        : columns.Any(position => IsKey(_output[position])) ? Lookup.Key
        : columns.Any(position => IsIndexed(new Condition(_output[position], Comparison.In,
            [_output[position].Type.Family == Values.Family.Text ? Cell.OfText("x"u8).Encode() : Cell.Of(0L).Encode()])))
            ? Lookup.Index
        : Lookup.Scan;

    public IEnumerable<ReadOnlyMemory<byte>> Read(int[] columns, byte[][] values)
    {
        List<Condition> conditions = [.. Conditions, .. columns.Zip(values, (position, value) => new Condition(_output[position], Comparison.In, [value]))];
        RowScan scan = ScanOf(_output.Count + Aggregates.Count == 0 ? [DummyColumn] : _output, conditions, includeAll: true);
        if (SuppliedRows is not null)
            return [ScanLocally(scan, SuppliedRows)];
        AccessPaths.Add(AccessPathOf(conditions));
        if (table.Series != SeriesScope.None)
            return new SeriesRows(table, scan, store, budget).Read(read => RowsRead += read);
        if (KeysOf(conditions) is { } keys)
            return Fetch(scan, keys);
        PendingRow[] pending = [.. transaction.Rows.Where(row => table.IncludesKey(row.Key))];
        if (pending.Length > 0)
            conditions.Add(new Condition(Table.FullKey, Comparison.NotIn, [.. pending.Select(static row => Cell.OfBytes(row.Key).Encode())]));
        IEnumerable<ReadOnlyMemory<byte>> stored = DocumentsByKey is not null
            ? Fetch(scan, Keys(conditions))
            : Scan(pending.Length == 0
                ? scan
                : ScanOf([.. _output.DefaultIfEmpty(DummyColumn).Take(scan.OutputCount)], conditions, includeAll: true));
        return pending.Length == 0 ? stored : stored.Concat(Fetch(scan, pending.Select(static row => row.Key)));
    }

    /// <summary>Returns the keys of the stored rows that meet the conditions.</summary>
    public IEnumerable<byte[]> Keys(List<Condition> conditions) =>
        Scan(ScanOf([Table.FullKey], conditions, includeAll: false)).SelectMany(KeysIn);

    /// <summary>Decodes rows whose only column is <see cref="Table.FullKey"/>.</summary>
    public static byte[][] KeysIn(ReadOnlyMemory<byte> rows)
    {
        List<byte[]> keys = [];
        for (var cells = new ByteReader(rows.Span); cells.Remaining > 0;)
            keys.Add(Cell.Read(ref cells).Bytes.ToArray());
        return [.. keys];
    }

    public string AccessPathOf(List<Condition> conditions) => conditions.Exists(IsByKey) ? "by key"
        : table.Series != SeriesScope.None ? "a time range in each series selected by key and labels"
        : table.StoredIndex is null ? $"all keys of the prefix {System.Text.Encoding.UTF8.GetString(table.Prefix)}"
        : conditions.FindAll(IsIndexed) is { Count: > 0 } indexed
            ? $"index {table.StoredIndex.Name} on "
                + string.Join(", ", indexed.Select(static condition => condition.Column.Name).Distinct())
        : $"all rows of index {table.StoredIndex.Name}";

    /// <summary>
    /// Whether rows can be fetched directly by this column. If the table's index excludes some keys of its prefix, a
    /// lookup must use the index, because an existing key may not be a row.
    /// </summary>
    private bool IsKey(TableColumn column) => column == Table.FullKey || (column.IsKey && table.Index is not { MayOmitDocuments: true });

    private bool IsByKey(Condition condition) => condition.Comparison == Comparison.In && IsKey(condition.Column);

    private bool IsIndexed(Condition condition) => table.StoredIndex is { } index
        && IndexedFilters.CanUseIndex(
            index, condition.Column.Source, RowFilter.Of(0, condition.Comparison, condition.Values));

    private IEnumerable<byte[]>? KeysOf(List<Condition> conditions) => conditions.Where(IsByKey).MinBy(static condition => condition.Values.Count) is { } byKey
        ? byKey.Values
            .Select(value => byKey.Column.IsKey ? table.KeyOf(Cell.Decode(value)) : Cell.Decode(value).Bytes.ToArray())
            .OfType<byte[]>().Where(key => table.IncludesKey(key)).Distinct(BytesComparer.Instance)
        : null;

    /// <param name="includeAll">Whether to include the aggregates, order and limit as well as the filters.</param>
    private RowScan ScanOf(IReadOnlyList<TableColumn> output, List<Condition> conditions, bool includeAll)
    {
        List<TableColumn> columns = [.. output];
        int PositionOf(TableColumn column)
        {
            if (!columns.Contains(column))
                columns.Add(column);
            return columns.IndexOf(column);
        }
        List<RowFilter> filters = [.. conditions.Select(condition => RowFilter.Of(PositionOf(condition.Column), condition.Comparison, condition.Values))];
        if (table.Key.Source.ReadType != ReadType.Text) // a table with integer keys excludes keys such as user:7:cart
            filters.Add(new RowFilter(PositionOf(table.Key), Comparison.IsNotNull, []));
        RowAggregate[] aggregates = includeAll ? [.. Aggregates.Select(aggregate => new RowAggregate(aggregate.Function, aggregate.Column is null ? 0 : PositionOf(aggregate.Column)))] : [];
        return new RowScan([.. columns.Select(static column => column.Source)], output.Count)
        {
            KeyType = table.Kind,
            PrefixLength = table.Prefix.Length,
            Checks = TypeChecksOfScan(),
            Filters = filters,
            Aggregates = aggregates,
            Order = includeAll ? Order : [],
            Limit = includeAll ? Limit : long.MaxValue,
        };
    }

    /// <summary>
    /// Returns the reasons for which a stored value of the wrong type must be an error instead of reading as null: the
    /// types were inferred, the statement modifies data, or these rows determine which other rows it modifies.
    /// </summary>
    private TypeChecks TypeChecksOfScan()
    {
        bool isTarget = DocumentsByKey is not null;
        if (SuppliedRows is not null && !isTarget) // RETURNING reads rows that are already written
            return TypeChecks.None;
        TypeChecks checks = table.Index is null ? TypeChecks.InferredTypes : TypeChecks.None;
        return StatementModifiesData ? checks | TypeChecks.ForWrite | (isTarget ? 0 : TypeChecks.StrictFilters) : checks;
    }

    private IEnumerable<ReadOnlyMemory<byte>> Scan(RowScan scan) =>
        schema.Scan(table.StoredIndex, table.Prefix, scan, budget, read => RowsRead += read);

    private IEnumerable<ReadOnlyMemory<byte>> Fetch(RowScan scan, IEnumerable<byte[]> keys)
    {
        foreach (byte[][] batch in keys.Chunk(KeysPerBatch))
        {
            budget.CheckTimeout();
            List<(byte[] Key, byte[] Document)> found = [];
            foreach ((byte[] key, StoredDocument stored) in batch.Zip(transaction.Read(table.Kind, batch)))
            {
                if (stored.Bytes is { } document && DocumentsByKey?.TryAdd(key, document) == true)
                    budget.ChargeMemory(key.Length + document.Length + EntryOverheadBytes);
                if ((DocumentsByKey is null ? stored.Bytes : DocumentsByKey.GetValueOrDefault(key)) is { } seen)
                    found.Add((key, seen));
            }
            RowsRead += found.Count;
            budget.CountRows(found.Count);
            budget.ChargeReplyMemory(found.Sum(static row => (long)row.Document.Length));
            yield return ScanLocally(scan, found);
        }
    }

    /// <summary>Runs a scan on this node, and returns its rows.</summary>
    public static byte[] ScanLocally(RowScan scan, IEnumerable<(byte[] Key, byte[] Document)> documents)
    {
        DocumentKind kind = scan.KeyType!.Value;
        var processor = new RowProcessor(scan);
        try
        {
            foreach ((byte[] key, byte[] document) in documents)
                processor.Add(key, kind, StoredDocument.View(kind, document));
        }
        catch (SearchException error) when (error.Message.StartsWith(TypeMismatches.ErrorStart, StringComparison.Ordinal))
        {
            throw Store.TypeMismatch(error.Message);
        }
        using var rows = new ByteWriter();
        processor.WriteRows(rows);
        return rows.Written.ToArray();
    }

    /// <summary>Estimates the row count from a few partitions, which works because keys are spread evenly.</summary>
    private double EstimateRows()
    {
        if (SuppliedRows is not null || KeysOf(Conditions) is not null)
            return SuppliedRows?.Count() ?? KeysOf(Conditions)!.Count();
        if (table.Series != SeriesScope.None)
            return Math.Min(SeriesRowEstimate, Limit);
        int partitions = Math.Max(schema.PartitionCount / EstimateDivisor, 1);
        RowScan counting = ScanOf([], Conditions, includeAll: false) with
        {
            Aggregates = [new RowAggregate(AggregateKind.Rows, 0)],
            Checks = TypeChecks.None,
        };
        long counted = store.Scan(table.StoredIndex, table.Prefix, counting, 0, partitions, budget)?
            .Sum(static partial => Cell.Decode(partial.Rows.Span).Integer) ?? 0;
        return Math.Min((counted + 0.5) * schema.PartitionCount / partitions, Limit);
    }
}
