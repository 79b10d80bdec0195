namespace Torc.Sql.Syntax;

/// <summary>A node of a parsed expression.</summary>
/// <param name="At">The node's offset in the statement text, for error messages.</param>
internal abstract record Expression(int At);

internal enum LiteralKind
{
    Null,
    Boolean,
    Number,
    Text,
}

internal sealed record Literal(int At, LiteralKind Kind, string Text = "") : Expression(At);

/// <param name="Number">The one-based parameter number, as in $1.</param>
internal sealed record Parameter(int At, int Number) : Expression(At);

internal sealed record ColumnName(int At, string? Table, string Column) : Expression(At);

internal sealed record Star(int At, string? Table) : Expression(At);

internal sealed record DefaultValue(int At) : Expression(At);

/// <param name="Operator">An operator symbol, "not", or a test such as "is null".</param>
internal sealed record Unary(int At, string Operator, Expression Operand) : Expression(At);

/// <param name="Operator">
/// An operator symbol, or "is not distinct from". As in PostgreSQL, LIKE is ~~ and ILIKE is ~~*.
/// </param>
internal sealed record Binary(int At, string Operator, Expression Left, Expression Right) : Expression(At);

internal sealed record LogicalOperation(int At, bool IsAnd, Expression[] Operands) : Expression(At);

internal sealed record InList(int At, Expression Operand, Expression[] Items) : Expression(At);

/// <summary>A comparison with ANY or ALL, whose right side is an array or a <see cref="Subquery"/>.</summary>
internal sealed record Quantified(int At, string Operator, bool IsAll, Expression Left, Expression Right) : Expression(At);

internal enum SubqueryKind
{
    Value,
    Exists,
    Array,
}

internal sealed record Subquery(int At, SubqueryKind Kind, Query Query) : Expression(At);

internal sealed record Case(int At, Expression? Operand, (Expression When, Expression Then)[] Branches, Expression? Else) : Expression(At);

internal sealed record TypeName(int At, string Name, int[] Modifiers, bool IsArray = false);

internal sealed record Cast(int At, Expression Operand, TypeName Type) : Expression(At);

internal sealed record ArrayConstructor(int At, Expression[] Items) : Expression(At);

internal sealed record Subscript(int At, Expression Operand, Expression Index) : Expression(At);

internal sealed record RowConstructor(int At, Expression[] Items) : Expression(At);

internal sealed record Call(int At, string Name, params Expression[] Arguments) : Expression(At)
{
    public bool IsDistinct { get; init; }

    public Ordering[] Order { get; init; } = [];

    /// <summary>Whether <see cref="Order"/> comes from a WITHIN GROUP clause.</summary>
    public bool IsWithinGroup { get; init; }

    public Expression? Filter { get; init; }

    public Window? Over { get; init; }
}

internal sealed record Ordering(Expression Key, bool IsDescending, bool AreNullsFirst);

/// <param name="Base">The name of an existing window that this window extends.</param>
internal sealed record Window(int At, string? Base, Expression[] Partition, Ordering[] Order, Frame? Frame);

/// <param name="Unit">"rows", "range" or "groups".</param>
/// <param name="Exclusion">The keywords after EXCLUDE, or null if the clause is absent.</param>
internal sealed record Frame(string Unit, FrameBound Start, FrameBound End, string? Exclusion);

/// <param name="Keywords">
/// The keywords of the bound: "preceding" or "following" if it has an offset, and otherwise the full phrase, such as
/// "current row".
/// </param>
internal sealed record FrameBound(Expression? Offset, string Keywords);
