namespace Torc.Sql.Binding;

/// <summary>A complete query in SQLite's SQL, whose result columns are named c0, c1, and so on.</summary>
/// <param name="Columns">
/// The names and types of the result columns. Their SQL text is not meaningful outside the query.
/// </param>
internal sealed record BoundQuery(string Sql, IReadOnlyList<(string Name, TypedSql Value)> Columns)
{
    /// <summary>
    /// The tables of a FOR UPDATE query. Each result row ends with one extra key column for each of them.
    /// </summary>
    public IReadOnlyList<Tables.TableReader> LockedTables { get; init; } = [];

    /// <summary>For each column, the table column that it shows unchanged, if any. May be empty.</summary>
    public IReadOnlyList<Attribute?> SourceColumns { get; init; } = [];

    public static string SelectList(IEnumerable<string> columns) => string.Join(", ", columns.Select(static (sql, index) => $"{sql} AS c{index}"));

    /// <summary>Returns a reference to a result column, for use in an enclosing query.</summary>
    /// <remarks><c>At</c> is an offset in the statement text for error messages, or -1 if there is none.</remarks>
    public TypedSql Column(int index) => new($"c{index}", Columns[index].Value.Type, Columns[index].Value.At)
    {
        UntypedParameter = Columns[index].Value.UntypedParameter
    };
}
