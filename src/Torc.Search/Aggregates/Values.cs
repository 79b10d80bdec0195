using Torc.Base;

namespace Torc.Search.Aggregates;

/// <summary>
/// Ordering, hashing and serialization of aggregation values. Unlike comparisons in expressions, these never convert a
/// string to a number, because all shards must agree on one total order. The encoding is:
/// <code>
/// kind u8 | number: f64 | text: length u32, bytes | list: count u32, values
/// </code>
/// </summary>
internal static class Values
{
    /// <summary>The maximum nesting of lists. Each step of a pipeline can add at most one level.</summary>
    private const int DepthMax = AggregateLimits.StepsMax + 2;

    /// <summary>
    /// Orders numbers first, then strings by their bytes, then lists, and finally null and missing values.
    /// </summary>
    public static int Compare(in Value left, in Value right)
    {
        if (left.IsNumber && right.IsNumber)
            return left.Number.CompareTo(right.Number);
        if (left.IsText && right.IsText)
            return left.Text.SequenceCompareTo(right.Text);
        if (!left.IsList || !right.IsList)
            return RankOf(left) - RankOf(right);
        ReadOnlySpan<Value> leftItems = left.Items, rightItems = right.Items;
        for (int at = 0; at < Math.Min(leftItems.Length, rightItems.Length); at++)
        {
            if (Compare(leftItems[at], rightItems[at]) is not 0 and var order)
                return order;
        }
        return leftItems.Length - rightItems.Length;
    }

    public static bool AreSame(in Value left, in Value right) => left.IsText && right.IsText ? left.Text.SequenceEqual(right.Text) : Compare(left, right) == 0;

    /// <summary>Returns a hash that is consistent with <see cref="AreSame"/>.</summary>
    public static ulong Hash(in Value value, ulong seed)
    {
        if (value.IsText)
            return StableHash.Hash64(value.Text, seed);
        // Adding 0.0 turns negative zero into zero, and all NaNs get the same hash.
        if (value.IsNumber)
            return StableHash.Combine(seed, double.IsNaN(value.Number) ? 1 : BitConverter.DoubleToUInt64Bits(value.Number + 0.0));
        foreach (Value item in value.Items)
            seed = Hash(item, seed);
        return StableHash.Combine(seed, 2);
    }

    public static long BytesOf(ReadOnlySpan<Value> values)
    {
        long bytes = 0;
        foreach (ref readonly Value value in values)
            bytes += value.Bytes;
        return bytes;
    }

    public static void WriteNumber(this ByteWriter to, double number) => to.WriteUInt64(BitConverter.DoubleToUInt64Bits(number));

    public static double ReadNumber(this ref ByteReader from) => BitConverter.UInt64BitsToDouble(from.ReadUInt64());

    /// <summary>
    /// Reads the number of items that follow. Each takes at least a byte, so a count above the remaining length marks
    /// the reader as failed.
    /// </summary>
    public static int ReadCount(this ref ByteReader from)
    {
        uint count = from.ReadUInt32();
        if (count <= from.Remaining)
            return (int)count;
        from.Fail();
        return 0;
    }

    /// <summary>Marks the reader as failed, by asking it for a negative length.</summary>
    public static void Fail(this ref ByteReader from) => from.Take(-1);

    public static void WriteValue(this ByteWriter to, in Value value)
    {
        to.WriteByte((byte)value.Kind);
        if (value.IsNumber)
            to.WriteNumber(value.Number);
        else if (value.IsText)
            to.WriteBlob(value.Text);
        else if (value.IsList)
            to.WriteUInt32((uint)value.Items.Length);
        foreach (Value item in value.Items)
            to.WriteValue(item);
    }

    public static Value ReadValue(this ref ByteReader from, int depth = 0)
    {
        switch ((ValueKind)from.ReadByte())
        {
            case ValueKind.Missing:
                return Value.Missing;
            case ValueKind.Null:
                return Value.Null;
            case ValueKind.Number:
                return Value.Of(from.ReadNumber());
            case ValueKind.Text:
                return Value.Of(from.ReadBlob().ToArray());
            case ValueKind.List when depth < DepthMax:
                var items = new List<Value>();
                for (int left = from.ReadCount(); left > 0 && !from.Failed; left--)
                    items.Add(from.ReadValue(depth + 1));
                return Value.Of([.. items]);
            default:
                from.Fail();
                return Value.Missing;
        }
    }

    private static int RankOf(in Value value) => value.IsNumber ? 0 : value.IsText ? 1 : value.IsList ? 2 : 3;
}
