// Detects within about 150 ms that a peer has stopped answering, long before it counts as down. The result only steers
// requests to other nodes. A stalled peer still receives every write, and its answers still count.
//
// Faster heartbeats would make idle clusters expensive. Instead, a peer is pinged only when something has waited for
// it for a whole tick: a shard's request, or an ordinary heartbeat.
//
// A missing answer may be this node's own fault, for example when its event loop is busy. So a peer is stalled only
// if another peer, a witness, has answered in the meantime. Without a witness there is also nowhere else to go.
//
// A peer that answers again is avoided until its pings, which queue behind its backlog, have been prompt for a while.
// Redirects for cluster clients ignore stalls, because nodes may disagree about them.

using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Tracks the responsiveness of each peer, driven by the control plane. Shards call <see cref="OnAsked"/>,
/// <see cref="OnAnswered"/>, <see cref="Watch"/>, <see cref="IsLate"/> and <see cref="IsSilent"/> from their own
/// threads. At worst, a race between them causes an extra ping or delays a ping.
/// </summary>
internal sealed class StallDetector(NodeOptions options)
{
    /// <summary>How long a peer must answer promptly before it gets work again.</summary>
    private const long RecoveryMicros = 300_000;

    private const long LateMicros = 5_000;
    private const int WitnessesMax = 3;
    private const int RoundTripSmoothing = 8;

    private readonly long _tickMicros = options.TickIntervalMs * Instant.MicrosPerMs;
    private readonly long _stallMicros = options.PeerStallMs * Instant.MicrosPerMs;
    private readonly List<Peer> _linked = [];
    private Peer?[] _peers = []; // by node ID
    private long _lastTickMicros;

    public Responsiveness Of(ushort node) => Find(node)?.State ?? Responsiveness.Responsive;

    /// <summary>The usual round trip to a peer, without its pauses; 0 until it is measured.</summary>
    public int RoundTripMsOf(ushort node) => (int)((Find(node)?.RoundTripMicros ?? 0) / Instant.MicrosPerMs);

    /// <summary>The latest round trip to each linked peer that has answered.</summary>
    public IEnumerable<(ushort Node, long Micros)> LatestRoundTrips =>
        from peer in _linked where peer.RoundTripMicros > 0 select (peer.Node, peer.LatestRoundTripMicros);

    /// <summary>The peer was sent a message that it is likely to answer.</summary>
    public void OnAsked(ushort node, Instant now)
    {
        if (Find(node) is { AskedMicros: 0 } peer)
            peer.AskedMicros = now.MonotonicMicros;
    }

    /// <summary>
    /// Records the peers to which a shard has sent requests in its last turn (batch of inputs). Only the frames that
    /// are sent at once count. A reply does not, because a healthy peer would then seem late until its next heartbeat.
    /// </summary>
    public void OnTurnEnded(Outbox outbox, Instant now)
    {
        for (int index = 0; index < outbox.ImmediateNodes.Count; index++)
        {
            ushort node = outbox.ImmediateNodes[index];
            if (outbox.Immediate(node).HasRequest)
                OnAsked(node, now);
        }
    }

    public void OnAnswered(ushort node, Instant now)
    {
        if (Find(node) is not { } peer || (peer.AskedMicros == 0 && peer.AnsweredMicros == now.MonotonicMicros))
            return;
        peer.AskedMicros = 0;
        peer.AnsweredMicros = now.MonotonicMicros;
    }

    /// <summary>
    /// Requests a ping if the peer falls silent. Call this on every tick while a request waits, because an answer to
    /// any other request stops the timer that OnAsked started.
    /// </summary>
    public void Watch(ushort node) => Find(node)?.IsWatched = true;

    /// <summary>
    /// Whether an answer is a few milliseconds overdue, which is enough to prefer another equally suitable peer.
    /// </summary>
    public bool IsLate(ushort node, Instant now) => Find(node) is { AskedMicros: > 0 and long asked } peer
        && now.MonotonicMicros - asked > LateMicros + (2 * peer.RoundTripMicros);

    /// <summary>Whether a peer has been silent long enough to be stalled, even if there is no witness.</summary>
    public bool IsSilent(ushort node) => Find(node) is { } peer && HasTimedOut(peer);

    /// <summary>Whether a request, a heartbeat or a ping is unanswered.</summary>
    public bool IsAwaited(ushort node) => Find(node) is { AskedMicros: > 0 } or { IsPinged: true };

    public void LinkUp(ushort node)
    {
        LinkDown(node);
        Peer?[] peers = _peers;
        Array.Resize(ref peers, Math.Max(peers.Length, node + 1));
        _linked.Add(peers[node] ??= new Peer(node));
        Volatile.Write(ref _peers, peers);
    }

    public void LinkDown(ushort node)
    {
        if (Find(node) is not { } peer)
            return;
        _linked.Remove(peer);
        peer.IsPinged = false;
        peer.AskedMicros = 0;
    }

    /// <summary>
    /// Updates the round-trip estimate. It falls at once but rises slowly, so that a peer's brief pause is not mistaken
    /// for network latency.
    /// </summary>
    public void OnRoundTrip(ushort node, long micros, Instant now)
    {
        if (Find(node) is not { } peer)
            return;
        OnAnswered(node, now);
        peer.LatestRoundTripMicros = micros;
        long rise = Math.Min(micros - peer.RoundTripMicros, _stallMicros) / RoundTripSmoothing;
        peer.RoundTripMicros = peer.RoundTripMicros == 0 || micros < peer.RoundTripMicros
            ? Math.Max(micros, 1)
            : peer.RoundTripMicros + rise;
    }

    /// <summary>Handles a ping or a pong. Both carry the time at which the ping was sent.</summary>
    public bool TryReceive(ushort from, in PeerMessage message, Instant now, Outbox outbox)
    {
        var reader = new ByteReader(message.Body);
        long sentMicros = reader.ReadInt64();
        if (!reader.IsFullyRead)
            return false;
        if (message.Kind == PeerMessageKind.Ping)
        {
            Send(from, PeerMessageKind.Pong, sentMicros, outbox);
        }
        else if (Find(from) is { } peer && peer.PingedMicros == sentMicros)
        {
            peer.IsPinged = false;
            OnRoundTrip(from, now.MonotonicMicros - sentMicros, now);
        }
        return true;
    }

    public void Tick(ClusterMap? map, Instant now, Outbox outbox)
    {
        if (map is not { Level: >= ClusterLevel.StallDetection })
            return;
        // Time in which this node did not run is not held against its peers.
        long elapsedMicros = Math.Min(now.MonotonicMicros - _lastTickMicros, 2 * _tickMicros);
        bool needsWitness = false;
        foreach (Peer peer in _linked)
        {
            if (NeedsPing(peer, now))
                Ping(peer, now, outbox);
            else if (peer.IsPinged)
                peer.SilentMicros = peer.AnsweredMicros >= _lastTickMicros ? 0 : peer.SilentMicros + elapsedMicros;
            peer.IsWatched = false;
            Assess(peer, now);
            needsWitness |= peer.State != Responsiveness.Stalled && IsSuspect(peer);
        }
        if (needsWitness)
            PingWitnesses(now, outbox);
        _lastTickMicros = now.MonotonicMicros;
    }

    private bool NeedsPing(Peer peer, Instant now)
    {
        long sincePingMicros = now.MonotonicMicros - peer.PingedMicros;
        if (peer.IsPinged) // a ping is lost if the peer was not a member yet
            return sincePingMicros > options.PeerSilenceMs * Instant.MicrosPerMs
                && peer.AnsweredMicros >= _lastTickMicros;
        long askedMicros = peer.AskedMicros;
        return peer.State != Responsiveness.Responsive
            || (askedMicros > 0 && now.MonotonicMicros - askedMicros >= _tickMicros + peer.RoundTripMicros)
            || (peer.IsWatched && now.MonotonicMicros - peer.AnsweredMicros >= _stallMicros / 2);
    }

    private void Assess(Peer peer, Instant now)
    {
        long nowMicros = now.MonotonicMicros;
        if (!IsSuspect(peer))
            peer.TrustedMicros = nowMicros;
        if (peer.State == Responsiveness.Stalled)
        {
            if (peer.AnsweredMicros >= _lastTickMicros)
                peer.State = StateAfterStall(peer, nowMicros);
            peer.SlowMicros = nowMicros;
        }
        else if (HasTimedOut(peer) && HasWitness(peer))
        {
            peer.State = Responsiveness.Stalled;
        }
        else if (peer.State == Responsiveness.Lagging)
        {
            peer.State = StateAfterStall(peer, nowMicros);
            peer.SlowMicros = nowMicros;
        }
        else if (peer.IsPinged && nowMicros - peer.PingedMicros >= TimeoutOf(peer))
        {
            peer.SlowMicros = nowMicros; // the ping is queued behind the backlog
        }
        else if (nowMicros - peer.SlowMicros >= RecoveryMicros)
        {
            peer.State = Responsiveness.Responsive;
        }
    }

    private long TimeoutOf(Peer peer) => _stallMicros + (2 * peer.RoundTripMicros);

    /// <summary>Late answers are the peer's fault only if another peer is prompt.</summary>
    private Responsiveness StateAfterStall(Peer peer, long nowMicros) =>
        !IsPrompt(peer, nowMicros) && _linked.Exists(other => other.RoundTripMicros > 0 && IsPrompt(other, nowMicros))
            ? Responsiveness.Lagging
            : Responsiveness.Recovering;

    private bool IsPrompt(Peer peer, long nowMicros) =>
        Math.Max(peer.LatestRoundTripMicros, peer.IsPinged ? nowMicros - peer.PingedMicros : 0) < TimeoutOf(peer);

    private bool IsSuspect(Peer peer) =>
        peer is { IsPinged: true, RoundTripMicros: > 0 } && peer.SilentMicros >= TimeoutOf(peer) / 2;

    private bool HasTimedOut(Peer peer) => IsSuspect(peer) && peer.SilentMicros >= TimeoutOf(peer);

    private bool HasWitness(Peer suspect) =>
        _linked.Exists(other => other != suspect && other.AnsweredMicros > suspect.TrustedMicros);

    private void PingWitnesses(Instant now, Outbox outbox)
    {
        IEnumerable<Peer> idle = _linked.Where(static peer => !peer.IsPinged);
        foreach (Peer witness in idle.OrderBy(static peer => peer.RoundTripMicros).Take(WitnessesMax))
            Ping(witness, now, outbox);
    }

    private static void Ping(Peer peer, Instant now, Outbox outbox)
    {
        peer.IsPinged = true;
        peer.PingedMicros = now.MonotonicMicros;
        peer.SilentMicros = 0;
        Send(peer.Node, PeerMessageKind.Ping, now.MonotonicMicros, outbox);
    }

    private static void Send(ushort node, PeerMessageKind kind, long sentMicros, Outbox outbox)
    {
        PeerBuffer to = outbox.Immediate(node);
        to.Begin(kind, PeerFrame.ControlPartition).WriteInt64(sentMicros);
        to.End();
    }

    private Peer? Find(ushort node)
    {
        Peer?[] peers = Volatile.Read(ref _peers);
        return node < peers.Length ? peers[node] : null;
    }

    private sealed class Peer(ushort node)
    {
        public readonly ushort Node = node;
        public Responsiveness State;
        public long AskedMicros; // the first request since the last answer, or 0
        public long AnsweredMicros;
        public bool IsWatched;
        public bool IsPinged; // the last ping is unanswered
        public long PingedMicros;
        public long SilentMicros; // the time without any answer since that ping
        public long TrustedMicros; // the last tick at which the peer was not suspected
        public long SlowMicros; // the last tick at which a ping was overdue
        public long RoundTripMicros; // 0 until it is measured
        public long LatestRoundTripMicros;
    }
}
