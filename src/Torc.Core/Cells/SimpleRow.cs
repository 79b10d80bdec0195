using System.Runtime.CompilerServices;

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

    public static bool Is(ReadOnlySpan<byte> row) =>
        !row.IsEmpty && (row[0] & Mask) == RowCodec.BaseAtMax << RowCodec.BaseTagShift
        && (row[0] & RowCodec.KindMask) != 0 && !RowCodec.IsExtended(row[0]);

    public static long DeadlineOf(ReadOnlySpan<byte> row)
    {
        ReadOnlySpan<byte> rest = row[1..];
        return RowCodec.HasExpiry(row[0]) && Varint.TryRead(ref rest, out ulong deadlineMs) ? (long)deadlineMs : 0;
    }

    /// <summary>Whether the bytes are a well-formed simple row. Only the general decoder can judge others.</summary>
    public static bool IsValid(ReadOnlySpan<byte> row) =>
        TrySplit(row, out ReadOnlySpan<byte> changes, out _) && (changes.IsEmpty || RowChanges.IsValid(changes));

    /// <summary>Finds the request IDs and the value. Returns false unless the row has a valid simple head.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TrySplit(ReadOnlySpan<byte> row, out ReadOnlySpan<byte> changes, out ReadOnlySpan<byte> value)
    {
        changes = value = default;
        if (!Is(row))
            return false;
        value = row[1..];
        return (!RowCodec.HasExpiry(row[0]) || Varint.TryRead(ref value, out _))
            && (!RowCodec.HasChanges(row[0]) || Varint.TryReadBytes(ref value, out changes));
    }
}
