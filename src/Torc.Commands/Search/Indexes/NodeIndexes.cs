using Torc.Core.Maps;
using Torc.Node;

namespace Torc.Commands.Search.Indexes;

/// <summary>The status of the indexes on a node, or on one of its shards.</summary>
/// <param name="Bytes">The memory that the indexes use.</param>
/// <param name="Documents">
/// The documents in all local replicas, including expired documents that have not been deleted yet.
/// </param>
/// <param name="Unbuilt">The partitions that remain to be built, summed over all indexes.</param>
/// <param name="Unloaded">The number of per-shard indexes that were unloaded for lack of memory.</param>
public sealed record SearchIndexStats(long Bytes, long Documents, int Unbuilt, int Unloaded)
{
    public static SearchIndexStats None { get; } = new(0, 0, 0, 0);
}

/// <summary>
/// The node-wide index state: the decoded catalog, statistics and cursors. The shards hold the indexed data.
/// Thread-safe.
/// </summary>
public sealed class NodeIndexes(TorcNode node)
{
    private sealed record Decoded(ReadOnlyMemory<byte> Bytes, IndexCatalog Catalog);

    private Decoded _last = new(default, IndexCatalog.Empty);

    /// <summary>The number of indexes in the cluster.</summary>
    public int Count => node.View.Map is { } map ? CatalogOf(map).Indexes.Count : 0;

    /// <summary>The statistics of all shards, as of their last timer ticks.</summary>
    public SearchIndexStats Stats => node.Shards.Select(static shard => shard?.Indexes.Stats ?? SearchIndexStats.None).Aggregate(
        static (sum, more) => new SearchIndexStats(sum.Bytes + more.Bytes, sum.Documents + more.Documents, sum.Unbuilt + more.Unbuilt, sum.Unloaded + more.Unloaded));

    public Cursors Cursors { get; } = new();

    internal IndexCatalog CatalogOf(ClusterMap map)
    {
        Decoded last = Volatile.Read(ref _last);
        if (last.Bytes.Equals(map.Indexes))
            return last.Catalog;
        last = new Decoded(map.Indexes, last.Bytes.Span.SequenceEqual(map.Indexes.Span) ? last.Catalog : IndexCatalog.Decode(map.Indexes.Span));
        Volatile.Write(ref _last, last);
        return last.Catalog;
    }
}
