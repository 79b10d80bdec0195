using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Torc.Core.Rows.Streams;

/// <summary>
/// Reads the fields of a packed stream in sequence. It throws on malformed or truncated input instead of reading out of
/// bounds.
/// </summary>
/// <remarks>Numbers are LEB128 varints as in rows, but may use all 64 bits, which stream IDs need.</remarks>
internal ref struct PackedParts(ReadOnlySpan<byte> packed, int at = 0)
{
    internal const int NumberBytesMax = 10;

    private readonly ReadOnlySpan<byte> _packed = packed;

    /// <summary>The offset of the next field.</summary>
    public int Position { get; private set; } = at;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong ReadNumber()
    {
        ReadOnlySpan<byte> rest = Rest;
        ulong number = 0;
        for (int index = 0; index < rest.Length && index < NumberBytesMax; index++)
        {
            number |= (ulong)(rest[index] & 0x7F) << (7 * index);
            if (rest[index] >= 0x80)
                continue;
            Position += index + 1;
            return number;
        }
        throw Malformed();
    }

    /// <summary>
    /// Reads an item count. It cannot exceed the remaining length, because each item takes at least one byte.
    /// </summary>
    public int ReadCount()
    {
        ulong count = ReadNumber();
        return count <= (ulong)(_packed.Length - Position) ? (int)count : throw Malformed();
    }

    public StreamId ReadId() => new(ReadNumber(), ReadNumber());

    /// <summary>Reads bytes with a varint length prefix.</summary>
    public ReadOnlySpan<byte> ReadBytes() => Take(ReadCount());

    /// <summary>Reads bytes with a u32 length prefix, whose fixed width lets the writer fill it in afterward.</summary>
    public ReadOnlySpan<byte> ReadUInt32Prefixed() => Take(ReadUInt32());

    public int ReadUInt32()
    {
        uint number = BinaryPrimitives.ReadUInt32LittleEndian(Take(sizeof(uint)));
        return number <= int.MaxValue ? (int)number : throw Malformed();
    }

    public ReadOnlySpan<byte> Take(int length)
    {
        if (length > _packed.Length - Position)
            throw Malformed();
        Position += length;
        return _packed.Slice(Position - length, length);
    }

    public readonly ReadOnlySpan<byte> Rest => _packed[Position..];

    internal static InvariantException Malformed() => new("a stream cannot be decoded");
}

/// <summary>Writes the fields that <see cref="PackedParts"/> reads.</summary>
internal static class PackedPartsWriter
{
    public static void WriteNumber(this ByteWriter to, ulong number)
    {
        if (number < 0x80)
            to.WriteByte((byte)number);
        else
            to.Advance(Varint.Write(to.GetSpan(PackedParts.NumberBytesMax), number));
    }

    public static void WriteStreamId(this ByteWriter to, StreamId id)
    {
        to.WriteNumber(id.Ms);
        to.WriteNumber(id.Sequence);
    }

    public static void WriteLengthPrefixed(this ByteWriter to, ReadOnlySpan<byte> bytes)
    {
        to.WriteNumber((ulong)bytes.Length);
        to.Write(bytes);
    }

    /// <summary>Reserves a u32 to be filled in later, and returns its offset.</summary>
    public static int ReserveUInt32(this ByteWriter to)
    {
        to.WriteUInt32(0);
        return to.Length - sizeof(uint);
    }

    public static void PatchUInt32(this ByteWriter to, int at, int number) => BinaryPrimitives.WriteUInt32LittleEndian(to.Patch(at, sizeof(uint)), (uint)number);

    /// <summary>Sets a reserved u32 to the number of bytes that have been written after it.</summary>
    public static void PatchLength(this ByteWriter to, int at) => to.PatchUInt32(at, to.Length - at - sizeof(uint));
}
