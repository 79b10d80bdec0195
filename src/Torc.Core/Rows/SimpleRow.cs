using System.Runtime.CompilerServices;

namespace Torc.Core.Rows;

/// <summary>
/// A fast decoder for the common case of <see cref="RowCodec"/>: a row that a single write produced, which has no
/// explicit versions. The general decoder is several times slower, and a command reads its row many times.
/// <code>flags u8 | expiry time varint, if any | length varint and request IDs, if any | value</code>
/// </summary>
internal static class SimpleRow
{
    /// <summary>
    /// The flag bits that identify a simple row. The general (multi-cell) form must be off. The base tag must be odd,
    /// and the expiry tag below 2, which means that neither has a version other than the row's own.
    /// </summary>
    private const int Mask =
        RowCodec.GeneralForm | (RowCodec.BaseAtMax << RowCodec.BaseTagShift) | (2 << RowCodec.ExpiryTagShift);

    public static bool IsSimple(ReadOnlySpan<byte> row) =>
        !row.IsEmpty && (row[0] & Mask) == RowCodec.BaseAtMax << RowCodec.BaseTagShift
        && (row[0] & RowCodec.KindMask) != 0 && !RowCodec.IsExtended(row[0]);

    public static long ExpiryMsOf(ReadOnlySpan<byte> row)
    {
        ReadOnlySpan<byte> rest = row[1..];
        return RowCodec.HasExpiry(row[0]) && Varint.TryRead(ref rest, out ulong expiryMs) ? (long)expiryMs : 0;
    }

    /// <summary>
    /// Whether the bytes are a well-formed simple row. Any other row must be validated by the general decoder.
    /// </summary>
    public static bool IsValid(ReadOnlySpan<byte> row) =>
        TrySplit(row, out ReadOnlySpan<byte> requestIds, out _) && (requestIds.IsEmpty || RowRequestIds.IsValid(requestIds));

    /// <summary>Finds the request IDs and the value. Returns false unless the row has a valid simple head.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TrySplit(ReadOnlySpan<byte> row, out ReadOnlySpan<byte> requestIds, out ReadOnlySpan<byte> value)
    {
        requestIds = value = default;
        if (!IsSimple(row))
            return false;
        value = row[1..];
        return (!RowCodec.HasExpiry(row[0]) || Varint.TryRead(ref value, out _))
            && (!RowCodec.HasRequestIds(row[0]) || Varint.TryReadBytes(ref value, out requestIds));
    }
}
