// Detects failed nodes and spreads new cluster maps, while each node talks to only a few others.
//
// Every node increments its heartbeat counter once per round, and sends the counters that it knows to a few random live
// nodes. It sometimes also picks a seed, or a node that is down, so that the two sides of a healed network partition
// find each other. Each receiver replies with its newer counters. An update thus reaches all n nodes in about log n
// rounds, and PhiAccrual decides when a counter has stalled for too long. Only recently increased counters are sent, so
// those of dead nodes stop circulating. The scheme is that of van Renesse, Minsky and Hayden (1998) with the push-pull
// of Demers et al. (1987). The probes are those of SWIM (Das, Gupta, Motivala 2002).
//
// Nodes exchange only signs of life, never suspicions. A node probes a silent peer directly, and then through other
// nodes, before it considers the peer down. That never removes the peer, because the cluster map decides membership.
//
// A counter starts at the Unix time in seconds, so that it keeps increasing across restarts. If the clock went back and
// a node receives a higher counter for itself, it jumps above that value. Only failure detection depends on this.

using Torc.Core.Maps;

namespace Torc.Core.Membership;

public sealed class Gossip
{
    private const int MapsKept = 4;

    /// <summary>The nodes with the lowest IDs act as seeds, through which a partitioned cluster reconnects.</summary>
    private const int SeedsMax = 3;

    /// <summary>
    /// The approximate limit on new incarnations in one message, because all are new when a cluster starts. The
    /// sender's own is always included.
    /// </summary>
    private const int IncarnationsPerMessage = 32;

    private readonly ushort _self;
    private readonly ulong _incarnation;
    private readonly PeerHealthTunables _tunables;
    private readonly SeededRandom _random;
    private readonly double _deviations;
    private readonly double _deviationMsMin;
    private readonly long _silenceMicrosMin; // a shorter silence never causes suspicion
    private readonly List<ClusterMap> _maps = [];
    private readonly List<GossipPeer> _peers = [];
    private readonly List<ushort> _chosen = [];
    private GossipPeer?[] _byId = [];
    private ulong _counter;
    private long _nextRoundMicros;
    private uint _lastSequence;
    private long _newestIncarnationMicros = long.MinValue / 2;
    private int _fullMapsSent;
    private int _answers;

    /// <param name="self">This node's id.</param>
    /// <param name="incarnation">Identifies this process, and changes at every restart.</param>
    /// <param name="tunables">Intervals and limits.</param>
    /// <param name="random">Chooses the peers to contact.</param>
    public Gossip(ushort self, ulong incarnation, PeerHealthTunables tunables, SeededRandom random)
    {
        _self = self;
        _incarnation = incarnation;
        _tunables = tunables;
        _random = random;
        _deviations = PhiAccrual.DeviationsOf(tunables.PhiMax);
        int steadyMs = tunables.DownAfterMs - tunables.ProbeTimeoutMs - tunables.GossipIntervalMs;
        _deviationMsMin = Math.Max(steadyMs, tunables.GossipIntervalMs / 4) / _deviations;
        _silenceMicrosMin = (long)(_deviations * _deviationMsMin) * Instant.MicrosPerMs;
    }

    /// <summary>The newest map that this node has persisted. While it is null, no gossip is sent.</summary>
    public ClusterMap? Map => _maps.Count == 0 ? null : _maps[^1];

    /// <summary>This node's heartbeat counter, which increases in every round.</summary>
    public ulong Counter => _counter;

    /// <summary>Switches to a map that the host has persisted, and forgets the nodes that it does not list.</summary>
    public void UseMap(ClusterMap map, Instant now)
    {
        if (_counter == 0)
            _counter = (ulong)Math.Max(1, now.WallMs / 1_000);
        if (_maps.Count == MapsKept)
            _maps.RemoveAt(0);
        _maps.Add(map);
        GossipPeer?[] before = _byId;
        _byId = new GossipPeer?[map.Nodes.Max(static node => node.Id) + 1];
        _peers.Clear();
        foreach (NodeInfo node in map.Nodes)
        {
            if (node.Id == _self)
                continue;
            GossipPeer peer = (node.Id < before.Length ? before[node.Id] : null) ?? new GossipPeer(node.Id, _tunables.IntervalsMax);
            _byId[node.Id] = peer;
            _peers.Add(peer);
        }
    }

    public PeerOpinion OpinionOf(ushort node) => node == _self ? PeerOpinion.Up : Find(node)?.Opinion ?? PeerOpinion.Unknown;

    /// <summary>Whether a node is believed to be up. A suspected node counts as up until its probes time out.</summary>
    public bool IsLive(ushort node) => node == _self || Find(node) is { IsLive: true };

    /// <summary>Returns the newest known incarnation of a node, or 0 if none is known.</summary>
    public ulong IncarnationOf(ushort node) => node == _self ? _incarnation : Find(node)?.Incarnation ?? 0;

    /// <summary>Records that a message has arrived directly from a node.</summary>
    public void OnMessage(ushort node, Instant now)
    {
        if (Find(node) is { } peer)
            SignOfLife(peer, now);
    }

    /// <summary>Immediately probes a node, both directly and indirectly, for example after its link broke.</summary>
    public void Suspect(ushort node, Instant now, IGossipOutbox outbox)
    {
        if (Find(node) is not { Opinion: PeerOpinion.Up } peer)
            return;
        BeginProbe(peer, now, outbox);
        ProbeByOthers(peer, outbox);
    }

    /// <summary>Starts a round when one is due, and checks for silent peers. Call it frequently.</summary>
    public void Tick(Instant now, IGossipOutbox outbox)
    {
        if (Map is null)
            return;
        if (now.MonotonicMicros >= _nextRoundMicros)
        {
            _nextRoundMicros = now.MonotonicMicros + _tunables.GossipIntervalMs * Instant.MicrosPerMs;
            _counter++;
            _fullMapsSent = 0;
            _answers = 0;
            ChooseTargets();
            HeartbeatDigest digest = Digest(now);
            foreach (ushort target in _chosen)
                Send(target, GossipKind.Round, digest, outbox);
        }
        foreach (GossipPeer peer in _peers)
        {
            if (peer.Opinion != PeerOpinion.Up || now.MonotonicMicros - peer.HeardMicros >= _silenceMicrosMin)
                CheckLiveness(peer, now, outbox);
        }
    }

    /// <summary>
    /// Handles a peer's message. If it yields a newer map, the caller must persist that map and then call
    /// <see cref="UseMap"/>.
    /// </summary>
    /// <returns>False for a message that is malformed or of another cluster.</returns>
    public bool TryReceive(ushort from, GossipKind kind, ReadOnlySpan<byte> body, Instant now, IGossipOutbox outbox, out ClusterMap? newer)
    {
        newer = null;
        if (Map is null)
            return true;
        OnMessage(from, now);
        switch (kind)
        {
            case GossipKind.Round or GossipKind.Answer:
                return TryDigest(from, kind, body, now, outbox);
            case GossipKind.Probe:
                return TryProbe(from, body, outbox);
            case GossipKind.ProbeRequest:
                return TryProbeRequest(from, body, outbox);
            case GossipKind.ProbeAnswer:
                return TryProbeAnswer(body, now, outbox);
            case GossipKind.Map:
                newer = MapDelta.Apply(body, Map);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Chooses random live nodes. It may add a dead node and a seed, each with a probability that grows with their
    /// share of the cluster.
    /// </summary>
    private void ChooseTargets()
    {
        _chosen.Clear();
        int live = _peers.Count(static peer => peer.IsLive), dead = _peers.Count - live;
        for (int i = 0; i < _tunables.GossipTargets && i < live; i++)
            ChooseOne(wantsLive: true, live);
        if (dead > 0 && _random.NextDouble() < dead / (live + 1.0))
            ChooseOne(wantsLive: false, dead);
        if (_peers.Count > 0 && (live == 0 || _random.NextDouble() < (double)SeedsMax / _peers.Count))
            Choose(_peers[_random.Below(Math.Min(SeedsMax, _peers.Count))].Node);
    }

    private void ChooseOne(bool wantsLive, int count)
    {
        int skip = _random.Below(count);
        foreach (GossipPeer peer in _peers)
        {
            if (peer.IsLive == wantsLive && skip-- == 0)
            {
                Choose(peer.Node);
                return;
            }
        }
    }

    private void Choose(ushort node)
    {
        if (!_chosen.Contains(node))
            _chosen.Add(node);
    }

    /// <summary>
    /// Lists the counters that have increased recently. A reply includes only those that are newer than in
    /// <paramref name="theirs"/>. It also includes the requester's own counter if that was once higher, so that the
    /// requester can jump above it.
    /// </summary>
    private HeartbeatDigest Digest(Instant now, HeartbeatDigest? theirs = null, ushort to = 0)
    {
        var digest = new HeartbeatDigest { ClusterId = Map!.ClusterId, MapEpoch = Map.Epoch, Incarnation = _incarnation, Counter = _counter };
        long freshMicros = _tunables.GossipFreshMs * Instant.MicrosPerMs;
        int next = 0, newIncarnations = now.MonotonicMicros - _newestIncarnationMicros < freshMicros
            ? _peers.Count(peer => now.MonotonicMicros - peer.IncarnationMicros < freshMicros)
            : 0;
        foreach (GossipPeer peer in _peers)
        {
            bool isRequester = theirs is not null && peer.Node == to;
            if (peer.Counter == 0 || (!isRequester && now.MonotonicMicros - peer.IncreasedMicros > freshMicros))
                continue;
            if (isRequester && theirs!.Counter >= peer.Counter)
                continue;
            while (theirs is not null && next < theirs.Entries.Count && theirs.Entries[next].Node < peer.Node)
                next++;
            if (theirs is not null && next < theirs.Entries.Count && theirs.Entries[next].Node == peer.Node && theirs.Entries[next].Counter >= peer.Counter)
                continue;
            bool includesIncarnation = newIncarnations > 0 && now.MonotonicMicros - peer.IncarnationMicros < freshMicros && _random.Below(newIncarnations) < IncarnationsPerMessage;
            digest.Entries.Add(new HeartbeatDigest.Entry(peer.Node, peer.Counter, includesIncarnation ? peer.Incarnation : 0));
        }
        return digest;
    }

    private bool TryDigest(ushort from, GossipKind kind, ReadOnlySpan<byte> body, Instant now, IGossipOutbox outbox)
    {
        if (!HeartbeatDigest.TryDecode(body, out HeartbeatDigest? digest) || digest.ClusterId != Map!.ClusterId)
            return false;
        HeartbeatDigest? answer = null;
        if (kind == GossipKind.Round && _answers++ < _tunables.GossipAnswersMax)
            answer = Digest(now, digest, from);
        MergeCounter(from, digest.Counter, digest.Incarnation, now);
        foreach (HeartbeatDigest.Entry entry in digest.Entries)
            MergeCounter(entry.Node, entry.Counter, entry.Incarnation, now);
        if (answer is not null)
            Send(from, GossipKind.Answer, answer, outbox);
        if (digest.MapEpoch < Map.Epoch && Find(from) is { } peer)
            SendMap(peer, digest.MapEpoch, now, outbox);
        return true;
    }

    private void MergeCounter(ushort node, ulong counter, ulong incarnation, Instant now)
    {
        if (node == _self)
        {
            if (counter > _counter)
                _counter = counter + 1;
            return;
        }
        if (Find(node) is not { } peer || counter <= peer.Counter)
            return;
        peer.Counter = counter;
        peer.IncreasedMicros = now.MonotonicMicros;
        if (incarnation != 0 && incarnation != peer.Incarnation)
        {
            peer.Incarnation = incarnation;
            peer.IncarnationMicros = _newestIncarnationMicros = now.MonotonicMicros;
        }
        SignOfLife(peer, now);
    }

    private void SignOfLife(GossipPeer peer, Instant now)
    {
        if (peer.Opinion is PeerOpinion.Up or PeerOpinion.Suspected && now.MonotonicMicros > peer.HeardMicros)
            peer.Intervals.Add(Math.Min((now.MonotonicMicros - peer.HeardMicros) / Instant.MicrosPerMs, _tunables.DownAfterMs));
        peer.HeardMicros = now.MonotonicMicros;
        peer.Opinion = PeerOpinion.Up;
    }

    private void CheckLiveness(GossipPeer peer, Instant now, IGossipOutbox outbox)
    {
        if (peer.Opinion == PeerOpinion.Up && IsTooSilent(peer, now))
            BeginProbe(peer, now, outbox);
        if (peer.Opinion != PeerOpinion.Suspected)
            return;
        long waitedMs = (now.MonotonicMicros - peer.SuspectedMicros) / Instant.MicrosPerMs;
        if (waitedMs >= _tunables.ProbeTimeoutMs / 2 && !peer.IsProbedByOthers)
            ProbeByOthers(peer, outbox);
        if (waitedMs >= _tunables.ProbeTimeoutMs)
            peer.Opinion = PeerOpinion.Down;
    }

    private bool IsTooSilent(GossipPeer peer, Instant now)
    {
        long silenceMs = (now.MonotonicMicros - peer.HeardMicros) / Instant.MicrosPerMs;
        return silenceMs >= Math.Min(
            peer.Intervals.SilenceMsMax(_deviations, _tunables.GossipIntervalMs, _deviationMsMin), (long)_tunables.DownAfterMs * _tunables.SilenceFactorMax);
    }

    private void BeginProbe(GossipPeer peer, Instant now, IGossipOutbox outbox)
    {
        peer.Opinion = PeerOpinion.Suspected;
        peer.SuspectedMicros = now.MonotonicMicros;
        peer.IsProbedByOthers = false;
        peer.ProbeSequence = ++_lastSequence;
        SendProbe(peer.Node, _self, peer.ProbeSequence, outbox);
    }

    private void ProbeByOthers(GossipPeer suspect, IGossipOutbox outbox)
    {
        suspect.IsProbedByOthers = true;
        _chosen.Clear();
        int others = _peers.Count(peer => peer.Opinion == PeerOpinion.Up && peer != suspect);
        for (int draw = 0; draw < _tunables.IndirectProbes && others > 0; draw++)
        {
            int skip = _random.Below(others);
            foreach (GossipPeer peer in _peers)
            {
                if (peer.Opinion == PeerOpinion.Up && peer != suspect && skip-- == 0)
                    Choose(peer.Node);
            }
        }
        foreach (ushort helper in _chosen)
        {
            ByteWriter body = outbox.Begin(helper, GossipKind.ProbeRequest);
            body.WriteUInt16(suspect.Node);
            body.WriteUInt32(suspect.ProbeSequence);
            outbox.End(helper);
        }
    }

    /// <summary>Sends a probe: origin u16, sequence u32. The origin is the node that suspects the peer.</summary>
    private static void SendProbe(ushort to, ushort origin, uint sequence, IGossipOutbox outbox)
    {
        ByteWriter body = outbox.Begin(to, GossipKind.Probe);
        body.WriteUInt16(origin);
        body.WriteUInt32(sequence);
        outbox.End(to);
    }

    /// <summary>Sends the reply to a probe: probed node u16, origin u16, sequence u32.</summary>
    private static void SendProbeAnswer(ushort to, ushort probed, ushort origin, uint sequence, IGossipOutbox outbox)
    {
        ByteWriter body = outbox.Begin(to, GossipKind.ProbeAnswer);
        body.WriteUInt16(probed);
        body.WriteUInt16(origin);
        body.WriteUInt32(sequence);
        outbox.End(to);
    }

    private bool TryProbe(ushort from, ReadOnlySpan<byte> body, IGossipOutbox outbox)
    {
        var reader = new ByteReader(body);
        ushort origin = reader.ReadUInt16();
        uint sequence = reader.ReadUInt32();
        if (reader.IsFullyRead)
            SendProbeAnswer(from, _self, origin, sequence, outbox);
        return reader.IsFullyRead;
    }

    private bool TryProbeRequest(ushort from, ReadOnlySpan<byte> body, IGossipOutbox outbox)
    {
        var reader = new ByteReader(body);
        ushort suspect = reader.ReadUInt16();
        uint sequence = reader.ReadUInt32();
        if (reader.IsFullyRead && Find(suspect) is not null)
            SendProbe(suspect, from, sequence, outbox);
        return reader.IsFullyRead;
    }

    private bool TryProbeAnswer(ReadOnlySpan<byte> body, Instant now, IGossipOutbox outbox)
    {
        var reader = new ByteReader(body);
        ushort probed = reader.ReadUInt16(), origin = reader.ReadUInt16();
        uint sequence = reader.ReadUInt32();
        if (!reader.IsFullyRead)
            return false;
        if (origin != _self && Find(origin) is not null && Find(probed) is not null)
            SendProbeAnswer(origin, probed, origin, sequence, outbox);
        else if (origin == _self && Find(probed) is { } peer && peer.ProbeSequence == sequence)
            SignOfLife(peer, now);
        return true;
    }

    private void Send(ushort to, GossipKind kind, HeartbeatDigest digest, IGossipOutbox outbox)
    {
        digest.Encode(outbox.Begin(to, kind));
        outbox.End(to);
    }

    private void SendMap(GossipPeer peer, ulong theirEpoch, Instant now, IGossipOutbox outbox)
    {
        ClusterMap? theirs = _maps.Find(map => map.Epoch == theirEpoch);
        if (now.MonotonicMicros - peer.MapSentMicros < _tunables.MapRepeatMs * Instant.MicrosPerMs)
            return;
        if (theirs is null && _fullMapsSent++ >= _tunables.FullMapsPerRoundMax)
            return;
        peer.MapSentMicros = now.MonotonicMicros;
        MapDelta.Encode(theirs, Map!, outbox.Begin(peer.Node, GossipKind.Map));
        outbox.End(peer.Node);
    }

    private GossipPeer? Find(ushort node) => node < _byId.Length ? _byId[node] : null;
}
