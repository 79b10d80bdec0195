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

    /// <summary>Returns a reader that is at the element.</summary>
    public static ElementReader Read(RowKind kind, ReadOnlySpan<byte> element)
    {
        var reader = new ElementReader(kind, element);
        reader.MoveNext();
        return reader;
    }
}
