using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Slows down the clients that write (<see cref="WriterPacing"/>) while a shard's collection is behind, and its
/// tombstones are about to outgrow the lists. It has to begin before that, because replicas whose lists overflow
/// collect different tombstones, and every later agreement then has to list their rows.
/// </summary>
/// <remarks>
/// All writes are affected, because any removal can empty a key, and a queue would grow if only its pops waited.
/// Slowing down does not help a collection that waits for something else, such as an absent node. The tombstones that
/// accumulate then are excused, and only growth beyond them counts.
/// </remarks>
internal sealed class CollectionBackpressure(ShardForTombstoneGc shard)
{
    /// <summary>Collection is behind if a partition has been due for this long.</summary>
    private const int OverdueMs = 10_000;

    /// <summary>If nothing is collected for this long while clients are slowed down, they are not the cause.</summary>
    private const int FruitlessMs = 15_000;

    /// <summary>Tombstones may exceed the excused ones by this fraction of the room in the lists.</summary>
    private const int MarginDivisor = 8;

    private readonly WriterPacing _pacing = new();
    private long _excused = long.MaxValue / 2; // those from before a restart are excused too
    private long _addedBefore, _collectedBefore, _fruitlessAtMicros;
    private bool _isFruitless;

    public void OnTick()
    {
        Tombstones tombstones = shard.Tombstones;
        // A key with a TTL counts when it is written, because its tombstone comes too late to slow down its writer.
        long added = shard.Store.Deadlines.Totals.NewKeys + tombstones.Lists.RecentDeletes;
        long collected = tombstones.Collected - _collectedBefore;
        int pauseTicks = _pacing.OnTick(IsBehind(hasCollected: collected > 0), added - _addedBefore, collected);
        _addedBefore = added;
        _collectedBefore = tombstones.Collected;
        if (pauseTicks > 0)
            shard.WritePause.ExtendTo(shard.Deadline(pauseTicks * shard.Options.TickIntervalMs));
    }

    private bool IsBehind(bool hasCollected)
    {
        Tombstones tombstones = shard.Tombstones;
        long count = tombstones.Pressure.Count, room = tombstones.Lists.CountMax;
        _isFruitless &= !hasCollected;
        _excused = _isFruitless || tombstones.Scheduler.IsHeldUp ? count : Math.Min(_excused, count);
        bool isBehind = tombstones.Pressure.IsExcessive && count > Math.Max(room / 2, _excused + (room / MarginDivisor))
            && (tombstones.Scheduler.OverdueMs > OverdueMs || tombstones.Sweep.IsPending);
        if (hasCollected || !isBehind)
            _fruitlessAtMicros = shard.Deadline(FruitlessMs);
        _isFruitless |= shard.Now.MonotonicMicros > _fruitlessAtMicros;
        return isBehind;
    }
}
