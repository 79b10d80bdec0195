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
    public int At { get; private set; } = at;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Number()
    {
        ReadOnlySpan<byte> rest = Rest;
        ulong number = 0;
        for (int index = 0; index < rest.Length && index < NumberBytesMax; index++)
        {
            number |= (ulong)(rest[index] & 0x7F) << (7 * index);
            if (rest[index] >= 0x80)
                continue;
            At += index + 1;
            return number;
        }
        throw Malformed();
    }

    /// <summary>
    /// Reads an item count. It cannot exceed the remaining length, because each item takes at least one byte.
    /// </summary>
    public int Count()
    {
        ulong count = Number();
        return count <= (ulong)(_packed.Length - At) ? (int)count : throw Malformed();
    }

    public StreamId Id() => new(Number(), Number());

    /// <summary>Reads bytes with a varint length prefix.</summary>
    public ReadOnlySpan<byte> Bytes() => Take(Count());

    /// <summary>Reads bytes with a u32 length prefix, whose fixed width lets the writer fill it in afterward.</summary>
    public ReadOnlySpan<byte> LongBytes() => Take(FixedNumber());

    public int FixedNumber()
    {
        uint number = BinaryPrimitives.ReadUInt32LittleEndian(Take(sizeof(uint)));
        return number <= int.MaxValue ? (int)number : throw Malformed();
    }

    public ReadOnlySpan<byte> Take(int length)
    {
        if (length > _packed.Length - At)
            throw Malformed();
        At += length;
        return _packed.Slice(At - length, length);
    }

    public readonly ReadOnlySpan<byte> Rest => _packed[At..];

    internal static InvariantException Malformed() => new("a stream cannot be decoded");
}

/// <summary>Writes the fields that <see cref="PackedParts"/> reads.</summary>
internal static class PackedPartsWriter
{
    public static void Number(this ByteWriter to, ulong number)
    {
        if (number < 0x80)
            to.WriteByte((byte)number);
        else
            to.Advance(Varint.Write(to.GetSpan(PackedParts.NumberBytesMax), number));
    }

    public static void Id(this ByteWriter to, StreamId id)
    {
        to.Number(id.Ms);
        to.Number(id.Number);
    }

    public static void Bytes(this ByteWriter to, ReadOnlySpan<byte> bytes)
    {
        to.Number((ulong)bytes.Length);
        to.Write(bytes);
    }

    /// <summary>Reserves a u32 to be filled in later, and returns its offset.</summary>
    public static int ReserveNumber(this ByteWriter to)
    {
        to.WriteUInt32(0);
        return to.Length - sizeof(uint);
    }

    public static void SetNumber(this ByteWriter to, int at, int number) => BinaryPrimitives.WriteUInt32LittleEndian(to.Patch(at, sizeof(uint)), (uint)number);

    /// <summary>Sets a reserved u32 to the number of bytes that have been written after it.</summary>
    public static void SetLength(this ByteWriter to, int at) => to.SetNumber(at, to.Length - at - sizeof(uint));
}
