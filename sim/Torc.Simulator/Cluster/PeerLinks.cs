using System.Collections.Immutable;
using Torc.Base;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Network;

namespace Torc.Simulator.Cluster;

/// <summary>
/// Manages a simulated node's links to its peers, as Torc.Server does. It dials the peers that the control plane
/// selects, runs the production handshake, and then exchanges frames. A newer link to a peer replaces an older link,
/// and failed connections are retried.
/// </summary>
internal sealed class PeerLinks(NodeHost host)
{
    private const long RetryMsMin = 20;
    private const long RetryMsMax = 300;
    private readonly Dictionary<int, PeerLink> _established = [];
    private readonly HashSet<LinkTarget> _dialed = []; // connected, connecting or waiting to retry
    private readonly Dictionary<int, (PeerLink Link, bool IsOwn)> _newest = []; // by remote host
    private ImmutableArray<LinkTarget> _targets = [];

    public int Count => _established.Count;

    /// <summary>
    /// Updates the set of peers to connect to, and dials the new ones. A link that is no longer a target stays open
    /// until the control plane closes it.
    /// </summary>
    public void SetTargets(ImmutableArray<LinkTarget> targets)
    {
        if (targets == _targets)
            return;
        _targets = targets;
        foreach (LinkTarget target in targets)
        {
            if (_dialed.Add(target))
                Dial(target);
        }
    }

    public void End(int peer)
    {
        if (_established.TryGetValue(peer, out PeerLink? link) && link.End is { IsOpen: true } end)
        {
            end.Close();
            OnClosed(link);
        }
    }

    /// <summary>
    /// Sends frames to a peer. Without a link they are dropped, as they would be on a broken connection.
    /// </summary>
    public void Send(int peer, ReadOnlySpan<byte> frames)
    {
        if (_established.TryGetValue(peer, out PeerLink? link) && link.End is { IsOpen: true })
            host.Write(link.End, frames);
    }

    public IConnectionHandler? Accept(ConnectionEnd end)
    {
        var link = new PeerLink(this, host, target: null);
        if (!TryAdmit(link, end, isOutbound: false))
            return null;
        link.Opened(end);
        return link;
    }

    /// <summary>
    /// Returns whether to keep a new connection. If links are opened on demand, both nodes may dial at the same time.
    /// As in the server, the node with the lower address then keeps the first connection.
    /// </summary>
    private bool TryAdmit(PeerLink link, ConnectionEnd end, bool isOutbound)
    {
        if (!host.Node.View.UsesLinksOnDemand || end.Host > end.RemoteHost)
            return true;
        if (_newest.TryGetValue(end.RemoteHost, out (PeerLink Link, bool IsOwn) other) && other.IsOwn != isOutbound
            && other.Link.End!.IsOpen && (isOutbound || other.Link.Peer < 0))
            return false;
        _newest[end.RemoteHost] = (link, isOutbound);
        return true;
    }

    private void Dial(LinkTarget target)
    {
        var link = new PeerLink(this, host, target);
        host.Network.Connect(host.PeerAddress(host.Id), host.PeerAddress(SimulatedMachine.IdOf(target.Address)), link, end =>
        {
            if (!host.IsRunning)
                end?.Close();
            host.WhenAwake(() => OnDialed(target, link, end));
        });
    }

    /// <summary>
    /// Handles the result of dialing. A connection that closed while this node was paused is ignored, because its close
    /// notification triggers the retry.
    /// </summary>
    private void OnDialed(LinkTarget target, PeerLink link, ConnectionEnd? end)
    {
        if (end is { IsOpen: false })
            return;
        if (end is not null && TryAdmit(link, end, isOutbound: true))
        {
            link.Opened(end);
            return;
        }
        end?.Close();
        DialLater(target);
    }

    private void DialLater(LinkTarget target) => host.After(host.Random.Between(RetryMsMin, RetryMsMax) * Instant.MicrosPerMs, () =>
    {
        if (!_targets.Contains(target))
            _dialed.Remove(target);
        else if (target.Node is { } node && _established.ContainsKey(node))
            DialLater(target); // The peer has already connected to this node.
        else
            Dial(target);
    });

    internal void OnHandshakeDone(PeerLink link)
    {
        if (link.IsGuest)
            link.Peer = Enumerable.Range(GuestLinks.First, GuestLinks.Max).First(number => !_established.ContainsKey(number));
        int peer = link.Peer;
        if (_established.Remove(peer, out PeerLink? older))
        {
            older.End!.Close();
            if (older.TakeTarget() is { } target)
                DialLater(target);
            host.ControlTurn((control, outbox) => control.OnLinkDown((ushort)peer, host.Now, outbox));
        }
        _established.Add(peer, link);
        host.ControlTurn((control, outbox) => control.OnLinkUp((ushort)peer, host.Now, outbox));
    }

    internal void OnClosed(PeerLink link)
    {
        if (_established.TryGetValue(link.Peer, out PeerLink? current) && current == link)
        {
            _established.Remove(link.Peer);
            host.ControlTurn((control, outbox) => control.OnLinkDown((ushort)link.Peer, host.Now, outbox));
        }
        if (link.TakeTarget() is { } target)
            DialLater(target);
    }
}

/// <summary>A connection to a peer. It runs the handshake, and then splits the received bytes into frames.</summary>
internal sealed class PeerLink(PeerLinks links, NodeHost host, LinkTarget? target) : IConnectionHandler
{
    /// <summary>
    /// The handshake timeout, as in the server. Without it, a half-open connection would wait forever for the peer to
    /// authenticate.
    /// </summary>
    private const long HandshakeMsMax = 2_000;

    private readonly ReceiveBuffer _received = new();
    private readonly LinkHandshake _handshake = host.MakeHandshake(target);
    private readonly ushort _announcedId = host.Node.Identity.Self.Id;
    private LinkTarget? _target = target;

    /// <summary>The local end of the connection, or null until the connection is open.</summary>
    public ConnectionEnd? End { get; private set; }

    /// <summary>
    /// The peer's node ID, or a temporary link number if the peer is a guest. It is -1 until the handshake completes.
    /// </summary>
    public int Peer { get; set; } = -1;

    /// <summary>Whether the peer is not a cluster member. A guest's messages never reach the shards.</summary>
    public bool IsGuest { get; private set; }

    /// <summary>
    /// Returns the dialed target and clears it, so that it is redialed only once. Returns null for an inbound link.
    /// </summary>
    public LinkTarget? TakeTarget()
    {
        LinkTarget? taken = _target;
        _target = null;
        return taken;
    }

    public void Opened(ConnectionEnd end)
    {
        End = end;
        using var greeting = new ByteWriter();
        _handshake.Start(greeting);
        end.Send(greeting.Written);
        host.After(HandshakeMsMax * Instant.MicrosPerMs, () => host.WhenAwake(OnHandshakeTimeout));
    }

    private void OnHandshakeTimeout()
    {
        if (Peer >= 0 || !End!.IsOpen)
            return;
        End.Close();
        links.OnClosed(this);
    }

    public void Received(ConnectionEnd end, ReadOnlySpan<byte> bytes)
    {
        _received.Append(bytes);
        host.WhenRead(end, Drain);
    }

    public void Closed(ConnectionEnd end) => host.WhenAwake(() => links.OnClosed(this));

    private void Drain()
    {
        if (End is null || !End.IsOpen || (Peer < 0 && !TryHandshake()))
            return;
        while (End.IsOpen && _received.Length >= PeerFrame.HeaderBytes)
        {
            Check.That(PeerFrame.TryReadHeader(_received.Peek(PeerFrame.HeaderBytes), out int length, out uint checksum));
            if (_received.Length < PeerFrame.HeaderBytes + length)
                return;
            _received.Skip(PeerFrame.HeaderBytes);
            byte[] messages = _received.Take(length);
            Check.That(PeerFrame.Verify(messages, checksum));
            host.OnFrame((ushort)Peer, messages, IsGuest);
        }
    }

    private bool TryHandshake()
    {
        ReadOnlySpan<byte> input = _received.Rest.Span;
        int before = input.Length;
        using var output = new ByteWriter();
        LinkHandshakeOutcome outcome = _handshake.Step(ref input, output);
        _received.Skip(before - input.Length);
        if (outcome == LinkHandshakeOutcome.Refused && !_handshake.IsLogRefusal && !host.MayRefuseHandshake)
            throw new InvariantException($"a greeting was refused: {_handshake.Problem}");
        Check.That(!_handshake.IsReplaced); // The simulator never runs two processes with the same data directory.
        // If this node got its ID during the handshake, the peer would treat it as a guest for the life of the link, so
        // close the link. The real server closes such a link when it stays silent.
        bool isOutdated = outcome == LinkHandshakeOutcome.Done && _announcedId != host.Node.Identity.Self.Id;
        if (outcome == LinkHandshakeOutcome.Refused || isOutdated)
        {
            if (_handshake.OwnLogRolledBack)
                host.ControlTurn((control, outbox) => control.OnLogRolledBack(_handshake.Problem, host.Now, outbox));
            End!.Send(output.Written);
            End.Close();
            links.OnClosed(this);
            return false;
        }
        if (End!.IsOpen)
            End.Send(output.Written);
        if (outcome == LinkHandshakeOutcome.NeedMore)
            return false;
        Peer = _handshake.Peer!.Node;
        IsGuest = _handshake.IsGuest;
        links.OnHandshakeDone(this);
        return true;
    }
}
