using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Slows down the clients that delete keys or set TTLs (<see cref="WriterPacing"/>) while they outrun a limit of this
/// shard: the disk from which collection reads, or the size of the lists. Tombstones that wait for another node slow
/// nobody down, because that would not help them, and one sick node would then stall all others.
/// </summary>
internal sealed class CollectionBackpressure(ShardForTombstoneGc shard)
{
    /// <summary>The disk is the limit if collection has waited for it in this share of the recent ticks.</summary>
    private const double DiskBoundShare = 0.75;

    private const int SmoothingTicks = 128;

    /// <summary>A full list counts only if its partition has had a watermark this recently.</summary>
    private const int RecentWatermarkMs = 10_000;

    /// <summary>How long the shard is behind after a list has overflowed.</summary>
    private const int OverflowMs = 1_000;

    private readonly WriterPacing _pacing = new();
    private double _diskBoundShare;
    private long _overflowUntilMicros, _addedBefore, _collectedBefore;

    public void OnOverflow(TombstoneList list)
    {
        if (list.LastCollectionMicros > shard.Deadline(-RecentWatermarkMs))
            _overflowUntilMicros = shard.Deadline(OverflowMs);
    }

    public void OnTick()
    {
        Tombstones tombstones = shard.Tombstones;
        bool isDiskBound = tombstones.Collector.IsDiskBound || shard.CatchUp.AreWatermarkPullsDiskBound;
        _diskBoundShare += ((isDiskBound ? 1 : 0) - _diskBoundShare) / SmoothingTicks;
        bool isBehind = tombstones.Pressure.IsExcessive
            && (_diskBoundShare > DiskBoundShare || shard.Now.MonotonicMicros < _overflowUntilMicros);
        // A key with a TTL counts when it is written, because its tombstone comes too late to slow down its writer.
        long added = shard.Store.Deadlines.Totals.NewKeys + tombstones.Lists.RecentDeletes;
        int pauseTicks = _pacing.OnTick(isBehind, added - _addedBefore, tombstones.Collected - _collectedBefore);
        _addedBefore = added;
        _collectedBefore = tombstones.Collected;
        if (pauseTicks == 0)
            return;
        long untilMicros = shard.Deadline(pauseTicks * shard.Options.TickIntervalMs);
        shard.TtlPause.ExtendTo(untilMicros);
        shard.DeletePause.ExtendTo(untilMicros);
    }
}
