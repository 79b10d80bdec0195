using Torc.Core.Maps;
using Torc.Node.Replication.Chunks;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// The statistics of paged values, for one shard or a whole node. Counters start with the process. A paged value is a
/// collection whose pages are read from disk on demand.
/// </summary>
public sealed record PagingFigures
{
    public static PagingFigures None { get; } = new();

    /// <summary>The size of the pages in the log, including replaced pages that have not been deleted yet.</summary>
    public long StoredBytes { get; init; }

    public long CacheBytes { get; init; }

    public long CacheHits { get; init; }

    public long CacheMisses { get; init; }

    /// <summary>How often work had to wait for the disk. A miss that the file cache serves is not a fault.</summary>
    public long Faults { get; init; }

    /// <summary>The total size of the new and changed pages that have been written to disk.</summary>
    public long WrittenBytes { get; init; }

    /// <summary>The total size of the edits to paged values.</summary>
    public long EditedBytes { get; init; }

    /// <summary>Collects one shard's statistics. The caller must hold the shard's lock.</summary>
    internal static PagingFigures Of(ShardForChunks shard)
    {
        long storedBytes = 0;
        for (int partition = shard.Index; partition < shard.ClusterPartitionCount; partition += shard.ShardCount)
            storedBytes += shard.Store.Counts(KeyspaceSettings.TreeNodesId, (ushort)partition).Bytes;
        PagedRows paging = shard.Paging;
        return new PagingFigures
        {
            StoredBytes = storedBytes,
            CacheBytes = paging.Cache.Bytes,
            CacheHits = paging.Cache.Hits,
            CacheMisses = paging.Cache.Misses,
            Faults = paging.Faults,
            WrittenBytes = paging.WrittenBytes,
            EditedBytes = paging.EditedBytes,
        };
    }

    public PagingFigures Plus(PagingFigures other) => new()
    {
        StoredBytes = StoredBytes + other.StoredBytes,
        CacheBytes = CacheBytes + other.CacheBytes,
        CacheHits = CacheHits + other.CacheHits,
        CacheMisses = CacheMisses + other.CacheMisses,
        Faults = Faults + other.Faults,
        WrittenBytes = WrittenBytes + other.WrittenBytes,
        EditedBytes = EditedBytes + other.EditedBytes,
    };
}
