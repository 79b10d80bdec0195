namespace Torc.Node.Replication.Shards;

/// <summary>
/// A moving average of the duration of the log syncs that replies wait for. It is updated under the shard's lock, and
/// any thread may read it.
/// </summary>
public sealed class SyncTime
{
    /// <summary>The smoothing factor: each sync moves the mean by 1 / Weight of its difference from the mean.</summary>
    private const int Weight = 4;

    private long _meanMicros;
    private long _latestMicros;

    /// <summary>The mean duration, or 0 if no reply has waited for a sync yet.</summary>
    public long MeanMicros => Volatile.Read(ref _meanMicros);

    public void Add(long micros)
    {
        Volatile.Write(ref _meanMicros, Math.Max(1, _meanMicros + (micros - _meanMicros) / Weight));
        Volatile.Write(ref _latestMicros, Math.Max(1, micros));
    }

    /// <summary>Returns the duration of the latest sync, or 0 if there was none since the last call.</summary>
    internal long TakeLatestMicros() => Interlocked.Exchange(ref _latestMicros, 0);
}
