using System.Buffers.Binary;
using Torc.Core.Rows;

namespace Torc.Commands.Arrays;

/// <summary>
/// An element of a stored array, which is packed like a list. The first element is the head. The others follow in the
/// order of their indexes, and there is at least one. Unused indexes take no space.
/// <code>
///  head      2^64 - 1 u64 | next insert index u64
///  element   index u64    | value
/// </code>
/// The head starts with the only number that is not a valid index, so a change feed can tell it from other elements.
/// </summary>
internal readonly ref struct ArrayElement(ReadOnlySpan<byte> bytes)
{
    public const ulong IndexMax = ulong.MaxValue - 1;
    public const int IndexBytes = sizeof(ulong), HeadBytes = 2 * sizeof(ulong);

    private readonly ReadOnlySpan<byte> _bytes = bytes;

    public ulong Index => BinaryPrimitives.ReadUInt64LittleEndian(_bytes);

    public ReadOnlySpan<byte> Value => _bytes[IndexBytes..];

    public bool IsHead => Index > IndexMax;

    /// <summary>The head's index for ARINSERT. It exceeds <see cref="IndexMax"/> if none is left.</summary>
    public ulong Next => BinaryPrimitives.ReadUInt64LittleEndian(Value);

    /// <summary>Takes the first of some whole packed elements. Returns false if there is none.</summary>
    public static bool TryTake(scoped ref ReadOnlySpan<byte> packed, out ArrayElement element)
    {
        bool isTaken = Varint.TryReadBytes(ref packed, out ReadOnlySpan<byte> taken);
        element = new ArrayElement(taken);
        return isTaken;
    }

    public static void Pack(ByteWriter to, ulong index, ReadOnlySpan<byte> value)
    {
        Varint.Write(to, (ulong)(IndexBytes + value.Length));
        to.WriteUInt64(index);
        to.Write(value);
    }

    public static void PackHead(ByteWriter to, ulong next)
    {
        Varint.Write(to, HeadBytes);
        to.WriteUInt64(ulong.MaxValue);
        to.WriteUInt64(next);
    }

    /// <summary>Writes the start of a value that has a number of elements besides its head.</summary>
    public static void PackStart(ByteWriter to, int count, ulong next)
    {
        ElementWriter.WriteHeader(to, count + 1);
        PackHead(to, next);
    }
}
