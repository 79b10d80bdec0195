using Torc.Core.Maps;
using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>Decides how urgent collection is, from the share of a shard's space that tombstones take.</summary>
internal sealed class TombstonePressure(ShardForTombstoneGc shard)
{
    /// <summary>The memory that a tombstone takes besides its key: its record, directory slot and list entry.</summary>
    private const int OverheadBytes = 80;

    /// <summary>The thresholds, as divisors of the shard's memory limit.</summary>
    private const int ShortDivisor = 64, ExcessiveDivisor = 16, CriticalDivisor = 8;

    /// <summary>
    /// The thresholds are this much higher if records can move to disk, because only the directory slot and the list
    /// entry then have to stay in memory.
    /// </summary>
    private const int SpillFactor = 4;

    /// <summary>
    /// How long a shortage of space is assumed to last after a node was last seen full. Otherwise the space freed in
    /// the first partition would end the early collection for all others.
    /// </summary>
    private const int FullMs = 60_000;

    /// <summary>The fraction of <see cref="NodeOptions.LeaveOutBytesMin"/> that is noticeable.</summary>
    private const int NoticeableDivisor = 32;

    private const int MeasureIntervalMs = 100;

    private long _fullUntilMicros, _nextMeasureMicros;

    /// <summary>The number of tombstones, listed or not.</summary>
    public long Count { get; private set; }

    /// <summary>Whether there are tombstones, and some node has recently been out of memory or disk space.</summary>
    public bool IsFull { get; private set; }

    /// <summary>Whether every tombstone should go as soon as possible.</summary>
    public bool IsSpaceShort { get; private set; }

    /// <summary>Whether there are so many tombstones that collection should not wait for absent nodes.</summary>
    public bool IsExcessive { get; private set; }

    /// <summary>Whether there are enough tombstones to stop waiting for a node that has been down for long.</summary>
    public bool IsNoticeable { get; private set; }

    /// <summary>Whether collection is more urgent than the catch-up of a replica, which it may disturb.</summary>
    public bool IsCritical { get; private set; }

    public void OnTick()
    {
        // A full peer counts too, because this node's tombstones may prevent a partition from moving there.
        if (shard.View.HasFullPeer || shard.HasFullDisk)
            _fullUntilMicros = shard.Deadline(FullMs);
        if (shard.Now.MonotonicMicros < _nextMeasureMicros)
            return;
        _nextMeasureMicros = shard.Deadline(MeasureIntervalMs);
        PartitionCounts counts = shard.Store.SumCounts(KeyspaceSettings.DataKeyspacesMax);
        Count = counts.Records - counts.Live;
        long bytes = (long)(Count * (OverheadBytes + shard.Tombstones.Lists.MeanKeyBytes));
        bool canSpill = shard.IsPersistent && !shard.Store.Cache.Evicts;
        long memoryBytes = shard.Store.Cache.BytesMax * (canSpill ? SpillFactor : 1);
        IsFull = shard.Now.MonotonicMicros < _fullUntilMicros && bytes > 0;
        IsSpaceShort = IsFull || bytes > memoryBytes / ShortDivisor;
        IsCritical = IsFull || bytes > memoryBytes / CriticalDivisor;
        long shareBytes = (counts.Bytes - bytes) / ExcessiveDivisor;
        IsExcessive = IsFull || bytes > memoryBytes / ExcessiveDivisor
            || bytes > Math.Max(shard.Options.LeaveOutBytesMin, shareBytes);
        IsNoticeable = bytes > Math.Max(shard.Options.LeaveOutBytesMin / NoticeableDivisor, shareBytes);
    }
}
