using Torc.Core.Maps;

namespace Torc.Core.Feeds;

/// <summary>Makes the cluster maps that add a feed, advance its state and remove it.</summary>
public static class FeedSteps
{
    /// <summary>
    /// Adds a feed, and assigns its ID and place. Every partition counts as changed, so a replica that has this map
    /// refuses the requests of nodes that do not know the feed.
    /// </summary>
    public static ClusterMap Add(ClusterMap map, FeedDefinition feed)
    {
        ClusterMapDraft draft = ClusterMapDraft.After(map);
        feed = feed with
        {
            Id = draft.Epoch,
            Place = map.Places.PlaceOf(feed.Database),
            StartMs = Math.Max(feed.StartMs, map.Feeds.RetiredMs + 1),
        };
        draft.Feeds = new FeedTable(map.Feeds.All.Add(feed), map.Feeds.RetiredMs);
        Array.Fill(draft.PartitionEpochs, draft.Epoch);
        return draft.ToMap();
    }

    /// <summary>A drop also changes every partition, which stops the nodes that still capture or relay.</summary>
    public static ClusterMap Advance(ClusterMap map, ulong id, FeedState state)
    {
        ClusterMapDraft draft = ClusterMapDraft.After(map);
        FeedDefinition feed = map.Feeds.Find(id)!;
        Check.That(state > feed.State);
        draft.Feeds = new FeedTable(map.Feeds.All.Replace(feed, feed with { State = state }), map.Feeds.RetiredMs);
        if (state == FeedState.Dropping)
            Array.Fill(draft.PartitionEpochs, draft.Epoch);
        return draft.ToMap();
    }

    /// <summary>Removes a feed whose entry IDs had no later time than <paramref name="lastMs"/>.</summary>
    public static ClusterMap Remove(ClusterMap map, ulong id, long lastMs)
    {
        ClusterMapDraft draft = ClusterMapDraft.After(map);
        FeedDefinition feed = map.Feeds.Find(id)!;
        long retiredMs = Math.Max(map.Feeds.RetiredMs, Math.Max(lastMs, feed.StartMs));
        draft.Feeds = new FeedTable(map.Feeds.All.Remove(feed), retiredMs);
        return draft.ToMap();
    }
}
