using Torc.Search.Definitions;
using Torc.Search.SqlScans;
using Torc.Sql.Binding;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

/// <summary>
/// Executes DDL statements. A table definition is stored as a search index (FT.CREATE) whose fields carry the column
/// declarations. Inside BEGIN, every change is deferred until the commit (<see cref="PendingTables"/>).
/// </summary>
internal sealed class Definitions(SqlSession session)
{
    private const int KeysPerBatch = 500;

    /// <summary>Executes the statement and returns its command tag.</summary>
    public string Run(Statement statement)
    {
        string tag = statement switch
        {
            CreateTable => "CREATE TABLE",
            AddColumn => "ALTER TABLE",
            CreateIndex => "CREATE INDEX",
            DropTables => "DROP TABLE",
            _ => "TRUNCATE TABLE"
        };
        session.RequireWritable(tag);
        session.PausedResults.BufferRemainingRows(static query => query.ReadsCatalog);
        if (statement is CreateTable create)
            Create(create);
        else if (statement is AddColumn addition)
            Add(addition);
        else if (statement is CreateIndex index)
            RequireIndexed(index);
        else if (statement is DropTables drop)
            Drop(drop);
        else
            Array.ForEach([.. ((Truncate)statement).Tables.Select(session.FindTable)], DeleteAllRows);
        return tag;
    }

    /// <summary>Removes the declaration of a table whose rows have been deleted.</summary>
    public void Undeclare(Table table)
    {
        if (table.Key.Declaration is { IsSerial: true })
            session.Store.Call("DEL", table.SerialCounterKey);
        session.Store.Call("FT.DROPINDEX", Store.Utf8(table.Name));
    }

    private Table? FindDeclared(TableName name) => name.Schema is null or "public"
        ? session.Tables.FirstOrDefault(table => table.Name == name.Name)
        : throw new SqlException("3F000", $"schema {SqlException.Quote(name.Schema)} does not exist", name.At) { Hint = "All tables are in public." };

    private bool SkipOrThrow(bool maySkip, string code, string message, int at)
    {
        session.AddNotice(code, maySkip ? message + ", skipping" : throw new SqlException(code, message, at));
        return true;
    }

    private void Create(CreateTable create)
    {
        if (FindDeclared(create.Table) is not null && SkipOrThrow(create.IfNotExists, SqlState.DuplicateTable,
            $"relation {SqlException.Quote(create.Table.Name)} already exists", create.Table.At))
            return;
        (string prefix, DocumentKind kind) = (create.Table.Name + ":", DocumentKind.Hash);
        foreach (Option option in create.Options)
        {
            (prefix, kind) = (option.Name, option.Value.ToLowerInvariant()) switch
            {
                ("prefix", not "") => (option.Value, kind),
                ("type", "hash" or "json" or "string") => (prefix, Enum.Parse<DocumentKind>(option.Value, ignoreCase: true)),
                _ => throw new SqlException(SqlState.BadParameter,
                    $"invalid option {SqlException.Quote(option.Name)}", option.At)
                {
                    Hint = "Valid options are prefix = 'text' (not empty) and type = 'hash', 'json' or 'string'.",
                },
            };
        }
        if (create.Columns.Where(static column => column.Declaration.IsKey).Skip(1).FirstOrDefault() is { } second)
            throw new SqlException(SqlState.BadDefinition,
                $"multiple primary keys for table {SqlException.Quote(create.Table.Name)} are not allowed", second.At);
        if (create.Columns.GroupBy(static column => column.Name).SelectMany(static same => same.Skip(1)).FirstOrDefault() is { } duplicate)
            throw new SqlException(SqlState.DuplicateColumn, $"column {SqlException.Quote(duplicate.Name)} specified more than once", duplicate.At);
        string[] arguments = [create.Table.Name, "ON", $"{kind}", "PREFIX", "1", prefix, "SCHEMA", .. create.Columns.SelectMany(column => FieldOf(column, kind))];
        if (session.TransactionBlock.IsOpen)
            session.TransactionBlock.Tables.Create([.. arguments.Select(Store.Utf8)]);
        else
            session.Store.Call("FT.CREATE", arguments.Select(Store.Utf8));
    }

    private void Add(AddColumn addition)
    {
        Table table = FindDeclared(addition.Table) ?? throw new SqlException(SqlState.NoTable,
            $"relation {SqlException.Quote(addition.Table.Name)} has no table definition to alter", addition.Table.At);
        ColumnDefinition column = addition.Column;
        if (table.Columns.Any(other => other.Name == column.Name) && SkipOrThrow(addition.IfNotExists,
            SqlState.DuplicateColumn, $"column {SqlException.Quote(column.Name)} already exists", column.At))
            return;
        if (column.Declaration is { IsKey: true } or { IsNotNull: true } or { Default: not null } || !table.IsFromCreateTable)
            throw SqlException.NotSupported(
                "adding a column with PRIMARY KEY, NOT NULL or DEFAULT, or adding one to an FT.CREATE index,",
                column.At, "Existing rows have no value for the column.");
        string[] arguments = [table.Name, "SCHEMA", "ADD", .. FieldOf(column, table.Kind)];
        if (session.TransactionBlock.IsOpen)
            session.TransactionBlock.Tables.Alter(table, [.. arguments.Select(Store.Utf8)]);
        else
            session.Store.Call("FT.ALTER", arguments.Select(Store.Utf8));
    }

    /// <summary>
    /// Returns the FT.CREATE arguments for a column. An unindexed column becomes TEXT NOINDEX, which uses no memory. A
    /// TAG field's separator is a control character that rarely occurs in text, so that values are not split.
    /// </summary>
    private string[] FieldOf(ColumnDefinition definition, DocumentKind kind)
    {
        ColumnDeclaration declaration = definition.Declaration;
        TableColumn column = TableColumn.Of(definition.Name, SqlType.Of(declaration.Type), Origin.Field) with { Declaration = declaration };
        Family family = column.Type.Family;
        string? refused = declaration.IsKey && family is not (Family.Integer or Family.Text or Family.Uuid) ? $"a primary key of type {column.Type.DisplayName}"
            : declaration.IsSerial && !(declaration.IsKey && family == Family.Integer) ? "a serial column that is not the primary key"
            : family == Family.Bytes && kind != DocumentKind.Hash ? "bytea in JSON"
            : column.Type.IsOidAlias ? $"a column of type {column.Type.DisplayName}"
            : null;
        if (refused is not null)
            throw SqlException.NotSupported(refused, definition.At);
        // Bind the DEFAULT expression only to validate it.
        using (var translation = new Translation(session, [], []))
            ChangeBinder.DefaultOf(translation, column);
        string[] type = declaration.IsKey || !declaration.IsIndexed || family is Family.Bytes or Family.Json or Family.Array ? ["TEXT", "NOINDEX"]
            : family is Family.Text or Family.Uuid or Family.Boolean or Family.Interval
                ? ["TAG", "CASESENSITIVE", .. kind == DocumentKind.Hash ? ["SEPARATOR", "\u001f"] : (string[])[]]
            : ["NUMERIC"];
        return [kind == DocumentKind.Hash ? definition.Name : SchemaInference.JsonPathOf(definition.Name), "AS", definition.Name, .. type, "SQLTYPE", definition.Text];
    }

    private void RequireIndexed(CreateIndex index)
    {
        Table table = session.FindTable(index.Table);
        if (index.Columns.Select(name => table.FindColumn(name, index.Table.At)).FirstOrDefault(column =>
            !column.IsKey && (table.Index is null || IndexedFilters.StoredField(table.Index, column.Source) is null))
            is { } unindexed)
            throw SqlException.NotSupported($"adding an index on column {SqlException.Quote(unindexed.Name)}",
                index.Table.At, "CREATE TABLE indexes every column of a scalar type unless it is marked NOINDEX.");
        // SQLSTATE 00000 is successful_completion.
        session.AddNotice("00000", "these columns are already indexed");
    }

    private void Drop(DropTables drop)
    {
        List<Table> tables = [];
        foreach (TableName name in drop.Tables)
        {
            if (FindDeclared(name) is not { } table)
                SkipOrThrow(drop.IfExists, SqlState.NoTable, $"table {SqlException.Quote(name.Name)} does not exist", name.At);
            else
                tables.Add(table.IsFromCreateTable ? table : throw new SqlException("42809",
                    $"{SqlException.Quote(name.Name)} is an index created by FT.CREATE", name.At)
                {
                    Hint = "Use FT.DROPINDEX to drop it.",
                });
        }
        foreach (Table table in tables.Where(static table => !table.IsUncommitted))
        {
            // Check permissions up front, so that the drop cannot be denied after the rows have been deleted.
            session.Store.RequirePermission("FT.DROPINDEX", Store.Utf8(table.Name));
            if (table.Key.Declaration is { IsSerial: true })
                session.Store.RequirePermission("DEL", table.SerialCounterKey);
        }
        foreach (Table table in tables.Distinct())
        {
            DeleteAllRows(table);
            if (session.TransactionBlock.IsOpen)
                session.TransactionBlock.Tables.Drop(table);
            else
                Undeclare(table);
        }
    }

    private void DeleteAllRows(Table table)
    {
        session.PausedResults.BufferRemainingRows(query => query.Reads(table));
        if (session.TransactionBlock.IsOpen)
        {
            DeleteAtCommit(table);
            return;
        }
        foreach (byte[][] keys in session.NewReader(table).Keys([]).Chunk(KeysPerBatch))
        {
            session.Budget.CheckTimeout();
            session.Store.Call("UNLINK", keys);
        }
    }

    private void DeleteAtCommit(Table table)
    {
        TableReader reader = session.NewReader(table);
        reader.KeepDocuments();
        reader.AddOutput(Table.FullKey);
        foreach (byte[][] keys in reader.Read([], []).Select(TableReader.KeysIn))
            session.TransactionBlock.Add(keys.Select(key => new PendingRow(key, table.Kind, reader.DocumentsByKey![key], null)));
    }
}
