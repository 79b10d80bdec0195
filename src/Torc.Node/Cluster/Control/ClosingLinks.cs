using System.Collections.Concurrent;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Tells the pub/sub broker which idle links may be about to close. A subscription is confirmed to its client once the
/// peers have acknowledged it. A peer forgets this node's subscriptions when their link closes, so an acknowledgment on
/// a closing link must not count.
/// </summary>
/// <remarks>
/// The broker and the control plane, which closes links, learn of each new link at different times. To agree on which
/// link is meant, both number the successive links to a peer, and a mark applies to all links up to a number.
/// </remarks>
internal sealed class ClosingLinks(Func<bool> hasSubscriptions)
{
    private readonly Dictionary<ushort, int> _opened = [];
    private readonly ConcurrentDictionary<ushort, int> _marked = new();

    public void OnLinkUp(ushort peer) => _opened[peer] = _opened.GetValueOrDefault(peer) + 1;

    /// <summary>
    /// Marks the link to a peer as closing. Call this before any step toward closing it. Returns false if subscribers
    /// need the link.
    /// </summary>
    public bool TryMark(ushort peer)
    {
        // Marking comes first, so a concurrent subscription is either seen here or sees the mark.
        int before = _marked.GetValueOrDefault(peer);
        _marked[peer] = _opened[peer];
        Interlocked.MemoryBarrier();
        if (!hasSubscriptions())
            return true;
        _marked[peer] = before;
        return false;
    }

    public void Unmark(ushort peer) => _marked[peer] = _opened[peer] - 1;

    /// <summary>
    /// Whether the given link to a peer is marked as closing. Links are numbered from 1. Thread-safe.
    /// </summary>
    public bool Contains(ushort peer, int linkNumber) => linkNumber <= _marked.GetValueOrDefault(peer);
}
