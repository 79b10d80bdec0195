using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Large;

/// <summary>
/// The entry blocks and the consumer groups of a large stream, either all in memory or paged (loaded from disk on
/// demand). <see cref="LargeContent.BytesFrom"/> returns at least an entire block, or all groups.
/// </summary>
internal abstract class BlockContent : LargeContent
{
    public sealed override RowKind Kind => RowKind.Stream;

    public sealed override int Count => 0;

    public abstract int BlockCount { get; }

    /// <summary>
    /// Returns the offset of the last block whose first ID is at most this ID, or else of the first block.
    /// </summary>
    public abstract long Find(StreamId id);

    /// <summary>
    /// Returns the length and entry count of leading blocks that can be trimmed without reading them, never including
    /// the last block. A paged stream adds up whole leaves of its B+ tree until the next would exceed a limit. Other
    /// streams return zero. The stream must have at least one block.
    /// </summary>
    /// <param name="before">The measured blocks contain only IDs below this one.</param>
    /// <param name="entriesMax">The maximum number of entries in the measured blocks.</param>
    /// <param name="allEntries">The number of entries in the entire stream.</param>
    public virtual (long Length, int Entries) MeasurePrefix(StreamId before, long entriesMax, int allEntries) =>
        default;
}
