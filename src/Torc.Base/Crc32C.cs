using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Torc.Base;

/// <summary>
/// CRC-32C (Castagnoli, RFC 3720 appendix B.4). The seed lets a log record include its position in its checksum.
/// </summary>
public static class Crc32C
{
    /// <summary>The checksum of <paramref name="data"/>; pass an earlier result as <paramref name="seed"/> to continue it.</summary>
    public static uint Compute(ReadOnlySpan<byte> data, uint seed = 0)
    {
        uint crc = ~seed;
        for (; data.Length >= 8; data = data[8..])
            crc = Add(crc, BinaryPrimitives.ReadUInt64LittleEndian(data));
        if (data.Length >= 4)
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt32LittleEndian(data));
            data = data[4..];
        }
        foreach (byte value in data)
            crc = BitOperations.Crc32C(crc, value);
        return ~crc;
    }

    /// <summary>The checksum of the eight bytes of a little-endian number.</summary>
    public static uint Compute(ulong word, uint seed) => ~Add(~seed, word);

    /// <summary>
    /// Adds eight bytes to the checksum. It uses the intrinsic directly, because precompiled code would call
    /// <see cref="BitOperations"/> for every word instead of inlining it.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Add(uint crc, ulong word) =>
        Sse42.X64.IsSupported ? (uint)Sse42.X64.Crc32(crc, word) : BitOperations.Crc32C(crc, word);
}
