using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The keys on which another node's update has been preempted several times. A plain write takes one round trip and
/// ignores older promises, so a stream of them would preempt every attempt of an update or a retried SET until it timed
/// out. This node's plain writes of such a key therefore pause briefly, until the update writes or ends.
/// </summary>
internal sealed class StarvedKeys(ShardForQuorum shard)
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

    /// <summary>Tells the other replicas that the update which asked them to pause has ended.</summary>
    public void EndPauses(ushort partition, ulong dbKeyHash)
    {
        foreach (ushort node in shard.View.Map!.ReplicasOf(partition))
        {
            if (node == shard.View.Self || !shard.View.IsUp(node))
                continue;
            PeerBuffer to = shard.Outbox.Immediate(node);
            to.Begin(PeerMessageKind.PauseEnded, partition).WriteUInt64(dbKeyHash);
            to.End();
        }
    }

    public void OnPauseEnded(in PeerMessage message) => Remove(new ByteReader(message.Body).ReadUInt64());

    /// <summary>Ends a pause, because an update's row has arrived, or the update has ended without one.</summary>
    public void Remove(ulong dbKeyHash)
    {
        if (!MustPause(dbKeyHash))
            return;
        _pauses[dbKeyHash % Slots] = (dbKeyHash, shard.Now.MonotonicMicros);
        shard.Locks.WakeParkedWork();
    }

    public bool MustPause(ulong dbKeyHash)
    {
        (ulong paused, long untilMicros) = _pauses[dbKeyHash % Slots];
        return paused == dbKeyHash && shard.Now.MonotonicMicros < untilMicros;
    }
}
