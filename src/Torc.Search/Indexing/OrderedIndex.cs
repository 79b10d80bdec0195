using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>Keeps an <see cref="ExtremesTree"/> over one value of each document, for ORDER BY with LIMIT.</summary>
/// <param name="valueOf">Describes the current value of a document.</param>
internal sealed class OrderedIndex(Func<int, Extremes> valueOf)
{
    /// <summary>A double holds this many bytes exactly.</summary>
    private const int CodeBytes = 6;

    public ExtremesTree Tree { get; } = new();

    /// <summary>
    /// Returns a number that sorts like the text. Texts that share their first six bytes get the same number.
    /// </summary>
    public static double CodeOf(ReadOnlySpan<byte> text)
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
    public void Tighten(int block, Bits used)
    {
        int start = block * ExtremesTree.BlockSize;
        Extremes exact = Extremes.Empty;
        foreach (int id in new Window(start, [used.Word(start)]))
            exact = exact.With(valueOf(id));
        Tree.Tighten(block, exact);
    }
}
