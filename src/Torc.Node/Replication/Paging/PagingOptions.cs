using Torc.Core.Rows.Trees;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Controls when and how collections are paged, that is, stored as trees whose pages load on demand. Tests and the
/// simulator choose tiny values.
/// </summary>
public sealed record PagingOptions
{
    /// <summary>
    /// The size from which a collection is paged when memory is short. A paged collection that shrinks below half of
    /// this size becomes a single record again.
    /// </summary>
    public int RowBytesMin { get; init; } = 64 << 10;

    /// <summary>From this size on a collection is always paged, because loading it whole would take too long.</summary>
    public int UnpagedBytesMax { get; init; } = 64 << 20;

    public TreeShape Shape { get; init; } = new(LeafBytesMax: 6 << 10, ChildrenMax: 64);

    /// <summary>
    /// An optional cap on a shard's memory for large rows and cached pages, below the store's own limit.
    /// </summary>
    public long MemoryBytesMax { get; init; } = long.MaxValue;

    /// <summary>
    /// The memory that one command may always use for its reply or its changes, however low the shard's memory limit
    /// is.
    /// </summary>
    public long CommandBytesMin { get; init; } = 32 << 20;

    /// <summary>
    /// How many bytes of a large row a command searches before it lets the shard's other work run. Other kinds of work
    /// count as the bytes that could be searched in the same time.
    /// </summary>
    public int StepBytes { get; init; } = 512 << 10;

    /// <summary>A change that replaces more ranges of a paged row is applied to its trees in steps.</summary>
    public int PatchSplicesMax { get; init; } = 2_048;
}
