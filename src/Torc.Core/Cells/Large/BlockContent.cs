using Torc.Core.Cells.Streams;

namespace Torc.Core.Cells.Large;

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
}
