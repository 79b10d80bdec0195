using System.Globalization;
using System.Text;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Tables;

/// <param name="Source">
/// Where a scan finds the value (in the key, a field or the entire document), and how it reads it.
/// </param>
internal sealed record TableColumn(string Name, SqlType Type, RowColumn Source)
{
    /// <summary>Whether <c>SELECT *</c> omits the column.</summary>
    public bool IsHidden { get; init; }

    /// <summary>The column's declaration, or null if the column was not defined by CREATE TABLE.</summary>
    public ColumnDeclaration? Declaration { get; init; }

    /// <summary>Whether the table's index holds each value as a double.</summary>
    public bool IsIndexedAsNumber { get; init; }

    /// <summary>Whether the type is numeric only because the sampled texts looked like numbers.</summary>
    public bool IsGuessedFromText { get; init; }

    /// <summary>Whether the sampled values were all integers, or all padded to the same scale, as prices are.</summary>
    public bool HasFixedFormat { get; init; }

    public bool IsKey => Source.Origin == Origin.KeyWithoutPrefix;

    public bool IsNotNull => IsKey || Declaration is { IsNotNull: true };

    public static TableColumn Of(string name, SqlType type, Origin origin, string path = "") => new(name, type, new RowColumn(origin, type.Family switch
    {
        Family.Boolean => ReadType.Boolean,
        Family.Integer => ReadType.Integer,
        Family.Numeric => ReadType.Decimal,
        Family.Real => ReadType.Real,
        Family.Date or Family.Timestamp => ReadType.Time,
        Family.Bytes => ReadType.Bytes,
        Family.Json or Family.Array => ReadType.Json,
        _ => ReadType.Text,
    }, path)
    { Scale = type.Family == Family.Numeric ? type.Scale : null });
}

/// <summary>Whether a table shows the samples of one time series, of all series with a prefix, or of none.</summary>
internal enum SeriesScope
{
    None,
    One,
    Prefix,
}

/// <summary>An SQL table: the keys of one type (hash, JSON or string) under a prefix, and their columns.</summary>
internal sealed class Table
{
    public const string DocumentColumn = "_document";

    /// <summary>
    /// An internal column with the full key as bytes. It identifies a row within a statement, and users cannot refer to
    /// it.
    /// </summary>
    public static readonly TableColumn FullKey = TableColumn.Of("the key", SqlType.Bytes, Origin.WholeKey);

    /// <summary>
    /// PostgreSQL's first OID for user objects, and the OIDs reserved for each table, which include those of its
    /// indexes and its primary key constraint.
    /// </summary>
    private const long FirstOid = 16_384, OidsPerTable = 4;

    /// <param name="fields">The columns. A key column is prepended if none of them is the key.</param>
    public Table(string name, byte[] prefix, DocumentKind kind, IReadOnlyList<TableColumn> fields)
    {
        (Name, Prefix, Kind) = (name, prefix, kind);
        IsFromCreateTable = fields.Any(static column => column.Declaration is not null);
        HasIntervals = fields.Any(static column => (column.Type.Element ?? column.Type).Family == Family.Interval);
        List<TableColumn> columns = [.. fields];
        if (!columns.Exists(static column => column.IsKey))
            columns.Insert(0, TableColumn.Of(
                columns.Exists(static column => column.Name == "key") ? "_key" : "key", SqlType.Text, Origin.KeyWithoutPrefix) with
            {
                IsHidden = IsFromCreateTable
            });
        if (!columns.Exists(static column => column.Name == DocumentColumn || column.Source.Origin == Origin.Document))
            columns.Add(TableColumn.Of(DocumentColumn, SqlType.Jsonb, Origin.Document) with { IsHidden = true });
        (Columns, Key) = (columns, columns.First(static column => column.IsKey));
    }

    private Table(string name, byte[] prefix, SeriesScope series, IReadOnlyList<TableColumn> columns) =>
        (Name, Prefix, Kind, Series, Columns, Key) = (name, prefix, DocumentKind.Hash, series, columns, columns[0]);

    public string Name { get; }

    /// <summary>
    /// Unless this is None, the rows are time series samples instead of keys (<see cref="SeriesRows"/>).
    /// </summary>
    public SeriesScope Series { get; }

    public byte[] Prefix { get; }

    public DocumentKind Kind { get; }

    public IReadOnlyList<TableColumn> Columns { get; }

    public IEnumerable<TableColumn> VisibleColumns => Columns.Where(static column => !column.IsHidden);

    public TableColumn Key { get; }

    public bool IsFromCreateTable { get; }

    public bool HasIntervals { get; }

    /// <summary>
    /// The search index (FT.CREATE) that defines the table, or null if the columns were inferred by sampling documents.
    /// </summary>
    public IndexDefinition? Index { get; private init; }

    /// <summary>
    /// Whether the open transaction created the table, so that the store does not have its index yet.
    /// </summary>
    public bool IsUncommitted { get; private init; }

    /// <summary>
    /// Whether the cluster's feature level is below 7, so that nodes of an earlier release may read the rows.
    /// </summary>
    public bool MayBeReadByOldRelease { get; set; }

    /// <summary>The index that scans use, or null if they must read all keys with the prefix.</summary>
    public IndexDefinition? StoredIndex => IsUncommitted ? null : Index;

    public long Oid { get; private init; }

    /// <summary>The key of the counter that generates the values of a serial column.</summary>
    public byte[] SerialCounterKey => [.. Prefix, .. "#serial"u8];

    /// <param name="indexId">The unique ID that the index received when it was created. It is never reused.</param>
    public static Table Of(IndexDefinition index, long indexId, bool isUncommitted = false) =>
        new(index.Name, index.Prefixes is [var only] ? only : [], index.KeyType, ColumnsOf(index))
        {
            Index = index,
            Oid = FirstOid + (indexId * OidsPerTable),
            IsUncommitted = isUncommitted,
        };

    /// <summary>The same table with a definition that has more fields.</summary>
    public Table Altered(IndexDefinition index)
    {
        Table altered = Of(index, (Oid - FirstOid) / OidsPerTable, IsUncommitted);
        altered.MayBeReadByOldRelease = MayBeReadByOldRelease;
        return altered;
    }

    public static Table OfSeries(string name, byte[] prefix, SeriesScope series, IReadOnlyList<TableColumn> columns) => new(name, prefix, series, columns);

    public TableColumn FindColumn(string column, int at) => Columns.FirstOrDefault(candidate => candidate.Name == column)
        ?? throw new SqlException(SqlState.NoColumn, $"column {SqlException.Quote(column)} of relation {SqlException.Quote(Name)} does not exist", at);

    public bool IncludesKey(ReadOnlySpan<byte> key) => Index?.Covers(key) ?? key.StartsWith(Prefix);

    /// <summary>Whether a key can be a row of both tables.</summary>
    public bool Overlaps(Table other) => Prefix.StartsWith(other.Prefix) || other.Prefix.StartsWith(Prefix);

    /// <summary>Returns the store key for a value of the key column, or null if no row can have that value.</summary>
    public byte[]? KeyOf(in Cell value) => (value.Kind == CellKind.Real ? Cell.OfNumber(value.Real) : value) switch
    {
        { Kind: CellKind.Integer } integer => [.. Prefix, .. Encoding.ASCII.GetBytes(integer.Integer.ToString(CultureInfo.InvariantCulture))],
        { Kind: CellKind.Text } text => [.. Prefix, .. text.Bytes],
        _ => null,
    };

    private static TableColumn[] ColumnsOf(IndexDefinition index) =>
    [
        .. index.Fields.Where(static field => field.Type != FieldType.Vector)
            .Select(static field => ColumnOf(field) with { IsIndexedAsNumber = field.Type == FieldType.Numeric }),
    ];

    private static TableColumn ColumnOf(Field field)
    {
        try
        {
            if (field.SqlDeclaration is { } text && DefinitionParser.Parse(text) is var declared)
                return TableColumn.Of(field.Name, SqlType.Of(declared.Type),
                    declared.IsKey ? Origin.KeyWithoutPrefix : Origin.Field, declared.IsKey ? "" : field.Path.Text) with
                {
                    Declaration = declared
                };
        }
        catch (SqlException)
        {
            // FT.CREATE accepts any text after SQLTYPE. An invalid declaration is ignored, so that it does not prevent
            // all other tables from loading.
        }
        return TableColumn.Of(field.Name, field.Type == FieldType.Numeric ? SqlType.Numeric : SqlType.Text, Origin.Field, field.Path.Text);
    }
}
