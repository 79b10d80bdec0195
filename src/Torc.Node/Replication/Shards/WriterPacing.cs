namespace Torc.Node.Replication.Shards;

/// <summary>
/// Computes how long clients must pause while a shard's background removal is behind. They may then add one key for
/// every two that are removed, so the backlog shrinks, and a few more, so they always make progress.
/// </summary>
internal sealed class WriterPacing
{
    private const int KeysPerTickMin = 8, PauseTicksMax = 25, SmoothingTicks = 8;

    /// <summary>Keys beyond the allowance are remembered for at most this many ticks' worth of it.</summary>
    private const int ExcessTicksMax = 4 * PauseTicksMax;

    private double _removedPerTick, _excessKeys;

    /// <summary>Takes the keys since the last tick, and returns the length of the pause in ticks.</summary>
    public int OnTick(bool isBehind, long added, long removed)
    {
        _removedPerTick += (removed - _removedPerTick) / SmoothingTicks;
        double allowance = KeysPerTickMin + (_removedPerTick / 2);
        _excessKeys = isBehind ? Math.Clamp(_excessKeys + added - allowance, 0, ExcessTicksMax * allowance) : 0;
        // The pause grows with the excess, because each connection may send one more command when it ends.
        return (int)Math.Min(Math.Ceiling(_excessKeys / allowance), PauseTicksMax);
    }
}

/// <summary>The time until which a connection takes no more input after a command of a certain kind.</summary>
internal sealed class WriterPause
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
