using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>A query that computes the rows that an INSERT, UPDATE or DELETE writes.</summary>
/// <param name="Columns">
/// The table columns whose new values each result row contains. For an UPDATE or a DELETE, the full Redis key precedes
/// them.
/// </param>
/// <param name="Target">The reader of the rows that are modified.</param>
internal sealed record BoundChange(string Sql, TableColumn[] Columns, TableReader? Target = null);

/// <summary>
/// Translates INSERT, UPDATE and DELETE into SELECT queries, because SQLite only computes the changes and never writes
/// data itself.
/// </summary>
/// <remarks><c>At</c> is an offset in the statement text for error messages, or -1 if there is none.</remarks>
internal sealed class ChangeBinder(Translation translation, Table table, Change change)
{
    private readonly QueryBinder _queries = new(translation);

    private string Name => change.Target.Alias?.Name ?? change.Target.Table.Name;

    /// <summary>Returns the columns that a statement lists, or else all visible columns.</summary>
    public static TableColumn[] ColumnsOf(Table table, IEnumerable<string>? names, int at)
    {
        TableColumn[] columns = [.. names?.Select(name => table.FindColumn(name, at)) ?? table.VisibleColumns];
        return columns.CountBy(static column => column.Name).FirstOrDefault(static named => named.Value > 1).Key is { } duplicate
            ? throw new SqlException(SqlState.DuplicateColumn, $"column {SqlException.Quote(duplicate)} specified more than once", at)
            : columns;
    }

    /// <summary>Builds the select list for the omitted columns that have a default or are NOT NULL.</summary>
    public static BoundChange Defaults(Translation translation, Table table, TableColumn[] given)
    {
        TableColumn[] rest = [.. table.Columns.Except(given).Where(static column => column.Declaration is { Default: not null } or { IsNotNull: true })];
        return new BoundChange(string.Join(", ", rest.Select(column => DefaultOf(translation, column).Sql)), rest);
    }

    /// <summary>
    /// Binds a column's default. The result has no error position, because the expression is not part of the current
    /// statement.
    /// </summary>
    public static TypedSql DefaultOf(Translation translation, TableColumn column) =>
        Assigned(translation, new ExpressionBinder(translation, new Scope(null) { RestrictedClause = "DEFAULT expressions" })
            .Bind(column.Declaration?.Default ?? new Literal(-1, LiteralKind.Null)), column) with
        {
            At = -1
        };

    public BoundChange BindInsert(Insert insert)
    {
        int at = insert.Target.At;
        TableColumn[] columns = insert.Rows is null ? [] : ColumnsOf(table, insert.Columns, at);
        TableColumn ColumnAt(int index) => index < columns.Length
            ? columns[index]
            : throw new SqlException(SqlState.Syntax,
            "INSERT has more expressions than target columns", insert.Rows!.At);
        BoundQuery rows = _queries.With(insert.With, null, scope => insert.Rows switch
        {
            null => new BoundQuery("SELECT 1", []),
            { Body: ValueRows values, With: [], Order: [], Limit: null, Offset: null } => _queries.Values(
                [.. values.Rows.Select(row => row.Select((value, index) => OrDefault(value, ColumnAt(index))).ToArray())],
                scope,
                (column, index) => [.. column.Select(value => Assigned(translation, value, ColumnAt(index)))]),
            var query => _queries.Bind(query, scope),
        });
        string[] given = [.. rows.Columns.Select((_, index) => Assigned(translation, rows.Column(index), ColumnAt(index)).Sql)];
        if (insert.Columns?.Length > given.Length)
            throw new SqlException(SqlState.Syntax, "INSERT has more target columns than expressions", at);
        BoundChange defaults = Defaults(translation, table, columns[..given.Length]);
        // The trailing 0 keeps the select list from being empty.
        return new BoundChange(
            $"SELECT {string.Join(", ", given.Append(defaults.Sql).Append("0").Where(static sql => sql.Length > 0))} "
            + $"FROM ({rows.Sql})",
            [.. columns[..given.Length], .. defaults.Columns]);
    }

    public BoundChange BindModify(Assignment[] assignments, Source? from, Expression? where) => BindModify(assignments, from, where, null);

    /// <summary>Binds the ON CONFLICT DO UPDATE action for the rows that already exist.</summary>
    /// <param name="excluded">The reader that the caller fills with the rows proposed for insertion.</param>
    public BoundChange Upsert(OnConflict conflict, TableReader excluded)
    {
        Expression keysMatch = new Binary(conflict.At, "=", new ColumnName(conflict.At, Name, table.Key.Name),
            new ColumnName(conflict.At, "excluded", table.Key.Name));
        return BindModify(conflict.Assignments!, null, conflict.Where is null ? keysMatch : new LogicalOperation(conflict.At, true, [keysMatch, conflict.Where]), excluded);
    }

    /// <param name="changed">The reader that the caller fills with the modified rows.</param>
    public BoundQuery Returning(SelectItem[] items, TableReader changed) => _queries.With(change.With, null, scope =>
    {
        var select = new SelectBinder(translation, scope);
        select.Add(changed, Name, change.Target.At);
        return select.Expressions.WithinClause("RETURNING", () => Bind(select, new Select(change.Target.At, items)));
    });

    private static BoundQuery Bind(SelectBinder binder, Select select) => binder.Bind(select, new Query(select.At, select), (null, 0));

    private static Expression OrDefault(Expression value, TableColumn column) =>
        value is DefaultValue ? column.Declaration?.Default ?? new Literal(value.At, LiteralKind.Null) : value;

    /// <summary>
    /// Converts a value for assignment to a column. Unlike a cast, it does not truncate text, so an overlong value is
    /// rejected when it is written.
    /// </summary>
    private static TypedSql Assigned(Translation translation, TypedSql value, TableColumn column) => Casts.IsAssignable(value.Type, column.Type)
        ? translation.Convert(value, (column.Type.Element ?? column.Type).Family == Family.Text
            ? column.Type.WithoutModifiers
            : column.Type)
        : throw new SqlException(SqlState.TypeMismatch,
            $"column {SqlException.Quote(column.Name)} is of type {column.Type.DisplayName} but expression is of type "
            + $"{value.Type.DisplayName}", value.At)
        {
            Hint = "You will need to rewrite or cast the expression."
        };

    private BoundChange BindModify(Assignment[] assignments, Source? from, Expression? where, TableReader? excluded)
    {
        int at = change.Target.At;
        TableReader target = translation.Session.NewReader(table);
        target.KeepDocuments();
        TableColumn[] columns = [.. assignments.Select(assignment => table.FindColumn(assignment.Column, assignment.At))];
        // Called only to reject a column that is assigned twice.
        ColumnsOf(table, assignments.Select(static assignment => assignment.Column), at);
        return new BoundChange(_queries.With(change.With, null, scope =>
        {
            var select = new SelectBinder(translation, scope);
            Relation relation = select.Add(target, Name, at);
            if (excluded is not null)
                select.Add(excluded, "excluded", at, areNamesQualified: true);
            select.Add("", () => new TypedSql(relation.SqlOf(Table.FullKey), SqlType.Bytes));
            foreach ((Assignment assignment, TableColumn column) in assignments.Zip(columns))
                select.Add("", () => select.Expressions.WithinClause("UPDATE", () =>
                    Assigned(translation, select.Expressions.Bind(OrDefault(assignment.Value, column)), column)));
            return Bind(select, new Select(at, []) { From = from, Where = where });
        }).Sql, columns, target);
    }
}
