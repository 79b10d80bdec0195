// Announces to other nodes which topics (channels and patterns) have subscribers here, so that they send a publication
// only to the nodes that need it, and PUBLISH can count the receivers without a round trip. Announcements are numbered:
//
//   subscriber counts change      announcement n   -> every linked member   the changed topics, in one batch
//   the member has processed it   acknowledgment n <-
//   a link opens                  announcement n   -> that member           all topics, replacing earlier counts
//
// The Broker confirms a subscription when every member that is up has acknowledged it, so the subscriber receives
// everything that is published afterward on any node. Broadcasting each PUBLISH, as Redis Cluster does, would cost one
// message per node and publication.

using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Announces this node's subscriber counts, and tracks which announcements each peer has acknowledged.
/// </summary>
internal sealed class Announcements(Topics topics)
{
    private const int MessageBytesMax = 64 * 1024;

    /// <summary>
    /// Whether a member has been sent the full topic list since its link opened, and the last announcement that it has
    /// acknowledged.
    /// </summary>
    private readonly record struct Listener(bool HasFullList, ulong Acknowledged);

    private readonly SortedDictionary<ushort, Listener> _listeners = [];
    private readonly List<ushort> _uninformed = []; // members that have not been sent the full list yet
    private readonly Dictionary<ushort, int> _linkNumbers = []; // counts the links opened to each node
    private readonly List<Topic> _changed = [];
    private int _announcedTopics;

    /// <summary>Whether any topic is announced as having subscribers here. Thread-safe.</summary>
    public bool HasTopics => Volatile.Read(ref _announcedTopics) > 0;

    /// <summary>The sequence number of the last announcement.</summary>
    public ulong Number { get; private set; }

    /// <summary>Records that a topic's subscriber count may differ from the announced count.</summary>
    public void MarkChanged(Topic topic)
    {
        if (topic.IsDirty)
            return;
        topic.IsDirty = true;
        _changed.Add(topic);
    }

    public void LinkUp(ushort node)
    {
        // A guest is a linked node that is not a member of the cluster.
        if (GuestLinks.IsGuest(node))
            return;
        _listeners[node] = default;
        _linkNumbers[node] = _linkNumbers.GetValueOrDefault(node) + 1;
        _uninformed.Add(node);
    }

    public void LinkDown(ushort node)
    {
        _listeners.Remove(node);
        _uninformed.Remove(node);
    }

    /// <summary>Returns the last announcement that a node has acknowledged since its link opened, or 0.</summary>
    public ulong AcknowledgedBy(ushort node) => _listeners.GetValueOrDefault(node).Acknowledged;

    public void OnAcknowledged(ushort node, ulong number)
    {
        if (_listeners.TryGetValue(node, out Listener listener) && number > listener.Acknowledged)
            _listeners[node] = listener with { Acknowledged = number };
    }

    /// <summary>
    /// Whether every peer that is up and not stalled (unresponsive) has acknowledged the announcement. A link that is
    /// being closed does not count, because the peer forgets this node's topics when the link goes down.
    /// </summary>
    public bool IsAcknowledged(ulong number, ClusterView view, ClosingLinks closing)
    {
        if (!IsSupported(view))
            return true;
        foreach ((ushort node, Listener listener) in _listeners)
        {
            bool isClosing = view.UsesLinksOnDemand && closing.Contains(node, _linkNumbers[node]);
            if ((listener.Acknowledged < number || isClosing) && view.IsUp(node) && !view.IsSilent(node))
                return false;
        }
        foreach (PeerState peer in view.UsesLinksOnDemand ? view.Peers : [])
        {
            if (peer.IsUp && peer.Node.Id != view.Self && !_listeners.ContainsKey(peer.Node.Id))
                return false; // its link is still opening
        }
        return true;
    }

    /// <summary>
    /// Announces the pending changes and removes unused topics. The broker calls this after each batch of inputs.
    /// </summary>
    public void Send(ClusterView view, Outbox outbox)
    {
        if (_changed.Count > 0)
            SendChanges(view, outbox);
        if (_uninformed.Count == 0 || !IsSupported(view))
            return;
        Topic[] all = [.. topics.All.Where(static topic => topic.LocalCount > 0)];
        foreach (ushort node in _uninformed)
        {
            if (all.Length > 0)
                Write(outbox.Immediate(node), all, replacesAll: true);
            _listeners[node] = new Listener(HasFullList: true, Acknowledged: all.Length > 0 ? 0 : Number);
        }
        _uninformed.Clear();
    }

    private static bool IsSupported(ClusterView view) => view.Map is { Level: >= ClusterLevel.PubSub };

    private void SendChanges(ClusterView view, Outbox outbox)
    {
        Topic[] updated = [.. _changed.Where(static topic => topic.LocalCount != topic.AnnouncedCount)];
        Number += updated.Length > 0 ? 1UL : 0;
        foreach ((ushort node, Listener listener) in _listeners)
        {
            if (updated.Length > 0 && listener.HasFullList && IsSupported(view))
                Write(outbox.Immediate(node), updated, replacesAll: false);
        }
        foreach (Topic topic in _changed)
        {
            _announcedTopics += Math.Sign(topic.LocalCount) - Math.Sign(topic.AnnouncedCount);
            topic.AnnouncedCount = topic.LocalCount;
            topic.IsDirty = false;
            topics.RemoveIfUnused(topic);
        }
        _changed.Clear();
    }

    /// <summary>
    /// Writes an announcement as one InterestMessage, or as several if it is large. Only the last message asks for an
    /// acknowledgment.
    /// </summary>
    private void Write(PeerBuffer to, Topic[] announced, bool replacesAll)
    {
        for (int next = 0; next < announced.Length; replacesAll = false)
        {
            int first = next, bytes = 0;
            while (next < announced.Length && bytes < MessageBytesMax)
                bytes += announced[next++].Name.Length + InterestMessage.TopicBytes;
            ByteWriter body = InterestMessage.Begin(
                to, next == announced.Length ? Number : InterestMessage.NoAckNeeded, replacesAll);
            foreach (Topic topic in announced.AsSpan(first, next - first))
                InterestMessage.Add(body, topic.Kind, topic.Name, topic.LocalCount);
            to.End();
        }
    }
}
