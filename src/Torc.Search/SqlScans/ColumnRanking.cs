using System.Globalization;
using Torc.Search.Indexing;
using Torc.Search.Running;
using Torc.Search.Tables;

namespace Torc.Search.SqlScans;

/// <summary>
/// Compares the bounds in an ordered index with the filters of a scan, and with the rows that it has found so far.
/// Bounds are doubles and values may be more precise, so a comparison that is too close to call excludes nothing.
/// </summary>
/// <remarks>
/// An ordered index stores the minimum and maximum of a column for each range of documents, so that a SQL scan with
/// ORDER BY and LIMIT can skip most ranges. A cell is one column value.
/// </remarks>
internal sealed class ColumnRanking : IRanking
{
    /// <summary>Covers the rounding errors of converting a value to a double.</summary>
    private const double RelativeSlack = 1e-15;

    /// <summary>Up to this many seconds, a double has microsecond precision.</summary>
    private const double PreciseSecondsMax = 4e9;

    private readonly TopRowHeap _topRows;
    private readonly RowOrder _orderBy;
    private readonly RowColumn _column;
    private readonly bool _isOnlySortKey;
    private readonly bool _acceptsNull;
    private readonly double _low = double.NegativeInfinity;
    private readonly double _high = double.PositiveInfinity;

    public ColumnRanking(RowScan scan, TopRowHeap topRows)
    {
        _topRows = topRows;
        _orderBy = scan.Order[0];
        _column = scan.Columns[_orderBy.Column];
        _isOnlySortKey = scan.Order.Count == 1;
        RowFilter[] filters = [.. scan.Filters.Where(filter => filter.Column == _orderBy.Column)];
        _acceptsNull = Array.TrueForAll(filters, static filter => filter.Accepts(default));
        foreach (RowFilter filter in filters)
        {
            if (filter.Comparison is Comparison.Greater or Comparison.GreaterOrEqual)
                _low = double.MaxNumber(_low, SortKeyOf(Cell.Decode(filter.Values[0])));
            else if (filter.Comparison is Comparison.Less or Comparison.LessOrEqual)
                _high = double.MinNumber(_high, SortKeyOf(Cell.Decode(filter.Values[0])));
        }
    }

    public double? Rank(in ValueBounds range)
    {
        if (!HasReliableBounds(range) || StartsWithNull(range))
            return double.NegativeInfinity;
        if (range.HasNumbers && !IsClearlyAbove(range.Min, _high) && !IsClearlyAbove(_low, range.Max))
            return _orderBy.IsDescending ? -range.Max : range.Min;
        return HasNull(range) ? double.PositiveInfinity : null;
    }

    public bool Excludes(in ValueBounds range)
    {
        if (!HasReliableBounds(range) || !_topRows.TryGetLast(out Cell last))
            return false;
        bool isBestNull = StartsWithNull(range) || !range.HasNumbers;
        if (isBestNull || last.IsNull)
            return isBestNull == last.IsNull ? _isOnlySortKey : last.IsNull == _orderBy.AreNullsFirst;
        double sortKey = SortKeyOf(last);
        double best = _orderBy.IsDescending ? range.Max : range.Min;
        return best == sortKey ? _isOnlySortKey && IsExact(last, sortKey)
            : _orderBy.IsDescending ? IsClearlyAbove(sortKey, best)
            : IsClearlyAbove(best, sortKey);
    }

    /// <summary>The number that the ordered index would hold for a value, or NaN if it is of another kind.</summary>
    private double SortKeyOf(in Cell cell) => (_column.ReadType, cell.Kind) switch
    {
        (ReadType.Text, CellKind.Text) => OrderedIndex.SortKeyOf(cell.Bytes),
        (ReadType.Time, CellKind.Integer) => cell.Real / StoredValues.MicrosPerSecond,
        (ReadType.Decimal, CellKind.Decimal) =>
            double.TryParse(cell.Bytes, CultureInfo.InvariantCulture, out double nearest) ? nearest : double.NaN,
        (not (ReadType.Text or ReadType.Time), CellKind.Integer or CellKind.Real) => cell.Real,
        _ => double.NaN,
    };

    private bool IsClearlyAbove(double one, double other)
    {
        double rounding = _column.ReadType == ReadType.Time ? 1 / StoredValues.MicrosPerSecond
            : _column.Scale is int scale ? Math.Pow(10, -scale)
            : 0;
        return one - other > rounding + (Math.Abs(one) * RelativeSlack);
    }

    /// <summary>Whether all values with this sort key are equal to the cell.</summary>
    private bool IsExact(in Cell cell, double sortKey) => _column.ReadType switch
    {
        ReadType.Integer or ReadType.Real => Math.Abs(sortKey) < Cell.ExactIntegerMax,
        ReadType.Time => Math.Abs(sortKey) < PreciseSecondsMax && cell.Integer % (long)StoredValues.MicrosPerSecond == 0,
        _ => false,
    };

    private bool HasNull(in ValueBounds range) => _acceptsNull && range.Has(ValueFlags.Missing);

    private bool StartsWithNull(in ValueBounds range) => _orderBy.AreNullsFirst && HasNull(range);

    /// <summary>
    /// Whether the bounds are reliable. They are not if SQL may read a value differently from the index, for example
    /// 2.5 as null in an integer column.
    /// </summary>
    private bool HasReliableBounds(in ValueBounds range) =>
        !range.Has(_column.ReadType == ReadType.Integer ? ValueFlags.Unindexed | ValueFlags.NonInteger : ValueFlags.Unindexed)
        && (!range.HasNumbers || (FitsColumnType(range.Min) && FitsColumnType(range.Max)));

    private bool FitsColumnType(double sortKey) => _column.Origin == Origin.KeyWithoutPrefix || _column.ReadType == ReadType.Text
        || (Math.Abs(sortKey) < Cell.ExactIntegerMax && !StoredValues.Read(sortKey, _column.ReadType).IsNull);
}
