using System.Globalization;
using System.Text;
using Torc.Search.Definitions;
using Torc.Search.Rows;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Tables;

internal sealed record TableColumn(string Name, SqlType Type, RowColumn Source)
{
    /// <summary>It is not among the columns of *.</summary>
    public bool IsHidden { get; init; }

    /// <summary>Null: CREATE TABLE did not make it.</summary>
    public ColumnDeclaration? Declaration { get; init; }

    /// <summary>Whether the table's index holds each value as a double.</summary>
    public bool IsIndexedAsNumber { get; init; }

    /// <summary>Whether the type is numeric only because the sampled texts looked like numbers.</summary>
    public bool IsGuessedFromText { get; init; }

    /// <summary>The sampled texts were all integers, or padded to the same decimal places like prices.</summary>
    public bool HasFixedFormat { get; init; }

    public bool IsKey => Source.Origin == Origin.Key;

    public bool IsNotNull => IsKey || Declaration is { IsNotNull: true };

    public static TableColumn Of(string name, SqlType type, Origin origin, string path = "") => new(name, type, new RowColumn(origin, type.Family switch
    {
        Family.Boolean => Reading.Truth,
        Family.Integer => Reading.Integer,
        Family.Numeric => Reading.Decimal,
        Family.Real => Reading.Real,
        Family.Date or Family.Timestamp => Reading.Time,
        Family.Bytes => Reading.Bytes,
        Family.Json or Family.Array => Reading.Json,
        _ => Reading.Text,
    }, path)
    { Scale = type.Family == Family.Numeric ? type.Scale : null });
}

/// <summary>Which series a table has the samples of.</summary>
internal enum SeriesScope
{
    None,
    One,
    Prefix,
}

/// <summary>The keys of a prefix that are of one kind, and the columns by which SQL sees them.</summary>
internal sealed class Table
{
    public const string DocumentColumn = "_document";

    /// <summary>As bytes. It names a row within a statement, and is no column that a user can name.</summary>
    public static readonly TableColumn WholeKey = TableColumn.Of("the key", SqlType.Bytes, Origin.WholeKey);

    /// <summary>PostgreSQL numbers what users make from here on. A table takes a number for its key's index and one for its constraint, too.</summary>
    private const long FirstOid = 16_384, OidsOfTable = 4;

    /// <param name="fields">The key is put in front, unless one of them is the key.</param>
    public Table(string name, byte[] prefix, DocumentKind kind, IReadOnlyList<TableColumn> fields)
    {
        (Name, Prefix, Kind) = (name, prefix, kind);
        IsDeclared = fields.Any(static column => column.Declaration is not null);
        HasIntervals = fields.Any(static column => (column.Type.Element ?? column.Type).Family == Family.Interval);
        List<TableColumn> columns = [.. fields];
        if (!columns.Exists(static column => column.IsKey))
            columns.Insert(0, TableColumn.Of(columns.Exists(static column => column.Name == "key") ? "_key" : "key", SqlType.Text, Origin.Key) with { IsHidden = IsDeclared });
        if (!columns.Exists(static column => column.Name == DocumentColumn || column.Source.Origin == Origin.Document))
            columns.Add(TableColumn.Of(DocumentColumn, SqlType.Jsonb, Origin.Document) with { IsHidden = true });
        (Columns, Key) = (columns, columns.First(static column => column.IsKey));
    }

    private Table(string name, byte[] prefix, SeriesScope series, IReadOnlyList<TableColumn> columns) => (Name, Prefix, Kind, Series, Columns, Key) = (name, prefix, DocumentKind.Hash, series, columns, columns[0]);

    public string Name { get; }

    /// <summary>Not none: its rows are samples, and no keys (<see cref="SeriesRows"/>).</summary>
    public SeriesScope Series { get; }

    public byte[] Prefix { get; }

    public DocumentKind Kind { get; }

    public IReadOnlyList<TableColumn> Columns { get; }

    public IEnumerable<TableColumn> Shown => Columns.Where(static column => !column.IsHidden);

    public TableColumn Key { get; }

    public bool IsDeclared { get; }

    public bool HasIntervals { get; }

    /// <summary>Null: its columns come from a look at its documents.</summary>
    public IndexDefinition? Index { get; private init; }

    /// <summary>The open transaction has created the table, so the store does not have its index yet.</summary>
    public bool IsUncommitted { get; private init; }

    /// <summary>The cluster is below level 7, so nodes of an earlier release may read its rows.</summary>
    public bool HasOldReaders { get; set; }

    /// <summary>The index that scans use. Null: they read all keys of the prefix.</summary>
    public IndexDefinition? StoredIndex => IsUncommitted ? null : Index;

    public long Oid { get; private init; }

    /// <summary>The key that counts the numbers of a serial column.</summary>
    public byte[] Counter => [.. Prefix, .. "#serial"u8];

    /// <param name="birth">No other index has had it.</param>
    public static Table Of(IndexDefinition index, long birth, bool isUncommitted = false) =>
        new(index.Name, index.Prefixes is [var only] ? only : [], index.On, ColumnsOf(index))
        {
            Index = index,
            Oid = FirstOid + (birth * OidsOfTable),
            IsUncommitted = isUncommitted,
        };

    /// <summary>The same table with a definition that has more fields.</summary>
    public Table Altered(IndexDefinition index)
    {
        Table altered = Of(index, (Oid - FirstOid) / OidsOfTable, IsUncommitted);
        altered.HasOldReaders = HasOldReaders;
        return altered;
    }

    public static Table OfSeries(string name, byte[] prefix, SeriesScope series, IReadOnlyList<TableColumn> columns) => new(name, prefix, series, columns);

    public TableColumn Find(string column, int at) => Columns.FirstOrDefault(own => own.Name == column)
        ?? throw new SqlException(SqlState.NoColumn, $"column {SqlException.Quote(column)} of relation {SqlException.Quote(Name)} does not exist", at);

    public bool Covers(ReadOnlySpan<byte> key) => Index?.Covers(key) ?? key.StartsWith(Prefix);

    /// <summary>Whether a key can be a row of both tables.</summary>
    public bool Overlaps(Table other) => Prefix.StartsWith(other.Prefix) || other.Prefix.StartsWith(Prefix);

    /// <summary>Of the row that has this value in its key column; null when no row can.</summary>
    public byte[]? KeyOf(in Cell value) => (value.Kind == CellKind.Real ? Cell.OfNumber(value.Real) : value) switch
    {
        { Kind: CellKind.Integer } whole => [.. Prefix, .. Encoding.ASCII.GetBytes(whole.Integer.ToString(CultureInfo.InvariantCulture))],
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
            if (field.Declaration is { } text && DefinitionParser.Parse(text) is var declared)
                return TableColumn.Of(field.Name, SqlType.Of(declared.Type), declared.IsKey ? Origin.Key : Origin.Field, declared.IsKey ? "" : field.Path.Text) with { Declaration = declared };
        }
        catch (SqlException)
        {
            // FT.CREATE takes any text behind SQLTYPE. One that is no declaration must not hide all other tables.
        }
        return TableColumn.Of(field.Name, field.Type == FieldType.Numeric ? SqlType.Numeric : SqlType.Text, Origin.Field, field.Path.Text);
    }
}
