using Torc.Node.Cluster.Messages;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// All topics (pub/sub channels and patterns) that have subscribers on any node, in one <see cref="TopicTable"/> per
/// kind. Finds the topics that match a publication.
/// </summary>
/// <param name="seed">The hash seed, which differs each time the node starts.</param>
internal sealed class Topics(ulong seed)
{
    private readonly TopicTable[] _tables =
    [
        new(TopicKind.Channel, seed), new(TopicKind.Pattern, seed),
        new(TopicKind.ShardChannel, seed), new(TopicKind.KeyEvents, seed)
    ];

    public IEnumerable<Topic> All => _tables.SelectMany(static table => table.All);

    public ReceiverCounts Receivers { get; } = new(seed);

    public TopicTable Of(TopicKind kind) => _tables[(int)kind];

    public void RemoveIfUnused(Topic topic) => Of(topic.Kind).RemoveIfUnused(topic);

    /// <summary>
    /// Fills <paramref name="matches"/> with the topics that receive a publication: the channel itself, then the
    /// matching patterns.
    /// </summary>
    public void Match(TopicKind kind, ReadOnlySpan<byte> channel, List<Topic> matches)
    {
        matches.Clear();
        if (Of(kind).Find(channel) is { } named)
            matches.Add(named);
        if (kind != TopicKind.Channel || Of(TopicKind.Pattern).Count == 0)
            return;
        foreach (Topic pattern in Of(TopicKind.Pattern).All)
        {
            if (pattern.Glob.Matches(channel))
                matches.Add(pattern);
        }
    }

    /// <summary>Discards all subscriber counts that a node has announced.</summary>
    public void Forget(ushort node)
    {
        foreach (Topic topic in All.Where(topic => topic.IsWantedBy(node)).ToArray())
        {
            topic.SetRemoteCount(node, 0);
            Receivers.OnChanged(topic);
            RemoveIfUnused(topic);
        }
    }
}
