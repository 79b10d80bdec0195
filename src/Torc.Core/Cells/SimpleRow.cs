namespace Torc.Core.Cells;

/// <summary>
/// Reads the common case of <see cref="RowCodec"/> directly: a value that a single write made, so that no version is
/// spelled out. The general decoder takes several times as long, and a command looks at its row many times.
/// <code>flags u8 | expiry time varint, if any | length varint and request IDs, if any | value</code>
/// </summary>
internal static class SimpleRow
{
    private const int Mask =
        RowCodec.GeneralForm | (RowCodec.BaseAtMax << RowCodec.BaseTagShift) | (2 << RowCodec.ExpiryTagShift);

    private const int VarintBytesMax = 9;

    public static bool Is(ReadOnlySpan<byte> row) =>
        !row.IsEmpty && (row[0] & Mask) == RowCodec.BaseAtMax << RowCodec.BaseTagShift
        && (row[0] & RowCodec.KindMask) != 0 && !RowCodec.IsExtended(row[0]);

    public static long DeadlineOf(ReadOnlySpan<byte> row)
    {
        long deadlineMs = 0;
        for (int at = RowCodec.HasExpiry(row[0]) ? EndOfVarint(row, 1) - 1 : 0; at > 0; at--)
            deadlineMs = (deadlineMs << 7) | (row[at] & 0x7FL);
        return deadlineMs;
    }

    /// <summary>
    /// The offset of the value in a well-formed row without request IDs. Returns -1 for all other bytes, which only
    /// the general decoder can judge.
    /// </summary>
    public static int ValueStartOf(ReadOnlySpan<byte> row)
    {
        if (!Is(row))
            return -1;
        int at = RowCodec.HasExpiry(row[0]) ? EndOfVarint(row, 1) : 1;
        if (!RowCodec.HasChanges(row[0]))
            return at;
        return (uint)at < (uint)row.Length && row[at] == 0 ? at + 1 : -1;
    }

    /// <summary>Returns -1 unless a canonical varint begins at the offset.</summary>
    private static int EndOfVarint(ReadOnlySpan<byte> row, int start)
    {
        int end = Math.Min(row.Length, start + VarintBytesMax);
        for (int at = start; at < end; at++)
        {
            if (row[at] < 0x80)
                return row[at] == 0 && at > start ? -1 : at + 1;
        }
        return -1;
    }
}
