namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Keeps GC watermarks from overtaking a slow transaction on every run. A transaction gets its timestamps before it
/// runs, and is aborted if a replica has closed them by the time it commits. After such an abort, this shard closes
/// only timestamps that are twice as old as that transaction was, so that its next run can commit.
/// </summary>
internal sealed class SlowTransactions(ShardForTombstoneGc shard)
{
    private const int RememberedMs = 60_000, LagMsMax = 30_000;

    private long _lagMs, _untilMicros;

    /// <summary>How old a timestamp must be before this shard closes it, unless memory is about to run out.</summary>
    public long LagMs =>
        shard.Now.MonotonicMicros < _untilMicros && !shard.Tombstones.Pressure.IsCritical ? _lagMs : 0;

    public void OnOvertaken(Version stamp)
    {
        long lagMs = Math.Min(2 * (shard.Now.WallMs - stamp.WallMs), Math.Min(LagMsMax, shard.Options.TombstoneAgeMs));
        if (lagMs < LagMs)
            return;
        _lagMs = lagMs;
        _untilMicros = shard.Deadline(RememberedMs);
    }

    /// <summary>Returns whether the Close step for a timestamp has to wait.</summary>
    public bool Delays(ulong stamp) => LagMs > 0 && shard.Now.WallMs - (long)(stamp >> Version.CounterBits) < LagMs;
}
