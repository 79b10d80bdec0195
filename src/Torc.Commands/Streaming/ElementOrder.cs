using Torc.Core.Rows;
using Torc.Core.Rows.Large;

namespace Torc.Commands.Streaming;

/// <summary>Orders packed elements by a number that is derived from each, and then by their names.</summary>
internal readonly record struct ElementOrder(bool UsesScores, bool IsDescending = false)
{
    /// <summary>The <see cref="NameOrder"/> of paged collections.</summary>
    public static ElementOrder ByName => new(UsesScores: false);

    /// <summary>The order of a sorted set.</summary>
    public static ElementOrder ByScore => new(UsesScores: true);

    public ulong KeyOf(RowKind kind, ReadOnlySpan<byte> element, ReadOnlySpan<byte> name)
    {
        if (!UsesScores)
            return NameOrder.SortKeyOf(name);
        // Adding 0.0 turns -0 into 0. The bits are flipped so that scores sort as unsigned integers.
        ulong bits = BitConverter.DoubleToUInt64Bits(PackedElements.Read(kind, element).Score + 0.0);
        return (long)bits < 0 ? ~bits : bits | (1UL << 63);
    }

    public int Compare(in LocatedElement left, ByteWriter leftBytes, in LocatedElement right, ByteWriter rightBytes)
    {
        int order = left.Key != right.Key
            ? left.Key.CompareTo(right.Key)
            : left.NameIn(leftBytes).SequenceCompareTo(right.NameIn(rightBytes));
        return IsDescending ? -order : order;
    }
}

/// <summary>The position of a packed element in a buffer, and its key in an <see cref="ElementOrder"/>.</summary>
internal readonly record struct LocatedElement(ulong Key, int Start, int End, int NameStart, int NameLength)
{
    /// <summary>Locates the element that begins at an offset. Returns false if the bytes end before it does.</summary>
    public static bool TryAt(ByteWriter bytes, int start, RowKind kind, ElementOrder order, out LocatedElement located)
    {
        located = default;
        ReadOnlySpan<byte> rest = bytes.Written[start..];
        int length = PackedElements.LocateFirst(kind, rest, out int nameStart, out int nameLength);
        if (length == 0)
            return false;
        ulong key = order.KeyOf(kind, rest[..length], rest.Slice(nameStart, nameLength));
        located = new(key, start, start + length, start + nameStart, nameLength);
        return true;
    }

    public ReadOnlySpan<byte> PackedIn(ByteWriter bytes) => bytes.Written[Start..End];

    public ReadOnlySpan<byte> NameIn(ByteWriter bytes) => bytes.Written.Slice(NameStart, NameLength);
}
