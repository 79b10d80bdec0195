using Torc.Sql.Catalog;
using Torc.Sql.Functions;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>Calls of functions that make a value of values, and of those that return rows.</summary>
internal sealed class CallBinder(Translation translation, Scope scope, ExpressionBinder expressions)
{
    private static readonly ILookup<string, Scalar> Scalars = NumberFunctions.All.Concat(TextFunctions.All).Concat(TimeFunctions.All).Concat(JsonFunctions.All).Concat(CatalogFunctions.All)
        .SelectMany(static function => function.Names, static (function, name) => (Name: name, Function: function)).ToLookup(static named => named.Name, static named => named.Function);

    /// <summary>Its value depends on its arguments alone, for as long as a statement runs.</summary>
    public static bool IsSteady(Call call) => call.Over is null && (call.Name is "coalesce" || (Scalars.Contains(call.Name) && Scalars[call.Name].All(static function => !function.IsVolatile && !function.ReturnsRows)));

    public static bool ReturnsRows(Call call) => Scalars[call.Name].Any(static function => function.ReturnsRows);

    /// <summary>Null: no function of that name takes these. The first that does is taken, but a text in quotes looks for one that takes a text.</summary>
    public static Typed? TryCall(Translation translation, string name, Typed[] arguments)
    {
        SqlType[] given = [.. arguments.Select(static argument => argument.Type)];
        (Scalar Function, SqlType[]? Types)[] matches = [.. Scalars[name].Select(function => (Function: function, Types: function.Match(given))).Where(static match => match.Types is not null)];
        if (matches.Length == 0)
            return null;
        (Scalar function, SqlType[]? types) = matches[0];
        Typed[] converted = [.. arguments.Zip(types!, translation.Convert)];
        if (name == "generate_series" && converted is [_, _, { Months: not 0 } step])
            converted = [.. converted, translation.Constant((long)step.Months, SqlType.Int4)];
        return new Typed(translation.Call(function, converted), Refined(name, function.ResultFor(types!), arguments));
    }

    public static SqlException Missing(Call call, IEnumerable<Typed> arguments) =>
        new(SqlState.NoFunction, $"function {call.Name}({string.Join(", ", arguments.Select(static argument => argument.Type.Title))}) does not exist", call.At)
        {
            Hint = Scalars.Contains(call.Name)
                ? "Available signatures: " + string.Join(" and ", Scalars[call.Name].Select(function =>
                    call.Name + function.Signature[function.Signature.IndexOf('(', StringComparison.Ordinal)..])) + "."
                : null,
        };

    public Typed Bind(Call call)
    {
        if (call.Over is not null || AggregateBinder.IsAggregate(call.Name))
            return new AggregateBinder(translation, scope, expressions).Bind(call);
        if (call.IsDistinct || call.Filter is not null || call.Order.Length > 0)
            throw new SqlException("42809", $"{call.Name} is not an aggregate function", call.At);
        Typed value = Plain(call);
        if (!ReturnsRows(call))
            return value;
        if (scope.Clause is not null)
            throw SqlException.NotSupported($"a set-returning function in {scope.Clause}", call.At,
                "Move the function to the FROM clause.");
        scope.Rows ??= new ReturnedRows(translation);
        return new Typed(scope.Rows.ItemOf(value.Sql), value.Type.Element!);
    }

    /// <summary>Of one that returns rows it is the array of them.</summary>
    public Typed Plain(Call call)
    {
        Typed[] arguments = [.. call.Arguments.Select(expressions.Bind)];
        return (call.Name, arguments) switch
        {
            ("coalesce", [_, ..]) => Chosen(call, arguments, static all => $"coalesce({string.Join(", ", all)}, NULL)"),
            ("nullif", [var first, _]) => Chosen(call, arguments, static all => $"nullif({all[0]}, {all[1]})") is var value && value.Type.Family == Family.Text ? value with { Type = SqlType.Text }
                : value.Type.Family == Family.Integer && first.Type.Family == Family.Integer ? value with { Type = first.Type } : value,
            ("greatest" or "least", [_, ..]) => Chosen(call, arguments, all => translation.Call(call.Name, Extreme(call.Name == "greatest" ? 1 : -1), all)),
            ("mod", [var dividend, var divisor]) => new Operators(translation).Apply("%", dividend, divisor, call.At),
            ("pg_typeof", [var any]) => translation.Constant(any.Type.Title, SqlType.Text),
            _ => TryCall(translation, call.Name, arguments) ?? throw Missing(call, arguments),
        };
    }

    /// <summary>What a signature cannot say of a result.</summary>
    private static SqlType Refined(string name, SqlType type, Typed[] arguments) => (name, type.Family) switch
    {
        ("round" or "trunc" or "ceil" or "ceiling" or "floor" or "sign" or "div", Family.Numeric) =>
            type with { Scale = arguments.Length == 1 || name == "div" ? 0 : arguments[1].Value is long digits and <= SqlType.ScaleMax ? (int)Math.Max(digits, 0) : null },
        ("round" or "trunc" or "ceil" or "ceiling" or "floor" or "sign", Family.Integer) => SqlType.Float8,
        ("timezone", _) => type.Oid == SqlType.Timestamp.Oid ? SqlType.TimestampTz : SqlType.Timestamp,
        ("generate_series", _) when type.Element!.IsNumber => (arguments.Any(static bound => bound.Type.Size == 8 && bound.Type.Family == Family.Integer) ? SqlType.Int8 : SqlType.Int4).Array,
        _ => type,
    };

    private static Func<object?[], object?> Extreme(int sign) => all =>
        all.OfType<object>().Aggregate((object?)null, (best, value) => best is null || sign * Search.Rows.Cell.Compare(Casts.CellOf(value), Casts.CellOf(best)) > 0 ? value : best);

    private Typed Chosen(Call call, Typed[] arguments, Func<string[], string> sql)
    {
        Typed[] all = translation.Unify(arguments, call.Name.ToUpperInvariant());
        return new Typed(sql([.. all.Select(static argument => argument.Sql)]), all[0].Type);
    }
}
