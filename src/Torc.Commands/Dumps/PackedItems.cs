namespace Torc.Commands.Dumps;

/// <summary>
/// Parses Redis's compact encodings of small collections. Each has a header followed by items, which are strings or
/// integers that stand for their decimal digits.
/// <code>
///  listpack  total bytes u32 | count u16 | { encoding, data, backward length } | 0xFF
///  ziplist   total bytes u32 | tail offset u32 | count u16 | { previous item's length, encoding, data } | 0xFF
///  intset    integer width u32 | count u32 | { integer }
///  zipmap    count u8 | { field length, field, value length, padding length u8, value, padding } | 0xFF
/// </code>
/// Braces mark the repeated part. Redis uses listpacks for streams, and since 7.0 for other types too.
/// </summary>
internal static class PackedItems
{
    private const byte End = 0xFF;

    public static bool TryReadListPack(ReadOnlySpan<byte> packed, List<byte[]> items)
    {
        var reader = new ByteReader(packed);
        reader.Take(6); // skip the header
        while (true)
        {
            int before = reader.Remaining;
            byte first = reader.ReadByte();
            if (first == End || reader.Failed)
                return reader.IsFullyRead;
            items.Add(ReadListPackItem(first, ref reader));
            int length = before - reader.Remaining;
            int lengthBytes = length switch { < 1 << 7 => 1, < 1 << 14 => 2, < 1 << 21 => 3, < 1 << 28 => 4, _ => 5 };
            // Some servers write the largest length of each size, such as 16,383, with a leading zero byte.
            if (reader.Take(lengthBytes) is [0, _, ..])
                reader.ReadByte();
        }
    }

    public static bool TryReadZipList(ReadOnlySpan<byte> packed, List<byte[]> items)
    {
        var reader = new ByteReader(packed);
        reader.Take(10); // skip the header
        while (true)
        {
            byte first = reader.ReadByte();
            if (first == End || reader.Failed)
                return reader.IsFullyRead;
            if (first == 0xFE)
                reader.Take(4); // skip the 32-bit form of the previous item's length
            items.Add(ReadZipListItem(reader.ReadByte(), ref reader));
        }
    }

    public static bool TryReadZipMap(ReadOnlySpan<byte> packed, List<byte[]> items)
    {
        var reader = new ByteReader(packed[Math.Min(1, packed.Length)..]);
        for (bool isValue = false; reader.ReadByte() is not End and byte first && !reader.Failed; isValue = !isValue)
        {
            int length = first == 0xFE ? (int)reader.ReadUInt32() : first;
            int unused = isValue ? reader.ReadByte() : 0;
            items.Add(reader.Take(length).ToArray());
            reader.Take(unused);
        }
        return reader.IsFullyRead;
    }

    public static bool TryReadIntegers(ReadOnlySpan<byte> packed, List<byte[]> items)
    {
        var reader = new ByteReader(packed);
        uint width = reader.ReadUInt32(), count = reader.ReadUInt32();
        for (; count > 0 && !reader.Failed; count--)
        {
            items.Add(DumpReader.ToDecimalBytes(width switch
            {
                2 => (short)reader.ReadUInt16(),
                4 => (int)reader.ReadUInt32(),
                8 => reader.ReadInt64(),
                _ => Fail(ref reader).Length,
            }));
        }
        return reader.IsFullyRead;
    }

    private static byte[] ReadListPackItem(byte first, ref ByteReader reader) => first switch
    {
        < 0x80 => DumpReader.ToDecimalBytes(first),
        < 0xC0 => reader.Take(first & 0x3F).ToArray(),
        < 0xE0 => DumpReader.ToDecimalBytes(((first & 0x1F) << 8 | reader.ReadByte()) << 19 >> 19), // sign-extend 13 bits
        < 0xF0 => reader.Take((first & 0x0F) << 8 | reader.ReadByte()).ToArray(),
        0xF0 => reader.Take((int)reader.ReadUInt32()).ToArray(),
        0xF1 => DumpReader.ToDecimalBytes((short)reader.ReadUInt16()),
        0xF2 => DumpReader.ToDecimalBytes(ReadThreeBytes(ref reader)),
        0xF3 => DumpReader.ToDecimalBytes((int)reader.ReadUInt32()),
        0xF4 => DumpReader.ToDecimalBytes(reader.ReadInt64()),
        _ => Fail(ref reader),
    };

    private static byte[] ReadZipListItem(byte first, ref ByteReader reader) => first switch
    {
        < 0x40 => reader.Take(first).ToArray(),
        < 0x80 => reader.Take((first & 0x3F) << 8 | reader.ReadByte()).ToArray(),
        0x80 => reader.Take((int)System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(reader.ReadUInt32())).ToArray(),
        0xC0 => DumpReader.ToDecimalBytes((short)reader.ReadUInt16()),
        0xD0 => DumpReader.ToDecimalBytes((int)reader.ReadUInt32()),
        0xE0 => DumpReader.ToDecimalBytes(reader.ReadInt64()),
        0xF0 => DumpReader.ToDecimalBytes(ReadThreeBytes(ref reader)),
        0xFE => DumpReader.ToDecimalBytes((sbyte)reader.ReadByte()),
        > 0xF0 and < 0xFE => DumpReader.ToDecimalBytes((first & 0x0F) - 1),
        _ => Fail(ref reader),
    };

    private static int ReadThreeBytes(ref ByteReader reader) => reader.ReadUInt16() | (sbyte)reader.ReadByte() << 16;

    private static byte[] Fail(ref ByteReader reader)
    {
        reader.Take(-1); // an invalid length marks the reader as failed
        return [];
    }
}
