using Torc.Core.Maps;

namespace Torc.Core.Membership;

/// <summary>
/// Tracks the reachability, clock offset and latency of each peer, as measured over this node's own links. The results
/// stay local. They only decide which peer to ask first and which requests to fail early, so no safety property depends
/// on them.
/// </summary>
/// <remarks>
/// A peer is reachable if its link is open and its heartbeats are not unusually late (<see cref="PhiAccrual"/>). A
/// closed link is detected immediately. Silence on an open link is detected within
/// <see cref="PeerHealthTunables.DownAfterMs"/> if the heartbeats were regular. Whether an unreachable peer is still
/// alive is a separate question, which <see cref="Gossip"/> answers.
/// </remarks>
public sealed class PeerHealth(ushort self, PeerHealthTunables tunables)
{
    /// <summary>The number of clocks that is needed to identify an outlier.</summary>
    private const int ClocksMin = 3;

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

    /// <summary>
    /// No message was expected from the peer until now, so its silence so far does not count. Its clock no longer
    /// counts either, because the measurements would go stale.
    /// </summary>
    public void IgnoreSilence(ushort node, Instant now)
    {
        Peer peer = PeerOf(node);
        peer.IgnoredUntilMicros = now.MonotonicMicros;
        peer.ClockEpochSamples.Clear();
    }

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

    /// <summary>Records the wall-clock time that a peer reported in a reply.</summary>
    /// <param name="node">The peer.</param>
    /// <param name="peerWallMs">Its wall clock when it answered.</param>
    /// <param name="roundTripMicros">
    /// The round-trip time. The peer is assumed to have read its clock halfway through.
    /// </param>
    /// <param name="now">When the answer arrived.</param>
    public void ObserveClock(ushort node, long peerWallMs, long roundTripMicros, Instant now)
    {
        if (node == self || roundTripMicros < 0 || roundTripMicros > tunables.ClockRoundTripMaxMs * Instant.MicrosPerMs)
            return;
        Peer peer = PeerOf(node);
        if (peer.ClockEpochSamples.Count >= tunables.ClockSamplesMax)
            peer.ClockEpochSamples.Dequeue();
        peer.ClockEpochSamples.Enqueue(peerWallMs + roundTripMicros / 2 / Instant.MicrosPerMs - (now.MonotonicMicros / Instant.MicrosPerMs));
        peer.EpochMs = Median([.. peer.ClockEpochSamples], near: EpochMsOf(now));
    }

    /// <summary>How far a peer's wall clock is ahead of this node's, in milliseconds; 0 while unknown.</summary>
    public long ClockOffsetMs(ushort node, Instant now) => Find(node) is { ClockEpochSamples.Count: > 0 } peer ? peer.EpochMs - EpochMsOf(now) : 0;

    /// <summary>
    /// Returns the median clock of this node and its peers. With only one peer, neither clock can be identified as
    /// wrong, so each node keeps its own. A measured peer still counts while it is down, so that a wrong clock does not
    /// become acceptable when peers fail. Removed nodes do not count.
    /// </summary>
    /// <param name="skewMsMax">The maximum tolerated clock skew.</param>
    /// <param name="now">The current time.</param>
    /// <param name="map">The map whose members count, or null to count all peers.</param>
    public AgreedClock AgreedClock(long skewMsMax, Instant now, ClusterMap? map)
    {
        var epochs = new List<long> { EpochMsOf(now) };
        for (int node = 0; node < _peers.Length; node++)
        {
            if (_peers[node] is { ClockEpochSamples.Count: > 0 } peer && (map is null || map.NodeOf((ushort)node) is not null))
                epochs.Add(peer.EpochMs);
        }
        return new AgreedClock(epochs.Count < ClocksMin ? null : Median([.. epochs], near: EpochMsOf(now)), skewMsMax);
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

    /// <summary>
    /// Returns the wall-clock time at which the monotonic clock was 0. Clocks are compared by this value, because it
    /// changes only when a clock jumps.
    /// </summary>
    private static long EpochMsOf(Instant now) => now.WallMs - (now.MonotonicMicros / Instant.MicrosPerMs);

    /// <summary>
    /// Returns the median. For an even count, it picks the middle value that is closer to <paramref name="near"/>.
    /// </summary>
    private static long Median(long[] values, long near)
    {
        Array.Sort(values);
        long upper = values[values.Length / 2], lower = values[(values.Length - 1) / 2];
        return Math.Abs(lower - near) <= Math.Abs(upper - near) ? lower : upper;
    }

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
        public readonly Queue<long> ClockEpochSamples = new();
        public bool IsLinked;
        public long HeardMicros;
        public long IgnoredUntilMicros;
        public long HeartbeatMicros;
        public long SilenceMsMax;
        public long EpochMs; // the peer's wall time when this node's monotonic clock was 0 (median of the samples)
        public long LatencyMicros;
    }
}
