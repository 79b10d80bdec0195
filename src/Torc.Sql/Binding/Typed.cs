using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>An expression as SQLite is to compute it. Its SQL is one operand: it needs no parentheses around it.</summary>
internal sealed record Typed(string Sql, SqlType Type, int At = -1)
{
    /// <summary>It is a literal, or a parameter that has its value.</summary>
    public bool IsKnown { get; init; }

    public object? Value { get; init; }

    /// <summary>Of a parameter that has no type yet; otherwise 0.</summary>
    public int Parameter { get; init; }

    /// <summary>Of a known interval, what was written as months and years.</summary>
    public int Months { get; init; }
}

/// <summary>A whole query of SQLite, whose columns are c0, c1, …</summary>
/// <param name="Columns">Their SQL says nothing.</param>
internal sealed record BoundQuery(string Sql, IReadOnlyList<(string Name, Typed Value)> Columns)
{
    /// <summary>FOR UPDATE: behind its columns a row has the key that each of these read.</summary>
    public IReadOnlyList<Tables.TableReader> Locked { get; init; } = [];

    public static string List(IEnumerable<string> columns) => string.Join(", ", columns.Select(static (sql, place) => $"{sql} AS c{place}"));

    /// <summary>A column as a query around this one has it.</summary>
    public Typed Column(int place) => new($"c{place}", Columns[place].Value.Type, Columns[place].Value.At) { Parameter = Columns[place].Value.Parameter };
}
