using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Large;

/// <summary>
/// The blocks and the consumer groups of a large stream, either all in memory or paged.
/// <see cref="LargeContent.From"/> returns at least an entire block, or all groups.
/// </summary>
internal abstract class BlockContent : LargeContent
{
    public sealed override RowKind Kind => RowKind.Stream;

    public sealed override int Count => 0;

    public abstract int BlockCount { get; }

    /// <summary>The offset of the last block that does not begin above an ID, or else of the first block.</summary>
    public abstract long Find(StreamId id);

    /// <summary>
    /// Measures some of the first blocks without reading them, but never the last block. Only a paged stream can do
    /// that, and it stops within one leaf of the limits. The stream must have a block.
    /// </summary>
    /// <param name="before">The measured blocks contain only IDs below this one.</param>
    /// <param name="entriesMax">The maximum number of entries in the measured blocks.</param>
    /// <param name="allEntries">The number of entries in the entire stream.</param>
    public virtual (long Length, int Entries) MeasurePrefix(StreamId before, long entriesMax, int allEntries) =>
        default;
}
