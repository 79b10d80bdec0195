using Torc.Sql.Functions;
using Torc.Sql.Sqlite;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>
/// Resolves PostgreSQL operators by their operand types. It uses SQLite's own operator where the semantics match, and a
/// custom function otherwise.
/// </summary>
/// <remarks>
/// A strict function returns null if an argument is null. <c>~~</c> is PostgreSQL's name for LIKE. A guessed numeric is
/// undeclared text that looks like a number. <c>at</c> is the offset in the statement for error messages.
/// </remarks>
internal sealed class Operators(Translation translation)
{
    private const string NotDistinct = "is not distinct from";

    public static bool IsComparison(string op) => op is "=" or "<>" or "<" or "<=" or ">" or ">=" or NotDistinct;

    public static string SqliteOperator(string comparison) => comparison == NotDistinct ? "IS" : comparison;

    /// <summary>Whether values of these types are compared as <c>char(n)</c>, and not as text.</summary>
    public static bool IgnoresPadding(params SqlType[] types) =>
        types.Any(static type => type.IsBlankPadded) && types.All(static type => type.Oid != SqlType.Text.Oid);

    /// <summary>Whether the value, or each of its items, has no declared type and so may be text.</summary>
    public static bool IsUntyped(SqlType type) => type.Family == Family.Unknown || (type.Element ?? type).IsInferredFromText;

    public TypedSql Apply(string op, TypedSql operand, int at)
    {
        if (op == "is null")
            return new TypedSql($"({operand.Sql} IS NULL)", SqlType.Boolean);
        if (op is "not" or "is true" or "is false")
        {
            string condition = translation.Coerce(operand, SqlType.Boolean, op.ToUpperInvariant()).Sql;
            string test = op == "not" ? $"(NOT {condition})" : $"({condition} IS {(op == "is true" ? 1 : 0)})";
            return new TypedSql(test, SqlType.Boolean);
        }
        operand = operand.Type.Family == Family.Unknown ? translation.Convert(operand, SqlType.Numeric) : operand;
        SqlType type = operand.Type.WithoutModifiers;
        if (op == "~" ? type.Family != Family.Integer : !type.IsNumber && type.Family != Family.Interval)
            throw NoSuchOperator($"{op} {type.DisplayName}", at);
        return op == "-"
            ? translation.CallStrict($"negate {type.Oid}", type, value => Arithmetic.Negate(value, type), operand)
            : new TypedSql($"({op} {operand.Sql})", type);
    }

    public TypedSql Apply(string op, TypedSql left, TypedSql right, int at)
    {
        if (IsComparison(op))
        {
            TypedSql[] sides = MakeComparable(op, [left, right], at);
            return new TypedSql($"({sides[0].Collated} {SqliteOperator(op)} {sides[1].Collated})", SqlType.Boolean);
        }
        if (op is "!~~" or "!~~*" or "!~" or "!~*")
            return Apply("not", Apply(op[1..], left, right, at), at);
        TypedSql? result = op switch
        {
            "+" or "-" or "*" or "/" or "%" or "&" or "|" or "<<" or ">>" when left.Type.Family != Family.Json =>
                ApplyArithmetic(op, InferType(op, left, right.Type), InferType(op, right, left.Type)),
            "||" when !IsComposite(left.Type) && !IsComposite(right.Type) => Concatenated(left, right),
            "||" or "@>" or "<@" or "&&" => CallBinder.TryCall(translation, op, [
                IsComposite(right.Type) ? InferType(op, left, right.Type) : left,
                IsComposite(left.Type) ? InferType(op, right, left.Type) : right]),
            "~~" or "~~*" or "~" or "~*" => CallBinder.TryCall(translation, op, [Padded(left), right]),
            _ => CallBinder.TryCall(translation, op, [left, right]),
        };
        return result ?? throw NoSuchOperator($"{left.Type.DisplayName} {op} {right.Type.DisplayName}", at);
    }

    /// <summary>Converts values so that SQLite can compare their <see cref="TypedSql.Collated"/> forms.</summary>
    /// <param name="isList">The values are those of IN, which PostgreSQL compares as real instead of as float8.</param>
    public TypedSql[] MakeComparable(string op, TypedSql[] all, int at, bool isList = false)
    {
        SqlType[] types = [.. all.Select(static value => value.Type)];
        bool IsMismatch(SqlType type) => types[0].Family == Family.Unknown || Casts.CommonType([types[0], type]) is null;
        SqlType common = Casts.CommonType(types)?.WithoutModifiers
            ?? throw NoSuchOperator($"{types[0].DisplayName} {op} {types.Skip(1).Last(IsMismatch).DisplayName}", at);
        if (IgnoresPadding(types))
            return [.. all.Select(value => translation.Unpadded(translation.Convert(value, SqlType.Character)))];
        if (op is "=" or "<>" or NotDistinct && common.Family == Family.Numeric
            && IsUntyped(types[0]) && types.Skip(1).Any(IsUntyped))
        {
            return [.. all.Select(value => translation.Convert(value, SqlType.InferredNumeric).AsGroupingKey)];
        }
        SqlType real = isList && all.Length > 2 ? common : SqlType.Float8;
        return [.. all.Select(value => (value.Type.Family, common.Family) switch
        {
            // converts to a double exactly
            (Family.Integer, Family.Real) when value.Type.Size < 8 && real.Size == 8 => value,
            (Family.Integer or Family.Numeric, Family.Real) => translation.Convert(value, real),
            (Family.Unknown, _) => translation.Convert(value, common.IsBlankPadded ? SqlType.Text : common),
            (_, Family.Numeric or Family.Array) => translation.Convert(value, common),
            _ => translation.Unpadded(value),
        })];
    }

    private static bool IsComposite(SqlType type) => type.Family is Family.Json or Family.Array;

    private static SqlException NoSuchOperator(string operation, int at) =>
        new(SqlState.NoFunction, $"operator does not exist: {operation}", at)
        {
            Hint = "You might need to add explicit type casts.",
        };

    /// <summary>Infers the type of an untyped operand from the other operand.</summary>
    private TypedSql InferType(string op, TypedSql operand, SqlType other) =>
        operand.Type.Family != Family.Unknown ? operand : translation.Convert(operand, other.Family switch
        {
            Family.Unknown => SqlType.Numeric,
            // Text that does not start like a date (YYYY-) is an interval.
            Family.Timestamp when op == "+" || operand.Value is string and not [_, _, _, _, '-', ..] =>
                SqlType.Interval,
            Family.Date when op == "+" => SqlType.Int4,
            Family.Interval when op is "*" or "/" => SqlType.Float8,
            _ => other.WithoutModifiers,
        });

    /// <summary>
    /// Treats a <c>char(n)</c> as text without trimming it, because pattern matching sees its trailing spaces.
    /// </summary>
    private static TypedSql Padded(TypedSql text) => text.Type.IsBlankPadded ? text with { Type = SqlType.Text } : text;

    private TypedSql? Concatenated(TypedSql left, TypedSql right) =>
        left.Type.Family is Family.Text or Family.Unknown || right.Type.Family is Family.Text or Family.Unknown
            ? new TypedSql(
                $"({translation.Convert(left, SqlType.Text).Sql} || {translation.Convert(right, SqlType.Text).Sql})",
                    SqlType.Text)
            : null;

    private TypedSql? ApplyArithmetic(string op, TypedSql left, TypedSql right)
    {
        if (!left.Type.IsNumber || !right.Type.IsNumber)
            return ApplyTemporal(op, left, right) ?? (op is "+" or "*" ? ApplyTemporal(op, right, left) : null);
        SqlType type = Casts.CommonType([left.Type, right.Type])!.WithoutModifiers;
        if (type.Family == Family.Real && left.Type != right.Type)
            type = SqlType.Float8;
        string plain = $"({left.Sql} {op} {right.Sql})";
        int size = type == SqlType.Int4 || type == SqlType.Int2 ? type.Size : sizeof(long);
        TypedSql CallFunction(SqlType result) => translation.CallStrict(
            $"{op} {result.Oid}", result, (one, other) => Arithmetic.Apply(op, one, other, result), left, right);
        return (op, type.Family) switch
        {
            ("+" or "-" or "*", Family.Integer) => new TypedSql($"{ExactArithmetic.CheckIntegerRange}({plain}, {size})", type),
            ("/" or "%", Family.Integer) when right.Value is > 0L => new TypedSql(plain, type),
            ("&" or "|", Family.Integer) => new TypedSql(plain, type),
            ("<<" or ">>", Family.Integer) => CallFunction(left.Type),
            ("+" or "-" or "*" or "/", _) or ("%", not Family.Real) => CallFunction(type),
            _ => null,
        };
    }

    private TypedSql? ApplyTemporal(string op, TypedSql left, TypedSql right)
    {
        TypedSql CallFunction(SqlType type, Func<object, object, object> body) =>
            translation.CallStrict($"{left.Type.Oid} {op} {right.Type.Oid}", type, body, left, right);
        Interval Signed(object interval) => op == "+" ? Interval.Of(interval) : -Interval.Of(interval);
        static long Between(object end, object start) => Times.CheckRange((long)end) - Times.CheckRange((long)start);
        return (left.Type.Family, op, right.Type.Family) switch
        {
            (Family.Date, "+" or "-", Family.Integer) => CallFunction(SqlType.Date, (date, days) =>
                Interval.Checked(0, op == "+" ? (long)days : -(Int128)(long)days, 0).AddTo((long)date)),
            (Family.Date, "-", Family.Date) =>
                CallFunction(SqlType.Int4, static (end, start) => Between(end, start) / Times.Day),
            (Family.Date or Family.Timestamp, "-", Family.Date or Family.Timestamp) =>
                CallFunction(SqlType.Interval, static (end, start) => Interval.OfMicros(Between(end, start)).Encoded),
            (Family.Interval, "+" or "-", Family.Interval) =>
                CallFunction(SqlType.Interval, (one, other) => (Interval.Of(one) + Signed(other)).Encoded),
            (Family.Date or Family.Timestamp, "+" or "-", Family.Interval) => CallFunction(
                left.Type.Family == Family.Date ? SqlType.Timestamp : left.Type.WithoutModifiers,
                (time, interval) => Signed(interval).AddTo((long)time)),
            (Family.Interval, "*", _) when right.Type.IsNumber =>
                CallFunction(SqlType.Interval, static (interval, factor) =>
                    Interval.Of(interval).Multiply(Numbers.ToDouble(factor)).Encoded),
            (Family.Interval, "/", _) when right.Type.IsNumber =>
                CallFunction(SqlType.Interval, static (interval, divisor) =>
                    Interval.Of(interval).Divide(Numbers.ToDouble(divisor)).Encoded),
            _ => null,
        };
    }
}
