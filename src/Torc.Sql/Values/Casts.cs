using System.Text;
using Torc.Search.SqlScans;

namespace Torc.Sql.Values;

/// <summary>
/// The rules for which casts between types are allowed, and the conversions that implement them. A family is a group of
/// types with the same representation, such as all integer types.
/// </summary>
internal static class Casts
{
    /// <summary>Whether the cast is applied implicitly. PostgreSQL is stricter between numeric types.</summary>
    public static bool IsImplicit(SqlType from, SqlType to) => from.Family == Family.Unknown
        || (from.Family == Family.Array ? to.Element is { } element && IsImplicit(from.Element!, element) : from.Family == to.Family)
        || (from.IsNumber && to.Family is Family.Numeric or Family.Real)
        || (from.Family, to.Family) is (Family.Date, Family.Timestamp);

    /// <summary>Whether the cast is applied automatically when a value is assigned to a column.</summary>
    public static bool IsAssignable(SqlType from, SqlType to) => IsImplicit(from, to)
        || (from.IsNumber && to.IsNumber) || (from.IsTime && to.IsTime) || to.Family == Family.Text
        || (from.Element is { } element && to.Element is not null && IsAssignable(element, to.Element));

    public static bool IsPossible(SqlType from, SqlType to) => IsAssignable(from, to) || from.Family == Family.Text
        || (from.Family, to.Family) is (Family.Boolean, Family.Integer) or (Family.Integer, Family.Boolean)
        || (from.Family == Family.Json && (to.IsNumber || to.Family == Family.Boolean))
        || (from.Element is { } element && to.Element is not null && IsPossible(element, to.Element));

    /// <summary>Whether the cast leaves every value unchanged, so that no conversion is needed.</summary>
    public static bool IsNoOp(SqlType from, SqlType to) => (from.Family, to.Family) switch
    {
        _ when to is { IsBlankPadded: true, Length: > 0 } => from == to,
        _ when from.IsBlankPadded && !to.IsBlankPadded => false,
        (Family.Unknown or Family.Text or Family.Uuid, Family.Text) => to.Length == 0 || (from.Length > 0 && from.Length <= to.Length),
        (Family.Integer, Family.Integer) => to.Size > from.Size || (to.Size == from.Size && to.Oid != SqlType.Int4.Oid),
        (Family.Numeric, Family.Numeric) or (Family.Interval, Family.Interval) => to.Scale is null,
        (Family.Real, Family.Real) => to.Size >= from.Size,
        (Family.Date or Family.Timestamp, Family.Timestamp) => to.Scale is null,
        (Family.Array, Family.Array) => from.Element == to.Element || IsNoOp(from.Element!, to.Element!),
        _ => from.Oid == to.Oid,
    };

    /// <summary>Returns the type to which all given types convert implicitly, or null if there is none.</summary>
    public static SqlType? CommonType(IEnumerable<SqlType> types)
    {
        SqlType? common = null;
        foreach (SqlType type in types.Where(static type => type.Family != Family.Unknown))
        {
            if (common is not null && !IsImplicit(type, common) && !IsImplicit(common, type))
                return null;
            common = common is null || common == type ? type : Wider(common, type).WithoutModifiers;
        }
        return common is null ? SqlType.Text : common.IsBlankPadded || common.IsInferredFromText ? common : common.WithoutModifiers;
    }

    public static object? Convert(object? value, SqlType from, SqlType to) => value is null ? null : (from.Family, to.Family) switch
    {
        (Family.Text, Family.Text) =>
            FitLength(from.IsBlankPadded && !to.IsBlankPadded ? ((string)value).TrimEnd(' ') : (string)value, to),
        (_, Family.Text) => FitLength(from.Family == Family.Boolean ? JsonValues.ToJson(value, from) : TextForm.Format(value, from), to),
        (Family.Json, Family.Integer) when Decimals.Parse((string)value) is { } number => Numbers.CoerceTo(number, to),
        (Family.Json, Family.Json) => TextForm.Parse(TextForm.Format(value, from), to),
        (Family.Unknown or Family.Text, Family.Array) when to.Element!.Length > 0 =>
            Convert(TextForm.Parse((string)value, to.WithoutModifiers), to.WithoutModifiers, to),
        (Family.Unknown or Family.Text or Family.Json, _) => TextForm.Parse((string)value, to),
        (Family.Array, _) => Arrays.Write(Arrays.Read((string)value).Select(item => Convert(item, from.Element!, to.Element!))),
        (_, Family.Boolean) => Numbers.ToDouble(value) != 0 ? 1L : 0L,
        (_, Family.Date) => Times.DateOf((long)value),
        (_, Family.Timestamp) => Times.RoundToPrecision((long)value, to),
        (_, Family.Interval) => Times.RoundToPrecision(Interval.Of(value), to).Encoded,
        (Family.Real, Family.Numeric) => Decimals.CoerceTo(Decimals.OfReal(Numbers.ToDouble(value), from), to),
        _ => to.IsNumber ? Numbers.CoerceTo(value, to) : value,
    };

    /// <summary>Converts a value to a cell, which is the form in which scans handle column values.</summary>
    public static Cell CellOf(object? value) => value switch
    {
        long integer => Cell.Of(integer),
        double real => Cell.Of(real),
        string text => Cell.OfText(Encoding.UTF8.GetBytes(text)),
        byte[] bytes => Cell.OfBytes(bytes),
        _ => default,
    };

    /// <summary>Returns the wider of two compatible types. Families are declared from narrow to wide.</summary>
    private static SqlType Wider(SqlType one, SqlType other) =>
        one.Family != other.Family ? (one.Family > other.Family ? one : other)
        : one.Element is { } element ? Wider(element, other.Element!).Array
        : one.Family == Family.Text ? (one.Oid == other.Oid || one.Name is "varchar" or "bpchar" ? one : SqlType.Text)
        : (other.Size, other.Oid).CompareTo((one.Size, one.Oid)) > 0 ? other : one;

    private static string FitLength(string text, SqlType type)
    {
        string cut = type.Length == 0 ? text : text[..TextForm.OffsetOf(text, type.Length)];
        return type.IsBlankPadded ? TextForm.Padded(cut, type) : cut;
    }
}
