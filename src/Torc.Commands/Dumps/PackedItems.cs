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
        var parts = new ByteReader(packed);
        parts.Take(6);
        while (true)
        {
            int before = parts.Remaining;
            byte first = parts.ReadByte();
            if (first == End || parts.Failed)
                return parts.Complete;
            items.Add(ReadListPackItem(first, ref parts));
            int length = before - parts.Remaining;
            int lengthBytes = length switch { < 1 << 7 => 1, < 1 << 14 => 2, < 1 << 21 => 3, < 1 << 28 => 4, _ => 5 };
            // Some servers write the largest length of each size, such as 16,383, with a leading zero byte.
            if (parts.Take(lengthBytes) is [0, _, ..])
                parts.ReadByte();
        }
    }

    public static bool TryReadZipList(ReadOnlySpan<byte> packed, List<byte[]> items)
    {
        var parts = new ByteReader(packed);
        parts.Take(10);
        while (true)
        {
            byte first = parts.ReadByte();
            if (first == End || parts.Failed)
                return parts.Complete;
            if (first == 0xFE)
                parts.Take(4);
            items.Add(ReadZipListItem(parts.ReadByte(), ref parts));
        }
    }

    public static bool TryReadZipMap(ReadOnlySpan<byte> packed, List<byte[]> items)
    {
        var parts = new ByteReader(packed[Math.Min(1, packed.Length)..]);
        for (bool isValue = false; parts.ReadByte() is not End and byte first && !parts.Failed; isValue = !isValue)
        {
            int length = first == 0xFE ? (int)parts.ReadUInt32() : first;
            int unused = isValue ? parts.ReadByte() : 0;
            items.Add(parts.Take(length).ToArray());
            parts.Take(unused);
        }
        return parts.Complete;
    }

    public static bool TryReadIntegers(ReadOnlySpan<byte> packed, List<byte[]> items)
    {
        var parts = new ByteReader(packed);
        uint width = parts.ReadUInt32(), count = parts.ReadUInt32();
        for (; count > 0 && !parts.Failed; count--)
        {
            items.Add(DumpReader.Digits(width switch
            {
                2 => (short)parts.ReadUInt16(),
                4 => (int)parts.ReadUInt32(),
                8 => parts.ReadInt64(),
                _ => Fail(ref parts).Length,
            }));
        }
        return parts.Complete;
    }

    private static byte[] ReadListPackItem(byte first, ref ByteReader parts) => first switch
    {
        < 0x80 => DumpReader.Digits(first),
        < 0xC0 => parts.Take(first & 0x3F).ToArray(),
        < 0xE0 => DumpReader.Digits(((first & 0x1F) << 8 | parts.ReadByte()) << 19 >> 19), // sign-extend 13 bits
        < 0xF0 => parts.Take((first & 0x0F) << 8 | parts.ReadByte()).ToArray(),
        0xF0 => parts.Take((int)parts.ReadUInt32()).ToArray(),
        0xF1 => DumpReader.Digits((short)parts.ReadUInt16()),
        0xF2 => DumpReader.Digits(ReadThreeBytes(ref parts)),
        0xF3 => DumpReader.Digits((int)parts.ReadUInt32()),
        0xF4 => DumpReader.Digits(parts.ReadInt64()),
        _ => Fail(ref parts),
    };

    private static byte[] ReadZipListItem(byte first, ref ByteReader parts) => first switch
    {
        < 0x40 => parts.Take(first).ToArray(),
        < 0x80 => parts.Take((first & 0x3F) << 8 | parts.ReadByte()).ToArray(),
        0x80 => parts.Take((int)System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(parts.ReadUInt32())).ToArray(),
        0xC0 => DumpReader.Digits((short)parts.ReadUInt16()),
        0xD0 => DumpReader.Digits((int)parts.ReadUInt32()),
        0xE0 => DumpReader.Digits(parts.ReadInt64()),
        0xF0 => DumpReader.Digits(ReadThreeBytes(ref parts)),
        0xFE => DumpReader.Digits((sbyte)parts.ReadByte()),
        > 0xF0 and < 0xFE => DumpReader.Digits((first & 0x0F) - 1),
        _ => Fail(ref parts),
    };

    private static int ReadThreeBytes(ref ByteReader parts) => parts.ReadUInt16() | (sbyte)parts.ReadByte() << 16;

    private static byte[] Fail(ref ByteReader parts)
    {
        parts.Take(-1);
        return [];
    }
}
