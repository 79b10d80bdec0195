using System.Globalization;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>Type-checks the expressions of one scope, and translates them to SQLite's SQL.</summary>
/// <remarks>
/// <c>CallCustom</c> registers a C# function with SQLite under a cache key, and returns the SQL that calls it.
/// <c>At</c> is an offset in the statement text for error messages, or -1 if there is none.
/// </remarks>
internal sealed class ExpressionBinder
{
    private readonly Translation _translation;
    private readonly Scope _scope;
    private readonly Operators _operators;

    public ExpressionBinder(Translation translation, Scope scope)
    {
        (_translation, _scope, _operators) = (translation, scope, new Operators(translation));
        Calls = new CallBinder(translation, scope, this);
    }

    public CallBinder Calls { get; }

    /// <summary>Returns the name that PostgreSQL gives a result column without an alias.</summary>
    public static string NameOf(Expression expression) => OwnNameOf(expression) ?? expression switch
    {
        Cast cast => SqlType.Of(cast.Type with { IsArray = false }).Name,
        Subscript subscript => NameOf(subscript.Operand),
        Case => "case",
        _ => "?column?",
    };

    /// <summary>
    /// Joins operands with an operator as a balanced tree, because SQLite limits the depth of an expression.
    /// </summary>
    public static string JoinBalanced(ReadOnlySpan<string> operands, string op) =>
        operands.Length == 1
            ? operands[0]
            : $"({JoinBalanced(operands[..(operands.Length / 2)], op)} {op} "
                + $"{JoinBalanced(operands[(operands.Length / 2)..], op)})";

    public TypedSql Bind(Expression expression)
    {
        int ungrouped = _scope.UngroupedColumns.Count;
        TypedSql bound = BindNode(expression) with { At = expression.At };
        _translation.AddCost(bound.Sql.Length, bound.At);
        if (_scope.VolatileKeys.Count > 0 && _scope.VolatileKeys.TryGetValue(bound.Sql, out string? key))
            bound = bound with { Sql = key };
        if (_scope.GroupKeys.Count > 0 && _scope.GroupKeys.Contains(bound.Sql))
            _scope.UngroupedColumns.RemoveRange(ungrouped, _scope.UngroupedColumns.Count - ungrouped);
        return bound;
    }

    public TypedSql BindResolved(Expression expression) => _translation.ResolveUnknown(Bind(expression));

    /// <summary>
    /// Binds a call's arguments. The functions that convert a value to JSON also accept a table name, which stands for
    /// its current row.
    /// </summary>
    public TypedSql[] ArgumentsOf(Call call) =>
        call.Name is "row_to_json" or "to_json" or "to_jsonb" or "json_agg" or "jsonb_agg"
            && call.Arguments is [ColumnName { Table: null } name]
            && !_scope.Has(name) && _scope.Relations.Find(relation => relation.Name == name.Column) is { } table
            ? [RowAsJson(table, name.At)]
            : [.. call.Arguments.Select(Bind)];

    /// <summary>Binds a boolean expression. The second argument names its clause in error messages.</summary>
    public string Condition(Expression expression, string ordinal) => _translation.Coerce(Bind(expression), SqlType.Boolean, ordinal).Sql;

    /// <summary>Runs a binding step inside a clause that does not allow aggregates.</summary>
    public T WithinClause<T>(string clause, Func<T> bind)
    {
        (string? before, _scope.RestrictedClause) = (_scope.RestrictedClause, clause);
        T bound = bind();
        _scope.RestrictedClause = before;
        return bound;
    }

    /// <summary>
    /// Formats an ORDER BY term. It always specifies the null order, because SQLite sorts nulls first by default.
    /// </summary>
    public static string OrderByTerm(string key, Ordering by) => $"{NonPositionalKey(key)}{(by.IsDescending ? " DESC" : "")} NULLS {(by.AreNullsFirst ? "FIRST" : "LAST")}";

    /// <summary>Wraps an integer sort or group key, which SQLite would read as a column position.</summary>
    public static string NonPositionalKey(string sql) => long.TryParse(sql.Trim('(', ')'), out _) ? $"({sql} + 0)" : sql;

    /// <summary>Returns the column name that an enclosing cast or CASE inherits from an expression, or null.</summary>
    private static string? OwnNameOf(Expression? expression) => expression switch
    {
        ColumnName name => name.Column,
        Call call => call.Name,
        Cast cast => OwnNameOf(cast.Operand),
        Case branches => OwnNameOf(branches.Else),
        Subscript subscript => OwnNameOf(subscript.Operand),
        Subquery { Kind: SubqueryKind.Value, Query.Body: Select { Items: [var only] } } => only.Alias ?? NameOf(only.Value),
        Subquery { Kind: SubqueryKind.Exists } => "exists",
        Subquery { Kind: SubqueryKind.Array } or ArrayConstructor => "array",
        _ => null,
    };

    private TypedSql BindNode(Expression expression) => expression switch
    {
        Literal literal => Constant(literal),
        Parameter parameter => _translation.Parameter(parameter.Number, parameter.At),
        // USER is not reserved here, because it is a common key prefix.
        ColumnName { Table: null, Column: "user" } name when !_scope.Has(name) =>
            Calls.Bind(new Call(name.At, "current_user")),
        ColumnName name => _scope.BindColumn(name),
        Unary unary => _operators.Apply(unary.Operator, Bind(unary.Operand), unary.At),
        Binary { Left: RowConstructor left, Right: RowConstructor right } binary => CompareRows(binary, left, right),
        Binary binary => _operators.Apply(binary.Operator, Bind(binary.Left), Bind(binary.Right), binary.At),
        LogicalOperation logic => Logical([.. logic.Operands.Select(operand => Condition(operand, logic.IsAnd ? "AND" : "OR"))], logic.IsAnd),
        InList { Operand: RowConstructor } list => Logical([.. list.Items.Select(item => Bind(new Binary(list.At, "=", list.Operand, item)).Sql)], isAnd: false),
        InList list => In(list),
        Quantified quantified => BindAnyOrAll(quantified),
        Subquery subquery => BindSubquery(subquery),
        Case branches => BindCase(branches),
        Cast cast => BindCast(cast),
        ArrayConstructor array => BindArray([.. array.Items.Select(Bind)]),
        Subscript subscript => BindSubscript(Bind(subscript.Operand), subscript.Index),
        Call call => Calls.Bind(call),
        DefaultValue => throw new SqlException(SqlState.Syntax, "DEFAULT is not allowed in this context", expression.At),
        _ => throw SqlException.NotSupported("a whole row as a value", expression.At,
            "List the columns of the row instead."),
    };

    /// <summary>
    /// Joins conditions with AND or OR. The unary + keeps SQLite from scanning a table once for each branch of an OR.
    /// </summary>
    private static TypedSql Logical(string[] operands, bool isAnd) => new(isAnd ? JoinBalanced(operands, "AND") : $"(+{JoinBalanced(operands, "OR")})", SqlType.Boolean);

    private TypedSql Constant(Literal literal)
    {
        if (literal.Kind != LiteralKind.Number)
            return literal.Kind == LiteralKind.Boolean
                ? _translation.Constant(literal.Text == "true" ? 1L : 0L, SqlType.Boolean)
                : _translation.Constant(literal.Kind == LiteralKind.Text ? literal.Text : null, SqlType.Unknown);
        if (long.TryParse(literal.Text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long integer))
            return _translation.Constant(integer, integer == (int)integer ? SqlType.Int4 : SqlType.Int8);
        return _translation.Constant(TextForm.Parse(literal.Text, SqlType.Numeric), SqlType.Numeric);
    }

    private TypedSql RowAsJson(Relation table, int at)
    {
        if (table.IsNullableSide)
            throw SqlException.NotSupported("a whole row from the nullable side of an outer join",
                at, "Use json_build_object.");
        Attribute[] columns = [.. table.Attributes.Where(static attribute => !attribute.IsHidden)];
        (string Name, SqlType Type)[] members =
            [.. columns.Select(static column => (JsonValues.Quote(column.Name), column.Type))];
        string Member(object? value, int ordinal) => $"{members[ordinal].Name}:{JsonValues.ToJson(value, members[ordinal].Type)}";
        string sql = _translation.CallCustom(
            $"row {string.Concat(members.Select(static member => member.Name + Translation.CacheKeyOf(member.Type)))}",
            args => $"{{{string.Join(',', args.Select(Member))}}}",
            columns.Select(column => _scope.BindColumn(column, at).Sql));
        return new TypedSql(sql, SqlType.Named("json"), at);
    }

    private TypedSql CompareRows(Binary binary, RowConstructor left, RowConstructor right)
    {
        if (left.Items.Length != right.Items.Length || !Operators.IsComparison(binary.Operator))
            throw new SqlException(SqlState.Syntax,
                "a row value can only be compared with a row that has the same number of values", binary.At);
        TypedSql[][] pairs = [.. left.Items.Zip(right.Items, (one, other) => _operators.MakeComparable(binary.Operator, [Bind(one), Bind(other)], binary.At))];
        return new TypedSql($"(({Side(pairs, 0)}) {Operators.SqliteOperator(binary.Operator)} ({Side(pairs, 1)}))",
            SqlType.Boolean);
    }

    private static string Side(TypedSql[][] pairs, int side) => TypedSql.CollatedList(pairs.Select(pair => pair[side]));

    private TypedSql In(InList list)
    {
        TypedSql[] all = _operators.MakeComparable("=", [Bind(list.Operand), .. list.Items.Select(Bind)],
            list.At, isList: true);
        return new TypedSql($"({all[0].Collated} IN ({TypedSql.CollatedList(all.Skip(1))}))", SqlType.Boolean);
    }

    private TypedSql BindAnyOrAll(Quantified quantified)
    {
        TypedSql[] left = [.. (quantified.Left is RowConstructor row ? row.Items : [quantified.Left]).Select(Bind)];
        (BoundQuery query, string? array) = quantified.Right is Subquery { Kind: SubqueryKind.Value } subquery
            ? (Query(subquery, left.Length), null)
            : ItemsOf(Bind(quantified.Right), left[0].Type);
        if (left.Length != query.Columns.Count || (left.Length > 1 && (quantified.Operator, quantified.IsAll) != ("=", false)))
            throw SqlException.NotSupported("comparing a row with ANY or ALL, other than with IN and a subquery,",
                quantified.At);
        string sql;
        if ((quantified.Operator, quantified.IsAll) is ("=", false) or ("<>", true))
        {
            TypedSql[][] pairs = [.. left.Select((value, ordinal) => _operators.MakeComparable("=", [value, query.Column(ordinal)], quantified.At))];
            string test = quantified.IsAll ? "NOT IN" : "IN";
            sql = $"(({Side(pairs, 0)}) {test} (SELECT {Side(pairs, 1)} FROM ({query.Sql})))";
        }
        else
        {
            string test = _translation.Coerce(_operators.Apply(quantified.Operator, left[0], query.Column(0), quantified.At), SqlType.Boolean, "ANY").Sql;
            (string decides, int then) = quantified.IsAll ? ("NOT min(t)", 0) : ("max(t)", 1);
            sql = $"(SELECT CASE WHEN {decides} THEN {then} WHEN count(*) > count(t) THEN NULL ELSE {1 - then} END "
                + $"FROM (SELECT {test} AS t FROM ({query.Sql})))";
        }
        return new TypedSql(array is null ? sql : $"(CASE WHEN {array} IS NOT NULL THEN {sql} END)", SqlType.Boolean);
    }

    private (BoundQuery, string?) ItemsOf(TypedSql array, SqlType compared)
    {
        if (array.Type.Family == Family.Unknown)
            array = _translation.Convert(array,
                (compared.Family == Family.Unknown ? SqlType.Text : compared.IsInferredFromText ? compared : compared.WithoutModifiers)
                    .Array);
        if (array.Type.Element is not { } element)
            throw new SqlException("42809", "op ANY/ALL (array) requires array on right side", array.At);
        return (new BoundQuery($"SELECT value AS c0 FROM json_each({array.Sql})", [("", new TypedSql("", element))]),
            array is { IsConstant: true, Value: not null } ? null : array.Sql);
    }

    private BoundQuery Query(Subquery subquery, int? columns)
    {
        BoundQuery query = new QueryBinder(_translation).Bind(subquery.Query, _scope);
        return query.Columns.Count == (columns ?? query.Columns.Count) ? query : throw new SqlException(
            SqlState.Syntax, $"subquery must return {columns} {(columns == 1 ? "column" : "columns")}", subquery.At);
    }

    private TypedSql BindSubquery(Subquery subquery)
    {
        BoundQuery query = Query(subquery, subquery.Kind == SubqueryKind.Exists ? null : 1);
        if (subquery.Kind == SubqueryKind.Exists)
            return new TypedSql($"(EXISTS ({query.Sql}))", SqlType.Boolean);
        SqlType type = _translation.ResolveUnknown(query.Column(0)).Type;
        if (subquery.Kind == SubqueryKind.Array)
            return new TypedSql($"(SELECT json_group_array(c0) FROM ({query.Sql}))", ArrayTypeOf(type, subquery.At));
        string tooManyRows = _translation.CallCustom("several", static _ => throw new SqlException(
            SqlState.CardinalityViolation, "more than one row returned by a subquery used as an expression"), "count(*)");
        return new TypedSql($"(SELECT CASE WHEN count(*) > 1 THEN {tooManyRows} ELSE max(c0) END FROM (SELECT c0 FROM ({query.Sql}) LIMIT 2))", type);
    }

    public static SqlType ArrayTypeOf(SqlType element, int at) => element.Family is Family.Array or Family.Bytes
        ? throw SqlException.NotSupported($"an array of {element.DisplayName}", at)
        : element.Array;

    private TypedSql BindCase(Case branches)
    {
        string[] conditions = branches.Operand is null ? ["", .. branches.Branches.Select(branch => Condition(branch.When, "CASE/WHEN"))]
            : [.. _operators.MakeComparable("=", [BindResolved(branches.Operand), .. branches.Branches.Select(branch =>
                Bind(branch.When))], branches.At).Select(static value => value.Collated)];
        TypedSql[] results = _translation.Unify(
            [Bind(branches.Else ?? new Literal(branches.At, LiteralKind.Null)),
            .. branches.Branches.Select(branch => Bind(branch.Then))], "CASE");
        return new TypedSql(
            $"(CASE {conditions[0]} {string.Concat(conditions.Skip(1).Zip(results[1..],
                static (when, then) => $"WHEN {when} THEN {then.Sql} "))}ELSE {results[0].Sql} END)",
            results[0].Type);
    }

    private TypedSql BindCast(Cast cast)
    {
        SqlType type = cast.Type switch
        {
            // float(p) is single precision for up to 24 bits.
            { Name: "float", Modifiers: [<= 24], IsArray: false } => SqlType.Float4,
            _ => SqlType.Of(cast.Type),
        };
        TypedSql value = cast.Operand is ArrayConstructor array && type.Element is { } element
            ? BindArray([.. array.Items.Select(item => BindCast(Bind(item), element, cast.At))], element)
            : Bind(cast.Operand);
        return BindCast(value, type, cast.At);
    }

    private TypedSql BindCast(TypedSql value, SqlType type, int at) =>
        Casts.IsPossible(value.Type, type)
            ? _translation.Convert(value, type)
            : throw new SqlException(SqlState.CannotCast, $"cannot cast type {value.Type.DisplayName} to {type.DisplayName}", at);

    private TypedSql BindArray(TypedSql[] items, SqlType? element = null)
    {
        items = _translation.Unify(items, "ARRAY");
        SqlType type = ArrayTypeOf(element ?? items.FirstOrDefault()?.Type ?? SqlType.Text, items.FirstOrDefault()?.At ?? -1);
        return Array.TrueForAll(items, static item => item.IsConstant)
            ? _translation.Constant(Arrays.Write(items.Select(static item => item.Value)), type)
            : new TypedSql(_translation.CallCustom("array", Arrays.Write, items.Select(static item => item.Sql)), type);
    }

    private TypedSql BindSubscript(TypedSql array, Expression index) => BindSubscript(array,
        Bind(array.Type.IsCatalogVector ? new Binary(index.At, "+", index, new Literal(-1, LiteralKind.Number, "1")) : index));

    private TypedSql BindSubscript(TypedSql array, TypedSql index) => array.Type.Element is not { } element
        ? throw new SqlException(SqlState.TypeMismatch, $"cannot subscript type {array.Type.DisplayName}", array.At)
        {
            Hint = "For JSON, use -> or ->>.",
        }
        : new TypedSql(_translation.CallCustom("item",
            static args => args is [string items, long ordinal]
            ? Arrays.Read(items).ElementAtOrDefault((int)Math.Max(ordinal - 1, -1)) : null,
            array.Sql, _translation.Coerce(index, SqlType.Int4, "a subscript").Sql), element);
}
