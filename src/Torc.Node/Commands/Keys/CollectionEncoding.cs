using Torc.Core.Cells;

namespace Torc.Node.Commands.Keys;

/// <summary>How Redis 7.2 would keep a collection like this one, by its default settings. Libraries and people look at it to see whether a collection is small.</summary>
internal static class CollectionEncoding
{
    private const int SmallElementsMax = 128, SmallElementBytesMax = 64, IntegersMax = 512, ListBytesMax = 8192;

    public static ReadOnlySpan<byte> Of(scoped in RowView row, long wallMs)
    {
        RowKind kind = row.Kind;
        if (kind is RowKind.Json or RowKind.Suggestions or RowKind.Series)
            return "raw"u8;
        if (kind == RowKind.Stream)
            return "stream"u8;
        if (kind == RowKind.List)
            return row.ValueLength <= ListBytesMax ? "listpack"u8 : "quicklist"u8;
        if (new ElementReader(row, 0).Left > IntegersMax)
            return kind == RowKind.SortedSet ? "skiplist"u8 : "hashtable"u8;
        var elements = new ElementReader(row, wallMs);
        int count = elements.Left, longest = 0;
        bool areIntegers = kind == RowKind.Set;
        while (elements.MoveNext())
        {
            longest = Math.Max(longest, Math.Max(elements.Name.Length, elements.Value.Length));
            areIntegers = areIntegers && ArgumentText.TryInteger(elements.Name, out _);
        }
        if (areIntegers && count <= IntegersMax)
            return "intset"u8;
        if (count <= SmallElementsMax && longest <= SmallElementBytesMax)
            return "listpack"u8;
        return kind == RowKind.SortedSet ? "skiplist"u8 : "hashtable"u8;
    }
}
