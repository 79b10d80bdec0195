using Torc.Storage;
using Torc.Storage.Deadlines;

namespace Torc.Node.Replication.Expiry;

/// <summary>
/// Prefetches the records of the next due keys into the CPU cache, and the lists that will take their tombstones. The
/// records were written a TTL ago, so cache misses would otherwise be a third of the cost of removing them.
/// </summary>
internal sealed class DuePrefetcher(ShardForExpiry shard)
{
    private const int BatchMax = 16;

    private readonly RecordPrefetch[] _prefetches = new RecordPrefetch[BatchMax];
    private readonly ushort[] _partitions = new ushort[BatchMax];

    /// <summary>Prefetches for due entries from <paramref name="entry"/> on, and returns how many it covered.</summary>
    public int Prefetch(QueuedDeadline entry, long entriesMax)
    {
        int count = 0;
        do
        {
            shard.Store.Prefetch(entry.Keyspace, entry.Partition, entry.Hash, RecordUse.Write, ref _prefetches[count]);
            _partitions[count] = entry.Partition;
        }
        while (++count < Math.Min(BatchMax, entriesMax) && shard.Store.Deadlines.TryFindNext(entry, out entry)
            && entry.DeadlineMs <= shard.Now.EarliestMs);
        shard.Tombstones.Lists.Prefetch(_partitions.AsSpan(0, count));
        shard.Store.FinishPrefetch(_prefetches.AsSpan(0, count));
        return count;
    }
}
