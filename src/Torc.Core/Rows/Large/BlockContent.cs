using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Large;

/// <summary>
/// The entry blocks, pending blocks and consumer groups of a large stream, either all in memory or paged (loaded from
/// disk on demand). <see cref="LargeContent.BytesFrom"/> returns at least an entire block, or all groups.
/// </summary>
internal abstract class BlockContent : LargeContent
{
    public sealed override RowKind Kind => RowKind.Stream;

    public sealed override int Count => 0;

    /// <summary>Counts the blocks before an offset, at which a block or the groups must begin.</summary>
    public abstract int CountBlocksBefore(long offset);

    /// <summary>Returns the block that contains an offset. The groups count as the last block.</summary>
    public abstract (long Start, long End) BlockAround(long offset);

    /// <summary>
    /// Searches the blocks that begin in a range, whose first IDs must not descend. Returns the offset of the last
    /// block whose first ID is at most this ID, or else of the first block.
    /// </summary>
    public abstract long Find(StreamId id, long start, long end);

    /// <summary>Throws a page fault if the stream is paged, and a command has collected too much of it.</summary>
    public virtual void CheckCollectedMemory(long bytes)
    {
    }

    /// <summary>
    /// Returns the length and entry count of leading blocks that can be trimmed without reading them, never including
    /// the last block. A paged stream adds up whole leaves of its B+ tree until the next would exceed a limit. Other
    /// streams return zero. The stream must have at least one block.
    /// </summary>
    /// <param name="before">The measured blocks contain only IDs below this one.</param>
    /// <param name="lastBlock">The offset of the last entry block.</param>
    /// <param name="entriesMax">The maximum number of entries in the measured blocks.</param>
    /// <param name="allEntries">The number of entries in the entire stream.</param>
    public virtual (long Length, int Entries) MeasurePrefix(
        StreamId before, long lastBlock, long entriesMax, int allEntries) => default;
}
