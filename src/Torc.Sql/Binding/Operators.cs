using Torc.Sql.Functions;
using Torc.Sql.Sqlite;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>
/// Resolves PostgreSQL operators by their operand types. It uses SQLite's own operator where the semantics match, and a
/// custom function otherwise.
/// </summary>
internal sealed class Operators(Translation translation)
{
    private const string Same = "is not distinct from";

    public static bool IsComparison(string sign) => sign is "=" or "<>" or "<" or "<=" or ">" or ">=" or Same;

    public static string SignOf(string comparison) => comparison == Same ? "IS" : comparison;

    /// <summary>Whether values of these types are compared as <c>char(n)</c>, and not as text.</summary>
    public static bool IgnoresPadding(params SqlType[] types) =>
        types.Any(static type => type.IsPadded) && types.All(static type => type.Oid != SqlType.Text.Oid);

    /// <summary>Whether the value, or each of its items, has no declared type and so may be text.</summary>
    public static bool IsSpelled(SqlType type) => type.Family == Family.Unknown || (type.Element ?? type).MayBeText;

    public Typed Apply(string sign, Typed operand, int at)
    {
        if (sign == "is null")
            return new Typed($"({operand.Sql} IS NULL)", SqlType.Boolean);
        if (sign is "not" or "is true" or "is false")
        {
            string truth = translation.Coerce(operand, SqlType.Boolean, sign.ToUpperInvariant()).Sql;
            string test = sign == "not" ? $"(NOT {truth})" : $"({truth} IS {(sign == "is true" ? 1 : 0)})";
            return new Typed(test, SqlType.Boolean);
        }
        operand = operand.Type.Family == Family.Unknown ? translation.Convert(operand, SqlType.Numeric) : operand;
        SqlType type = operand.Type.Bare;
        if (sign == "~" ? type.Family != Family.Integer : !type.IsNumber && type.Family != Family.Interval)
            throw Missing($"{sign} {type.Title}", at);
        return sign == "-"
            ? translation.Strict($"negate {type.Oid}", type, value => Arithmetic.Negate(value, type), operand)
            : new Typed($"({sign} {operand.Sql})", type);
    }

    public Typed Apply(string sign, Typed left, Typed right, int at)
    {
        if (IsComparison(sign))
        {
            Typed[] sides = Comparable(sign, [left, right], at);
            return new Typed($"({sides[0].Collated} {SignOf(sign)} {sides[1].Collated})", SqlType.Boolean);
        }
        if (sign is "!~~" or "!~~*" or "!~" or "!~*")
            return Apply("not", Apply(sign[1..], left, right, at), at);
        Typed? result = sign switch
        {
            "+" or "-" or "*" or "/" or "%" or "&" or "|" or "<<" or ">>" when left.Type.Family != Family.Json =>
                Computed(sign, Typing(sign, left, right.Type), Typing(sign, right, left.Type)),
            "||" when !IsComposite(left.Type) && !IsComposite(right.Type) => Concatenated(left, right),
            "||" or "@>" or "<@" or "&&" => CallBinder.TryCall(translation, sign, [
                IsComposite(right.Type) ? Typing(sign, left, right.Type) : left,
                IsComposite(left.Type) ? Typing(sign, right, left.Type) : right]),
            "~~" or "~~*" or "~" or "~*" => CallBinder.TryCall(translation, sign, [Padded(left), right]),
            _ => CallBinder.TryCall(translation, sign, [left, right]),
        };
        return result ?? throw Missing($"{left.Type.Title} {sign} {right.Type.Title}", at);
    }

    /// <summary>Converts values so that SQLite can compare their <see cref="Typed.Collated"/> forms.</summary>
    /// <param name="isList">The values are those of IN, which PostgreSQL compares as real instead of as float8.</param>
    public Typed[] Comparable(string sign, Typed[] all, int at, bool isList = false)
    {
        SqlType[] types = [.. all.Select(static value => value.Type)];
        bool IsMismatch(SqlType type) => types[0].Family == Family.Unknown || Casts.Common([types[0], type]) is null;
        SqlType common = Casts.Common(types)?.Bare
            ?? throw Missing($"{types[0].Title} {sign} {types.Skip(1).Last(IsMismatch).Title}", at);
        if (IgnoresPadding(types))
            return [.. all.Select(value => translation.Unpadded(translation.Convert(value, SqlType.Character)))];
        if (sign is "=" or "<>" or Same && common.Family == Family.Numeric
            && IsSpelled(types[0]) && types.Skip(1).Any(IsSpelled))
        {
            return [.. all.Select(value => translation.Convert(value, SqlType.GuessedNumeric).AsKey)];
        }
        SqlType real = isList && all.Length > 2 ? common : SqlType.Float8;
        return [.. all.Select(value => (value.Type.Family, common.Family) switch
        {
            // converts to a double exactly
            (Family.Integer, Family.Real) when value.Type.Size < 8 && real.Size == 8 => value,
            (Family.Integer or Family.Numeric, Family.Real) => translation.Convert(value, real),
            (Family.Unknown, _) => translation.Convert(value, common.IsPadded ? SqlType.Text : common),
            (_, Family.Numeric or Family.Array) => translation.Convert(value, common),
            _ => translation.Unpadded(value),
        })];
    }

    private static bool IsComposite(SqlType type) => type.Family is Family.Json or Family.Array;

    private static SqlException Missing(string operation, int at) =>
        new(SqlState.NoFunction, $"operator does not exist: {operation}", at)
        {
            Hint = "You might need to add explicit type casts.",
        };

    /// <summary>Infers the type of an untyped operand from the other operand.</summary>
    private Typed Typing(string sign, Typed operand, SqlType other) =>
        operand.Type.Family != Family.Unknown ? operand : translation.Convert(operand, other.Family switch
        {
            Family.Unknown => SqlType.Numeric,
            Family.Timestamp when sign == "+" || operand.Value is string and not [_, _, _, _, '-', ..] =>
                SqlType.Interval,
            Family.Date when sign == "+" => SqlType.Int4,
            Family.Interval when sign is "*" or "/" => SqlType.Float8,
            _ => other.Bare,
        });

    /// <summary>
    /// Treats a <c>char(n)</c> as text without trimming it, because pattern matching sees its trailing spaces.
    /// </summary>
    private static Typed Padded(Typed text) => text.Type.IsPadded ? text with { Type = SqlType.Text } : text;

    private Typed? Concatenated(Typed left, Typed right) =>
        left.Type.Family is Family.Text or Family.Unknown || right.Type.Family is Family.Text or Family.Unknown
            ? new Typed(
                $"({translation.Convert(left, SqlType.Text).Sql} || {translation.Convert(right, SqlType.Text).Sql})",
                    SqlType.Text)
            : null;

    private Typed? Computed(string sign, Typed left, Typed right)
    {
        if (!left.Type.IsNumber || !right.Type.IsNumber)
            return OfTimes(sign, left, right) ?? (sign is "+" or "*" ? OfTimes(sign, right, left) : null);
        SqlType type = Casts.Common([left.Type, right.Type])!.Bare;
        if (type.Family == Family.Real && left.Type != right.Type)
            type = SqlType.Float8;
        string plain = $"({left.Sql} {sign} {right.Sql})";
        int size = type == SqlType.Int4 || type == SqlType.Int2 ? type.Size : sizeof(long);
        Typed Called(SqlType result) => translation.Strict(
            $"{sign} {result.Oid}", result, (one, other) => Arithmetic.Apply(sign, one, other, result), left, right);
        return (sign, type.Family) switch
        {
            ("+" or "-" or "*", Family.Integer) => new Typed($"{ExactArithmetic.Fits}({plain}, {size})", type),
            ("/" or "%", Family.Integer) when right.Value is > 0L => new Typed(plain, type),
            ("&" or "|", Family.Integer) => new Typed(plain, type),
            ("<<" or ">>", Family.Integer) => Called(left.Type),
            ("+" or "-" or "*" or "/", _) or ("%", not Family.Real) => Called(type),
            _ => null,
        };
    }

    private Typed? OfTimes(string sign, Typed left, Typed right)
    {
        Typed Called(SqlType type, Func<object, object, object> body) =>
            translation.Strict($"{left.Type.Oid} {sign} {right.Type.Oid}", type, body, left, right);
        Interval Signed(object interval) => sign == "+" ? Interval.Of(interval) : -Interval.Of(interval);
        static long Between(object end, object start) => Times.Checked((long)end) - Times.Checked((long)start);
        return (left.Type.Family, sign, right.Type.Family) switch
        {
            (Family.Date, "+" or "-", Family.Integer) => Called(SqlType.Date, (date, days) =>
                Interval.Checked(0, sign == "+" ? (long)days : -(Int128)(long)days, 0).AddTo((long)date)),
            (Family.Date, "-", Family.Date) =>
                Called(SqlType.Int4, static (end, start) => Between(end, start) / Times.Day),
            (Family.Date or Family.Timestamp, "-", Family.Date or Family.Timestamp) =>
                Called(SqlType.Interval, static (end, start) => Interval.OfMicros(Between(end, start)).Value),
            (Family.Interval, "+" or "-", Family.Interval) =>
                Called(SqlType.Interval, (one, other) => (Interval.Of(one) + Signed(other)).Value),
            (Family.Date or Family.Timestamp, "+" or "-", Family.Interval) => Called(
                left.Type.Family == Family.Date ? SqlType.Timestamp : left.Type.Bare,
                (time, interval) => Signed(interval).AddTo((long)time)),
            (Family.Interval, "*", _) when right.Type.IsNumber =>
                Called(SqlType.Interval, static (interval, factor) =>
                    Interval.Of(interval).Multiply(Numbers.Real(factor)).Value),
            (Family.Interval, "/", _) when right.Type.IsNumber =>
                Called(SqlType.Interval, static (interval, divisor) =>
                    Interval.Of(interval).Divide(Numbers.Real(divisor)).Value),
            _ => null,
        };
    }
}
