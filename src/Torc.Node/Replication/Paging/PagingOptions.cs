using Torc.Core.Cells.Trees;

namespace Torc.Node.Replication.Paging;

/// <summary>When collections are paged, and how. Tests and the simulator choose tiny values.</summary>
public sealed record PagingOptions
{
    /// <summary>
    /// From this size on, a collection is paged when memory is short. Below half of it, it is one record.
    /// </summary>
    public int RowBytesMin { get; init; } = 64 << 10;

    /// <summary>From this size on a collection is always paged, because loading it whole would take too long.</summary>
    public int UnpagedBytesMax { get; init; } = 64 << 20;

    public TreeShape Shape { get; init; } = new(LeafBytesMax: 6 << 10, ChildrenMax: 64);

    /// <summary>Lowers a shard's memory for large rows and their cache below what its store allows.</summary>
    public long MemoryBytesMax { get; init; } = long.MaxValue;

    /// <summary>One command may always use this much for its reply or its changes.</summary>
    public long CommandBytesMin { get; init; } = 32 << 20;
}
