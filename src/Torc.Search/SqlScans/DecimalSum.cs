namespace Torc.Search.SqlScans;

/// <summary>
/// An exact sum, whose scale is the largest scale of its terms. Consecutive terms of the same scale, which is the
/// usual case in a column, are added in 64 bits without allocating.
/// </summary>
public sealed class DecimalSum
{
    private BigDecimal _subtotal;
    private long _unscaled;
    private int _scale;

    public BigDecimal Total => _subtotal + new BigDecimal(_unscaled, _scale);

    /// <summary>Returns false, and adds nothing, if the text is not a finite number.</summary>
    public bool TryAdd(ReadOnlySpan<byte> text)
    {
        if (DecimalText.TryParseSmall(text, out long unscaled, out int scale))
            Add(unscaled, scale);
        else if (BigDecimal.Parse(text) is { } large)
            Add(large);
        else
            return false;
        return true;
    }

    public void Add(BigDecimal term) => _subtotal += term;

    public void Add(long unscaled, int scale)
    {
        long sum = _unscaled + unscaled;
        // Start a new 64-bit sum if the scale changes or the addition overflows.
        if (scale != _scale || ((_unscaled ^ sum) & (unscaled ^ sum)) < 0)
        {
            _subtotal = Total;
            sum = unscaled;
        }
        _unscaled = sum;
        _scale = scale;
    }
}
