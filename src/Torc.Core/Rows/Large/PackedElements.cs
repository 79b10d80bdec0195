namespace Torc.Core.Rows.Large;

/// <summary>Finds the boundaries of elements in a collection that is read in pieces.</summary>
public static class PackedElements
{
    /// <summary>The length of the first element, or 0 if the bytes end before it does.</summary>
    public static int FirstLength(RowKind kind, ReadOnlySpan<byte> packed)
    {
        PackedElement first = default;
        return first.MoveNext(kind, packed) ? first.End : 0;
    }

    /// <summary>Like <see cref="FirstLength(RowKind, ReadOnlySpan{byte})"/>, and also locates the name.</summary>
    public static int LocateFirst(RowKind kind, ReadOnlySpan<byte> packed, out int nameStart, out int nameLength)
    {
        PackedElement first = default;
        bool isWhole = first.MoveNext(kind, packed);
        nameStart = first.NameStart;
        nameLength = first.NameLength;
        return isWhole ? first.End : 0;
    }

    /// <summary>Returns a reader that is at the element.</summary>
    public static ElementReader Read(RowKind kind, ReadOnlySpan<byte> element)
    {
        var reader = new ElementReader(kind, element);
        reader.MoveNext();
        return reader;
    }

    /// <summary>Takes the first element off the bytes. Returns false if they end before it does.</summary>
    public static bool TryTake(RowKind kind, scoped ref ReadOnlySpan<byte> packed, out ElementReader element)
    {
        int length = FirstLength(kind, packed);
        element = length == 0 ? default : Read(kind, packed[..length]);
        packed = packed[length..];
        return length > 0;
    }

    /// <summary>Counts whole elements.</summary>
    public static int Count(RowKind kind, ReadOnlySpan<byte> packed)
    {
        bool areWhole = PackedElement.TryCount(kind, packed, out int count);
        Check.That(areWhole);
        return count;
    }
}
