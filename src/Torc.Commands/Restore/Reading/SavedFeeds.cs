using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Streams;

namespace Torc.Commands.Restore.Reading;

/// <summary>The change feeds in a backup. A restore takes their options and group names, but no entries.</summary>
public sealed class SavedFeeds(SavedCluster cluster)
{
    public IEnumerable<FeedDefinition> All => cluster.Map.Feeds.All.Where(static feed => feed.IsCapturing);

    public bool IsStream(byte database, byte[] key) =>
        cluster.Map.Feeds.TryFindStream(cluster.Map.StorageIds.StorageIdOf(database), key, out _, out _);

    public IEnumerable<(byte[] Stream, byte[] Group)> GroupsOf(FeedDefinition feed) =>
        from index in Enumerable.Range(0, feed.Streams)
        let key = FeedKeys.StreamKey(feed, index)
        from value in cluster.Values(feed.Database, cluster.Map.PartitionOf(Slots.Of(key)))
        where value.Head.Kind == RowKind.Stream && value.Key.AsSpan().SequenceEqual(key)
        from name in StreamGroups.NamesIn(value.Bytes, value.PagedContent?.Pieces() ?? [])
        select (key, name);
}
