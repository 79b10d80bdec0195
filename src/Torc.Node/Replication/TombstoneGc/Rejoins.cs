using Torc.Core.Repair;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Both sides of the return of a replica that was left out of GC watermarks. It has lost nothing, so it needs only one
/// peer to catch up (<see cref="CompletionRule.HasRejoined"/>). That peer pauses the partition's agreements until then,
/// because every new watermark would restart the catch-up.
/// </summary>
/// <remarks>The state is in memory only, so a replica that restarts during its catch-up needs the full one.</remarks>
internal sealed class Rejoins(ShardForTombstoneGc shard)
{
    /// <summary>
    /// A pause lasts for this many exchange timeouts after the peer's last request. That includes the time until all
    /// nodes have heard that the peer is in sync again.
    /// </summary>
    private const int PauseTimeouts = 2;

    private readonly Dictionary<ushort, ulong> _missed = [];
    private readonly Dictionary<(ushort Partition, ushort Peer), long> _pausedUntilMicros = [];

    /// <summary>
    /// Returns the highest watermark that this replica has seen since it was left out, or 0 if it is in sync or has
    /// any other reason to catch up.
    /// </summary>
    public ulong MissedWatermarkOf(ushort partition) => _missed.GetValueOrDefault(partition);

    /// <summary>Called after an in-sync replica has fallen out of sync, only because it was left out.</summary>
    public void OnLeftOut(ushort partition, ulong watermark) => _missed[partition] = watermark;

    public void OnPeerWatermark(ushort partition, ulong watermark)
    {
        if (_missed.TryGetValue(partition, out ulong missed) && watermark > missed)
            _missed[partition] = watermark;
    }

    /// <summary>Called when the replica is in sync again, may have lost data, or has other peers.</summary>
    public void Forget(ushort partition) => _missed.Remove(partition);

    public void OnPeerCatchUp(ushort partition, ushort peer) =>
        _pausedUntilMicros[(partition, peer)] = shard.Deadline(PauseTimeouts * shard.Options.ExchangeTimeoutMs);

    /// <summary>Extends the pause, if the listing is part of a catch-up.</summary>
    public void OnPeerListing(ushort partition, ushort peer)
    {
        if (_pausedUntilMicros.ContainsKey((partition, peer)))
            OnPeerCatchUp(partition, peer);
    }

    /// <summary>Returns whether an agreement without these nodes would disturb the catch-up of one of them.</summary>
    public bool IsPausedFor(ushort partition, ReadOnlySpan<ushort> leftOut)
    {
        foreach (ushort node in leftOut)
        {
            if (_pausedUntilMicros.ContainsKey((partition, node)) && shard.View.IsUp(node))
                return !shard.Tombstones.Pressure.IsCritical;
        }
        return false;
    }

    public void OnTick()
    {
        foreach (((ushort, ushort) pause, long untilMicros) in _pausedUntilMicros)
        {
            if (untilMicros <= shard.Now.MonotonicMicros)
                _pausedUntilMicros.Remove(pause);
        }
    }
}
