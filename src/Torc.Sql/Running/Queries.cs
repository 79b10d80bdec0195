using Torc.Sql.Binding;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>
/// Binds and runs top-level queries, whose rows are returned to the client. Binding translates a query to SQLite's SQL,
/// with result columns named c0, c1, and so on. <c>Locked</c> lists the tables of a FOR UPDATE clause, each of which
/// adds a hidden last column with the row's key.
/// </summary>
internal static class Queries
{
    public static (string Sql, ResultColumn[] Columns, IReadOnlyList<TableReader> Locked) Bind(Translation translation, Query query) =>
        ForClient(translation, new QueryBinder(translation).Bind(query, null, mayLock: true));

    /// <summary>
    /// Prepares a bound query for the client. Untyped columns and catalog references such as <c>regclass</c> are
    /// converted to text.
    /// </summary>
    public static (string Sql, ResultColumn[] Columns, IReadOnlyList<TableReader> Locked) ForClient(Translation translation, BoundQuery query)
    {
        TypedSql[] columns = [.. query.Columns.Select((_, index) => query.Column(index) is var column
            && (column.Type.IsOidAlias || column.Type.Family == Family.Unknown)
            ? translation.Convert(column, SqlType.Text) : column)];
        string sql = query.Columns.Any(static column => column.Value.Type.IsOidAlias)
            ? $"SELECT {string.Join(", ", [.. columns.Select(static column => column.Sql),
                .. query.LockedTables.Select((_, index) => $"c{columns.Length + index}")])} FROM ({query.Sql})"
            : query.Sql;
        ResultColumn[] resultColumns = [.. columns.Select((column, index) =>
            new ResultColumn(query.Columns[index].Name, column.Type) { Origin = OriginOf(query, index) })];
        return (sql, resultColumns, query.LockedTables);
    }

    /// <summary>Starts a query. The result takes ownership of the translation and disposes it.</summary>
    public static Result Run(SqlSession session, Translation translation, Query query, string tag)
    {
        try
        {
            (string sql, ResultColumn[] columns, IReadOnlyList<TableReader> locked) = Bind(translation, query);
            IEnumerable<object?[]> rows = session.Database.QueryRows(sql);
            return new Result(TagOf(tag), columns, locked.Count == 0 ? rows : WatchRows(session, rows, locked))
            {
                Translation = translation,
            };
        }
        catch
        {
            translation.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns a command tag formatter. Its closure captures only the tag, so that a finished result does not keep its
    /// tables in memory.
    /// </summary>
    private static Func<long, string> TagOf(string tag) => count => $"{tag} {count}";

    private static (long Table, int Column) OriginOf(BoundQuery query, int index) =>
        query.SourceColumns.ElementAtOrDefault(index) is { Column: { IsHidden: false } column } origin
        && origin.Relation!.Reader!.Table is { Index: not null } table
            ? (table.Oid, 1 + table.VisibleColumns.TakeWhile(other => other != column).Count())
            : default;

    /// <summary>
    /// Implements FOR UPDATE without locks: each returned row is added to the transaction, whose commit fails if
    /// another client has modified the row.
    /// </summary>
    private static IEnumerable<object?[]> WatchRows(
        SqlSession session, IEnumerable<object?[]> rows, IReadOnlyList<TableReader> locked)
    {
        foreach (object?[] row in rows)
        {
            foreach ((TableReader reader, object? cell) in locked.Zip(row[^locked.Count..]))
            {
                if (session.TransactionBlock.IsOpen && cell is byte[] key && reader.DocumentsByKey![key] is var document)
                    session.TransactionBlock.Add([new PendingRow(key, reader.Table.Kind, document, document)]);
            }
            yield return row[..^locked.Count];
        }
    }
}
