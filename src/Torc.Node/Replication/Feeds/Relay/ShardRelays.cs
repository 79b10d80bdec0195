// Moves change feed entries from outboxes into the streams of their feeds. An outbox is the row to which a write
// appends its key's entries. docs/internals/feeds.md explains the design.
//
// Replicas report their outboxes (OutboxTracker) to the coordinator of the stream, which queues them (StreamRelay) and
// moves many at once in one write batch (RelayBatch). That batch is atomic and validates what it has read, so lost
// reports, stale replicas and competing relays can only delay an entry, and never lose, repeat or reorder it.

using Torc.Core.Feeds;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Feeds.Relay;

internal sealed class ShardRelays
{
    private readonly ShardForFeeds _shard;
    private readonly OutboxScan _scan;
    private readonly Dictionary<FeedStreamId, StreamRelay> _relays = []; // for all streams that map to this shard
    private readonly List<StreamRelay> _busy = []; // the relays that have outboxes to move
    private FeedTable _feeds = FeedTable.None;

    public ShardRelays(ShardForFeeds shard)
    {
        _shard = shard;
        Outboxes = new OutboxTracker(shard);
        _scan = new OutboxScan(shard, Outboxes);
    }

    public OutboxTracker Outboxes { get; }

    /// <summary>
    /// The scratch space for building batches. All relays of the shard share it, because each uses it only within one
    /// call.
    /// </summary>
    public RelayDraft Draft => field ??= new RelayDraft(_shard);

    /// <summary>Starts and stops relays to match the feeds in a new cluster map.</summary>
    public void OnFeeds(FeedTable feeds)
    {
        foreach ((FeedStreamId stream, StreamRelay relay) in _relays)
        {
            if (feeds.Find(stream.Feed) is { HasStreams: true })
                continue;
            relay.Stop();
            _relays.Remove(stream);
        }
        foreach (FeedDefinition feed in feeds.All)
        {
            if (feed.HasStreams && _feeds.Find(feed.Id) is not { HasStreams: true })
                AddRelays(feed);
        }
        _feeds = feeds;
    }

    public void Handle(ushort from, in PeerMessage message)
    {
        if (OutboxReport.TryRead(message.Body, out OutboxReport report))
            OnReport(report);
        else
            _shard.Emit(
                new(NodeEventKind.PeerRefused, message.Partition, Node: from, Detail: $"malformed {message.Kind}"));
    }

    public void OnReport(in OutboxReport report)
    {
        if (FeedStreamId.OfOutbox(_shard.View.Map, report.Key) is not { } stream
            || !_relays.TryGetValue(stream, out StreamRelay? relay))
            return;
        if (relay.IsIdle && !_busy.Contains(relay))
            _busy.Add(relay);
        relay.Add(report);
    }

    /// <summary>Continues the relays. Called after each batch of inputs, when no transaction is being built.</summary>
    public void Advance()
    {
        Outboxes.ReportChanges();
        if (_busy.Count == 0)
            return;
        _busy.RemoveAll(static relay => relay.IsIdle);
        _busy.ForEach(static relay => relay.Advance());
    }

    public void OnTick()
    {
        Outboxes.OnTick();
        if (_feeds.IsEmpty)
            return;
        _scan.OnTick();
        foreach (StreamRelay relay in _relays.Values)
            relay.OnTick();
    }

    private void AddRelays(FeedDefinition feed)
    {
        for (int index = 0; index < feed.Streams; index++)
        {
            byte[] key = FeedKeys.StreamKey(feed, index);
            if (_shard.OwnsPartition(RelayPlacement.PartitionOf(_shard, key)))
                _relays.Add(new FeedStreamId(feed.Id, index), new StreamRelay(_shard, feed, key));
        }
    }
}
