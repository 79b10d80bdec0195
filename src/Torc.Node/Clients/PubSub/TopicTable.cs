using Torc.Node.Cluster.Messages;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// The topics (pub/sub channels or patterns) of one kind, by name. A <see cref="Topic"/> is removed when it has no
/// subscribers on any node.
/// </summary>
internal sealed class TopicTable
{
    private readonly TopicKind _kind;
    private readonly Dictionary<byte[], Topic> _topics;
    private readonly Dictionary<byte[], Topic>.AlternateLookup<ReadOnlySpan<byte>> _lookup;

    /// <param name="kind">The kind of the table's topics, such as channel or pattern.</param>
    /// <param name="seed">Differs in each run, so that clients cannot choose names whose hashes collide.</param>
    public TopicTable(TopicKind kind, ulong seed)
    {
        _kind = kind;
        _topics = new Dictionary<byte[], Topic>(new NameComparer(seed));
        _lookup = _topics.GetAlternateLookup<ReadOnlySpan<byte>>();
    }

    public int Count => _topics.Count;

    public Dictionary<byte[], Topic>.ValueCollection All => _topics.Values;

    public Topic? Find(ReadOnlySpan<byte> name) => _lookup.TryGetValue(name, out Topic? topic) ? topic : null;

    public Topic FindOrAdd(ReadOnlySpan<byte> name)
    {
        if (_lookup.TryGetValue(name, out Topic? topic))
            return topic;
        byte[] kept = name.ToArray();
        return _topics[kept] = new Topic(_kind, kept);
    }

    public void RemoveIfUnused(Topic topic)
    {
        if (topic.IsUnused)
            _lookup.Remove(topic.Name);
    }
}
