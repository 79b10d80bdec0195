using System.Buffers.Binary;

namespace Torc.Commands.Dumps;

/// <summary>
/// The CRC-64 that ends a dump, computed as in Redis: Jones polynomial, reflected, with initial value 0.
/// </summary>
internal static class DumpChecksum
{
    private const ulong Polynomial = 0x95AC9329AC4BC9B5;
    /// <summary>
    /// Eight tables of 256 entries. Table n holds the CRC of each byte value followed by n zero bytes.
    /// </summary>
    private static readonly ulong[] Tables =
        [.. Enumerable.Range(0, 8 * 256).Select(static index => Divide((byte)index, bits: 8 * (1 + (index / 256))))];

    /// <param name="bytes">The next bytes.</param>
    /// <param name="sum">The checksum of the bytes before them.</param>
    public static ulong Of(ReadOnlySpan<byte> bytes, ulong sum = 0)
    {
        ulong[] tables = Tables;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            ulong word = sum ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes);
            sum = 0;
            for (int table = 7; table >= 0; table--, word >>= 8)
                sum ^= tables[(table * 256) + (byte)word];
        }
        foreach (byte value in bytes)
            sum = tables[(byte)sum ^ value] ^ sum >> 8;
        return sum;
    }

    private static ulong Divide(ulong value, int bits)
    {
        for (int bit = 0; bit < bits; bit++)
            value = (value & 1) != 0 ? value >> 1 ^ Polynomial : value >> 1;
        return value;
    }
}
