using Torc.Core.Maps;

namespace Torc.Core.Feeds;

/// <summary>Work that was done for a feed in a certain state, and that the next cluster map should record.</summary>
public sealed record FeedProgress(ulong Id, FeedState State)
{
    /// <summary>The number of leading partitions that the snapshot has finished.</summary>
    public int SnapshotPartitions { get; init; }

    /// <summary>
    /// Whether the snapshot had to skip a key. The map records this fault before any further progress.
    /// </summary>
    public bool HasSkippedKey { get; init; }

    /// <summary>When a feed is dropped, an upper bound on the time in the entry IDs of its deleted streams.</summary>
    public long LastMs { get; init; }

    /// <summary>Returns the next map, or null if the map already reflects this progress.</summary>
    public ClusterMap? ApplyTo(ClusterMap map) => map.Feeds.Find(Id) switch
    {
        null => null,
        { } feed when feed.State != State => null,
        { State: FeedState.Dropping } => FeedSteps.Remove(map, Id, LastMs),
        { State: FeedState.Starting } feed =>
            FeedSteps.Advance(map, Id, feed.HasSnapshot ? FeedState.Snapshot : FeedState.Active),
        { IsIntact: true } when HasSkippedKey => FeedSteps.Break(map, Id, FeedFault.IncompleteSnapshot),
        _ when SnapshotPartitions == map.PartitionCount => FeedSteps.Advance(map, Id, FeedState.Active),
        { } feed when SnapshotPartitions > feed.SnapshotPartitions =>
            FeedSteps.RecordSnapshot(map, Id, SnapshotPartitions),
        _ => null,
    };
}
