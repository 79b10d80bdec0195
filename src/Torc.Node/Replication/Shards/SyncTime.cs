namespace Torc.Node.Replication.Shards;

/// <summary>
/// Measures the log syncs that replies wait for: their moving average, and the one that is running. It is updated under
/// the shard's lock, and any thread may read it.
/// </summary>
public sealed class SyncTime
{
    /// <summary>The smoothing factor: each sync moves the mean by 1 / Weight of its difference from the mean.</summary>
    private const int Weight = 4;

    private long _meanMicros;
    private long _latestMicros;
    private long _runningMicros;
    private long? _awaited;
    private long _tickMicros;

    /// <summary>The mean duration, or 0 if no reply has waited for a sync yet.</summary>
    public long MeanMicros => Volatile.Read(ref _meanMicros);

    /// <summary>How long the log has kept the shard waiting without any progress.</summary>
    public long RunningMicros => Volatile.Read(ref _runningMicros);

    /// <summary>Time in which the shard did not run, as in a paused process, is not held against the disk.</summary>
    /// <param name="awaited">A log offset that changes with any progress, or null if the shard is not waiting.</param>
    /// <param name="now">The current time.</param>
    /// <param name="tickIntervalMs">The usual time between calls.</param>
    internal void OnTick(long? awaited, Instant now, int tickIntervalMs)
    {
        long elapsedMicros = Math.Min(now.MonotonicMicros - _tickMicros, 2 * tickIntervalMs * Instant.MicrosPerMs);
        Volatile.Write(ref _runningMicros, awaited is null || awaited != _awaited ? 0 : _runningMicros + elapsedMicros);
        _awaited = awaited;
        _tickMicros = now.MonotonicMicros;
    }

    public void Add(long micros)
    {
        Volatile.Write(ref _runningMicros, 0); // the next tick may be behind a long backlog
        Volatile.Write(ref _meanMicros, Math.Max(1, _meanMicros + (micros - _meanMicros) / Weight));
        Volatile.Write(ref _latestMicros, Math.Max(1, micros));
    }

    /// <summary>Returns the duration of the latest sync, or 0 if there was none since the last call.</summary>
    internal long TakeLatestMicros() => Interlocked.Exchange(ref _latestMicros, 0);
}
