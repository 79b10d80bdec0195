using System.Buffers.Binary;

namespace Torc.Core.Cells.Large;

/// <summary>Where one element lies among packed ones that have no header and no deadlines.</summary>
internal struct PackedElement
{
    public int Start;
    public int NameStart;
    public int NameLength;
    public int End;

    public readonly ReadOnlySpan<byte> Name(ReadOnlySpan<byte> packed) => packed.Slice(NameStart, NameLength);

    /// <summary>Of a member of a sorted set.</summary>
    public readonly double Score(ReadOnlySpan<byte> packed) => BinaryPrimitives.ReadDoubleLittleEndian(packed[Start..]);

    /// <summary>Goes on to the element that begins where this one ends. False: none is there, or it is not whole.</summary>
    public bool MoveNext(RowKind kind, ReadOnlySpan<byte> packed)
    {
        int at = Start = End;
        if (at >= packed.Length)
            return false;
        if (kind == RowKind.SortedSet)
            at += sizeof(double);
        if (!TryReadLength(packed, ref at, out NameLength))
            return false;
        NameStart = at;
        at += NameLength;
        if (kind == RowKind.Hash)
        {
            if (!TryReadLength(packed, ref at, out int valueLength))
                return false;
            at += valueLength;
        }
        End = at;
        return true;
    }

    /// <summary>How many elements the bytes are. False: they do not end with the end of one.</summary>
    public static bool TryCount(RowKind kind, ReadOnlySpan<byte> packed, out int count)
    {
        PackedElement element = default;
        for (count = 0; element.MoveNext(kind, packed); count++)
        {
        }
        return element.End == packed.Length;
    }

    private static bool TryReadLength(ReadOnlySpan<byte> packed, ref int at, out int length)
    {
        length = 0;
        if (at >= packed.Length)
            return false;
        if (packed[at] < 0x80)
        {
            length = packed[at++];
            return length <= packed.Length - at;
        }
        var rest = new ByteReader(packed[at..]);
        ulong number = Varint.Read(ref rest);
        at = packed.Length - rest.Remaining;
        if (rest.Failed || number > (ulong)rest.Remaining)
            return false;
        length = (int)number;
        return true;
    }
}
