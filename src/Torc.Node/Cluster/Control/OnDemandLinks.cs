// Decides when a member of a large cluster opens and closes its links.
//
// A member keeps permanent links to the voters (the nodes that decide the cluster map) and to the members with which it
// shares a partition. It opens any other link when a shard has a frame for the peer, and closes it when neither side
// has used it for a while.
//
// Shards assume that frames arrive unless the peer is reported down. So a peer whose link breaks, or does not open in
// time, is down until a link is open again, and an idle link closes with a handshake that loses no frame:
//
//   higher ID                      lower ID
//                  LinkIdle ->     if it is idle too, queues new frames from now on
//   queues too     <- LinkClosing
//                  LinkClosing ->  has now received everything, and closes the link
//
// A heartbeat follows each LinkIdle. If its echo arrives without a LinkClosing before it, the peer has declined.

using System.Collections.Immutable;
using Torc.Core.Maps;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

internal sealed class OnDemandLinks(NodeOptions options, ClosingLinks closing)
{
    /// <summary>Spreads out the handshakes of a node that needs links to all members.</summary>
    private const int OpensPerTickMax = 32;

    private const long ShortDelayMicros = 50_000, LongDelayMicros = 500_000;

    private readonly List<Peer> _active = []; // the peers in any state but Closed
    private Peer?[] _peers = []; // by node ID
    private ushort _self;

    private enum LinkState
    {
        Closed,
        Opening,
        Open,

        /// <summary>This node has sent its last frame.</summary>
        Closing,

        /// <summary>Both sides have sent their last frames.</summary>
        Drained,

        /// <summary>The peer is down, and is dialed until it answers.</summary>
        Failed,
    }

    /// <summary>False while the cluster is a full mesh.</summary>
    public bool IsEnabled { get; private set; }

    /// <summary>The members to dial now.</summary>
    public ImmutableArray<ushort> ToDial { get; private set; } = [];

    /// <summary>Returns the node's frame queue, or null if frames for it are never queued. Thread-safe.</summary>
    public LinkQueue? QueueOf(ushort node) => Find(node)?.Queue;

    /// <summary>Whether there is no link to the node, although nothing has failed.</summary>
    public bool CanOpen(ushort node) => Find(node) is { State: LinkState.Closed or LinkState.Opening };

    /// <summary>Whether this node keeps a link to the member only while one of them needs it.</summary>
    public bool IsTemporary(ushort node) => Find(node) is { IsPermanent: false };

    public void OnNewMap(ClusterMap map, ushort self, IReadOnlySet<ushort> linked, Instant now, Outbox outbox)
    {
        IsEnabled = options.UsesLinksOnDemand(map.Level, map.Nodes.Count);
        _self = self;
        Peer?[] peers = _peers;
        foreach (Peer peer in peers.OfType<Peer>())
        {
            if (!IsEnabled || map.IndexOf(peer.Node) < 0)
                Retire(peer, outbox);
        }
        if (!IsEnabled)
            return;
        Array.Resize(ref peers, Math.Max(peers.Length, map.Nodes[^1].Id + 1));
        Predicate<ushort> isPermanent = PermanentPeers(map);
        foreach (NodeInfo member in map.Nodes.Where(member => member.Id != self))
        {
            if (peers[member.Id] is not { } peer)
            {
                peer = peers[member.Id] = new Peer(member.Id);
                Enter(peer, linked.Contains(member.Id) ? LinkState.Open : LinkState.Closed, now, outbox);
            }
            peer.IsPermanent = isPermanent(member.Id);
            OpenIfNeeded(peer, now, outbox);
        }
        Volatile.Write(ref _peers, peers);
        ChooseDials(now);
    }

    public void OnNeeded(ushort node, Instant now, Outbox outbox)
    {
        if (Find(node) is not { } peer)
            return;
        OpenIfNeeded(peer, now, outbox);
        ChooseDials(now);
    }

    public void OnLinkUp(ushort node, Instant now, Outbox outbox)
    {
        closing.OnLinkUp(node);
        if (Find(node) is { } peer)
            Enter(peer, LinkState.Open, now, outbox);
    }

    /// <summary>Returns true if the link was closed because it was idle.</summary>
    public bool OnLinkDown(ushort node, Instant now, Outbox outbox)
    {
        if (Find(node) is not { } peer)
            return false;
        bool wasIdle = peer.State == LinkState.Drained;
        Enter(peer, wasIdle ? LinkState.Closed : LinkState.Failed, now, outbox);
        OnNeeded(node, now, outbox);
        return wasIdle;
    }

    /// <summary>
    /// Fails a link that is still opening. The shards abandon their requests to a peer that is down, so the queued
    /// frames must not be sent later.
    /// </summary>
    public void OnPeerDown(ushort node, Instant now, Outbox outbox)
    {
        if (Find(node) is { State: LinkState.Opening } peer)
            Enter(peer, LinkState.Failed, now, outbox);
    }

    /// <summary>Restarts dialing, which resets the backoff that has grown during the outage.</summary>
    public void OnPeerBack(ushort node, Instant now)
    {
        if (Find(node) is not { State: LinkState.Failed, IsPermanent: false } peer)
            return;
        peer.IsDialed = false;
        peer.DialMicros = now.MonotonicMicros + ShortDelayMicros;
    }

    /// <summary>Opens links to all members while <paramref name="needsAll"/> is set, and enforces timeouts.</summary>
    public void Tick(bool needsAll, Instant now, Outbox outbox)
    {
        if (needsAll)
        {
            foreach (Peer? peer in _peers.Where(static peer => peer?.State == LinkState.Closed).Take(OpensPerTickMax))
                Enter(peer!, LinkState.Opening, now, outbox);
        }
        foreach (Peer peer in _active)
        {
            if (peer.State == LinkState.Open && (peer.Queue.CheckAndResetUsed() || peer.IsPermanent || needsAll))
                peer.SinceMicros = now.MonotonicMicros;
            if (peer.State is LinkState.Open or LinkState.Failed
                || now.MonotonicMicros - peer.SinceMicros < options.LinkTimeoutMicros)
                continue;
            if (peer.State != LinkState.Opening)
                outbox.LinksToClose.Add(peer.Node);
            Enter(peer, LinkState.Failed, now, outbox);
        }
        ChooseDials(now);
    }

    /// <summary>Adds the peers whose state can change as time passes.</summary>
    public void CollectActive(List<ushort> nodes)
    {
        foreach (Peer peer in _active)
            nodes.Add(peer.Node);
    }

    /// <summary>
    /// Offers to close the link if it is idle. Call this before each heartbeat to a peer whose status the voters
    /// report, because such a peer still counts as up without a link.
    /// </summary>
    public void OfferToClose(ushort node, Instant now, Outbox outbox)
    {
        // TryMark warns the pub/sub broker that the link may close, and fails if local subscribers need the link.
        if (Find(node) is not { } peer || node > _self || !IsIdle(peer, now) || !closing.TryMark(node))
            return;
        peer.OfferedMicros = now.MonotonicMicros;
        Send(node, PeerMessageKind.LinkIdle, outbox);
    }

    public void OnEcho(ushort from, long sentMicros)
    {
        if (Find(from) is { State: LinkState.Open } peer && sentMicros >= peer.OfferedMicros)
            closing.Unmark(from);
    }

    public void OnIdle(ushort from, Instant now, Outbox outbox)
    {
        if (Find(from) is not { } peer || from < _self || !IsIdle(peer, now) || !closing.TryMark(from))
            return;
        Enter(peer, LinkState.Closing, now, outbox);
        Send(from, PeerMessageKind.LinkClosing, outbox);
    }

    public void OnClosing(ushort from, Instant now, Outbox outbox)
    {
        Peer? peer = Find(from);
        bool isExpected = peer?.State == (from < _self ? LinkState.Open : LinkState.Closing);
        if (isExpected)
            Enter(peer!, LinkState.Drained, now, outbox);
        if (isExpected && from < _self)
            Send(from, PeerMessageKind.LinkClosing, outbox);
        else
            outbox.LinksToClose.Add(from);
    }

    /// <summary>
    /// Selects the peers whose links stay open. A cluster that is about to shrink to a full mesh opens all its links in
    /// advance.
    /// </summary>
    private Predicate<ushort> PermanentPeers(ClusterMap map)
    {
        int staying = map.Nodes.Count(static member => !member.IsDeparting);
        if (map.Voters.Contains(_self) || !options.UsesLinksOnDemand(map.Level, staying))
            return static _ => true;
        HashSet<ushort> permanent = [.. map.Voters];
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
            ReadOnlySpan<ushort> planned = map.MoveOf(partition) is { } move ? move.Replicas : [];
            if (replicas.Contains(_self) || planned.Contains(_self))
                permanent.UnionWith([.. replicas, .. planned]);
        }
        return permanent.Contains;
    }

    private bool IsIdle(Peer peer, Instant now)
    {
        if (peer.State != LinkState.Open)
            return false;
        if (peer.Queue.CheckAndResetUsed() || peer.IsPermanent)
            peer.SinceMicros = now.MonotonicMicros;
        return now.MonotonicMicros - peer.SinceMicros > options.LinkIdleMs * Instant.MicrosPerMs;
    }

    private void OpenIfNeeded(Peer peer, Instant now, Outbox outbox)
    {
        if (peer.State == LinkState.Closed && (peer.IsPermanent || peer.Queue.HasFrames))
            Enter(peer, LinkState.Opening, now, outbox);
    }

    private void Enter(Peer peer, LinkState state, Instant now, Outbox outbox)
    {
        if (peer.State == LinkState.Closed && state != LinkState.Closed)
            _active.Add(peer);
        else if (peer.State != LinkState.Closed && state == LinkState.Closed)
            _active.Remove(peer);
        peer.State = state;
        peer.IsDialed &= state == LinkState.Failed;
        peer.DialMicros = now.MonotonicMicros + DialDelayOf(peer, state);
        peer.SinceMicros = now.MonotonicMicros;
        outbox.LinkQueueActions.Add((peer.Queue, state switch
        {
            LinkState.Open => LinkQueueAction.Flush,
            LinkState.Failed => LinkQueueAction.Discard,
            _ => LinkQueueAction.Hold,
        }));
    }

    private void Retire(Peer peer, Outbox outbox)
    {
        _active.Remove(peer);
        _peers[peer.Node] = null;
        outbox.LinkQueueActions.Add((peer.Queue, LinkQueueAction.Discard));
        if (peer.State is LinkState.Closing or LinkState.Drained) // the closing handshake cannot finish now
            outbox.LinksToClose.Add(peer.Node);
    }

    private void ChooseDials(Instant now)
    {
        List<ushort>? due = null;
        foreach (Peer peer in _active)
        {
            peer.IsDialed = peer.State is LinkState.Opening or LinkState.Failed
                && (peer.IsDialed || peer.Queue.HasFrames || now.MonotonicMicros >= peer.DialMicros);
            if (peer.IsDialed)
                (due ??= []).Add(peer.Node);
        }
        ToDial = due is null ? [] : [.. due];
    }

    /// <summary>
    /// The higher ID waits if the lower one is likely to dial too. After a failure both wait, so that a link that keeps
    /// breaking causes no busy loop.
    /// </summary>
    private long DialDelayOf(Peer peer, LinkState state)
    {
        if (state == LinkState.Failed)
            return peer.Node > _self ? ShortDelayMicros : 2 * LongDelayMicros;
        return peer.Node > _self ? 0 : peer.IsPermanent ? LongDelayMicros : ShortDelayMicros;
    }

    private static void Send(ushort to, PeerMessageKind kind, Outbox outbox)
    {
        outbox.Immediate(to).Begin(kind, PeerFrame.ControlPartition);
        outbox.Immediate(to).End();
    }

    private Peer? Find(ushort node)
    {
        Peer?[] peers = Volatile.Read(ref _peers);
        return node < peers.Length ? peers[node] : null;
    }

    private sealed class Peer(ushort node)
    {
        public readonly ushort Node = node;
        public readonly LinkQueue Queue = new(node);
        public LinkState State;
        public long SinceMicros; // when the state began, or when an open link was last needed
        public long DialMicros;
        public long OfferedMicros; // when the last LinkIdle was sent
        public bool IsPermanent;
        public bool IsDialed;
    }
}
