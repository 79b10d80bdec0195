namespace Torc.Hosting.Peers;

/// <summary>
/// Breaks the tie when two nodes connect to each other simultaneously, so that both keep the same connection. If each
/// kept the connection that it saw last, each could close the one that its peer kept, leaving no link.
/// The node with the lower ID decides: once it has sent its greeting (the first handshake message), it closes incoming
/// connections from that peer without answering. The other node accepts whichever connection is answered, which is also
/// how versions without this rule behave.
/// </summary>
/// <param name="isLinked">Returns whether a link to the given node is open.</param>
internal sealed class CrossedLinks(Func<ushort, bool> isLinked)
{
    private readonly Lock _gate = new();
    private readonly HashSet<ushort> _greeted = []; // Peers with an outgoing handshake in progress.
    private readonly HashSet<ushort> _answered = []; // Peers whose incoming handshake this node has accepted.

    /// <summary>
    /// Call before greeting a dialed peer. Returns false if the peer has connected first. After a true result, the
    /// caller must call <see cref="End"/>.
    /// </summary>
    internal bool TryGreet(ushort self, ushort peer)
    {
        lock (_gate)
            return !isLinked(peer) && (self > peer || (!_answered.Contains(peer) && _greeted.Add(peer)));
    }

    /// <summary>Call before answering an incoming handshake. Returns false if the connection must be closed.</summary>
    /// <param name="self">This node.</param>
    /// <param name="peer">The node ID that the peer claims.</param>
    /// <param name="isLast">
    /// Whether this answer completes the handshake for the peer. If so, the caller must call <see cref="End"/> after a
    /// true result.
    /// </param>
    /// <param name="isLate">
    /// Returns whether another link has opened since this greeting was sent. Replacing that link would lose frames.
    /// </param>
    internal bool TryAnswer(ushort self, ushort peer, bool isLast, Func<bool>? isLate = null)
    {
        lock (_gate)
        {
            if (isLate?.Invoke() == true)
                return false;
            if (self > peer)
                return true;
            if (_greeted.Contains(peer))
                return false;
            if (isLast)
                _answered.Add(peer);
            return true;
        }
    }

    /// <summary>Records that a handshake has finished, whether or not it produced a link.</summary>
    internal void End(ushort peer, bool dialed)
    {
        lock (_gate)
            (dialed ? _greeted : _answered).Remove(peer);
    }
}
