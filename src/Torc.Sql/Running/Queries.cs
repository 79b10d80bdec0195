using Torc.Sql.Binding;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>A query that is all of a statement.</summary>
internal static class Queries
{
    public static (string Sql, ResultColumn[] Columns, IReadOnlyList<TableReader> Locked) Bind(Translation translation, Query query) =>
        Shown(translation, new QueryBinder(translation).Bind(query, null, mayLock: true));

    /// <summary>What has no type is a text for the client, and so is a reference to the catalogue.</summary>
    public static (string Sql, ResultColumn[] Columns, IReadOnlyList<TableReader> Locked) Shown(Translation translation, BoundQuery query)
    {
        Typed[] columns = [.. query.Columns.Select((_, place) => query.Column(place) is var column && (column.Type.IsReference || column.Type.Family == Family.Unknown) ? translation.Convert(column, SqlType.Text) : column)];
        string sql = query.Columns.Any(static column => column.Value.Type.IsReference)
            ? $"SELECT {string.Join(", ", [.. columns.Select(static column => column.Sql), .. query.Locked.Select((_, place) => $"c{columns.Length + place}")])} FROM ({query.Sql})"
            : query.Sql;
        ResultColumn[] shown = [.. columns.Select((column, place) =>
            new ResultColumn(query.Columns[place].Name, column.Type) { Origin = OriginOf(query, place) })];
        return (sql, shown, query.Locked);
    }

    /// <summary>The result owns the translation.</summary>
    public static Result Run(SqlSession session, Translation translation, Query query, string tag)
    {
        try
        {
            (string sql, ResultColumn[] columns, IReadOnlyList<TableReader> locked) = Bind(translation, query);
            IEnumerable<object?[]> rows = session.Database.Rows(sql);
            return new Result(TagOf(tag), columns, locked.Count == 0 ? rows : Watched(session, rows, locked))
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

    /// <summary>Captures only the tag, so that a finished result does not keep its tables in memory.</summary>
    private static Func<long, string> TagOf(string tag) => count => $"{tag} {count}";

    private static (long Table, int Column) OriginOf(BoundQuery query, int place) =>
        query.Origins.ElementAtOrDefault(place) is { Column: { IsHidden: false } column } origin
        && origin.Relation!.Reader!.Table is { Index: not null } table
            ? (table.Oid, 1 + table.Shown.TakeWhile(other => other != column).Count())
            : default;

    /// <summary>FOR UPDATE takes no lock: the commit fails if such a row has changed.</summary>
    private static IEnumerable<object?[]> Watched(
        SqlSession session, IEnumerable<object?[]> rows, IReadOnlyList<TableReader> locked)
    {
        foreach (object?[] row in rows)
        {
            foreach ((TableReader reader, object? cell) in locked.Zip(row[^locked.Count..]))
            {
                if (session.Block.IsOpen && cell is byte[] key && reader.Documents![key] is var document)
                    session.Block.Add([new PendingRow(key, reader.Table.Kind, document, document)]);
            }
            yield return row[..^locked.Count];
        }
    }
}
