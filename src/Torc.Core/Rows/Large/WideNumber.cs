using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Torc.Core.Rows.Large;

/// <summary>
/// An offset or a length within a value: a u32 if it is below 2^31, and otherwise 0xFFFFFFFF followed by an i64. Only
/// values that are paged from disk are that long, so nodes that are too old to support paging never see the long form.
/// </summary>
internal static class WideNumber
{
    public const int BytesMax = sizeof(uint) + sizeof(long);

    private const uint Escape = uint.MaxValue;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void WriteWide(this ByteWriter to, long number)
    {
        to.WriteUInt32(number <= int.MaxValue ? (uint)number : Escape);
        if (number > int.MaxValue)
            to.WriteInt64(number);
    }

    /// <summary>Returns a negative number if the bytes are too short or invalid.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static long Read(scoped ref ReadOnlySpan<byte> from)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(from, out int narrow))
            return -1;
        from = from[sizeof(uint)..];
        if (narrow >= 0)
            return narrow;
        if ((uint)narrow != Escape || !BinaryPrimitives.TryReadInt64LittleEndian(from, out long wide))
            return -1;
        from = from[sizeof(long)..];
        return wide > int.MaxValue ? wide : -1;
    }
}
