using Torc.Core.Feeds;

namespace Torc.Node.Replication.Feeds.Lifecycle;

/// <summary>
/// Deletes a dropped change feed's streams, and then its outboxes (the per-key rows of entries that have not reached a
/// stream yet).
/// </summary>
internal sealed class DropTask(ShardForFeeds shard, FeedDefinition feed)
    : KeyWalkTask(shard, feed, FeedKeys.OutboxKeyspace, PatternOfOutboxes(feed), PurgeCommand)
{
    // The first command deletes one stream, and the second one outbox.
    public const string CloseCommand = "torc.feed.close", PurgeCommand = "torc.feed.purge";

    private long _lastEntryMs; // the latest time in any entry ID of the deleted streams

    protected override void Begin() => RunOnStreams(CloseCommand, lastMs =>
    {
        _lastEntryMs = lastMs;
        WalkFrom(partition: 0);
    });

    // Called as the scan for outboxes finishes partitions. Setting Progress reports that the drop is complete.
    protected override void OnWalked(int partitions)
    {
        if (partitions == Shard.ClusterPartitionCount)
            Progress = new FeedProgress(Feed.Id, Feed.State) { LastEntryMs = _lastEntryMs };
    }

    /// <summary>Builds a glob for the feed's outbox keys: a two-byte hash tag, the feed ID, and any user key.</summary>
    private static byte[] PatternOfOutboxes(FeedDefinition feed) =>
        [.. "{??}"u8, .. Escape(FeedKeys.OutboxKey(feed.Id, key: [])[^sizeof(ulong)..]), (byte)'*'];
}
