using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The keys on which another node's update has been preempted several times. A plain write takes one round trip and
/// ignores older promises, so a stream of them would preempt every attempt of an update or a retried SET until it timed
/// out. This node's plain writes of such a key therefore pause briefly.
/// </summary>
internal sealed class StarvedKeys(ShardCore shard)
{
    private const int Slots = 64; // keys that share a slot replace each other

    /// <summary>A retry may need the outcome check, the promises, a fetch of the row and the write.</summary>
    private const int RetryRoundTrips = 4;

    private readonly (ulong DbKeyHash, long UntilMicros)[] _pauses = new (ulong, long)[Slots];

    /// <summary>Starts a pause. A pause is never extended, so the waiting writes run before the next one.</summary>
    public void Add(ulong dbKeyHash)
    {
        // A preempted update may wait for a tick before its next attempt.
        int pauseMs = shard.View.AddWanRoundTrips(2 * shard.Options.TickIntervalMs, RetryRoundTrips);
        (ulong paused, long untilMicros) = _pauses[dbKeyHash % Slots];
        if (paused != dbKeyHash || untilMicros <= shard.Deadline(-shard.Options.TickIntervalMs))
            _pauses[dbKeyHash % Slots] = (dbKeyHash, shard.Deadline(pauseMs));
    }

    /// <summary>Ends a pause, because an update's row has arrived.</summary>
    public void Remove(ulong dbKeyHash)
    {
        if (MustPause(dbKeyHash))
            _pauses[dbKeyHash % Slots] = (dbKeyHash, shard.Now.MonotonicMicros);
    }

    public bool MustPause(ulong dbKeyHash)
    {
        (ulong paused, long untilMicros) = _pauses[dbKeyHash % Slots];
        return paused == dbKeyHash && shard.Now.MonotonicMicros < untilMicros;
    }
}
