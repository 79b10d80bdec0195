namespace Torc.Search.SqlScans;

/// <summary>
/// An exact sum, whose scale is the largest scale of its terms. Consecutive terms of the same scale, which is the
/// usual case in a column, are added in 64 bits without allocating.
/// </summary>
public sealed class DecimalSum
{
    private BigDecimal _subtotal;
    private long _units;
    private int _scale;

    public BigDecimal Total => _subtotal + new BigDecimal(_units, _scale);

    /// <summary>Returns false, and adds nothing, if the text is not a finite number.</summary>
    public bool TryAdd(ReadOnlySpan<byte> text)
    {
        if (DecimalText.TrySplit(text, out long units, out int scale))
            Add(units, scale);
        else if (BigDecimal.Parse(text) is { } large)
            Add(large);
        else
            return false;
        return true;
    }

    public void Add(BigDecimal term) => _subtotal += term;

    public void Add(long units, int scale)
    {
        long sum = _units + units;
        // Start a new 64-bit sum if the scale changes or the addition overflows.
        if (scale != _scale || ((_units ^ sum) & (units ^ sum)) < 0)
        {
            _subtotal = Total;
            sum = units;
        }
        _units = sum;
        _scale = scale;
    }
}
