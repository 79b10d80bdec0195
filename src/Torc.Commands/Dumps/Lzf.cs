namespace Torc.Commands.Dumps;

/// <summary>
/// Decompresses Redis's LZF strings. A control byte n below 32 is followed by n + 1 literal bytes; any other control
/// byte starts a reference to earlier output.
/// </summary>
internal static class Lzf
{
    /// <summary>The maximum expansion ratio: a 3-byte back reference produces at most 264 bytes.</summary>
    public const int GrowthMax = 88;

    /// <summary>Decompresses the input. Returns false if it is malformed or does not fill the output exactly.</summary>
    public static bool TryExpand(ReadOnlySpan<byte> from, Span<byte> to)
    {
        int at = 0, written = 0;
        while (at < from.Length)
        {
            int control = from[at++], count = control + 1, start = -1;
            if (control >= 32)
            {
                count = control >> 5;
                if (count == 7 && at < from.Length)
                    count += from[at++];
                if (at == from.Length)
                    return false;
                count += 2;
                start = written - ((control & 31) << 8) - from[at++] - 1;
                if (start < 0)
                    return false;
            }
            else if (count > from.Length - at)
            {
                return false;
            }
            if (count > to.Length - written)
                return false;
            Span<byte> next = to.Slice(written, count);
            written += count;
            if (start < 0)
            {
                from.Slice(at, count).CopyTo(next);
                at += count;
            }
            else if (start + 1 == written - count)
            {
                next.Fill(to[start]);
            }
            else
            {
                Repeat(to[start..], next);
            }
        }
        return written == to.Length;
    }

    /// <summary>Copies forward one byte at a time, because a back reference may overlap its own output.</summary>
    private static void Repeat(ReadOnlySpan<byte> earlier, Span<byte> next)
    {
        for (int i = 0; i < next.Length; i++)
            next[i] = earlier[i];
    }
}
