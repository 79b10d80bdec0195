using Torc.Node.Replication.Shards;
using Torc.Storage.Deadlines;

namespace Torc.Node.Replication.Expiry;

/// <summary>
/// Slows down the clients that set TTLs while a shard removes keys seconds too late, which can happen if each removal
/// needs a quorum or a disk read (<see cref="WriterPacing"/>). Keys that cannot be removed at all do not count, because
/// slowing down would not help them. Nor does the work that an absence of this node has left behind, because the
/// clients did not cause it.
/// </summary>
internal sealed class ExpiryBackpressure(ShardForExpiry shard, Reconnection reconnection)
{
    /// <summary>A removal is late if it comes this long after the key's deadline.</summary>
    private const int LateMs = 3_000;

    /// <summary>The shard is no longer behind after this long without a late removal.</summary>
    private const int QuietMs = 1_000;

    /// <summary>An older write is taken to come from a hint or a repair, and not from a client.</summary>
    private const int RecentWriteMs = 1_000;

    /// <summary>The shard is not behind with fewer waiting keys than this many times its concurrent deletes.</summary>
    private const int BacklogMultiplier = 8;

    private readonly WriterPacing _pacing = new();
    private DeadlineTotals _before;
    private long _behindUntilMicros;
    private long _catchingUpAtMs;
    private int _removedOnTime; // since the last tick

    /// <summary>Counts a key that was removed straight from the Scheduled lane, which the queue does not.</summary>
    public void OnRemovedOnTime() => _removedOnTime++;

    public void OnTick()
    {
        DeadlineQueue queue = shard.Store.Deadlines;
        DeadlineTotals totals = queue.Totals;
        if (totals.RemovedLate > _before.RemovedLate)
            _behindUntilMicros = shard.Deadline(QuietMs);
        bool isBehind = shard.Now.MonotonicMicros < _behindUntilMicros
            && WaitingIn(DeadlineLane.Backlog) + WaitingIn(DeadlineLane.Deferred)
                > BacklogMultiplier * shard.Options.ExpiriesOutstandingMax;
        if (isBehind && IsCatchingUp())
        {
            _catchingUpAtMs = shard.Now.EarliestMs;
            isBehind = false;
        }
        long removed = totals.RemovedDue - _before.RemovedDue + _removedOnTime;
        _removedOnTime = 0;
        int pauseTicks = _pacing.OnTick(isBehind, totals.NewKeys - _before.NewKeys, removed);
        _before = totals;
        queue.LateBeforeMs = shard.Now.EarliestMs - LateMs;
        shard.Rows.RecentStampMin = (ulong)Math.Max(0, shard.Now.WallMs - RecentWriteMs) << Version.CounterBits;
        if (pauseTicks > 0)
            shard.TtlPause.ExtendTo(shard.Deadline(pauseTicks * shard.Options.TickIntervalMs));
    }

    /// <summary>A lane counts only once the keys that expired before this node was back have left it.</summary>
    private long WaitingIn(DeadlineLane lane) => shard.Store.Deadlines.TryPeek(lane, out QueuedDeadline oldest)
        && oldest.DeadlineMs > Math.Max(reconnection.AtMs, _catchingUpAtMs)
        ? shard.Store.Deadlines.CountOf(lane)
        : 0;

    private bool IsCatchingUp()
    {
        for (int partition = 0; partition < shard.ClusterPartitionCount; partition++)
        {
            if (shard.OwnsPartition(partition) && shard.IsReplicaOf(partition) && !shard.IsInSync(partition))
                return true;
        }
        return false;
    }
}
