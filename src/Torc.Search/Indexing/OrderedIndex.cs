using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>
/// Keeps the minimum and maximum (<see cref="ValueBounds"/>) of one value for each block of documents, in a tree, so that
/// ORDER BY with LIMIT can skip blocks. A write only widens the bounds.
/// </summary>
/// <param name="valueOf">Describes the current value of a document.</param>
internal sealed class OrderedIndex(Func<int, ValueBounds> valueOf)
{
    /// <summary>A double holds this many bytes exactly.</summary>
    private const int CodeBytes = 6;

    public ValueBoundsTree Tree { get; } = new();

    /// <summary>
    /// Returns a number that sorts like the text. Texts that share their first six bytes get the same number.
    /// </summary>
    public static double SortKeyOf(ReadOnlySpan<byte> text)
    {
        long code = 0;
        for (int index = 0; index < CodeBytes; index++)
            code = (code << 8) + (index < text.Length ? text[index] : 0);
        return code;
    }

    /// <summary>Must be called after every write of the document's value.</summary>
    public void Update(int id) => Tree.Widen(id, valueOf(id));

    /// <summary>Makes the bounds of a block exact.</summary>
    /// <param name="used">The document numbers that are in use.</param>
    public void RecomputeBounds(int block, BitSet used)
    {
        int start = block * ValueBoundsTree.BlockSize;
        ValueBounds exact = ValueBounds.Empty;
        // Iterates over the IDs in use in the block, which is one word of the bitmap.
        foreach (int id in new Window(start, [used.Word(start)]))
            exact = exact.Union(valueOf(id));
        Tree.Tighten(block, exact);
    }
}
