using Torc.Core.Maps;

namespace Torc.Core.Feeds;

/// <summary>Makes the cluster maps that add a feed, advance its state and remove it.</summary>
public static class FeedSteps
{
    /// <summary>
    /// Adds a change feed, and assigns its ID and its database's storage number. It raises every partition's epoch.
    /// Requests carry that epoch, so a replica that has this map refuses those of nodes that do not know the feed.
    /// </summary>
    public static ClusterMap Add(ClusterMap map, FeedDefinition feed)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        feed = feed with
        {
            Id = draft.Epoch,
            StorageId = map.StorageIds.StorageIdOf(feed.Database),
            // RetiredMs bounds the entry IDs of removed feeds, so a new feed never reuses one of their IDs.
            StartMs = Math.Max(feed.StartMs, map.Feeds.RetiredMs + 1),
        };
        draft.Feeds = new FeedTable(map.Feeds.All.Add(feed), map.Feeds.RetiredMs);
        Array.Fill(draft.PartitionEpochs, draft.Epoch);
        return draft.ToMap();
    }

    /// <summary>
    /// Changes a feed's state. If that starts or stops the recording of writes, it also raises every partition's epoch.
    /// </summary>
    public static ClusterMap Advance(ClusterMap map, ulong id, FeedState state)
    {
        FeedDefinition feed = map.Feeds.Find(id)!;
        Check.That(state > feed.State);
        ClusterMapDraft draft = Replace(map, feed with { State = state });
        if (feed.State == FeedState.Starting || state == FeedState.Dropping)
            Array.Fill(draft.PartitionEpochs, draft.Epoch);
        return draft.ToMap();
    }

    public static ClusterMap RecordSnapshot(ClusterMap map, ulong id, int partitions) =>
        Replace(map, map.Feeds.Find(id)! with { SnapshotPartitionsDone = partitions }).ToMap();

    public static ClusterMap MarkBroken(ClusterMap map, ulong id, FeedFault fault) =>
        Replace(map, map.Feeds.Find(id)! with { Fault = fault }).ToMap();

    public static ClusterMap RecordLostWrites(ClusterMap map)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Feeds = map.Feeds.WithLostWrites();
        return draft.ToMap();
    }

    /// <summary>Removes a feed whose entry IDs had no later time than <paramref name="lastMs"/>.</summary>
    public static ClusterMap Remove(ClusterMap map, ulong id, long lastMs)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        FeedDefinition feed = map.Feeds.Find(id)!;
        long retiredMs = Math.Max(map.Feeds.RetiredMs, Math.Max(lastMs, feed.StartMs));
        draft.Feeds = new FeedTable(map.Feeds.All.Remove(feed), retiredMs);
        return draft.ToMap();
    }

    private static ClusterMapDraft Replace(ClusterMap map, FeedDefinition feed)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Feeds = new FeedTable(map.Feeds.All.Replace(map.Feeds.Find(feed.Id)!, feed), map.Feeds.RetiredMs);
        return draft;
    }
}
