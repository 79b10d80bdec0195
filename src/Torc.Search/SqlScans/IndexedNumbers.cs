using Torc.Search.Definitions;
using Torc.Search.Indexing;
using Torc.Search.Running;

namespace Torc.Search.SqlScans;

/// <summary>
/// Reads the cells of a NUMERIC field from the index instead of the document, where that is exact. The index holds
/// doubles, which identify a decimal of up to 15 digits if its scale is known.
/// </summary>
internal sealed class IndexedNumbers
{
    private static readonly double[] PowersOfTen =
        [.. Enumerable.Range(0, DecimalText.SmallBytesMax).Select(static power =>
            (double)BigDecimal.PowerOfTen(power))];

    private readonly byte[] _digits = new byte[DecimalText.SmallBytesMax];

    /// <summary>
    /// Returns false if only the document has the exact value. The cell is valid until the next call.
    /// </summary>
    public bool TryRead(Matches matches, int id, Field field, RowColumn column, out Cell cell)
    {
        cell = default;
        double number = matches.Number(id, field);
        if (double.IsNaN(number))
            return true;
        if (column.ReadType == ReadType.Decimal)
        {
            byte scale = matches.DecimalScale(id, field);
            if (scale == NumericField.UnknownScale)
                return false;
            long units = (long)Math.Round(number * PowersOfTen[scale]);
            cell = StoredValues.Read(DecimalText.Write(units, scale, _digits), column);
            return true;
        }
        cell = StoredValues.Read(number, column.ReadType);
        return column.ReadType == ReadType.Time
            ? Math.Abs(number) < StoredValues.ExactSecondsMax || matches.DecimalScale(id, field) == 0
            : Math.Abs(number) < Cell.ExactIntegerMax;
    }
}
