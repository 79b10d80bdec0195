using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.PubSub;

/// <summary>A channel or pattern that has subscribers on this node or on others.</summary>
internal sealed class Topic(TopicKind kind, byte[] name)
{
    private readonly List<(ushort Node, int Subscribers)> _remoteSubscribers = [];

    public TopicKind Kind => kind;

    public ReadOnlySpan<byte> Name => name;

    /// <summary>The name, read as a pattern.</summary>
    public GlobPattern Glob => field ??= new GlobPattern(name);

    /// <summary>The hash slot of a shard channel, computed as for a key, or -1 for other kinds.</summary>
    public int Slot { get; } = kind == TopicKind.ShardChannel ? Slots.Of(name) : -1;

    /// <summary>The local subscribers. They enumerate in subscription order as long as none is removed.</summary>
    public HashSet<Subscriber> Subscribers { get; } = [];

    /// <summary>The number of local subscriptions that are waiting for other nodes to acknowledge them.</summary>
    public int PendingCount { get; set; }

    /// <summary>The subscriber count that was last announced to other nodes.</summary>
    public int AnnouncedCount { get; set; }

    /// <summary>
    /// Whether the topic is queued in <see cref="Announcements"/>, because its count may have changed.
    /// </summary>
    public bool IsDirty { get; set; }

    public int LocalCount => Subscribers.Count + PendingCount;

    /// <summary>Subscribers of other nodes, by node.</summary>
    public IReadOnlyList<(ushort Node, int Subscribers)> RemoteSubscribers => _remoteSubscribers;

    public int RemoteCount
    {
        get
        {
            int count = 0;
            foreach ((_, int subscribers) in _remoteSubscribers)
                count += subscribers;
            return count;
        }
    }

    /// <summary>The subscribers on all nodes that PUBLISH counts.</summary>
    public int ReceiverCount => Subscribers.Count + RemoteCount;

    public bool IsUnused => LocalCount == 0 && _remoteSubscribers.Count == 0 && !IsDirty;

    public bool IsWantedBy(ushort node) => _remoteSubscribers.Exists(entry => entry.Node == node);

    /// <summary>Records the current number of subscribers on another node.</summary>
    public void SetRemoteCount(ushort node, int subscribers)
    {
        int at = _remoteSubscribers.FindIndex(entry => entry.Node == node);
        if (subscribers == 0 && at >= 0)
            _remoteSubscribers.RemoveAt(at);
        else if (at >= 0)
            _remoteSubscribers[at] = (node, subscribers);
        else if (subscribers > 0)
            _remoteSubscribers.Add((node, subscribers));
    }
}
