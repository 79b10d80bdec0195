namespace Torc.Server.Hosting.Peers;

/// <summary>
/// Two nodes that open a connection to each other at the same moment need one link, and the same one. If each let the one that it saw last replace the other, each could end what its
/// peer keeps, and neither would have a link. So the node with the lower id decides: what it has greeted by itself goes on, and what the peer opened meanwhile is closed before it is
/// answered. The other node takes whatever is answered, as nodes do that know nothing of this.
/// </summary>
/// <param name="isLinked">Whether there is a link with a node.</param>
internal sealed class CrossedLinks(Func<ushort, bool> isLinked)
{
    private readonly Lock _gate = new();
    private readonly HashSet<ushort> _greeted = []; // by this node, on connections that it opened
    private readonly HashSet<ushort> _answered = []; // on connections that they opened

    /// <summary>Before this node greets a peer that it dialled. False: the peer has opened a link meanwhile. Otherwise <see cref="End"/> has to follow.</summary>
    internal bool TryGreet(ushort self, ushort peer)
    {
        lock (_gate)
            return !isLinked(peer) && (self > peer || (!_answered.Contains(peer) && _greeted.Add(peer)));
    }

    /// <summary>Before this node answers a peer that dialled. False: it is to be closed.</summary>
    /// <param name="self">This node.</param>
    /// <param name="peer">Who it says it is.</param>
    /// <param name="isLast">To the peer the link is open with this answer. Then <see cref="End"/> has to follow.</param>
    /// <param name="isLate">Whether a link has overtaken this greeting. Replacing that link would lose frames.</param>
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

    /// <summary>The connection became a link, or nothing.</summary>
    internal void End(ushort peer, bool dialled)
    {
        lock (_gate)
            (dialled ? _greeted : _answered).Remove(peer);
    }
}
