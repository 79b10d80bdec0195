using Torc.Sql.Catalog;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>
/// Adds the items of a FROM clause to a scope. Their SQL is generated lazily, once it is known which columns the query
/// uses.
/// </summary>
/// <remarks><c>At</c> is an offset in the statement text for error messages, or -1 if there is none.</remarks>
internal sealed class FromBinder(Translation translation, Scope scope, ExpressionBinder expressions)
{
    /// <summary>
    /// Makes SQLite materialize a subquery, so that its rows have the row IDs that a RIGHT or FULL JOIN needs.
    /// </summary>
    private const string Materialize = " LIMIT -1";

    /// <summary>Adds a source to the scope's relations, and returns a function that generates its SQL.</summary>
    public Func<string> Add(Source source)
    {
        (Func<string> sql, List<Attribute> attributes) = Bind(source, needsRowIds: false);
        scope.Attributes = [.. scope.Attributes, .. attributes];
        return sql;
    }

    /// <summary>Adds a stored table for which the caller has already created a reader.</summary>
    public Func<string> Add(TableReader reader, string name, int at, bool areNamesQualified = false)
    {
        (Func<string> sql, List<Attribute> attributes) = BindTable(reader, new Alias(name), at, needsRowIds: false);
        scope.Attributes = [.. scope.Attributes, .. areNamesQualified ? [] : attributes];
        return sql;
    }

    /// <param name="needsRowIds">
    /// Whether the source is the right side of a RIGHT or FULL JOIN, whose matched rows SQLite has to track.
    /// </param>
    private (Func<string>, List<Attribute>) Bind(Source source, bool needsRowIds)
    {
        string alias = translation.NewAlias();
        switch (source)
        {
            case Join join:
                return BindJoin(join);
            case QuerySource inner:
                BoundQuery query = translation.BindUnflattened(() => new QueryBinder(translation).Bind(inner.Query, scope.Outer));
                return Derived($"({query.Sql})", alias, inner.Alias ?? new Alias(alias), ColumnsOf(query), source.At);
            case FunctionSource { Call: { Name: "pg_get_keywords", Arguments: [] }, WithOrdinality: false } keywords:
                return BindTable(CatalogTables.Keywords, keywords.Alias, alias, source.At, needsRowIds);
            case FunctionSource function:
                return BindFunction(function, alias);
            case NamedSource { Table: { Schema: null } name } named when scope.FindCommonTable(name.Name) is { } common:
                translation.AddCost(common.Cost, source.At);
                return Derived(common.Alias, alias, named.Alias ?? new Alias(name.Name), ColumnsOf(common.Query), source.At);
            case NamedSource named when CatalogTables.Find(named.Table.Schema, named.Table.Name) is { } catalog:
                return BindTable(catalog, named.Alias, alias, source.At, needsRowIds);
            default:
                var table = (NamedSource)source;
                return BindTable(translation.Session.NewReader(translation.Session.FindSource(table.Table)),
                    table.Alias ?? new Alias(table.Table.Name), source.At, needsRowIds);
        }
    }

    private IEnumerable<(string, SqlType, string)> ColumnsOf(BoundQuery query) =>
        query.Columns.Select((column, index) =>
        (column.Name, translation.ResolveUnknown(query.Column(index)).Type, $"c{index}"));

    private Func<string> VirtualTableSql(JoinedRows rows, string alias, bool needsRowIds) => () => needsRowIds
        ? $"(SELECT * FROM {translation.AttachTable(rows)}{Materialize}) AS {alias}"
        : $"{translation.AttachTable(rows)} AS {alias}";

    private (Func<string>, List<Attribute>) BindTable(TableReader reader, Alias name, int at, bool needsRowIds)
    {
        var relation = new Relation(name.Name, translation.NewAlias(), reader);
        JoinedRows rows = translation.AddRowSource(reader);
        translation.Readers.Add((name.Name, reader, rows));
        return (VirtualTableSql(rows, relation.Alias, needsRowIds), Register(relation, name, at, reader.Table.Columns.OrderBy(static column => column.IsHidden)
            .Select(column => new Attribute(column.Name, TypeOf(column), () => SqlOf(column))
            { IsHidden = column.IsHidden, Relation = relation, Column = column })));

        string SqlOf(TableColumn column) => translation.ColumnValueSql(column, relation.SqlOf(column));

        // A query treats an undeclared column as numeric if its text has a fixed number format, but a statement that
        // writes never relies on that guess.
        SqlType TypeOf(TableColumn column) =>
            column.IsGuessedFromText && (reader.StatementModifiesData || !column.HasFixedFormat)
                ? SqlType.InferredNumeric
                : column.Type;
    }

    private (Func<string>, List<Attribute>) BindTable(CatalogTable catalog, Alias? name, string alias, int at, bool needsRowIds)
    {
        JoinedRows rows = translation.AddRowSource(catalog.Open(translation.Session));
        var columns = catalog.Columns.Select(static (column, index) => (column.Name, column.Type, $"c{index}"));
        return (VirtualTableSql(rows, alias, needsRowIds), Derived("", alias, name ?? new Alias(catalog.Name), columns, at).Item2);
    }

    private (Func<string>, List<Attribute>) Derived(
        string sql, string alias, Alias name, IEnumerable<(string Name, SqlType Type, string Sql)> columns, int at) =>
        (() => $"{sql} AS {alias}", Register(new Relation(name.Name, alias), name, at,
            columns.Select(column => new Attribute(column.Name, column.Type, () => $"({alias}.{column.Sql})"))));

    private (Func<string>, List<Attribute>) BindFunction(FunctionSource function, string alias)
    {
        TypedSql value = expressions.WithinClause("FROM", () => translation.ResolveUnknown(expressions.Calls.BindValue(function.Call)));
        Alias name = function.Alias ?? new Alias(function.Call.Name);
        if (CallBinder.ReturnsKeyValueRows(function.Call))
            return BindKeyValueRows(function, value, name, alias);
        bool hasRows = CallBinder.ReturnsRows(function.Call);
        (string, SqlType, string) item =
            (function.Call.Name.Contains("_elements", StringComparison.Ordinal) ? "value" : name.Name,
            hasRows ? value.Type.Element! : value.Type, "value");
        (Func<string> sql, List<Attribute> attributes) = Derived(
            $"json_each({(hasRows ? value.Sql : translation.CallCustom("array", Arrays.Write, value.Sql))})", alias, name,
            function.WithOrdinality ? [item, ("ordinality", SqlType.Int8, "key + 1")] : [item], function.At);
        // A function's table alias also refers to its only column.
        if (attributes[0].Name != name.Name && attributes.Count == 1)
            attributes.Add(attributes[0] with { Name = name.Name, IsHidden = true });
        return (sql, attributes);
    }

    private (Func<string>, List<Attribute>) BindKeyValueRows(FunctionSource function, TypedSql rows, Alias name, string alias)
    {
        (string, SqlType, string)[] columns =
        [
            ("key", SqlType.Text, "value ->> 0"), ("value", rows.Type.Element!, "value ->> 1"),
            ("ordinality", SqlType.Int8, "key + 1"),
        ];
        return Derived($"json_each({rows.Sql})", alias, name, columns[..(function.WithOrdinality ? 3 : 2)], function.At);
    }

    private List<Attribute> Register(Relation relation, Alias name, int at, IEnumerable<Attribute> attributes)
    {
        if (scope.Relations.Exists(other => other.Name == relation.Name))
            throw new SqlException(SqlState.DuplicateAlias, $"table name {SqlException.Quote(relation.Name)} specified more than once", at);
        relation.Attributes.AddRange(attributes.Select((attribute, index) =>
            name.Columns?.ElementAtOrDefault(index) is { } other ? attribute with { Name = other } : attribute));
        if (name.Columns?.Length > relation.Attributes.Count(static attribute => !attribute.IsHidden))
            throw new SqlException(SqlState.BadReference,
                $"table {SqlException.Quote(relation.Name)} has fewer columns than specified", at);
        scope.Relations.Add(relation);
        return relation.Attributes;
    }

    private (Func<string>, List<Attribute>) BindJoin(Join join)
    {
        (List<Attribute> outside, int first) = (scope.Attributes, scope.Relations.Count);
        (Func<string> left, List<Attribute> lefts) = Bind(join.Left, needsRowIds: false);
        (scope.Attributes, int middle) = ([.. outside, .. lefts], scope.Relations.Count);
        (Func<string> right, List<Attribute> rights) = Bind(join.Right, needsRowIds: join.Kind is "right" or "full");
        scope.Attributes = [.. lefts, .. rights];

        // ON conditions can be pushed down only to a side whose unmatched rows the join discards.
        Relation[] filterable = [.. scope.Relations.Where((_, index) =>
            index >= first && (join.Kind == "inner" || join.Kind == (index < middle ? "right" : "left")))];
        List<string> conditions = join.On is null ? [] : expressions.WithinClause("JOIN conditions",
            () => new Pushdown(translation, scope, expressions).Conditions(join.On, "JOIN/ON", filterable));
        List<Attribute> attributes = MergeColumns(join, lefts, rights, conditions);
        scope.Attributes = outside;
        for (int index = first; index < scope.Relations.Count; index++)
            scope.Relations[index].IsNullableSide |= join.Kind == "full" || join.Kind == (index < middle ? "right" : "left");
        string on = conditions.Count == 0 ? "1" : ExpressionBinder.JoinBalanced([.. conditions], "AND");
        return (() => $"{left()} {join.Kind} JOIN {(join.Right is Join ? $"({right()})" : right())} ON {on}", attributes);
    }

    /// <summary>Returns the columns of a join. The USING columns come first, and appear only once.</summary>
    private List<Attribute> MergeColumns(Join join, List<Attribute> lefts, List<Attribute> rights, List<string> conditions)
    {
        string[] names = join.IsNatural
            ? [.. lefts.Where(static left => !left.IsHidden).Select(static left => left.Name)
            .Intersect(rights.Where(static right => !right.IsHidden).Select(static right => right.Name))]
            : join.Using ?? [];
        List<Attribute> merged = [];
        foreach (string name in names)
        {
            Attribute Side(List<Attribute> side) => new Scope(null) { Attributes = side }.FindLocal(new ColumnName(join.At, null, name))
                ?? throw new SqlException(SqlState.NoColumn,
                    $"column {SqlException.Quote(name)} specified in USING clause does not exist in both tables",
                    join.At);
            (Attribute left, Attribute right) = (Side(lefts), Side(rights));
            TypedSql[] both = translation.Unify([new TypedSql(left.Sql(), left.Type, join.At), new TypedSql(right.Sql(), right.Type, join.At)], "JOIN/USING");
            conditions.Add(new Operators(translation)
                .Apply("=", new TypedSql(left.Sql(), left.Type), new TypedSql(right.Sql(), right.Type), join.At).Sql);
            Attribute kept = join.Kind == "right" ? right : left;
            merged.Add(join.Kind != "full" && kept.Type.Oid == both[0].Type.Oid ? kept with { IsHidden = false }
                : new Attribute(name, both[0].Type, () => join.Kind == "full"
                    ? $"coalesce({both[0].Sql}, {both[1].Sql})"
                    : both[join.Kind == "right" ? 1 : 0].Sql));
        }
        return [.. merged, .. lefts.Concat(rights).Where(attribute => !names.Contains(attribute.Name))];
    }
}
