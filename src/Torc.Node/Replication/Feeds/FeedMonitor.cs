using System.Collections.Immutable;
using System.Text;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Feeds;

/// <summary>
/// Reads the size and lag of change feeds in the background, so that a scrape of the metrics never waits for other
/// nodes. A feed's entries are spread over Redis streams. Only the replicas of its first stream report on the feed, so
/// the cost does not grow with the cluster.
/// </summary>
public sealed class FeedMonitor
{
    private const int IntervalMs = 5_000;

    private readonly ShardForFeeds _shard;
    private volatile ImmutableSortedDictionary<ulong, FeedReport> _reports =
        ImmutableSortedDictionary<ulong, FeedReport>.Empty;
    private long _dueMicros;
    private int _unanswered;

    internal FeedMonitor(ShardForFeeds shard) => _shard = shard;

    /// <summary>Whether this monitor runs. Every shard has one, but the server enables only one per node.</summary>
    public bool IsEnabled { get; set; }

    /// <summary>The latest reports, without the feeds whose last read failed. Thread-safe.</summary>
    public IEnumerable<FeedReport> Reports => _reports.Values;

    internal void OnTick()
    {
        if (!IsEnabled || _unanswered > 0 || _shard.Now.MonotonicMicros < _dueMicros)
            return;
        if (_shard.View.Map is { } map && !(map.Feeds.IsEmpty && _reports.IsEmpty))
            Refresh(map);
    }

    private void Refresh(ClusterMap map)
    {
        _dueMicros = _shard.Now.MonotonicMicros + (IntervalMs * Instant.MicrosPerMs);
        FeedDefinition[] feeds = [.. map.Feeds.All.Where(feed => feed.HasStreams
            && map.IsReplica(map.PartitionOf(Slots.Of(FeedKeys.StreamKey(feed, 0))), _shard.View.Self))];
        _reports = _reports.RemoveRange(_reports.Keys.Except(feeds.Select(static feed => feed.Id)));
        _unanswered = feeds.Length;
        foreach (FeedDefinition feed in feeds)
        {
            byte[][] arguments = ["INFO"u8.ToArray(), Encoding.ASCII.GetBytes(feed.Name)];
            _shard.Background.Run(feed.Database, "TORC.FEED", arguments, reply => OnReply(feed.Id, reply));
        }
    }

    private void OnReply(ulong id, ReadOnlySpan<byte> reply)
    {
        _unanswered--;
        _ = new RespReplyReader(RespReplyLimits.Default).Read(ref reply, out RespValue? info, out _);
        _reports = info is { IsError: false } ? _reports.SetItem(id, FeedReport.Of(info)) : _reports.Remove(id);
    }
}
