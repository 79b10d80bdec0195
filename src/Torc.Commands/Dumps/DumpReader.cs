using System.Buffers.Binary;
using System.Globalization;
using System.Text;

namespace Torc.Commands.Dumps;

/// <summary>
/// Reads the encodings that <see cref="DumpWriter"/> describes, and those that only Redis writes. The input is
/// untrusted: malformed bytes set <see cref="Failed"/> permanently.
/// </summary>
internal ref struct DumpReader
{
    public const byte Number32Marker = 0x80, Number64Marker = 0x81;

    public const byte OneByteInteger = 0xC0, TwoByteInteger = 0xC1, FourByteInteger = 0xC2, CompressedMarker = 0xC3;
    public const int FooterBytes = 10;

    private ByteReader _input;
    private long _expandedBytesMax;

    /// <summary>Reads contents that have no version and checksum after them.</summary>
    public DumpReader(ReadOnlySpan<byte> contents, long expandedBytesMax)
    {
        _input = new ByteReader(contents);
        _expandedBytesMax = expandedBytesMax;
    }

    /// <summary>
    /// Whether the decompressed data would exceed the size limit. Decompression stops before that happens.
    /// </summary>
    public readonly bool IsTooLong => _expandedBytesMax < 0;

    /// <summary>How many more bytes may be decompressed.</summary>
    public readonly long ExpandedBytesMax => _expandedBytesMax;

    public readonly int Remaining => _input.Remaining;

    public readonly bool Failed => _input.Failed;

    /// <summary>Whether the entire input was read without an error.</summary>
    public readonly bool IsComplete => _input.IsFullyRead;

    /// <summary>
    /// Opens a dump, or returns false if its checksum is wrong. The version is not checked, so a dump from a newer
    /// Redis is readable if it uses known encodings.
    /// </summary>
    /// <param name="dump">The entire payload, including its footer.</param>
    /// <param name="expandedBytesMax">
    /// The limit on the total decompressed size, because a small payload can claim to expand to gigabytes.
    /// </param>
    /// <param name="reader">A reader positioned at the start of the payload.</param>
    public static bool TryOpen(ReadOnlySpan<byte> dump, long expandedBytesMax, out DumpReader reader)
    {
        bool isValid = dump.Length >= FooterBytes && BinaryPrimitives.ReadUInt64LittleEndian(dump[^8..]) == DumpChecksum.Of(dump[..^8]);
        reader = new DumpReader(isValid ? dump[..^FooterBytes] : default, expandedBytesMax);
        return isValid;
    }

    public byte Byte() => _input.ReadByte();

    /// <summary>Reads a fixed-width 64-bit number.</summary>
    public ulong FixedNumber() => _input.ReadUInt64();

    public ReadOnlySpan<byte> Take(int length) => _input.Take(length);

    public ulong Number() => NumberFrom(_input.ReadByte());

    /// <summary>
    /// Reads an item count. Fails if it exceeds the remaining bytes, because each item takes at least one byte.
    /// </summary>
    public int Count() => CountFrom(_input.ReadByte());

    public byte[] Text()
    {
        byte first = _input.ReadByte();
        return first switch
        {
            OneByteInteger => ToDecimalBytes((sbyte)_input.ReadByte()),
            TwoByteInteger => ToDecimalBytes((short)_input.ReadUInt16()),
            FourByteInteger => ToDecimalBytes((int)_input.ReadUInt32()),
            CompressedMarker => ReadCompressed(),
            _ => _input.Take(CountFrom(first)).ToArray(),
        };
    }

    public static byte[] ToDecimalBytes(long number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));

    /// <summary>
    /// Marks the input as malformed by attempting an invalid read. Returns 0 as a placeholder result.
    /// </summary>
    public int Fail()
    {
        _input.Take(-1);
        return 0;
    }

    /// <summary>Refuses a value whose own compression expands too far.</summary>
    public void FailAsTooLong()
    {
        _expandedBytesMax = -1;
        Fail();
    }

    private int CountFrom(byte first)
    {
        ulong count = NumberFrom(first);
        return count <= (ulong)_input.Remaining ? (int)count : Fail();
    }

    private ulong NumberFrom(byte first) => (first >> 6) switch
    {
        0 => first,
        1 => (ulong)((first & 0x3F) << 8 | _input.ReadByte()),
        _ when first == Number32Marker => BinaryPrimitives.ReverseEndianness(_input.ReadUInt32()),
        _ when first == Number64Marker => BinaryPrimitives.ReverseEndianness(_input.ReadUInt64()),
        _ => (ulong)Fail(),
    };

    private byte[] ReadCompressed()
    {
        int stored = Count();
        ulong length = Number();
        if (length > (ulong)stored * Lzf.GrowthMax)
            Fail();
        _expandedBytesMax -= Failed ? 0 : (long)length;
        if (IsTooLong)
            Fail();
        byte[] text = Failed ? [] : new byte[length];
        if (!Lzf.TryExpand(_input.Take(stored), text))
            Fail();
        return text;
    }
}
