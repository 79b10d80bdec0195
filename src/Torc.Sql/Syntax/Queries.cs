namespace Torc.Sql.Syntax;

/// <summary>
/// A parsed query. In all syntax nodes, <c>At</c> is the offset in the statement text, for error messages.
/// </summary>
internal sealed record Query(int At, QueryBody Body)
{
    public CommonTable[] With { get; init; } = [];

    public Ordering[] Order { get; init; } = [];

    public Expression? Limit { get; init; }

    public Expression? Offset { get; init; }

    /// <summary>Whether the query has a locking clause, such as FOR UPDATE or FOR SHARE.</summary>
    public bool HasLockingClause { get; init; }
}

/// <summary>A common table expression, which is one item of a WITH clause.</summary>
internal sealed record CommonTable(int At, string Name, string[]? Columns, Query Query, bool MayRecurse);

internal abstract record QueryBody(int At);

internal sealed record Select(int At, SelectItem[] Items) : QueryBody(At)
{
    public bool IsDistinct { get; init; }

    public Expression[] DistinctOn { get; init; } = [];

    /// <summary>The FROM clause. Comma-separated tables become inner joins without a condition.</summary>
    public Source? From { get; init; }

    public Expression? Where { get; init; }

    public Expression[]? GroupBy { get; init; }

    public Expression? Having { get; init; }

    public (string Name, Window Window)[] Windows { get; init; } = [];
}

internal sealed record SelectItem(Expression Value, string? Alias = null);

internal sealed record ValueRows(int At, Expression[][] Rows) : QueryBody(At);

/// <param name="Operator">"union", "intersect" or "except".</param>
internal sealed record SetOperation(int At, string Operator, bool IsAll, Query Left, Query Right) : QueryBody(At);

/// <summary>A parenthesized query that has further clauses, such as ORDER BY, outside the parentheses.</summary>
internal sealed record ParenthesizedQuery(int At, Query Query) : QueryBody(At);

internal sealed record TableName(int At, string? Schema, string Name);

internal sealed record Alias(string Name, string[]? Columns = null);

/// <summary>An item of a FROM clause.</summary>
internal abstract record Source(int At);

internal sealed record NamedSource(TableName Table, Alias? Alias = null) : Source(Table.At);

internal sealed record QuerySource(int At, Query Query, Alias? Alias) : Source(At);

internal sealed record FunctionSource(Call Call, bool WithOrdinality, Alias? Alias) : Source(Call.At);

/// <param name="Kind">"inner", "left", "right" or "full".</param>
internal sealed record Join(int At, string Kind, Source Left, Source Right) : Source(At)
{
    public Expression? On { get; init; }

    public string[]? Using { get; init; }

    public bool IsNatural { get; init; }
}
