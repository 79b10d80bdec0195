using System.Collections.Concurrent;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// A copy of the broker's subscriber counts that any thread can read without locking or allocating. PUBLISH in a script
/// needs its reply immediately, and often runs under a shard's lock, where it cannot wait for the broker. Only the
/// broker writes the counts. It does so before it sends the replies of its turn (a batch of inputs), so a confirmed
/// subscription is always counted.
/// </summary>
internal sealed class ReceiverCounts(ulong seed)
{
    private readonly ConcurrentDictionary<byte[], int>.AlternateLookup<ReadOnlySpan<byte>>
        _channels = NewTable(seed), _shardChannels = NewTable(seed);

    private volatile (GlobPattern Pattern, int Receivers)[] _patterns = [];
    private bool _arePatternsStale;

    /// <summary>The number of subscribers on all nodes that would receive a message now.</summary>
    public int Of(TopicKind kind, ReadOnlySpan<byte> channel)
    {
        int count = TableOf(kind).TryGetValue(channel, out int subscribers) ? subscribers : 0;
        if (kind != TopicKind.Channel)
            return count;
        foreach ((GlobPattern pattern, int receivers) in _patterns)
            count += pattern.Matches(channel) ? receivers : 0;
        return count;
    }

    public void OnChanged(Topic topic)
    {
        _arePatternsStale |= topic.Kind == TopicKind.Pattern;
        if (topic.Kind is not (TopicKind.Channel or TopicKind.ShardChannel))
            return;
        ConcurrentDictionary<byte[], int>.AlternateLookup<ReadOnlySpan<byte>> table = TableOf(topic.Kind);
        if (topic.ReceiverCount == 0)
            table.TryRemove(topic.Name, out _);
        else
            table[topic.Name] = topic.ReceiverCount;
    }

    public void EndTurn(TopicTable patterns)
    {
        if (_arePatternsStale)
            _patterns = [.. patterns.All.Select(static topic => (topic.Glob, topic.ReceiverCount))];
        _arePatternsStale = false;
    }

    private ConcurrentDictionary<byte[], int>.AlternateLookup<ReadOnlySpan<byte>> TableOf(TopicKind kind) =>
        kind == TopicKind.Channel ? _channels : _shardChannels;

    private static ConcurrentDictionary<byte[], int>.AlternateLookup<ReadOnlySpan<byte>> NewTable(ulong seed) =>
        new ConcurrentDictionary<byte[], int>(new NameComparer(seed)).GetAlternateLookup<ReadOnlySpan<byte>>();
}
