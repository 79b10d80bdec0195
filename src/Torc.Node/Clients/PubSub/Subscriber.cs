using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// A connection's subscriptions. Only the <see cref="Broker"/> changes them, and any thread may read the counts. After
/// RESET the connection gets a new instance, and messages for the old one are dropped.
/// </summary>
public sealed class Subscriber(Session session)
{
    private readonly HashSet<Topic>[] _topics = [[], [], []]; // by kind
    private int _channels, _patterns, _shardChannels;
    private Tracking? _tracking;
    private volatile bool _mayMissOwnWrites;

    internal Session Session => session;

    public int Channels => Volatile.Read(ref _channels);

    public int Patterns => Volatile.Read(ref _patterns);

    public int ShardChannels => Volatile.Read(ref _shardChannels);

    public int SubscriptionCount => Channels + Patterns + ShardChannels;

    /// <summary>Whether the connection has sent MONITOR.</summary>
    public bool IsMonitor { get; internal set; }

    /// <summary>Whether the connection receives unsolicited messages, as a subscriber or a monitor.</summary>
    public bool IsListening => IsMonitor || SubscriptionCount > 0;

    /// <summary>The CLIENT TRACKING options, or null if tracking is off.</summary>
    public Tracking? Tracking
    {
        get => Volatile.Read(ref _tracking);
        internal set => Volatile.Write(ref _tracking, value);
    }

    /// <summary>
    /// Whether a read may have missed the connection's own write, because the write timed out or a consistency level
    /// was below QUORUM. The client can then have cached the old value, so NOLOOP must not hide that the write has
    /// reached another replica. The session sets this.
    /// </summary>
    internal bool MayMissOwnWrites
    {
        get => _mayMissOwnWrites;
        set => _mayMissOwnWrites = value;
    }

    /// <summary>The total size of the subscribed channel names and patterns.</summary>
    internal long NameBytes { get; private set; }

    /// <summary>The connection has ended or was reset.</summary>
    internal bool HasLeft { get; set; }

    internal IEnumerable<Topic> Topics => _topics.SelectMany(static topics => topics);

    internal HashSet<Topic> TopicsOf(TopicKind kind) => _topics[(int)kind];

    /// <summary>Returns the subscription count to report in a SUBSCRIBE or UNSUBSCRIBE reply of this kind.</summary>
    internal int CountFor(TopicKind kind) => kind == TopicKind.ShardChannel ? ShardChannels : Channels + Patterns;

    internal void Add(Topic topic)
    {
        if (TopicsOf(topic.Kind).Add(topic))
            Count(topic.Name.Length);
    }

    internal void Remove(Topic topic)
    {
        if (TopicsOf(topic.Kind).Remove(topic))
            Count(-topic.Name.Length);
    }

    private void Count(int nameBytes)
    {
        NameBytes += nameBytes;
        Volatile.Write(ref _channels, TopicsOf(TopicKind.Channel).Count);
        Volatile.Write(ref _patterns, TopicsOf(TopicKind.Pattern).Count);
        Volatile.Write(ref _shardChannels, TopicsOf(TopicKind.ShardChannel).Count);
    }
}
