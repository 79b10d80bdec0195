using Torc.Sql.Syntax;
using Torc.Sql.Tables;

namespace Torc.Sql.Binding;

/// <summary>Translates one SELECT to SQLite's SQL, together with the ORDER BY and LIMIT of its query.</summary>
/// <remarks>
/// Pushdown hands filters, aggregates and limits to the shards that store the rows. A volatile function, such as
/// random(), can return a different value on each call. <c>At</c> is an offset in the statement text for error
/// messages, or -1 if there is none.
/// </remarks>
internal sealed class SelectBinder
{
    /// <summary>Below SQLite's column limit, to leave room for the columns that are added for sorting.</summary>
    private const int ColumnsMax = 1_600;

    private readonly Translation _translation;
    private readonly Pushdown _pushdown;
    private readonly List<Func<string>> _from = [];
    private readonly List<(string Name, Func<TypedSql> Bind)> _items = [];
    private List<string> _conditions = [];

    public SelectBinder(Translation translation, Scope? outer)
    {
        (_translation, Scope) = (translation, new Scope(outer));
        Expressions = new ExpressionBinder(translation, Scope);
        _pushdown = new Pushdown(translation, Scope, Expressions);
    }

    public Scope Scope { get; }

    public ExpressionBinder Expressions { get; }

    /// <summary>Adds the target table of a data-modifying statement, before the tables of FROM.</summary>
    public Relation Add(TableReader reader, string name, int at, bool areNamesQualified = false)
    {
        _from.Add(new FromBinder(_translation, Scope, Expressions).Add(reader, name, at, areNamesQualified));
        return Scope.Relations[^1];
    }

    /// <summary>Adds a result column before those of the select list.</summary>
    public void Add(string name, Func<TypedSql> bind) => _items.Add((name, bind));

    public BoundQuery Bind(Select select, Query query, (long? Limit, long Offset) bounds)
    {
        int volatileCalls = _translation.VolatileCalls;
        Scope.Windows = select.Windows;
        if (select.From is not null)
            _from.Add(new FromBinder(_translation, Scope, Expressions).Add(select.From));
        if (select.Where is not null)
            _conditions = Expressions.WithinClause("WHERE", () => _pushdown.Conditions(select.Where, "WHERE", Scope.Relations));
        _items.AddRange(select.Items.SelectMany(Expanded));
        if (_items.Count is 0 or > ColumnsMax)
            throw new SqlException(_items.Count == 0 ? SqlState.Syntax : "54011", _items.Count == 0 ? "SELECT * with "
                + "no tables specified is not valid"
                    : $"a select list can have at most {ColumnsMax} entries", select.At);
        TypedSql[] groups = Expressions.WithinClause("GROUP BY", () => GroupKeys(select.GroupBy ?? []));
        Scope.GroupKeys.UnionWith(groups.Select(static group => group.Sql));
        Scope.UngroupedColumns.Clear();

        TypedSql[] items = [.. _items.Select(static item => item.Bind())];
        string? having = select.Having is null ? null : Expressions.Condition(select.Having, "HAVING");
        TypedSql[] order = [.. query.Order.Select(by => OutputKey(by.Key, items))];
        string[] keys = [.. order.Select(static key => key.Collated)];
        string[] distinct = [.. select.DistinctOn.Select(key => OutputKey(key, items).AsGroupingKey.Collated)];
        bool isAggregate = Scope.HasAggregates || select.GroupBy is not null || having is not null,
            isStable = _translation.VolatileCalls == volatileCalls && Scope.SetReturningCalls is null;
        Validate(select, query, isAggregate, order.Select(key => Array.Exists(items, item => item.Sql == key.Sql)));
        TableReader[] locked = query.HasLockingClause ? LockTables(isAggregate || select.IsDistinct || distinct.Length > 0, query.At) : [];
        string[] columns =
        [
            .. items.Select(item => (select.IsDistinct ? item.AsGroupingKey : item).Collated),
            .. Scope.Relations.Where(relation => locked.Contains(relation.Reader))
                .Select(static relation => relation.SqlOf(Table.FullKey)),
        ];

        string[] all = distinct.Length == 0 ? columns : [.. columns, .. keys.Concat(distinct).Except(columns)];
        string head = $"SELECT {(select.IsDistinct ? "DISTINCT " : "")}{BoundQuery.SelectList(all)}";
        string grouping = string.Join(", ", groups.Select(static group => ExpressionBinder.NonPositionalKey(group.AsGroupingKey.Collated)));
        string tail = (groups.Length == 0 ? "" : $" GROUP BY {grouping}")
            + (having is null ? "" : $" HAVING {having}")
            + (distinct.Length == 0 ? QueryBinder.OrderBy(keys, query.Order) : "");
        // SQLite treats a query as an aggregate only if it calls an aggregate function.
        if (isAggregate && groups.Length == 0 && !Scope.HasAggregates)
            head += ", count(*)";
        if (!isAggregate && isStable && !Scope.HasWindows && !select.IsDistinct && distinct.Length == 0 && _conditions.Count == 0 && bounds.Limit is long limit)
            _pushdown.Limit([.. order.Select(static key => key.Sql)], query.Order,
                Math.Min(limit, int.MaxValue) + Math.Min(bounds.Offset, int.MaxValue));
        string[] sides = _pushdown.Aggregate($"{head}\n{tail}", mayGroup: isStable && (isAggregate || (select.IsDistinct && !Scope.HasWindows))).Split('\n');
        string sql = sides[0] + FromAndWhere() + sides[1];
        string NameOf(string key) => $"c{Array.IndexOf(all, key)}";
        if (_translation.VolatileCalls != volatileCalls && (distinct.Length > 0 || bounds == (null, 0)))
            sql += Translation.NoFlattening;
        if (distinct.Length > 0)
            sql = FirstOfEach(sql, columns.Length, distinct.Select(NameOf), keys.Select(NameOf), query.Order);
        else if (head.EndsWith(", count(*)", StringComparison.Ordinal))
            sql = $"SELECT {BoundQuery.SelectList(columns.Select(static (_, index) => $"c{index}"))} FROM ({sql})";
        return new BoundQuery(sql + QueryBinder.Limit(bounds), [.. _items.Zip(items, static (item, value) => (item.Name, value))])
        {
            LockedTables = locked,
            SourceColumns = [.. select.Items.SelectMany(OriginsOf)],
        };
    }

    /// <summary>
    /// Implements DISTINCT ON. The keys are names of the inner query's columns, of which only the first
    /// <paramref name="outputCount"/> are returned.
    /// </summary>
    private static string FirstOfEach(
        string sql, int outputCount, IEnumerable<string> distinct, IEnumerable<string> keys, Ordering[] order)
    {
        string ordered = QueryBinder.OrderBy(keys, order);
        string number = $"row_number() OVER (PARTITION BY {string.Join(", ", distinct)}{ordered})";
        return $"SELECT {BoundQuery.SelectList(Enumerable.Range(0, outputCount).Select(static index => $"c{index}"))} "
            + $"FROM (SELECT *, {number} AS n FROM ({sql})) WHERE n = 1{ordered}";
    }

    private string FromAndWhere()
    {
        bool hasJoins = Scope.Relations.Count > _from.Count;
        string[] from =
        [
            .. _from.Select((sql, index) => index > 0 && hasJoins ? $"({sql()})" : sql()),
            .. Scope.SetReturningCalls is { } rows ? [rows.FromItemSql()] : (string[])[],
        ];
        string joined = string.Join(" CROSS JOIN ",
            [.. from.Length == 0 ? [] : (string[])[string.Join(" JOIN ", from)], .. Scope.VolatileValues.Sources]);
        return (joined.Length == 0 ? "" : " FROM " + joined)
            + (_conditions.Count == 0 ? "" : " WHERE " + ExpressionBinder.JoinBalanced([.. _conditions], "AND"));
    }

    private IEnumerable<Attribute> AttributesOf(Star star) =>
        (star.Table is null ? Scope.Attributes : Scope.FindRelation(star.Table, star.At).Attributes)
            .Where(static attribute => !attribute.IsHidden);

    private Attribute?[] OriginsOf(SelectItem item) => item.Value is Star star
        ? [.. AttributesOf(star)]
        : [item.Value is ColumnName name ? Scope.FindLocal(name) : null];

    private IEnumerable<(string, Func<TypedSql>)> Expanded(SelectItem item) => item.Value is not Star star
        ? [(item.Alias ?? ExpressionBinder.NameOf(item.Value), () => Expressions.Bind(item.Value))]
        : AttributesOf(star).Select(attribute => (attribute.Name, (Func<TypedSql>)(() => Scope.BindColumn(attribute, star.At))));

    /// <summary>Binds the keys of GROUP BY, and makes later expressions read the values of the volatile ones.</summary>
    private TypedSql[] GroupKeys(Expression[] keys)
    {
        List<(string Written, string Read)> replacements = [];
        TypedSql[] bound = Array.ConvertAll(keys, key =>
        {
            int? index = GroupKeyIndex(key);
            int volatileCalls = _translation.VolatileCalls;
            TypedSql written = _translation.ResolveUnknown(index is null ? Expressions.Bind(key) : _items[index.Value].Bind());
            if (_translation.VolatileCalls == volatileCalls)
                return written;
            TypedSql read = Scope.VolatileValues.Add(_translation, written);
            replacements.Add((written.Sql, read.Sql));
            if (index is not null)
                _items[index.Value] = (_items[index.Value].Name, () => read);
            return read;
        });

        // Expressions are bound from the inside out, so a key that is part of a longer key has been replaced there.
        foreach ((string written, string read) in replacements.DistinctBy(static key => key.Written)
            .OrderBy(static key => key.Written.Length))
        {
            Scope.VolatileKeys[Scope.VolatileKeys.Aggregate(written, static (sql, inner) =>
                sql.Replace(inner.Key, inner.Value, StringComparison.Ordinal))] = read;
        }
        return bound;
    }

    /// <summary>
    /// Returns the select list index of a GROUP BY key, or null. Input columns take precedence over output names.
    /// </summary>
    private int? GroupKeyIndex(Expression key) => key is ColumnName name && Scope.FindLocal(name) is not null
        ? null
        : QueryBinder.ColumnIndexOf(key, _items.Select(static item => item.Name), "GROUP BY");

    /// <summary>
    /// Binds a key of ORDER BY or DISTINCT ON, where output names take precedence over input columns.
    /// </summary>
    private TypedSql OutputKey(Expression key, TypedSql[] items)
    {
        if (QueryBinder.ColumnIndexOf(key, _items.Select(static item => item.Name), "ORDER BY") is not int index)
            return Expressions.BindResolved(key);
        if (key is ColumnName name && items.Where((item, other) =>
            _items[other].Name == name.Column && (item.Sql, item.Type) != (items[index].Sql, items[index].Type)).Any())
            throw new SqlException(SqlState.Ambiguous, $"ORDER BY {SqlException.Quote(name.Column)} is ambiguous", key.At);
        return items[index];
    }

    private void Validate(Select select, Query query, bool isAggregate, IEnumerable<bool> areKeysSelected)
    {
        if (select.IsDistinct && areKeysSelected.ToList().IndexOf(false) is >= 0 and int hidden)
            throw new SqlException(SqlState.BadReference, "for SELECT DISTINCT, ORDER BY expressions must appear in select list", query.Order[hidden].Key.At);
        if (isAggregate && Scope.SetReturningCalls is not null)
            throw SqlException.NotSupported("a set-returning function together with an aggregate", select.At,
                "Move the function to the FROM clause.");
        foreach ((Attribute attribute, int at) in isAggregate ? Scope.UngroupedColumns : [])
        {
            // Grouping by a table's primary key makes its other columns functionally dependent, and thus allowed.
            if (attribute.Relation is not { Reader: { } reader } relation || !reader.OutputColumns.Contains(reader.Table.Key)
                || !Scope.GroupKeys.Contains(_translation.ColumnValueSql(reader.Table.Key, relation.SqlOf(reader.Table.Key))))
                throw new SqlException(SqlState.Grouping,
                    $"column {SqlException.Quote(attribute.Name)} must appear in the GROUP BY clause or be used in an "
                    + "aggregate function", at);
        }
    }

    private TableReader[] LockTables(bool mergesRows, int at)
    {
        if (mergesRows)
            throw SqlException.NotSupported("FOR UPDATE with DISTINCT, GROUP BY or an aggregate", at);
        TableReader[] readers = [.. Scope.Relations.Select(static relation => relation.Reader).OfType<TableReader>()];
        Array.ForEach(readers, static reader => reader.KeepDocuments());
        return readers;
    }
}
