using Torc.Storage.Deadlines;

namespace Torc.Node.Replication.Expiry;

/// <summary>
/// Slows down the clients that set TTLs while a shard removes keys seconds too late, which can happen if each removal
/// needs a quorum or a disk read. They may then add one key for every two that are removed. Keys that cannot be removed
/// at all do not count, because slowing down would not help them.
/// </summary>
internal sealed class ExpiryBackpressure(ShardForExpiry shard)
{
    /// <summary>A removal is late if it comes this long after the key's deadline.</summary>
    private const int LateMs = 3_000;

    /// <summary>The shard is no longer behind after this long without a late removal.</summary>
    private const int QuietMs = 1_000;

    /// <summary>The shard is not behind with fewer waiting keys than this many times its concurrent deletes.</summary>
    private const int BacklogMultiplier = 8;

    private const int KeysPerTickMin = 8, PauseTicksMax = 25, SmoothingTicks = 8;

    /// <summary>Keys beyond the allowance are remembered for at most this many ticks' worth of it.</summary>
    private const int ExcessTicksMax = 4 * PauseTicksMax;

    private DeadlineTotals _before;
    private long _behindUntilMicros;
    private double _removedPerTick, _excessKeys;

    public void OnTick()
    {
        DeadlineQueue queue = shard.Store.Deadlines;
        DeadlineTotals totals = queue.Totals;
        if (totals.RemovedLate > _before.RemovedLate)
            _behindUntilMicros = shard.Deadline(QuietMs);
        long waiting = queue.CountOf(DeadlineLane.Backlog) + queue.CountOf(DeadlineLane.Deferred);
        bool isBehind = shard.Now.MonotonicMicros < _behindUntilMicros
            && waiting > BacklogMultiplier * shard.Options.ExpiriesOutstandingMax;
        _removedPerTick += (totals.RemovedDue - _before.RemovedDue - _removedPerTick) / SmoothingTicks;
        double allowance = KeysPerTickMin + (_removedPerTick / 2);
        _excessKeys = isBehind
            ? Math.Clamp(_excessKeys + totals.NewKeys - _before.NewKeys - allowance, 0, ExcessTicksMax * allowance)
            : 0;
        _before = totals;
        queue.LateBeforeMs = shard.Now.EarliestMs - LateMs;
        // The pause grows with the excess, because each connection may send one more command when it ends.
        int pauseTicks = (int)Math.Min(Math.Ceiling(_excessKeys / allowance), PauseTicksMax);
        if (pauseTicks > 0)
            shard.TtlPause.ExtendTo(shard.Deadline(pauseTicks * shard.Options.TickIntervalMs));
    }
}

/// <summary>The time until which a connection takes no more input after a command that may set a TTL.</summary>
internal sealed class TtlPause
{
    private long _untilMicros;

    /// <summary>The end of the pause in monotonic microseconds. Thread-safe.</summary>
    public long UntilMicros => Volatile.Read(ref _untilMicros);

    /// <summary>Any shard may call this. If two race, the one that loses calls it again on its next tick.</summary>
    public void ExtendTo(long micros)
    {
        if (micros > UntilMicros)
            Volatile.Write(ref _untilMicros, micros);
    }
}
