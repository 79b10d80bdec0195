using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Torc.Base;

/// <summary>
/// CRC-16/XMODEM (polynomial 0x1021, initial value 0, not reflected), which maps keys to Redis Cluster slots. Every
/// command needs it, so it processes eight bytes at a time (slicing-by-8, Kounavis and Berry 2005).
/// </summary>
public static class Crc16
{
    private const ushort Polynomial = 0x1021;
    private const int Entries = 256;
    private const int TableCount = 8;
    private static readonly ushort[] Tables = MakeTables();

    public static ushort Compute(ReadOnlySpan<byte> data)
    {
        ref ushort tables = ref Tables[0];
        uint crc = 0;
        for (; data.Length >= sizeof(ulong); data = data[sizeof(ulong)..])
        {
            ulong word = BinaryPrimitives.ReadUInt64BigEndian(data) ^ ((ulong)crc << 48);
            crc = OfWord(ref Unsafe.Add(ref tables, 4 * Entries), (uint)(word >> 32)) ^ OfWord(ref tables, (uint)word);
        }
        if (data.Length >= sizeof(uint))
        {
            crc = OfWord(ref tables, BinaryPrimitives.ReadUInt32BigEndian(data) ^ (crc << 16));
            data = data[sizeof(uint)..];
        }
        foreach (byte value in data)
            crc = (ushort)((crc << 8) ^ Unsafe.Add(ref tables, (byte)(crc >> 8) ^ value));
        return (ushort)crc;
    }

    /// <summary>Looks up each byte in one of four consecutive tables. A byte needs no bounds check.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint OfWord(ref ushort tables, uint word) => (uint)(
        Unsafe.Add(ref Unsafe.Add(ref tables, 3 * Entries), word >> 24)
        ^ Unsafe.Add(ref Unsafe.Add(ref tables, 2 * Entries), (word >> 16) & 0xFF)
        ^ Unsafe.Add(ref Unsafe.Add(ref tables, Entries), (word >> 8) & 0xFF)
        ^ Unsafe.Add(ref tables, word & 0xFF));

    /// <summary>Builds the lookup tables. Table i holds the CRC of each byte value followed by i zero bytes.</summary>
    private static ushort[] MakeTables()
    {
        var tables = new ushort[TableCount * Entries];
        for (int index = 0; index < Entries; index++)
        {
            int crc = index << 8;
            for (int bit = 0; bit < 8; bit++)
                crc = (crc & 0x8000) != 0 ? (crc << 1) ^ Polynomial : crc << 1;
            tables[index] = (ushort)crc;
        }
        for (int index = Entries; index < tables.Length; index++)
        {
            ushort before = tables[index - Entries];
            tables[index] = (ushort)((before << 8) ^ tables[before >> 8]);
        }
        return tables;
    }
}
