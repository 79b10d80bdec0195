using Torc.Sql.Sqlite;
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

    /// <summary>Comparing it with an equal number that is spelled differently is an error.</summary>
    public bool ComparesSpelling { get; init; }

    /// <summary>The value as a key by which rows are merged, as in GROUP BY and DISTINCT.</summary>
    public Typed AsKey => this with { ComparesSpelling = Type.MayBeText };

    /// <summary>
    /// The SQL to use wherever SQLite compares, sorts or groups the value, and for the columns of a subquery. SQLite
    /// passes the collation of an operand up to the enclosing expression, so other types must reset it.
    /// </summary>
    public string Collated => ComparesSpelling ? $"({Sql} COLLATE {Collations.BySpelling})"
        : ValueOrder.NeedsCollation(Type) ? $"({Sql} COLLATE {ValueOrder.Of(Type).Name})"
        : Sql.Contains(" COLLATE ", StringComparison.Ordinal) ? $"({Sql} COLLATE BINARY)"
        : Sql;

    public static string CollatedList(IEnumerable<Typed> values) =>
        string.Join(", ", values.Select(static value => value.Collated));
}
