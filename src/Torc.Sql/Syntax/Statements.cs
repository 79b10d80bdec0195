namespace Torc.Sql.Syntax;

internal abstract record Statement;

internal sealed record QueryStatement(Query Query) : Statement;

internal sealed record Assignment(int At, string Column, Expression Value);

/// <summary>INSERT, UPDATE or DELETE.</summary>
internal abstract record Change(NamedSource Target) : Statement
{
    public CommonTable[] With { get; init; } = [];

    public SelectItem[]? Returning { get; init; }
}

/// <param name="Rows">Null: DEFAULT VALUES.</param>
internal sealed record Insert(NamedSource Target, string[]? Columns, Query? Rows, OnConflict? OnConflict) : Change(Target);

/// <param name="Assignments">Null: DO NOTHING.</param>
internal sealed record OnConflict(int At, string[]? Columns, Assignment[]? Assignments, Expression? Where);

internal sealed record Update(NamedSource Target, Assignment[] Assignments, Source? From, Expression? Where) : Change(Target);

internal sealed record Delete(NamedSource Target, Source? Using, Expression? Where) : Change(Target);

/// <summary>All that a column's definition says behind its name.</summary>
internal sealed record ColumnDeclaration(TypeName Type)
{
    public bool IsKey { get; init; }

    public bool IsNotNull { get; init; }

    /// <summary>Serial, or an identity.</summary>
    public bool IsCounted { get; init; }

    public bool IsIndexed { get; init; } = true;

    public Expression? Default { get; init; }

    public string? DefaultText { get; init; }
}

/// <param name="Text">That parses to the declaration.</param>
internal sealed record ColumnDefinition(int At, string Name, ColumnDeclaration Declaration, string Text);

/// <summary>A name and its value in lower case, or as it was if it stood in quotes.</summary>
internal sealed record Option(int At, string Name, string Value);

internal sealed record CreateTable(TableName Table, bool MayExist, ColumnDefinition[] Columns, Option[] Options) : Statement;

internal sealed record AddColumn(TableName Table, bool MayExist, ColumnDefinition Column) : Statement;

internal sealed record CreateIndex(TableName Table, string[] Columns) : Statement;

internal sealed record DropTables(TableName[] Tables, bool MayLack) : Statement;

internal sealed record Truncate(TableName[] Tables) : Statement;

/// <param name="Rows">What COPY TO sends; null for COPY FROM.</param>
internal sealed record Copy(TableName? Table, string[]? Columns, Query? Rows, Option[] Options) : Statement;

/// <param name="Analyzes">Null: it does not say.</param>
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

internal sealed record Control(TransactionStep Step, string Savepoint = "", bool? IsReadOnly = null) : Statement;

/// <param name="Name">Null: all.</param>
/// <param name="Value">Null: its default.</param>
internal sealed record SetSetting(int At, string Tag, string? Name, string? Value, bool IsLocal = false) : Statement;

internal sealed record ShowSetting(int At, string Name) : Statement;

/// <param name="IsHeld">WITH HOLD: the cursor outlives the commit.</param>
internal sealed record DeclareCursor(string Cursor, bool IsHeld, Query Query) : Statement;

/// <param name="IsMove">MOVE: the rows are skipped.</param>
internal sealed record FetchRows(string Cursor, long Count, bool IsMove) : Statement;

/// <param name="Cursor">Null: all.</param>
internal sealed record CloseCursor(string? Cursor) : Statement;

internal sealed record DiscardAll : Statement;

/// <param name="Name">Null: all.</param>
internal sealed record Deallocate(string? Name) : Statement;

/// <summary>What clients send for upkeep, and has nothing to do here: VACUUM, ANALYZE, UNLISTEN.</summary>
internal sealed record Idle(string Tag) : Statement;
