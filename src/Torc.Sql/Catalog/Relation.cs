using Torc.Sql.Functions;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Catalog;

/// <summary>An entry of <c>pg_class</c>: a user table, a catalog table or an index.</summary>
/// <param name="UserTable">The user table that this relation represents or indexes, or null for a catalog table.</param>
internal sealed record Relation(long Oid, string Name, long Namespace, IReadOnlyList<(string Name, SqlType Type)> Columns, Table? UserTable)
{
    /// <summary>The OIDs of the three schemas, the owning role and two access methods, as in PostgreSQL.</summary>
    public const long CatalogSchemaOid = 11, PublicSchemaOid = 2_200, InformationSchemaOid = 13_000, UserOid = 10, HeapOid = 2, BtreeOid = 403;

    /// <summary>
    /// Offsets from a table's OID to the OIDs of its primary key index, its primary key constraint, and the single
    /// search index that represents all indexed columns.
    /// </summary>
    public const long KeyIndexOffset = 1, KeyConstraintOffset = 2, SearchIndexOffset = 3;

    public const string DatabaseName = "torc";

    public static readonly (long Oid, string Name)[] Namespaces = [(CatalogSchemaOid, "pg_catalog"), (PublicSchemaOid, "public"), (InformationSchemaOid, "information_schema")];

    public string Schema => Array.Find(Namespaces, schema => schema.Oid == Namespace).Name;

    public bool IsIndex => UserTable is not null && Oid != UserTable.Oid;

    public bool IsKeyIndex => Oid == UserTable?.Oid + KeyIndexOffset;

    public string ColumnList => string.Join(", ", Columns.Select(static column => TextFunctions.QuoteName(column.Name)));

    /// <summary>The CREATE INDEX statement of an index. psql displays the part after USING.</summary>
    public string Definition =>
        $"CREATE {(IsKeyIndex ? "UNIQUE " : "")}INDEX {TextFunctions.QuoteName(Name)} "
        + $"ON public.{TextFunctions.QuoteName(UserTable!.Name)} USING {(IsKeyIndex ? "btree" : "search")} ({ColumnList})";

    /// <summary>The one-based positions of an index's columns in its table, as an SQL array.</summary>
    public string ColumnPositions => Arrays.Write(Columns.Select(column => (object)(1L + UserTable!.VisibleColumns.TakeWhile(other => other.Name != column.Name).Count())));

    public static IEnumerable<Relation> All(ISessionFacts session) => [.. session.Tables.SelectMany(Of), .. CatalogTables.Relations];

    public static IEnumerable<Relation> Indexes(ISessionFacts session) => session.Tables.SelectMany(Of).Where(static relation => relation.IsIndex);

    public static Relation? Find(long oid, ISessionFacts session) => CatalogTables.Relations.FirstOrDefault(relation => relation.Oid == oid)
        ?? session.Tables.Where(table => oid - table.Oid is >= 0 and <= SearchIndexOffset).SelectMany(Of).FirstOrDefault(relation => relation.Oid == oid);

    /// <summary>
    /// Lists the columns that <c>SELECT *</c> returns for each table, with their one-based positions.
    /// </summary>
    public static IEnumerable<(Table Table, TableColumn Column, int Place)> ColumnsOfTables(ISessionFacts session) =>
        session.Tables.SelectMany(static table => table.VisibleColumns.Select((column, position) => (table, column, position + 1)));

    /// <summary>Returns the definition of a column, or null if this relation is an index or a catalog table.</summary>
    /// <remarks>The -1 means that an error would have no position in the statement.</remarks>
    public TableColumn? FindColumn(string name) => IsIndex ? null : UserTable?.FindColumn(name, -1);

    private static IEnumerable<Relation> Of(Table table)
    {
        Relation NewRelation(long offset, string suffix, IEnumerable<TableColumn> columns) =>
            new(table.Oid + offset, table.Name + suffix, PublicSchemaOid,
            [.. columns.Select(static column => (column.Name, column.Type))], table);

        yield return NewRelation(0, "", table.VisibleColumns);
        if (!table.Key.IsHidden)
            yield return NewRelation(KeyIndexOffset, "_pkey", [table.Key]);
        HashSet<string> indexed = [.. table.Index!.Fields.Where(static field => field.IsIndexed).Select(static field => field.Name)];
        if (NewRelation(SearchIndexOffset, "_search", table.VisibleColumns.Where(column => !column.IsKey && indexed.Contains(column.Name))) is { Columns.Count: > 0 } search)
            yield return search;
    }
}
