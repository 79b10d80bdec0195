using Torc.Sql.Catalog;
using Torc.Sql.Functions;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>Translates calls of scalar and set-returning functions to SQLite's SQL.</summary>
/// <remarks>
/// <c>CallCustom</c> registers a C# function with SQLite under a cache key, and returns the SQL that calls it.
/// <c>At</c> is an offset in the statement text for error messages, or -1 if there is none.
/// </remarks>
internal sealed class CallBinder(Translation translation, Scope scope, ExpressionBinder expressions)
{
    private static readonly ILookup<string, Scalar> Scalars = NumberFunctions.All.Concat(TextFunctions.All)
        .Concat(TimeFunctions.All).Concat(JsonFunctions.All).Concat(ArrayFunctions.All).Concat(CatalogFunctions.All)
        .SelectMany(static function => function.Names, static (function, name) => (Name: name, Function: function))
        .ToLookup(static named => named.Name, static named => named.Function);

    public static IEnumerable<string> Names => Scalars.Select(static named => named.Key);

    /// <summary>
    /// Whether the function is stable: within one statement, its result depends only on its arguments.
    /// </summary>
    public static bool IsStable(Call call) => call.Over is null
        && (call.Name is "coalesce" || (Scalars.Contains(call.Name)
        && Scalars[call.Name].All(static function => !function.IsVolatile && !function.ReturnsRows)));

    public static bool ReturnsRows(Call call) => Scalars[call.Name].Any(static function => function.ReturnsRows);

    public static bool ReturnsKeyValueRows(Call call) => Scalars[call.Name].Any(static function => function.ReturnsKeyValueRows);

    /// <summary>
    /// Resolves an overload, and binds the call. It picks the first overload that needs the fewest conversions between
    /// type families or between json and jsonb. Returns null if no overload accepts the arguments.
    /// </summary>
    public static TypedSql? TryCall(Translation translation, string name, TypedSql[] arguments)
    {
        SqlType[] given = [.. arguments.Select(static argument => argument.Type)];
        int Conversions(SqlType[] types) => given.Zip(types).Count(static pair =>
            pair.First.Family == Family.Json
                ? pair.First.Oid != pair.Second.Oid
                : pair.First.Family != Family.Unknown && pair.First.Family != pair.Second.Family);
        (Scalar? function, SqlType[]? types) = Scalars[name]
            .Select(function => (Function: function, Types: function.Match(given)))
            .Where(static match => match.Types is not null)
            .OrderBy(match => Conversions(match.Types!)).FirstOrDefault();
        if (types is null)
            return null;
        string sql = translation.CallCustom(function, [.. arguments.Zip(types, translation.Convert)]);
        return new TypedSql(sql, RefineType(name, function.ResultFor(types), arguments));
    }

    public static SqlException NoSuchFunction(Call call, IEnumerable<TypedSql> arguments) =>
        new(SqlState.NoFunction, $"function {call.Name}({string.Join(", ", arguments.Select(static argument => argument.Type.DisplayName))}) does not exist", call.At)
        {
            Hint = Scalars.Contains(call.Name)
                ? "Available signatures: " + string.Join(" and ", Scalars[call.Name].Select(function =>
                    call.Name + function.Signature[function.Signature.IndexOf('(', StringComparison.Ordinal)..])) + "."
                : null,
        };

    public TypedSql Bind(Call call)
    {
        if (call.Over is not null || AggregateBinder.IsAggregate(call.Name))
            return new AggregateBinder(translation, scope, expressions).Bind(call);
        if (call.IsDistinct || call.Filter is not null || call.Order.Length > 0)
            // SQLSTATE 42809 is wrong_object_type.
            throw new SqlException("42809", $"{call.Name} is not an aggregate function", call.At);
        if (ReturnsKeyValueRows(call))
            throw SqlException.NotSupported($"{call.Name} outside FROM", call.At,
                "Move the function to the FROM clause.");
        TypedSql value = BindValue(call);
        if (!ReturnsRows(call))
            return value;
        if (scope.RestrictedClause is not null)
            throw SqlException.NotSupported($"a set-returning function in {scope.RestrictedClause}", call.At,
                "Move the function to the FROM clause.");
        scope.SetReturningCalls ??= new SetReturningCalls(translation);
        return new TypedSql(scope.SetReturningCalls.ItemOf(value.Sql), value.Type.Element!);
    }

    /// <summary>
    /// Binds a call as a single value. For a set-returning function, that value is the array of its rows.
    /// </summary>
    public TypedSql BindValue(Call call)
    {
        TypedSql[] arguments = expressions.ArgumentsOf(call);
        return (call.Name, arguments) switch
        {
            ("coalesce", [_, ..]) => BindUnified(call, arguments, static all =>
                $"coalesce({string.Join(", ", all.Select(static value => value.Sql))}, NULL)"),
            ("nullif", [var first, var second]) => NullIf(first, second, call.At),
            ("greatest" or "least", [_, ..]) =>
                BindUnified(call, arguments, all => GreatestOrLeast(call.Name == "greatest" ? 1 : -1, all)),
            ("mod", [var dividend, var divisor]) => new Operators(translation).Apply("%", dividend, divisor, call.At),
            ("pg_typeof", [var any]) => translation.Constant(any.Type.DisplayName, SqlType.Text),
            _ => TryCall(translation, call.Name, arguments) ?? throw NoSuchFunction(call, arguments),
        };
    }

    /// <summary>Adjusts the result type in the cases that a function signature cannot express.</summary>
    private static SqlType RefineType(string name, SqlType type, TypedSql[] arguments) => name switch
    {
        "timezone" => type.Oid == SqlType.Timestamp.Oid ? SqlType.TimestampTz : SqlType.Timestamp,
        "generate_series" when type.Element!.Family == Family.Integer =>
            (arguments.Any(static bound => bound.Type.Size == 8 && bound.Type.Family == Family.Integer)
                ? SqlType.Int8
                : SqlType.Int4).Array,
        _ => type,
    };

    private string GreatestOrLeast(int sign, TypedSql[] all)
    {
        var order = ValueOrder.Of(all[0].Type);
        object? Better(object? best, object value) =>
            best is null || sign * order.Compare(value, best) > 0 ? value : best;
        return translation.CallCustom($"extreme {sign} {order}", given =>
            given.OfType<object>().Aggregate((object?)null, Better),
            all.Select(static value => value.Sql));
    }

    /// <summary>
    /// Binds NULLIF. The result has the first argument's type, after the conversion that the = operator applies.
    /// </summary>
    private TypedSql NullIf(TypedSql first, TypedSql second, int at)
    {
        TypedSql[] sides = new Operators(translation).MakeComparable("=", [first, second], at);
        if (Operators.IgnoresPadding(first.Type, second.Type))
            sides = [translation.Convert(first, SqlType.Character), translation.Convert(second, SqlType.Character)];
        var value = new TypedSql($"nullif({sides[0].Collated}, {sides[1].Collated})", sides[0].Type);
        return value.Type.Family == Family.Text && !value.Type.IsBlankPadded ? value with { Type = SqlType.Text }
            : value.Type.Family == Family.Integer && sides[1].Type.Family == Family.Real
                ? translation.Convert(value, SqlType.Float8)
            : value;
    }

    private TypedSql BindUnified(Call call, TypedSql[] arguments, Func<TypedSql[], string> sql)
    {
        TypedSql[] all = translation.Unify(arguments, call.Name.ToUpperInvariant());
        return new TypedSql(sql(all), all[0].Type);
    }
}
