using Torc.Search.SqlScans;
using Torc.Sql.Binding;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>
/// Implements EXPLAIN, which reports for each table the access path, the work pushed down to the shards, and the number
/// of rows read. By default it performs the statement's reads, but it writes only with ANALYZE.
/// </summary>
internal static class Explanation
{
    private static readonly ResultColumn[] Columns = [new("QUERY PLAN", SqlType.Text)];

    public static ResultColumn[] Describe(SqlSession session, Translation translation, Explain explain)
    {
        if (explain.Statement is Change change)
            new ChangeRun(session, change).Describe(translation);
        else
            Queries.Bind(translation, ((QueryStatement)explain.Statement).Query);
        return Columns;
    }

    public static Result Run(SqlSession session, Func<Translation> translate, Explain explain)
    {
        List<string> lines = [];
        void CollectLines(Translation translation) => lines = [.. translation.Readers.SelectMany(source =>
            LinesOf(source.Alias, source.Reader, source.Rows, hasRun: explain.Analyzes != false))];
        if (explain.Statement is not Change change)
        {
            using Translation translation = translate();
            string sql = Queries.Bind(translation, ((QueryStatement)explain.Statement).Query).Sql;
            long rows = explain.Analyzes == false ? 0 : session.Database.QueryRows(sql).LongCount();
            CollectLines(translation);
            lines.AddRange(explain.Analyzes == false ? [] : [$"Rows returned: {rows}"]);
        }
        else if (explain.Analyzes == true)
        {
            new ChangeRun(session, change).Execute(translate, CollectLines);
        }
        else
        {
            int rows = new ChangeRun(session, change).Plan(translate, null, CollectLines).Count;
            lines.Add($"Keys that would be modified: {rows}");
        }
        lines.Add($"Time: {session.Budget.ElapsedMicros / 1_000.0:0.000} ms");
        return new Result(static _ => "EXPLAIN", Columns, lines.Select(static line => (object?[])[line]));
    }

    private static IEnumerable<string> LinesOf(string alias, TableReader reader, JoinedRows rows, bool hasRun)
    {
        string paths = reader.AccessPaths.Count > 0 ? string.Join(", and ", reader.AccessPaths) : reader.AccessPathOf(reader.Conditions);
        yield return $"{reader.Table.Name}{(alias == reader.Table.Name ? "" : " " + alias)}: {paths}{(hasRun ? $" (rows read: {reader.RowsRead})" : "")}";
        if (reader.Conditions.Count > 0)
            yield return "  Filter: " + string.Join(" AND ", reader.Conditions.Select(static condition => $"{condition.Column.Name} {FormatComparison(condition)}"));
        if (reader.Aggregates.Count > 0)
        {
            yield return $"  Aggregated on each shard: {string.Join(", ", reader.Aggregates.Select(static aggregate =>
                aggregate.Column is null ? "count(*)" : $"{aggregate.Function.ToString().ToLowerInvariant()}({aggregate.Column.Name})"))}"
                + (reader.OutputColumns.Count == 0 ? "" : $" by {string.Join(", ", reader.OutputColumns.Select(static column => column.Name))}");
        }
        if (reader.Limit < long.MaxValue)
            yield return $"  First {reader.Limit} of each shard"
                + $"{(reader.Order.Count == 0 ? "" : " by " + string.Join(", ", reader.Order.Select(by =>
                    reader.OutputColumns[by.Column].Name + (by.IsDescending ? " DESC" : ""))))}";
        if (rows.IsInMemory)
            yield return "  Kept in memory for the join";
    }

    private static string FormatComparison(Condition condition) => condition.Comparison switch
    {
        Comparison.In => condition.Values.Count == 1 ? "= ?" : $"IN ({condition.Values.Count} values)",
        Comparison.NotIn => condition.Values.Count == 1 ? "<> ?" : $"NOT IN ({condition.Values.Count} values)",
        Comparison.Less => "< ?",
        Comparison.LessOrEqual => "<= ?",
        Comparison.Greater => "> ?",
        Comparison.GreaterOrEqual => ">= ?",
        Comparison.IsNull => "IS NULL",
        _ => "IS NOT NULL",
    };
}
