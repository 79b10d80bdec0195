using System.Globalization;
using Torc.Search.SqlScans;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>Translates the window that follows OVER.</summary>
/// <remarks><c>At</c> is an offset in the statement text for error messages, or -1 if there is none.</remarks>
internal sealed class WindowBinder(Translation translation, Scope scope, ExpressionBinder expressions)
{
    /// <summary>The decimal places of a RANGE frame's key if its type declares none.</summary>
    private const int RangeScale = 6;

    public string Bind(Window window)
    {
        for (int visible = scope.Windows.Length; window.Base is { } name;)
        {
            visible = Array.FindIndex(scope.Windows, 0, visible, named => named.Name == name);
            Window baseWindow = visible >= 0 ? scope.Windows[visible].Window
                : throw new SqlException(SqlState.NoObject,
                    $"window {SqlException.Quote(name)} does not exist", window.At);
            Ordering[] order = window.Order.Length > 0 ? window.Order : baseWindow.Order;
            window = baseWindow with { Order = order, Frame = window.Frame ?? baseWindow.Frame };
        }
        TypedSql[] keys = [.. window.Order.Select(by => expressions.BindResolved(by.Key))];
        string frame = window.Frame is null ? "" : FrameOf(window.Frame, keys);
        string[] partition =
            [.. window.Partition.Select(key => ExpressionBinder.NonPositionalKey(expressions.BindResolved(key).AsGroupingKey.Collated))];
        return (partition.Length == 0 ? "" : "PARTITION BY " + string.Join(", ", partition))
            + QueryBinder.OrderBy(keys.Select(static key => key.Collated), window.Order) + frame;
    }

    /// <summary>
    /// Converts a RANGE key or offset. SQLite supports RANGE only on its native numbers, so numerics and intervals are
    /// scaled to integers.
    /// </summary>
    private static object ToRangeValue(object value, SqlType type, int scale)
    {
        if (type.Family == Family.Interval)
            return checked((long)Interval.Of(value).TotalMicros);
        if (type.Family != Family.Numeric)
            return value;
        BigDecimal number = Decimals.Of(value), scaled = number.Round(scale);
        // Stay below 62 bits, so that adding an offset to a key cannot overflow.
        return (scaled - number).Sign == 0 && scaled.Unscaled.GetBitLength() < 62 ? (long)scaled.Unscaled
            : throw SqlException.NotSupported($"a RANGE frame with the number {value}",
                hint: "Cast the ORDER BY key and the offset to the same numeric(p, s), with at most 18 digits.");
    }

    /// <param name="keys">
    /// The ORDER BY keys. For a RANGE frame with offsets, the key is converted in place by <see cref="ToRangeValue"/>.
    /// </param>
    private string FrameOf(Frame frame, TypedSql[] keys)
    {
        SqlType offsets = SqlType.Int8;
        int scale = 0;
        bool isTemporal = false;
        if (frame.Unit == "range" && (frame.Start.Offset ?? frame.End.Offset) is { } offset)
        {
            SqlType type = keys is [var only]
                && (only.Type.IsNumber || only.Type.IsTime || only.Type.Family == Family.Interval)
                ? only.Type
                : throw new SqlException(SqlState.Windowing,
                    "RANGE with an offset requires exactly one ORDER BY key, of a number, time or interval type",
                        offset.At);
            offsets = type.Family switch
            {
                Family.Integer => SqlType.Int8,
                Family.Numeric => SqlType.Numeric,
                Family.Real => SqlType.Float8,
                _ => SqlType.Interval,
            };
            scale = type.Scale ?? RangeScale;
            isTemporal = type.IsTime;
            // Types that need a collation are stored as text in SQLite, so convert them with a custom function.
            if (ValueOrder.NeedsCollation(type))
                keys[0] = translation.CallStrict($"measure {type.Oid} {scale}", SqlType.Int8, value =>
                    ToRangeValue(value, type, scale), keys[0]);
        }
        string Bound(FrameBound bound)
        {
            if (bound.Offset is null)
                return bound.Keywords;
            TypedSql given = new ExpressionBinder(translation, new Scope(null) { RestrictedClause = "a frame" }).Bind(bound.Offset);
            if (offsets.Family == Family.Integer && frame.Unit == "range"
                && given.Type.Family is Family.Numeric or Family.Real)
                throw SqlException.NotSupported("a RANGE frame with a fractional offset for an integer key", given.At);
            object? value = translation.Evaluate(translation.Coerce(given, offsets, "a frame"));
            if (isTemporal && value is not null && Interval.Of(value).Months != 0)
                throw SqlException.NotSupported("a RANGE frame with an offset in months",
                    given.At, "Give the offset in days.");
            return string.Create(CultureInfo.InvariantCulture,
                $"{(value is null ? -1L : ToRangeValue(value, offsets, scale))} {bound.Keywords}");
        }
        return $" {frame.Unit} BETWEEN {Bound(frame.Start)} AND {Bound(frame.End)}"
            + (frame.Exclusion is null ? "" : " EXCLUDE " + frame.Exclusion);
    }
}
