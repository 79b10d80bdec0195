namespace Torc.Scripts.Library;

/// <summary>
/// Finds a substring in linear time and constant space, with Crochemore and Perrin's two-way algorithm. It splits the
/// substring at a position that lets the search skip all the bytes that the right part matched before a mismatch.
/// </summary>
internal static class TwoWaySearch
{
    /// <summary>Returns the offset of the first occurrence of a non-empty substring, or -1.</summary>
    public static int IndexOf(ReadOnlySpan<byte> text, ReadOnlySpan<byte> wanted)
    {
        (int Start, int Period) ascending = MaximalSuffix(wanted, isOrderReversed: false);
        (int Start, int Period) descending = MaximalSuffix(wanted, isOrderReversed: true);
        (int split, int period) = ascending.Start > descending.Start ? ascending : descending;
        ReadOnlySpan<byte> left = wanted[..split], right = wanted[split..];
        int shift = wanted[period..].StartsWith(left) ? period : Math.Max(left.Length, right.Length) + 1;
        for (int at = 0; at <= text.Length - wanted.Length;)
        {
            int skipped = text[(at + split)..].IndexOf(right[0]);
            if (skipped < 0)
                break;
            at += skipped;
            int equal = text[(at + split)..].CommonPrefixLength(right);
            if (equal == right.Length && text[at..].StartsWith(left))
                return at;
            at += equal == right.Length ? shift : equal + 1;
        }
        return -1;
    }

    /// <summary>Returns the start and the shortest period of the lexicographically greatest suffix.</summary>
    private static (int Start, int Period) MaximalSuffix(ReadOnlySpan<byte> text, bool isOrderReversed)
    {
        int best = 0, candidate = 1, equal = 0, period = 1;
        while (candidate + equal < text.Length)
        {
            int order = text[candidate + equal] - text[best + equal];
            if (order == 0)
            {
                if (++equal < period)
                    continue;
                candidate += period;
            }
            else if (isOrderReversed ? order > 0 : order < 0)
            {
                candidate += equal + 1;
                period = candidate - best;
            }
            else
            {
                best = candidate++;
                period = 1;
            }
            equal = 0;
        }
        return (best, period);
    }
}
