namespace Torc.Core.Membership;

/// <summary>
/// Tracks the reachability and latency of each peer, as measured over this node's own links. The results stay local.
/// They only decide which peer to ask first and which requests to fail early, so no safety property depends on them.
/// </summary>
/// <remarks>
/// A peer is reachable if its link is open and its heartbeats are not unusually late (<see cref="PhiAccrual"/>). A
/// closed link is detected immediately. Silence on an open link is detected within
/// <see cref="PeerHealthTunables.DownAfterMs"/> if the heartbeats were regular. Whether an unreachable peer is still
/// alive is a separate question, which <see cref="Gossip"/> answers.
/// </remarks>
public sealed class PeerHealth(ushort self, PeerHealthTunables tunables)
{
    private readonly double _deviations = PhiAccrual.DeviationsOf(tunables.PhiMax);
    private Peer?[] _peers = [];

    public void LinkUp(ushort node, Instant now)
    {
        Peer peer = PeerOf(node);
        peer.IsLinked = true;
        peer.HeartbeatMicros = 0;
        peer.HeardMicros = now.MonotonicMicros;
    }

    public void LinkDown(ushort node) => PeerOf(node).IsLinked = false;

    /// <summary>Drops all measurements of a peer.</summary>
    public void Forget(ushort node)
    {
        if (node < _peers.Length)
            _peers[node] = null;
    }

    /// <summary>Records that a message of any kind has arrived from a peer.</summary>
    public void OnMessage(ushort node, Instant now) => PeerOf(node).HeardMicros = now.MonotonicMicros;

    /// <summary>No message was expected from the peer until now, so its silence so far does not count.</summary>
    public void IgnoreSilence(ushort node, Instant now) => PeerOf(node).IgnoredUntilMicros = now.MonotonicMicros;

    /// <summary>Undoes <see cref="IgnoreSilence"/>, so that silence is measured from the peer's last message again.</summary>
    public void StopIgnoringSilence(ushort node) => Find(node)?.IgnoredUntilMicros = 0;

    /// <summary>
    /// Records a heartbeat. Only the intervals between regularly scheduled heartbeats feed the failure detector.
    /// </summary>
    public void OnHeartbeat(ushort node, Instant now, bool isRegular = true)
    {
        Peer peer = PeerOf(node);
        if (isRegular && peer.IsLinked && peer.HeartbeatMicros > 0)
            peer.Intervals.Add(Math.Min((now.MonotonicMicros - peer.HeartbeatMicros) / Instant.MicrosPerMs, tunables.DownAfterMs * IntervalFactor));
        peer.HeartbeatMicros = isRegular ? now.MonotonicMicros : 0;
        peer.SilenceMsMax = SilenceMsMax(peer);
    }

    /// <summary>In a large full mesh, heartbeats are rarer and silences may be longer by this factor.</summary>
    public int IntervalFactor { get; set; } = 1;

    /// <summary>Whether a peer is reachable for requests. Always true for this node.</summary>
    public bool IsUp(ushort node, Instant now)
    {
        if (node == self)
            return true;
        Peer? peer = Find(node);
        return peer is { IsLinked: true } && now.MonotonicMicros - Math.Max(peer.HeardMicros, peer.IgnoredUntilMicros)
            < peer.SilenceMsMax * Instant.MicrosPerMs;
    }

    /// <summary>Records how long a peer took to answer a request.</summary>
    public void ObserveLatency(ushort node, long micros)
    {
        Peer peer = PeerOf(node);
        peer.LatencyMicros = peer.LatencyMicros == 0
            ? Math.Max(micros, 1)
            : Math.Max(peer.LatencyMicros + (micros - peer.LatencyMicros) * tunables.LatencyWeightSixteenths / 16, 1);
    }

    /// <summary>
    /// The moving average of a peer's latency. It is 0 for this node, and for a peer that has never answered, so that
    /// such a peer is tried.
    /// </summary>
    public long LatencyMicros(ushort node) => Find(node)?.LatencyMicros ?? 0;

    private Peer? Find(ushort node) => node < _peers.Length ? _peers[node] : null;

    private Peer PeerOf(ushort node)
    {
        if (node >= _peers.Length)
            Array.Resize(ref _peers, node + 1);
        if (_peers[node] is not { } peer)
        {
            peer = _peers[node] = new Peer(tunables.IntervalsMax);
            peer.SilenceMsMax = SilenceMsMax(peer);
        }
        return peer;
    }

    private long SilenceMsMax(Peer peer)
    {
        long expected = (long)tunables.HeartbeatIntervalMs * IntervalFactor, downAfter = (long)tunables.DownAfterMs * IntervalFactor;
        double deviationMin = Math.Max(0, downAfter - expected) / _deviations;
        return Math.Min(peer.Intervals.SilenceMsMax(_deviations, expected, deviationMin), downAfter * tunables.SilenceFactorMax);
    }

    private sealed class Peer(int intervalsMax)
    {
        public readonly PhiAccrual Intervals = new(intervalsMax);
        public bool IsLinked;
        public long HeardMicros;
        public long IgnoredUntilMicros;
        public long HeartbeatMicros;
        public long SilenceMsMax;
        public long LatencyMicros;
    }
}
