namespace Torc.Sql.Binding;

/// <summary>A whole query of SQLite, whose columns are c0, c1, …</summary>
/// <param name="Columns">Their SQL says nothing.</param>
internal sealed record BoundQuery(string Sql, IReadOnlyList<(string Name, Typed Value)> Columns)
{
    /// <summary>FOR UPDATE: behind its columns a row has the key that each of these read.</summary>
    public IReadOnlyList<Tables.TableReader> Locked { get; init; } = [];

    /// <summary>For each column, the table column that it shows unchanged, if any. May be empty.</summary>
    public IReadOnlyList<Attribute?> Origins { get; init; } = [];

    public static string List(IEnumerable<string> columns) => string.Join(", ", columns.Select(static (sql, place) => $"{sql} AS c{place}"));

    /// <summary>A column as a query around this one has it.</summary>
    public Typed Column(int place) => new($"c{place}", Columns[place].Value.Type, Columns[place].Value.At) { Parameter = Columns[place].Value.Parameter };
}
