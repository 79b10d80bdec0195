namespace Torc.Commands.Json.Fragments;

/// <summary>Restores the order in which clients see the members of an object.</summary>
internal static class MemberOrder
{
    /// <summary>Sequence numbers are dense if their range is less than this multiple of their count.</summary>
    private const int SpreadMax = 4;

    /// <summary>
    /// Returns the indexes of some sequence numbers, ordered by those numbers. That takes linear time unless most
    /// members have been deleted. The numbers may be reordered.
    /// </summary>
    public static int[] Of(Span<long> sequences)
    {
        long first = long.MaxValue, last = 0;
        foreach (long sequence in sequences)
        {
            first = Math.Min(first, sequence);
            last = Math.Max(last, sequence);
        }
        int[] order = new int[sequences.Length];
        if (sequences.IsEmpty || (last - first) / SpreadMax >= sequences.Length)
        {
            for (int index = 0; index < order.Length; index++)
                order[index] = index;
            sequences.Sort(order.AsSpan());
            return order;
        }
        int[] starts = new int[last - first + 2];
        foreach (long sequence in sequences)
            starts[sequence - first + 1]++;
        for (int at = 1; at < starts.Length; at++)
            starts[at] += starts[at - 1];
        for (int index = 0; index < order.Length; index++)
            order[starts[sequences[index] - first]++] = index;
        return order;
    }
}
