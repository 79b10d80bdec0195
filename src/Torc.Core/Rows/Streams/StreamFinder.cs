namespace Torc.Core.Rows.Streams;

/// <summary>
/// Looks up many stream entries by ID. It indexes the blocks once, so each lookup scans only one block.
/// </summary>
public readonly ref struct StreamFinder(scoped in StreamView stream)
{
    private readonly StreamBlocks _blocks = stream.Blocks.Indexed;

    /// <summary>Returns a reader that is positioned at the entry, or false if no entry has this ID.</summary>
    public bool TryFind(StreamId id, out StreamEntries entry)
    {
        entry = new StreamEntries(_blocks, id, id);
        return entry.MoveNext();
    }
}
