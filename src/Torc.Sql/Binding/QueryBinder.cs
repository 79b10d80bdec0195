using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>
/// Translates a query to SQLite's SQL: its WITH clause, set operations, VALUES, ORDER BY, LIMIT and OFFSET.
/// </summary>
/// <remarks><c>At</c> is an offset in the statement text for error messages, or -1 if there is none.</remarks>
internal sealed class QueryBinder(Translation translation)
{
    public static string OrderBy(IEnumerable<string> keys, Ordering[] order) =>
        order.Length == 0 ? "" : " ORDER BY " + string.Join(", ", keys.Zip(order, ExpressionBinder.OrderByTerm));

    public static string Limit((long? Limit, long Offset) bounds) => bounds == (null, 0) ? "" : $" LIMIT {bounds.Limit ?? -1} OFFSET {bounds.Offset}";

    /// <summary>
    /// Returns the index of the result column that a key refers to by position or name, or null for any other
    /// expression.
    /// </summary>
    public static int? ColumnIndexOf(Expression key, IEnumerable<string> names, string clause)
    {
        if (key is Literal { Kind: LiteralKind.Number } literal)
            return int.TryParse(literal.Text, out int number) && number >= 1 && number <= names.Count()
                ? number - 1
                : throw new SqlException(SqlState.BadReference,
                $"{clause} position {literal.Text} is not in select list", key.At);
        return key is ColumnName { Table: null } name && names.ToList().IndexOf(name.Column) is >= 0 and int index ? index : null;
    }

    /// <param name="mayLock">Whether FOR UPDATE is allowed, which is true only for a top-level query.</param>
    public BoundQuery Bind(Query query, Scope? outer, bool mayLock = false) => With(query.With, outer, scope =>
    {
        if (query.HasLockingClause && !(mayLock && query.Body is Select))
            throw SqlException.NotSupported("FOR UPDATE within another query", query.At);
        (long? Limit, long Offset) bounds = (EvaluateCount(query.Limit, "LIMIT"), EvaluateCount(query.Offset, "OFFSET") ?? 0);
        if (query.Body is Select select)
            return new SelectBinder(translation, scope).Bind(select, query, bounds);
        BoundQuery body = query.Body switch
        {
            ValueRows rows => Values(rows.Rows, scope, (column, _) => translation.Unify(column, "VALUES")),
            SetOperation operation => BindSetOperation(operation, Bind(operation.Left, scope), Bind(operation.Right, scope)),
            _ => Bind(((ParenthesizedQuery)query.Body).Query, scope),
        };
        IEnumerable<string> keys = query.Order.Select(by => $"c{ColumnIndexOf(by.Key, body.Columns.Select(static column => column.Name), "ORDER BY")
            ?? throw SqlException.NotSupported("ORDER BY on anything other than a result column after UNION or VALUES",
                by.Key.At, "Make the query a subquery in FROM.")}");
        return body with { Sql = $"SELECT * FROM ({body.Sql}){OrderBy(keys, query.Order)}{Limit(bounds)}" };
    });

    /// <summary>Binds a query body with these common table expressions in scope.</summary>
    public BoundQuery With(CommonTable[] tables, Scope? outer, Func<Scope?, BoundQuery> bind)
    {
        if (tables.Length == 0)
            return bind(outer);
        var scope = new Scope(outer);
        List<string> definitions = [.. tables.Select(table => Define(table, scope))];
        BoundQuery body = bind(scope);
        return body with { Sql = $"WITH {string.Join(", ", definitions)} SELECT * FROM ({body.Sql})" };
    }

    /// <param name="unify">Converts the values of the column with the given index to a common type.</param>
    public BoundQuery Values(Expression[][] rows, Scope? outer, Func<TypedSql[], int, TypedSql[]> unify)
    {
        if (Array.Find(rows, row => row.Length != rows[0].Length) is { } other)
            throw new SqlException(SqlState.Syntax, "VALUES lists must all be the same length", other[0].At);
        var expressions = new ExpressionBinder(translation, new Scope(outer) { RestrictedClause = "VALUES" });
        TypedSql[][] columns = [.. rows[0].Select((_, index) => unify([.. rows.Select(row => expressions.Bind(row[index]))], index))];
        string list = string.Join(", ",
            rows.Select((_, row) => $"({string.Join(", ", columns.Select(column => column[row].Collated))})"));
        static string Collated(TypedSql[] column, int index) => new TypedSql($"column{index + 1}", column[0].Type).Collated;
        return new BoundQuery(
            $"SELECT {BoundQuery.SelectList(columns.Select(Collated))} FROM (VALUES {list})",
            [.. columns.Select(static (column, index) => ($"column{index + 1}", new TypedSql("", column[0].Type, column[0].At)))]);
    }

    private long? EvaluateCount(Expression? bound, string clause)
    {
        if (bound is null)
            return null;
        long? value = (long?)translation.Evaluate(translation.Coerce(
            new ExpressionBinder(translation, new Scope(null) { RestrictedClause = clause }).Bind(bound), SqlType.Int8, clause));
        return value < 0 ? throw new SqlException(clause == "LIMIT" ? SqlState.BadLimit : "2201X", $"{clause} must not be negative", bound.At) : value;
    }

    /// <summary>
    /// Binds one common table expression. SQLite requires the recursive term to be a plain SELECT directly after UNION.
    /// </summary>
    private string Define(CommonTable table, Scope scope)
    {
        if (scope.CommonTables.ContainsKey(table.Name))
            throw new SqlException(SqlState.DuplicateAlias, $"WITH query name {SqlException.Quote(table.Name)} specified more than once", table.At);
        string alias = translation.NewAlias();
        SetOperation? union = table is
        {
            MayRecurse: true,
            Query:
            {
                Body: SetOperation { Operator: "union" } operation, Order: [], Limit: null, Offset: null, With: []
            }
        } ? operation : null;
        (long cost, BoundQuery first) = (translation.Cost, translation.BindUnflattened(() => Bind(union?.Left ?? table.Query, scope)));
        if (table.Columns?.Length > first.Columns.Count)
            throw new SqlException(SqlState.BadReference,
                $"WITH query {SqlException.Quote(table.Name)} has fewer columns than specified", table.At);
        TypedSql CteColumn(TypedSql column) =>
            union is null ? column : column with { Type = translation.ResolveUnknown(column).Type.WithoutModifiers };
        scope.CommonTables[table.Name] = new BoundTable(alias, first with
        {
            Columns = [.. first.Columns.Select((column, index) =>
                (table.Columns?.ElementAtOrDefault(index) ?? column.Name, CteColumn(column.Value)))]
        }, translation.Cost - cost);
        if (union is null)
            return $"{alias} AS ({first.Sql})";
        BoundQuery next = Bind(union.Right, scope);
        RequireSameWidth(union, first, next);
        foreach ((SqlType wanted, TypedSql step) in first.Columns.Zip(next.Columns, (own, other) => (CteColumn(own.Value).Type, other.Value)))
        {
            if (step is not { IsConstant: true, Value: null } && step.Type.Family != wanted.Family && !Casts.IsNoOp(step.Type, wanted))
                throw new SqlException(SqlState.TypeMismatch,
                    $"recursive query {SqlException.Quote(table.Name)} has type {wanted.DisplayName} in its first term, and "
                    + $"{step.Type.DisplayName} in the second", step.At)
                {
                    Hint = "Cast one of them."
                };
        }
        return $"{alias} AS (SELECT * FROM ({first.Sql}) UNION {(union.IsAll ? "ALL " : "")}{next.Sql})";
    }

    private static void RequireSameWidth(SetOperation operation, BoundQuery left, BoundQuery right)
    {
        if (left.Columns.Count != right.Columns.Count)
            throw new SqlException(SqlState.Syntax,
                $"each {operation.Operator.ToUpperInvariant()} query must have the same number of columns",
                operation.Right.At);
    }

    /// <summary>
    /// Binds a set operation. SQLite has no INTERSECT ALL or EXCEPT ALL, so these number the duplicates of each row to
    /// make them distinct.
    /// </summary>
    private BoundQuery BindSetOperation(SetOperation operation, BoundQuery left, BoundQuery right)
    {
        RequireSameWidth(operation, left, right);
        TypedSql[][] pairs = [.. left.Columns.Select((_, index) =>
            translation.Unify([left.Column(index), right.Column(index)], operation.Operator.ToUpperInvariant()))];
        string names = string.Join(", ", pairs.Select(static (_, index) => $"c{index}"));
        bool isNumbered = operation.IsAll && operation.Operator != "union";
        string Column(TypedSql value) => (operation.IsAll && !isNumbered ? value : value.AsGroupingKey).Collated;
        string Side(BoundQuery query, int side) =>
            $"SELECT {BoundQuery.SelectList(pairs.Select(pair => Column(pair[side])))} FROM ({query.Sql})" is var sql
                && isNumbered
            ? $"SELECT *, row_number() OVER (PARTITION BY {names}) FROM ({sql})"
            : sql;
        string combined = $"{Side(left, 0)} {operation.Operator}{(operation.IsAll && !isNumbered ? " ALL" : "")} {Side(right, 1)}";
        return new BoundQuery(isNumbered ? $"SELECT {names} FROM ({combined})" : combined,
            [.. left.Columns.Zip(pairs, static (column, pair) =>
            (column.Name, new TypedSql("", pair[0].Type, pair[0].At)))]);
    }
}
