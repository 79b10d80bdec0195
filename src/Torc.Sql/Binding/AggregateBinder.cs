using Torc.Search.SqlScans;
using Torc.Sql.Functions;
using Torc.Sql.Sqlite;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>
/// Translates aggregates and window functions to SQLite's SQL. An aggregate that SQLite lacks collects its values in a
/// JSON array, from which a custom function computes the result.
/// </summary>
/// <remarks>
/// <c>CallCustom</c> registers a C# function with SQLite under a cache key, and returns the SQL that calls it.
/// <c>At</c> is an offset in the statement text for error messages, or -1 if there is none.
/// </remarks>
internal sealed class AggregateBinder(Translation translation, Scope scope, ExpressionBinder expressions)
{
    public static IReadOnlyList<string> Aggregates { get; } =
    [
        "count", "sum", "avg", "min", "max", "bool_and", "every", "bool_or", "string_agg", "array_agg", "json_agg",
        "jsonb_agg", "variance", "var_samp", "var_pop", "stddev", "stddev_samp", "stddev_pop", "percentile_cont",
        "percentile_disc",
    ];

    /// <summary>The only restricted clause in which aggregates are still allowed.</summary>
    private const string WindowClause = "a window function";

    public static bool IsAggregate(string name) => Aggregates.Contains(name);

    /// <summary>
    /// Returns the SQLite function for a partial aggregate. Most sums use custom functions, because SQLite's sum is
    /// exact only for integers that fit in 64 bits.
    /// </summary>
    public static string FunctionOf(AggregateKind kind, SqlType result, bool isWindow = false) => kind switch
    {
        AggregateKind.Rows or AggregateKind.Count => "count",
        AggregateKind.Min => "min",
        AggregateKind.Max => "max",
        _ => result.Family switch
        {
            Family.Interval => ExactArithmetic.SumOfIntervals,
            Family.Numeric => ExactArithmetic.SumOfNumerics,
            Family.Real => (result == SqlType.Float4 ? ExactArithmetic.SumOfSingles : ExactArithmetic.SumOfDoubles)
                + (isWindow ? ExactArithmetic.WindowSuffix : ""),
            _ => "sum",
        },
    };

    public TypedSql Bind(Call call)
    {
        if (scope.RestrictedClause is { } clause && (call.Over is not null || clause != WindowClause))
            throw new SqlException(call.Over is null ? SqlState.Grouping : SqlState.Windowing,
                $"{(call.Over is null ? "aggregate" : "window")} functions are not allowed in {clause}", call.At);
        if (call.Over is not null && (call.IsDistinct || call.Order.Length > 0))
            throw SqlException.NotSupported("DISTINCT or ORDER BY within a window function", call.At);
        if (call.IsWithinGroup != call.Name.StartsWith("percentile", StringComparison.Ordinal))
            throw new SqlException("42809",
                "WITHIN GROUP is required for percentile_cont and percentile_disc, and not allowed for other functions",
                call.At);
        if (TryBindPartial(call) is { } pushedDown)
            return pushedDown;
        int ungrouped = scope.UngroupedColumns.Count;
        TypedSql bound = expressions.WithinClause(call.Over is null ? "an aggregate" : WindowClause, () => BindInSqlite(call));
        if (call.Over is null)
            scope.UngroupedColumns.RemoveRange(ungrouped, scope.UngroupedColumns.Count - ungrouped);
        scope.HasNonPushdownAggregates |= call.Over is null;
        scope.HasWindows |= call.Over is not null;
        return bound;
    }

    /// <summary>
    /// Returns the result type of count, sum, avg, min or max, or null if the aggregate does not support the type.
    /// </summary>
    private static SqlType? ResultOf(string name, SqlType type) => (name, type.Family) switch
    {
        ("count", _) => SqlType.Int8,
        ("min" or "max", not (Family.Json or Family.Boolean)) =>
            type.IsBlankPadded || type.IsInferredFromText ? type : type.Family == Family.Text ? SqlType.Text : type.WithoutModifiers,
        ("sum", Family.Integer) => type.Size < 8 ? SqlType.Int8 : SqlType.Numeric,
        ("sum", Family.Numeric or Family.Real or Family.Interval) => type.WithoutModifiers,
        ("avg", Family.Integer or Family.Numeric) => SqlType.Numeric,
        ("avg", Family.Real) => SqlType.Float8,
        ("avg", Family.Interval) => type.WithoutModifiers,
        _ => null,
    };

    /// <summary>Builds count, sum, avg, min or max from the parts that a shard can compute.</summary>
    private TypedSql Combined(string name, SqlType input, SqlType type, Func<AggregateKind, SqlType, string> part)
    {
        if (name == "avg")
        {
            SqlType summed = input.Family == Family.Integer ? ResultOf("sum", input)! : type;
            var sum = new TypedSql(part(AggregateKind.Sum, summed), summed);
            var count = new TypedSql(part(AggregateKind.Count, SqlType.Int8), SqlType.Int8);
            return new Operators(translation).Apply("/", translation.Convert(sum, type), count, -1);
        }
        return new TypedSql(part(Enum.Parse<AggregateKind>(name, ignoreCase: true), type), type);
    }

    /// <summary>Binds an aggregate that can be pushed down to the shards. Returns null for any other.</summary>
    private TypedSql? TryBindPartial(Call call)
    {
        if (call is not
            {
                Name: "count" or "sum" or "avg" or "min" or "max", Over: null, IsDistinct: false, Filter: null,
                Arguments: [] or [ColumnName] or [Literal { Kind: LiteralKind.Number }]
            })
            return null;
        Attribute? argument = call.Arguments is [ColumnName name] ? scope.FindLocal(name) : null;
        if (call.Arguments is [ColumnName]
            ? argument?.Column is null || StoredForm.NeedsConversion(argument.Type)
            : call.Name != "count")
            return null;
        SqlType type = ResultOf(call.Name, argument?.Type ?? SqlType.Int8) ?? throw CallBinder.NoSuchFunction(call, [new TypedSql("", argument!.Type)]);
        return Combined(call.Name, argument?.Type ?? type, type, (part, result) =>
        {
            AggregateKind kind = argument is null ? AggregateKind.Rows : part;
            PushdownAggregate? existing = scope.PushdownAggregates.Find(other =>
                other.Kind == kind && other.Argument == argument && other.Result == result);
            if (existing is null)
            {
                existing = new PushdownAggregate($"[{translation.NewAlias()}]", kind, argument, result);
                scope.PushdownAggregates.Add(existing);
            }

            // The SQL that replaces the placeholder has the argument's collation, which enclosing expressions must see.
            return new TypedSql(existing.Placeholder, argument?.Type ?? type).Collated;
        });
    }

    private TypedSql BindInSqlite(Call call)
    {
        int volatileCalls = translation.VolatileCalls;
        TypedSql[] arguments = expressions.ArgumentsOf(call);
        TypedSql[] keys = [.. call.Order.Select(by => expressions.BindResolved(by.Key))];
        string order = QueryBinder.OrderBy(keys.Select(static key => key.Collated), call.Order);
        string? filter = call.Filter is null ? null : expressions.Condition(call.Filter, "FILTER");
        if (call is { Name: "avg", Over: null } && arguments is [var term] && translation.VolatileCalls > volatileCalls)
        {
            // The sum and the count are separate aggregates, which must see the same values.
            term = filter is null ? term : new TypedSql($"(CASE WHEN {filter} THEN {term.Sql} END)", term.Type);
            arguments = [scope.VolatileValues.Add(translation, term)];
            filter = null;
        }
        string suffix = (filter is null ? "" : $" FILTER (WHERE {filter})")
            + (call.Over is null ? "" : $" OVER ({new WindowBinder(translation, scope, expressions).Bind(call.Over)})");
        string CallSql(string function, params TypedSql[] values) => call.IsDistinct
            ? $"{function}(DISTINCT {TypedSql.CollatedList(values.Select(static value => value.AsGroupingKey))}{order}){suffix}"
            : $"{function}({TypedSql.CollatedList(values)}{order}){suffix}";
        if (!IsAggregate(call.Name))
            return BindWindowFunction(call, arguments, CallSql) ?? throw CallBinder.NoSuchFunction(call, arguments);
        arguments = [.. arguments.Select((argument, index) => call.IsWithinGroup
            ? translation.Coerce(argument, SqlType.Float8, call.Name)
            : translation.ResolveUnknown(argument))];
        if (call.Name == "string_agg")
            arguments = [.. arguments.Select(translation.Unpadded)];
        TypedSql? bound = (call.Name, arguments) switch
        {
            ("count", []) => new TypedSql(CallSql("count"), SqlType.Int8),
            (_, [var value]) when ResultOf(call.Name, value.Type) is { } type =>
                Combined(call.Name, value.Type, type, (part, result) =>
                    CallSql(FunctionOf(part, result, isWindow: call.Over is not null), value)),
            ("bool_and" or "every" or "bool_or", [{ Type.Family: Family.Boolean } flag]) =>
                new TypedSql(CallSql(call.Name == "bool_or" ? "max" : "min", flag), SqlType.Boolean),
            ("string_agg", [{ Type.Family: Family.Text } text, { Type.Family: Family.Text } separator]) => !call.IsDistinct
                ? new TypedSql(CallSql("group_concat", text, separator), SqlType.Text)
                : FromArray("joined", SqlType.Text,
                    static (items, args) => items.Any(static item => item is not null)
                    ? TextFunctions.Joined((string?)args[1] ?? "", items.Cast<string?>()) : null,
                    CallSql("json_group_array", text), separator.Sql),
            ("percentile_cont" or "percentile_disc", [var fraction]) when keys is [var key]
                && (call.Name == "percentile_cont") is var isContinuous
                && (key.Type.IsNumber || !isContinuous) =>
                FromArray(call.Name, isContinuous ? SqlType.Float8 : key.Type,
                    (items, args) =>
                        args[1] is { } share ? Statistics.Percentile(items, Numbers.ToDouble(share), isContinuous) : null,
                    CallSql("json_group_array", key), fraction.Sql),
            (_, [var value]) => BindCollecting(call, value.Type, CallSql("json_group_array", value)),
            _ => null,
        };
        return bound ?? throw CallBinder.NoSuchFunction(call, arguments);
    }

    private TypedSql? BindCollecting(Call call, SqlType type, string array) => call.Name switch
    {
        "array_agg" => new TypedSql($"nullif({array}, '[]')", ExpressionBinder.ArrayTypeOf(type, call.At)),
        "json_agg" or "jsonb_agg" when JsonSeparator(call, type) is var separator => FromArray(
            $"json {separator.Length} {Translation.CacheKeyOf(type)}", SqlType.Named(call.Name[..^4]),
            (items, _) => items.Length == 0 ? null : $"[{string.Concat(items.Select((item, index) =>
                (index == 0 ? "" : item is null ? ", " : separator) + JsonValues.ToJson(item, type)))}]",
            array),
        // The names that start with "v" or "std" are the variance and standard deviation functions.
        ['v', ..] or ['s', 't', 'd', ..] when type.IsNumber && call.Name is var name => FromArray(
            $"{name} {type.Family}", type.Family == Family.Real ? SqlType.Float8 : SqlType.Numeric,
            (items, _) => Statistics.VarianceOrStdDev(name, items, type), array),
        _ => null,
    };

    /// <summary>Returns the separator for json_agg. PostgreSQL starts a new line before each row or array.</summary>
    private string JsonSeparator(Call call, SqlType type) =>
        type.Family == Family.Array || (call.Arguments is [ColumnName name] && !scope.Has(name)) ? ", \n " : ", ";

    private TypedSql FromArray(string key, SqlType type, Func<object?[], object?[], object?> finish, params string[] arguments) =>
        new(translation.CallCustom(key, args => finish(Arrays.Read((string)args[0]!), args), arguments), type);

    private TypedSql? BindWindowFunction(Call call, TypedSql[] arguments, Func<string, TypedSql[], string> callSql)
    {
        TypedSql IntArgument(int index) => translation.Coerce(arguments[index], SqlType.Int4, call.Name);
        return (call.Name, arguments.Length) switch
        {
            ("row_number" or "rank" or "dense_rank", 0) => new TypedSql(callSql(call.Name, []), SqlType.Int8),
            ("percent_rank" or "cume_dist", 0) => new TypedSql(callSql(call.Name, []), SqlType.Float8),
            ("ntile", 1) => new TypedSql(callSql(call.Name, [IntArgument(0)]), SqlType.Int4),
            ("first_value" or "last_value" or "lag" or "lead", 1) when translation.ResolveUnknown(arguments[0]) is var value =>
                new TypedSql(callSql(call.Name, [value]), value.Type),
            ("nth_value" or "lag" or "lead", 2) when translation.ResolveUnknown(arguments[0]) is var value => new TypedSql(callSql(call.Name, [value, IntArgument(1)]), value.Type),
            ("lag" or "lead", 3)
                when translation.Unify([arguments[0], arguments[2]], call.Name) is [var value, var otherwise] =>
                new TypedSql(callSql(call.Name, [value, IntArgument(1), otherwise]), value.Type),
            _ => null,
        };
    }
}
