namespace Torc.Sql.Syntax;

/// <summary>
/// A parsed statement. In all syntax nodes, <c>At</c> is the offset in the statement text, for error messages.
/// </summary>
internal abstract record Statement;

internal sealed record QueryStatement(Query Query) : Statement;

internal sealed record Assignment(int At, string Column, Expression Value);

/// <summary>INSERT, UPDATE or DELETE.</summary>
internal abstract record Change(NamedSource Target) : Statement
{
    public CommonTable[] With { get; init; } = [];

    public SelectItem[]? Returning { get; init; }
}

/// <param name="Rows">The query that produces the rows, or null for DEFAULT VALUES.</param>
internal sealed record Insert(NamedSource Target, string[]? Columns, Query? Rows, OnConflict? OnConflict) : Change(Target);

/// <param name="Assignments">The assignments of DO UPDATE, or null for DO NOTHING.</param>
internal sealed record OnConflict(int At, string[]? Columns, Assignment[]? Assignments, Expression? Where);

internal sealed record Update(NamedSource Target, Assignment[] Assignments, Source? From, Expression? Where) : Change(Target);

internal sealed record Delete(NamedSource Target, Source? Using, Expression? Where) : Change(Target);

/// <summary>The type and constraints that follow the name in a column definition.</summary>
internal sealed record ColumnDeclaration(TypeName Type)
{
    public bool IsKey { get; init; }

    public bool IsNotNull { get; init; }

    /// <summary>Whether the column is a serial or identity column.</summary>
    public bool IsSerial { get; init; }

    public bool IsIndexed { get; init; } = true;

    public Expression? Default { get; init; }

    public string? DefaultText { get; init; }
}

/// <param name="Text">The source text of the declaration, which is stored and later parsed again.</param>
internal sealed record ColumnDefinition(int At, string Name, ColumnDeclaration Declaration, string Text);

/// <summary>An option of a statement. Its name and value are folded to lower case unless they were quoted.</summary>
internal sealed record Option(int At, string Name, string Value);

internal sealed record CreateTable(TableName Table, bool IfNotExists, ColumnDefinition[] Columns, Option[] Options) : Statement;

internal sealed record AddColumn(TableName Table, bool IfNotExists, ColumnDefinition Column) : Statement;

internal sealed record CreateIndex(TableName Table, string[] Columns) : Statement;

internal sealed record DropTables(TableName[] Tables, bool IfExists) : Statement;

internal sealed record Truncate(TableName[] Tables) : Statement;

/// <param name="Rows">The query whose rows COPY TO sends, or null for COPY FROM.</param>
internal sealed record Copy(TableName? Table, string[]? Columns, Query? Rows, Option[] Options) : Statement;

/// <param name="Analyzes">The value of the ANALYZE option, or null if it was not specified.</param>
internal sealed record Explain(Statement Statement, bool? Analyzes) : Statement;

internal enum TransactionStep
{
    Begin,
    SetMode,
    Commit,
    Rollback,
    Savepoint,
    Release,
    RollbackTo,
}

internal sealed record TransactionControl(TransactionStep Step, string Savepoint = "", bool? IsReadOnly = null) : Statement;

/// <param name="Name">The name of the setting, or null for RESET ALL.</param>
/// <param name="Value">The new value, or null to restore the default.</param>
internal sealed record SetSetting(int At, string CommandTag, string? Name, string? Value, bool IsLocal = false) : Statement;

internal sealed record ShowSetting(int At, string Name) : Statement;

/// <param name="IsWithHold">Whether the cursor is declared WITH HOLD, so that it outlives the commit.</param>
internal sealed record DeclareCursor(string Cursor, bool IsWithHold, Query Query) : Statement;

/// <param name="IsMove">Whether this is MOVE, which skips the rows instead of returning them.</param>
internal sealed record FetchRows(string Cursor, long Count, bool IsMove) : Statement;

/// <param name="Cursor">The name of the cursor, or null for CLOSE ALL.</param>
internal sealed record CloseCursor(string? Cursor) : Statement;

internal sealed record DiscardAll : Statement;

/// <param name="Name">The name of the prepared statement, or null for DEALLOCATE ALL.</param>
internal sealed record Deallocate(string? Name) : Statement;

/// <summary>A statement that is accepted but has no effect, such as VACUUM, ANALYZE or UNLISTEN.</summary>
internal sealed record NoOpStatement(string CommandTag) : Statement;
