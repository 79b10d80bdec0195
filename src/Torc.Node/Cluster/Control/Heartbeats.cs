using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Sends this node's heartbeats, and processes those of its peers. A <see cref="HeartbeatMessage"/> carries a node's
/// assessment of itself, such as a slow disk or an imminent stop, so all nodes act on the same assessment.
/// <see cref="PeerReports"/> and <see cref="LogPositions"/> store what the peers report.
/// </summary>
internal sealed class Heartbeats(TorcNode node, byte levelMax, PeerReports reports, ClusterClock clock)
{
    private readonly int _intervalMs = node.Options.HeartbeatIntervalMs;
    private readonly HashSet<ushort> _stopAcknowledgedBy = []; // peers that acknowledged over their current link
    private readonly Dictionary<ushort, int> _outages = [];
    private readonly Dictionary<ushort, ulong> _sentStatuses = []; // the last status digest sent to each peer
    private long _stoppingSinceMicros = long.MaxValue;
    private long _nextRoundMicros;
    private int _round;
    private ulong _epochOfRound;

    public LogPositions Positions { get; } = new(node);

    public SickNodes SickNodes { get; } = new(node);

    /// <summary>Whether this node is shutting down.</summary>
    public bool IsSelfStopping => _stoppingSinceMicros != long.MaxValue;

    public bool IsStopping(ushort member) => member == node.Identity.Self.Id ? IsSelfStopping : reports.IsStopping(member);

    /// <summary>Announces in all further heartbeats that this node is shutting down.</summary>
    public void BeginStopping(Instant now) => _stoppingSinceMicros = Math.Min(_stoppingSinceMicros, now.MonotonicMicros);

    public long StoppingMicros(Instant now) => now.MonotonicMicros - _stoppingSinceMicros;

    /// <summary>Whether the peer has echoed a heartbeat that announced this node's shutdown.</summary>
    public bool HasAcknowledgedStop(ushort peer) => _stopAcknowledgedBy.Contains(peer);

    /// <summary>
    /// Records that a peer is up again. This node sent it no writes while it was considered down. The peer may not have
    /// noticed, so the next heartbeat reports the outage (<see cref="PeerState.ReportedOutages"/>).
    /// </summary>
    public void OnOutageEnded(ushort peer)
    {
        _outages[peer] = _outages.GetValueOrDefault(peer) + 1;
        _sentStatuses.Remove(peer);
    }

    /// <summary>A digest of the parts of this node's status that decide where its peers send requests.</summary>
    public ulong StatusDigest() => DigestOf(Status());

    public bool HasSent(ushort to, ulong statusDigest) => _sentStatuses.GetValueOrDefault(to) == statusDigest;

    public void LinkDown(ushort from)
    {
        SickNodes.Forget(from);
        _stopAcknowledgedBy.Remove(from);
        _sentStatuses.Remove(from);
        node.Scaling?.OnLinkDown(from);
    }

    /// <summary>
    /// Starts a round of heartbeats if one is due. One is due at once after this process was paused, and when
    /// its disk hangs or recovers. In a large cluster, one is also due when this node's shards adopt a new map, because
    /// peers learn of new maps from heartbeats.
    /// </summary>
    public bool TryBeginRound(Instant now, bool wasPaused)
    {
        bool hasNewMap = node.View.UsesLinksOnDemand && node.MapEpochInShards != _epochOfRound;
        bool hasNews = SickNodes.WatchForHang(now) || hasNewMap;
        if (now.MonotonicMicros < _nextRoundMicros && !wasPaused && !hasNews)
            return false;
        _epochOfRound = node.MapEpochInShards;
        _nextRoundMicros = now.MonotonicMicros + _intervalMs * Instant.MicrosPerMs;
        _round++;
        return true;
    }

    /// <summary>
    /// Whether the peer gets a heartbeat in this round. In a large cluster, it gets one every
    /// <paramref name="period"/> rounds.
    /// </summary>
    public bool IsTurnOf(int peer, int period) => (peer + _round) % period == 0;

    public void OnHeartbeat(ushort from, in HeartbeatMessage heartbeat, Outbox outbox)
    {
        // Reject a process that has been replaced by another one with a copy of its data directory.
        if (!Positions.TryAcceptRun(from, heartbeat.Log))
        {
            outbox.LinksToClose.Add(from); // the peer learns the reason in its next handshake
            return;
        }
        reports.Record(from, heartbeat);
        Positions.Record(from, heartbeat.Log);
        SickNodes.OnHeartbeat(from, heartbeat);
    }

    public void OnEcho(ushort from, in HeartbeatMessage echo, Outbox outbox)
    {
        OnHeartbeat(from, echo, outbox);
        node.Control.PauseRecovery.OnEcho(from, echo.SentMicros, echo.MapEpoch);
        if (echo.SentMicros >= _stoppingSinceMicros)
            _stopAcknowledgedBy.Add(from);
    }

    public void Send(ushort to, Instant now, Outbox outbox)
    {
        Write(to, PeerMessageKind.Heartbeat, now.MonotonicMicros, now, outbox);
        node.Control.Stalls.OnAsked(to, now); // starts timing the peer's answer
        node.Scaling?.SendLoad(to, outbox);
    }

    /// <summary>Replies to a heartbeat, echoing its send time so that the peer can measure the round trip.</summary>
    public void Echo(ushort to, in HeartbeatMessage heartbeat, Instant now, Outbox outbox) =>
        Write(to, PeerMessageKind.HeartbeatEcho, heartbeat.SentMicros, now, outbox);

    private void Write(ushort to, PeerMessageKind kind, long sentMicros, Instant now, Outbox outbox)
    {
        HeartbeatMessage message = Status() with
        {
            SentMicros = sentMicros,
            WallMs = now.WallMs,
            AgreedOffsets = kind == PeerMessageKind.HeartbeatEcho ? clock.OffsetsToReport(now) : null,
            Outages = _outages.GetValueOrDefault(to),
        };
        message.Write(outbox.Immediate(to), kind);
        _sentStatuses[to] = DigestOf(message);
    }

    private static ulong DigestOf(in HeartbeatMessage status) => StableHash.Combine(
        StableHash.Combine(status.MapEpoch, StableHash.Hash64(status.CatchingUpBits)),
        StableHash.Combine(
            (ulong)(status.StatusFlags | ((int)status.Sickness << 8)), StableHash.Hash64(status.LocallyInSyncBits)));

    private HeartbeatMessage Status()
    {
        // Read the epoch first: the flags may describe a newer map than the reported epoch, but never an older one.
        ulong epoch = node.MapEpochInShards;
        return new HeartbeatMessage
        {
            MapEpoch = epoch,
            SyncMicros = SickNodes.SyncMicros,
            RoundTripMicros = node.View.Map?.Level >= ClusterLevel.SickNodes ? SickNodes.RoundTripMicros : null,
            Sickness = SickNodes.Own,
            HasHints = node.HasHints,
            HasFullDisk = node.HasFullDisk,
            IsStopping = IsSelfStopping,
            Level = levelMax, // the highest cluster feature version that this node agrees to
            Log = Positions.Own,
            CatchingUpBits = reports.OwnCatchingUpBits(),
            // The replicas that must catch up before their partition may drop any of its other replicas.
            BehindBits = reports.OwnBehindBits(),
            LocallyInSyncBits = reports.OwnLocallyInSyncBits(), // replicas in sync only within their data center
        };
    }
}
