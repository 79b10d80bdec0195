namespace Torc.Core.Cells.Streams;

/// <summary>Finds many entries of a stream by their ids: it looks into one block for each.</summary>
public readonly ref struct StreamFinder(scoped in StreamView stream)
{
    private readonly StreamBlocks _blocks = stream.Blocks.Indexed;

    /// <summary>Goes to an entry; false when there is none of this id.</summary>
    public bool TryFind(StreamId id, out StreamEntries entry)
    {
        entry = new StreamEntries(_blocks, id, id);
        return entry.MoveNext();
    }
}
