using Torc.Base;
using Torc.Node;
using Torc.Node.Cluster.Links;

namespace Torc.Hosting.Peers;

/// <summary>
/// The open links to peers, indexed by node ID. Guests (nodes that are not members) get a locally assigned number
/// instead. A new link replaces and closes an older link to the same peer, because the peer would not have reconnected
/// if the old link still worked. (A joining node drops such a connection before it gets here.) The control plane is
/// notified of every open and close, in order.
/// </summary>
internal sealed class PeerLinks(Action<ushort> onUp, Action<ushort> onDown)
{
    /// <summary>Links are checked for silence once a second, so a gap this long is a pause of the process.</summary>
    private const long PauseMicrosMin = 2_000_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<ushort, string> _endReasons = [];
    private Action<ushort, ReadOnlySpan<byte>>? _transmit;
    private (long Input, long Output) _past; // The traffic of closed links.
    private long? _silenceCheckedMicros;
    private bool _skippedSilenceCheck;
    // Copied when it grows. GuestLinks maps a node ID to its index.
    private PeerLink?[] _links = new PeerLink?[GuestLinks.Max];

    /// <summary>The number of links to current and future members, excluding guests.</summary>
    internal int Open => All().Count(static link => !GuestLinks.IsGuest(link.Node));

    /// <summary>
    /// Receives the frames for nodes without a link, including the frames between this node's own shards.
    /// </summary>
    internal Action<ushort, ReadOnlySpan<byte>>? Loopback { get; set; }

    /// <summary>Finds the queue for a peer whose link opens on demand.</summary>
    internal Func<ushort, LinkQueue?> QueueOf { get; init; } = static _ => null;

    /// <summary>Called on the thread pool when frames have begun to wait for a link.</summary>
    internal Action<ushort> OnNeeded { get; init; } = static _ => { };

    internal PeerLink? Of(ushort node)
    {
        PeerLink?[] links = Volatile.Read(ref _links);
        int index = GuestLinks.IndexOf(node);
        return index < links.Length ? Volatile.Read(ref links[index]) : null;
    }

    /// <summary>The bytes received from and sent to all peers since startup.</summary>
    internal (long Input, long Output) Traffic
    {
        get
        {
            lock (_gate)
                return All().Aggregate(_past, static (sum, link) => (sum.Input + link.Traffic.Input, sum.Output + link.Traffic.Output));
        }
    }

    /// <summary>Why the previous link to a node ended; empty if none has.</summary>
    internal string LastEndReasonOf(ushort node)
    {
        lock (_gate)
            return _endReasons.GetValueOrDefault(node, "");
    }

    internal IEnumerable<PeerLink> All() => Volatile.Read(ref _links).OfType<PeerLink>();

    internal IReadOnlyList<LinkDescription> Describe() =>
    [
        .. All().Where(static link => !link.IsGuest)
            .Select(static link => new LinkDescription(link.Node, link.OpenedWallMs, link.WaitingBytes)),
    ];

    /// <summary>
    /// Sends those of a shard's frames that need not wait for the log. If a peer has neither a link nor a queue, its
    /// frames are dropped, and the request times out.
    /// </summary>
    internal void SendImmediate(Outbox outbox)
    {
        for (int i = 0; i < outbox.ImmediateNodes.Count; i++)
        {
            ushort node = outbox.ImmediateNodes[i];
            Send(node, outbox.ImmediateFrames(node));
        }
    }

    /// <summary>Sends the immediate frames of the control plane or the broker, which never wait for a link.</summary>
    internal void SendOnOpenLinks(Outbox outbox)
    {
        for (int i = 0; i < outbox.ImmediateNodes.Count; i++)
            Transmit(outbox.ImmediateNodes[i], outbox.ImmediateFrames(outbox.ImmediateNodes[i]));
    }

    /// <summary>
    /// Applies the control plane's decision to a queue of frames that are waiting for a link to open.
    /// </summary>
    internal void Apply(LinkQueue queue, LinkQueueAction action)
    {
        lock (queue)
        {
            if (queue.TryApply(action, _transmit ??= Transmit))
                return;
        }
        End(queue.Node, "too much data was waiting for the connection to open");
    }

    private void Send(ushort node, ReadOnlySpan<byte> frames)
    {
        if (QueueOf(node) is not { } queue)
        {
            Transmit(node, frames);
            return;
        }
        lock (queue)
        {
            if (queue.Send(frames, _transmit ??= Transmit))
                ThreadPool.UnsafeQueueUserWorkItem(OnNeeded, node, preferLocal: false);
        }
    }

    private void Transmit(ushort node, ReadOnlySpan<byte> frames)
    {
        if (Of(node) is { } link)
            link.Send(frames);
        else
            Loopback?.Invoke(node, frames);
    }

    /// <summary>Sends the gated frames, which were held back until the shard's log was durable.</summary>
    internal void SendGated(Outbox outbox)
    {
        for (int i = 0; i < outbox.GatedNodes.Count; i++)
        {
            ushort node = outbox.GatedNodes[i];
            Send(node, outbox.GatedFrames(node));
        }
    }

    /// <summary>
    /// Registers a link whose handshake is complete, and serves it until it closes. Returns the reason for the close.
    /// </summary>
    internal async Task<string> Serve(PeerLink link, Action<PeerLink, ByteWriter> onFrame)
    {
        lock (_gate)
        {
            if (link.IsGuest && !TryFindGuestNumber(link))
                return "too many connections from nodes that are not members";
            int index = GuestLinks.IndexOf(link.Node);
            if (index >= _links.Length)
            {
                PeerLink?[] longer = new PeerLink?[index + 1];
                _links.CopyTo(longer, 0);
                Volatile.Write(ref _links, longer);
            }
            if (_links[index] is { } older)
            {
                older.End("the peer opened another connection");
                OnEnded(link.Node, older.EndReason);
            }
            Volatile.Write(ref _links[index], link);
            onUp(link.Node);
        }
        string reason = await link.Receive(onFrame);
        lock (_gate)
        {
            _past = (_past.Input + link.Traffic.Input, _past.Output + link.Traffic.Output);
            int index = GuestLinks.IndexOf(link.Node);
            if (_links[index] == link)
            {
                Volatile.Write(ref _links[index], null);
                OnEnded(link.Node, reason);
            }
        }
        return reason;
    }

    /// <summary>
    /// Closes the links whose peers have been silent for too long. Silence before the time that
    /// <paramref name="silenceExpectedUntilMicros"/> returns for a peer is not counted. The first call after a long
    /// pause of this process closes nothing, because the peers' messages may still be waiting in the sockets.
    /// </summary>
    internal void EndSilent(long nowMicros, long silenceMsMax, Func<ushort, long> silenceExpectedUntilMicros)
    {
        // Never skip twice in a row, or a node that is always late would keep its dead links.
        _skippedSilenceCheck = !_skippedSilenceCheck && nowMicros - _silenceCheckedMicros > PauseMicrosMin;
        _silenceCheckedMicros = nowMicros;
        if (_skippedSilenceCheck)
            return;
        foreach (PeerLink link in All())
        {
            long sinceMicros = Math.Max(link.HeardMicros, silenceExpectedUntilMicros(link.Node));
            if (nowMicros - sinceMicros > silenceMsMax * Instant.MicrosPerMs)
                link.End("the peer was silent for too long");
        }
    }

    internal void End(ushort node, string reason) => Of(node)?.End(reason);

    internal void EndAll(string reason)
    {
        foreach (PeerLink link in All())
            link.End(reason);
    }

    private void OnEnded(ushort node, string reason)
    {
        _endReasons[node] = reason;
        onDown(node);
    }

    private bool TryFindGuestNumber(PeerLink link)
    {
        int free = Array.IndexOf(_links, null, 0, GuestLinks.Max);
        if (free >= 0)
            link.Node = (ushort)(GuestLinks.First + free);
        return free >= 0;
    }
}
