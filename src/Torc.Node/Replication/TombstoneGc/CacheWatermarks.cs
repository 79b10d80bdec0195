using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Raises GC watermarks for a shard that evicts keys, on behalf of <see cref="WatermarkScheduler"/>. Every eviction
/// leaves a tombstone, so waiting for tombstones to age would fill the memory. Watermarks therefore rise according to
/// the memory that tombstones take: for several partitions at a time, up to about a second ago, and eventually without
/// the nodes that are down (<see cref="LeftOutRule"/>). A GC watermark is the timestamp up to which a partition's
/// tombstones may be collected.
/// </summary>
internal sealed class CacheWatermarks(ShardForTombstoneGc shard)
{
    /// <summary>
    /// Thresholds for the memory that tombstones take, as divisors of the cache size. Above the first, watermarks are
    /// raised. Above the second, nodes that are down are left out. Replicas that are catching up are left out only
    /// above the third, because each watermark without them restarts their catch-up.
    /// </summary>
    private const int RaiseDivisor = 64, DownDivisor = 16, CatchingUpDivisor = 8;

    private const int AttemptsMax = 16, PartitionsPerTickMax = 64;

    /// <summary>
    /// How far in the past a new watermark lies. A node whose clock is behind refuses a watermark that is in its
    /// future, so each failed attempt doubles this age.
    /// </summary>
    private const long AgeMsMin = 1_000, AgeMsMax = 8_000;

    /// <summary>
    /// A watermark rises by at least StepMs. Each replica waits StaggerMs longer than the one before it in the replica
    /// list, so that they do not start competing attempts.
    /// </summary>
    private const long StepMs = 250, StaggerMs = 2_000;

    /// <summary>A partition is quiet when no tombstone has arrived for this long.</summary>
    private const long QuietMs = 5_000;

    private readonly List<ushort> _leftOut = [];
    private long _ageMs = AgeMsMin;
    private int _next;

    /// <summary>
    /// Adjusts the age after an attempt, and returns the delay in milliseconds before the partition's next attempt.
    /// </summary>
    public long OnEnded(bool wasRaised)
    {
        _ageMs = Math.Clamp(wasRaised ? _ageMs - StepMs : _ageMs * 2, AgeMsMin, AgeMsMax);
        return StepMs;
    }

    /// <summary>Called each tick.</summary>
    public void Run(WatermarkScheduler attempts, ClusterMap map)
    {
        if (!shard.Store.Cache.Evicts)
            return;
        bool isMemoryShort = TombstonesExceed(RaiseDivisor);
        int scale = isMemoryShort ? map.PartitionLimitMultiplier : 1; // above 1 on nodes with many partitions
        int examinedMax = Math.Min(PartitionsPerTickMax * scale, map.PartitionCount);
        for (int examined = 0; examined < examinedMax && attempts.InProgress < AttemptsMax * scale; examined++)
        {
            _next = (_next + 1) % map.PartitionCount;
            var partition = (ushort)_next;
            if ((isMemoryShort || HasLeftovers(partition)) && attempts.MayBegin(map, partition)
                && TryLeaveOut(map, partition) && IsDue(map, partition))
                attempts.Begin(partition, _ageMs, [.. _leftOut], WatermarkAttemptKind.Cache);
        }
    }

    // YoungTombstones lists the tombstones that have arrived recently and await collection.
    private bool TombstonesExceed(int divisor) =>
        shard.Tombstones.YoungTombstones.Bytes > shard.Store.Cache.BytesMax / divisor;

    /// <summary>
    /// Returns whether a quiet partition received tombstones after the time of its current watermark, and so needs one
    /// more. A replica collects only the tombstones that it had when the nodes began to agree on the watermark, so a
    /// late tombstone could otherwise remain on some replicas and not on others.
    /// </summary>
    private bool HasLeftovers(ushort partition)
    {
        long watermarkMs = (long)(shard.GcWatermarks.Of(partition).GcWatermark >> Version.CounterBits),
            arrivalMs = shard.Tombstones.YoungTombstones.LastArrivalMs(partition);
        return watermarkMs > 0 && watermarkMs <= arrivalMs && shard.Now.WallMs - arrivalMs >= QuietMs;
    }

    private bool IsDue(ClusterMap map, ushort partition)
    {
        int rank = 0;
        foreach (ushort node in map.ReplicasOf(partition)[..map.ReplicasOf(partition).IndexOf(shard.View.Self)])
            rank += _leftOut.Contains(node) ? 0 : 1;
        // The timestamp that the latest attempt proposed, whether or not it succeeded.
        long closedMs = (long)(shard.GcWatermarks.Of(partition).ClosedUpTo >> Version.CounterBits);
        return shard.Now.WallMs - _ageMs - closedMs >= StepMs + (rank * StaggerMs)
            && shard.Tombstones.YoungTombstones.CountTombstones(partition) > 0;
    }

    /// <summary>Finds the nodes that cannot take part. Returns false if the attempt has to wait for them.</summary>
    private bool TryLeaveOut(ClusterMap map, ushort partition)
    {
        _leftOut.Clear();
        foreach (NodeInfo node in map.Nodes)
        {
            if (node.Id == shard.View.Self || WatermarkScheduler.IsReady(shard, map, partition, node.Id))
                continue;
            PeerState? peer = shard.View.PeerOf(node.Id);
            if (peer is { IsUp: true }
                ? peer.MapEpoch != map.Epoch || !TombstonesExceed(CatchingUpDivisor)
                : !TombstonesExceed(DownDivisor))
                return false;
            _leftOut.Add(node.Id);
        }
        ReadOnlySpan<ushort> leftOut = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_leftOut);
        // Writes that only the left-out nodes have may be lost. That is acceptable if any key may be evicted anyway,
        // and no database is linearizable.
        bool mayLoseKeys = !shard.Options.Eviction.OnlyKeysWithTtl && map.LinearizableMask == 0;
        return leftOut.IsEmpty
            || (LeftOutRule.LeavesMajority(map, partition, leftOut)
            && (mayLoseKeys || LeftOutRule.KeepsAllWrites(map, partition, leftOut)));
    }
}
