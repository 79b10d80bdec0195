using Torc.Core.Feeds;
using Torc.Core.Maps;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>Identifies one stream of one feed.</summary>
internal readonly record struct FeedStreamId(ulong Feed, int Index)
{
    /// <summary>
    /// Returns the stream that receives the entries of an outbox (a key's undelivered feed entries), or null if the
    /// feed is unknown or is being dropped.
    /// </summary>
    public static FeedStreamId? OfOutbox(ClusterMap? map, ReadOnlySpan<byte> outbox) =>
        FeedKeys.TryParseOutbox(outbox, out ulong id, out ReadOnlySpan<byte> key)
        && map?.Feeds.Find(id) is { IsCapturing: true } feed
            ? new FeedStreamId(id, FeedKeys.StreamOf(feed, key))
            : null;
}
