using Torc.Core.Maps;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Runs on the voters (the few nodes that decide the cluster map) of a large cluster, and sends every member the status
/// of the members whose heartbeats arrive here. A new link gets all statuses and then only the changes, so a steady
/// cluster sends nothing. <see cref="RelayedStatuses"/> is the receiving side.
/// </summary>
internal sealed class StatusRelay(TorcNode node, Func<ushort, Instant, bool> isHeard)
{
    /// <summary>Changes are sent in batches, because a new map changes the status of every member.</summary>
    public const long IntervalMicros = 100_000;

    private readonly Dictionary<ushort, RelayedStatus> _sent = [];
    private readonly HashSet<ushort> _informed = []; // peers that got all statuses over their current link
    private long? _readyMicros;
    private long _nextMicros;

    public void OnLinkDown(ushort peer) => _informed.Remove(peer);

    public void Tick(ClusterView view, IEnumerable<ushort> linked, Instant now, Outbox outbox)
    {
        if (now.MonotonicMicros < _nextMicros)
            return;
        _nextMicros = now.MonotonicMicros + IntervalMicros;
        if (!view.Map!.Voters.Contains(view.Self))
        {
            _readyMicros = null;
            return;
        }
        // A new voter delays its first report until its links are open, or it would report live members as down. It
        // waits for at most half the link timeout, because a member that goes without reports for the whole timeout
        // falls back to opening links to all other members.
        _readyMicros ??= now.MonotonicMicros + node.Options.LinkTimeoutMicros / 2;
        if (now.MonotonicMicros < _readyMicros && view.Peers.Any(peer => !IsKnown(peer.Node.Id, view, now)))
            return;
        _readyMicros = now.MonotonicMicros;
        byte[] changes = Encode(Update(view, now));
        byte[]? all = null;
        foreach (ushort peer in linked)
        {
            // Guests, the linked nodes that are not members, get no statuses.
            if (!GuestLinks.IsGuest(peer) && _informed.Add(peer))
                Send(peer, all ??= Encode(_sent.Keys.Order()), outbox);
            else if (!GuestLinks.IsGuest(peer) && changes.Length > 0)
                Send(peer, changes, outbox);
        }
    }

    private bool IsKnown(ushort member, ClusterView view, Instant now) => member == view.Self || isHeard(member, now);

    /// <summary>Returns the members whose status has changed. A voter does not relay its own.</summary>
    private List<ushort> Update(ClusterView view, Instant now)
    {
        List<ushort> changed = [];
        foreach (PeerState peer in view.Peers)
        {
            ushort id = peer.Node.Id;
            RelayedStatus? status = id != view.Self && peer.MapEpoch > 0 && isHeard(id, now) ? StatusOf(peer) : null;
            if (status == _sent.GetValueOrDefault(id))
                continue;
            changed.Add(id);
            if (status is null)
                _sent.Remove(id);
            else
                _sent[id] = status;
        }
        foreach (ushort removed in _sent.Keys.Where(id => view.PeerOf(id) is null).ToArray())
            _sent.Remove(removed);
        return changed;
    }

    private RelayedStatus StatusOf(PeerState peer) => new(peer.MapEpoch, peer.CatchingUp.IsEmpty ? [] : peer.CatchingUp)
    {
        Sickness = peer.Sickness,
        HasHints = peer.HasHints,
        LocallyInSync = peer.LocallyInSync,
        IsStopping = peer.IsStopping,
        HasFullDisk = peer.HasFullDisk,
        ClusterPort = node.ClusterPorts.Of(peer.Node.Id),
        Sentinel = SentinelOf(peer.Node.Id),
    };

    private SentinelInfo? SentinelOf(ushort member)
    {
        SentinelInfo? info = node.SentinelPeers[member];
        return info is { ReplicaPort: > 0 } && node.View.Map is not { Level: >= ClusterLevel.RelayedReplicaPorts }
            ? info with { ReplicaPort = 0 }
            : info;
    }

    private byte[] Encode(IEnumerable<ushort> members)
    {
        using var body = new ByteWriter();
        foreach (IGrouping<RelayedStatus?, ushort> group in members.GroupBy(id => _sent.GetValueOrDefault(id)))
            RelayedStatus.WriteGroup(body, [.. group], group.Key);
        return body.Written.ToArray();
    }

    private static void Send(ushort to, byte[] body, Outbox outbox)
    {
        outbox.Immediate(to).Begin(PeerMessageKind.MemberStatuses, PeerFrame.ControlPartition).Write(body);
        outbox.Immediate(to).End();
    }
}
