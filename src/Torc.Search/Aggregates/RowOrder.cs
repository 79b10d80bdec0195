namespace Torc.Search.Aggregates;

internal readonly record struct SortKey(int Slot, bool IsDescending = false)
{
    /// <summary>Compares two values. Missing and null values sort last in both directions.</summary>
    public int Compare(in Value left, in Value right)
    {
        int order = left.IsNumber && right.IsNumber ? left.Number.CompareTo(right.Number) : Values.Compare(left, right);
        return IsDescending && !left.IsNullOrMissing && !right.IsNullOrMissing ? -order : order;
    }
}

/// <summary>
/// A sort order for aggregation rows. A stored row must begin with the values of its sort keys, in key order, whereas
/// an incoming row has them in their original slots.
/// </summary>
internal sealed class RowOrder(SortKey[] keys)
{
    public ReadOnlySpan<SortKey> Keys => keys;

    public int[] Slots { get; } = [.. keys.Select(key => key.Slot)];

    /// <summary>Compares an incoming row with a stored row by the first <paramref name="count"/> keys.</summary>
    public int CompareIncoming(ReadOnlySpan<Value> row, ReadOnlySpan<Value> stored, int count)
    {
        for (int at = 0; at < count; at++)
        {
            if (keys[at].Compare(row[keys[at].Slot], stored[at]) is not 0 and var order)
                return order;
        }
        return 0;
    }

    public int CompareStored(ReadOnlySpan<Value> left, ReadOnlySpan<Value> right)
    {
        for (int at = 0; at < keys.Length; at++)
        {
            if (keys[at].Compare(left[at], right[at]) is not 0 and var order)
                return order;
        }
        return 0;
    }
}
