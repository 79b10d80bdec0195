using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Paging;
using Torc.Storage;

namespace Torc.Hosting.Shards;

/// <summary>A node's storage statistics, summed over its shards.</summary>
internal sealed record StorageTotals
{
    internal required IReadOnlyList<StoreStatistics> Shards { get; init; }

    /// <summary>The number of live keys in user databases.</summary>
    internal long LiveKeys { get; init; }

    /// <summary>Keys with a time to live.</summary>
    internal long KeysWithExpiry { get; init; }

    /// <summary>The bytes of hints (writes stored for replicas that are down), by target node ID.</summary>
    internal IReadOnlyDictionary<ushort, long> HintBytes { get; init; } = new SortedDictionary<ushort, long>();

    /// <summary>How far replicas in other data centers are behind, by their node id.</summary>
    internal IReadOnlyDictionary<ushort, long> RemoteLagMicros { get; init; } = new SortedDictionary<ushort, long>();

    /// <summary>The number of tombstones that have not been collected yet.</summary>
    internal long Tombstones { get; init; }

    internal long TombstonesCollected { get; init; }

    /// <summary>How long collection has been overdue in a shard that has too many tombstones.</summary>
    internal long TombstoneCollectionLagMs { get; init; }

    /// <summary>
    /// The lowest GC watermark, the time up to which tombstones have been collected, in Unix milliseconds. Only
    /// partitions with tombstones count, and it is null if there are none.
    /// </summary>
    internal long? GcWatermarkMs { get; init; }

    /// <summary>Statistics of paged collections, which are loaded from disk one page at a time.</summary>
    internal PagingFigures Paging { get; init; } = PagingFigures.None;

    internal bool IsDiskFull => Shards.Any(static shard => shard.IsDiskFull);

    internal bool IsMemoryFull => Shards.Any(static shard => shard.IsMemoryFull);

    /// <summary>Returns each remote data center's replication lag for the writes that this node coordinated.</summary>
    internal IReadOnlyList<DataCenterLag> LagsIn(ClusterView view) => DataCenterLag.Of(view, RemoteLagMicros, HintBytes);

    internal long Sum(Func<StoreStatistics, long> selector) => Shards.Sum(selector);

    /// <summary>Collects the statistics, locking one shard at a time.</summary>
    internal static StorageTotals Gather(IReadOnlyList<ShardHost> shards, int partitions)
    {
        var statistics = new List<StoreStatistics>();
        var hintBytes = new SortedDictionary<ushort, long>();
        var remoteLags = new SortedDictionary<ushort, long>();
        long live = 0, withExpiry = 0, tombstones = 0, collected = 0;
        long collectionLagMs = 0;
        long? watermarkMs = null;
        PagingFigures paging = PagingFigures.None;
        foreach (ShardHost shard in shards)
        {
            lock (shard.Gate)
            {
                statistics.Add(shard.Store.Statistics);
                shard.CollectRemoteLags(remoteLags);
                foreach ((ushort target, long bytes) in shard.HintBytes)
                    hintBytes[target] = hintBytes.GetValueOrDefault(target) + bytes;
                collected += shard.Tombstones.Collected;
                collectionLagMs = Math.Max(collectionLagMs, shard.Tombstones.OverdueMs);
                paging = paging.Plus(shard.Paging);
                for (int partition = shard.Index; partition < partitions; partition += shards.Count)
                {
                    long tombstonesHere = 0;
                    for (byte keyspace = 0; keyspace < KeyspaceSettings.UserKeyspacesMax; keyspace++)
                    {
                        PartitionCounts counts = shard.Store.Counts(keyspace, (ushort)partition);
                        live += counts.Live;
                        withExpiry += counts.WithExpiry;
                        tombstonesHere += counts.Records - counts.Live;
                    }
                    tombstones += tombstonesHere;
                    if (tombstonesHere > 0)
                        watermarkMs = Math.Min(watermarkMs ?? long.MaxValue, shard.Tombstones.WatermarkMs(partition));
                }
            }
        }
        return new StorageTotals
        {
            Shards = statistics,
            LiveKeys = live,
            KeysWithExpiry = withExpiry,
            HintBytes = hintBytes,
            RemoteLagMicros = remoteLags,
            Tombstones = tombstones,
            TombstonesCollected = collected,
            TombstoneCollectionLagMs = collectionLagMs,
            GcWatermarkMs = watermarkMs,
            Paging = paging,
        };
    }
}
