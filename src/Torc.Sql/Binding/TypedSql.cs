using Torc.Sql.Sqlite;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>A bound expression: its SQL for SQLite, which never needs extra parentheses, and its type.</summary>
/// <param name="At">The position in the statement for error messages, or -1.</param>
internal sealed record TypedSql(string Sql, SqlType Type, int At = -1)
{
    /// <summary>Whether the expression is a constant: a literal, or a parameter with a bound value.</summary>
    public bool IsConstant { get; init; }

    public object? Value { get; init; }

    /// <summary>The parameter number if this is a parameter whose type is still unknown, and otherwise 0.</summary>
    public int UntypedParameter { get; init; }

    /// <summary>
    /// Whether it is an error to compare the value with an equal number that is spelled differently, such as 1.1 and
    /// 1.10. This applies to values that look numeric but may be text, such as version numbers.
    /// </summary>
    public bool ComparesSpelling { get; init; }

    /// <summary>The value as a key by which rows are merged, as in GROUP BY and DISTINCT.</summary>
    public TypedSql AsGroupingKey => this with { ComparesSpelling = Type.IsInferredFromText };

    /// <summary>
    /// The SQL to use wherever SQLite compares, sorts or groups the value, and for the columns of a subquery. SQLite
    /// passes the collation of an operand up to the enclosing expression, so other types must reset it.
    /// </summary>
    public string Collated => ComparesSpelling ? $"({Sql} COLLATE {Collations.InferredNumeric})"
        : ValueOrder.NeedsCollation(Type) ? $"({Sql} COLLATE {ValueOrder.Of(Type).Name})"
        : Sql.Contains(" COLLATE ", StringComparison.Ordinal) ? $"({Sql} COLLATE BINARY)"
        : Sql;

    public static string CollatedList(IEnumerable<TypedSql> values) =>
        string.Join(", ", values.Select(static value => value.Collated));
}
