using Torc.Core.Maps;

namespace Torc.Core.Feeds;

/// <summary>Work that was done for a feed in a certain state, and that the next cluster map should record.</summary>
public sealed record FeedProgress(ulong Id, FeedState State)
{
    /// <summary>The number of leading partitions that the snapshot has finished.</summary>
    public int SnapshotPartitionsDone { get; init; }

    /// <summary>
    /// Whether the snapshot had to skip a key. The map records this fault before any further progress.
    /// </summary>
    public bool HasSkippedKey { get; init; }

    /// <summary>When a feed is dropped, an upper bound on the time in the entry IDs of its deleted streams.</summary>
    public long LastEntryMs { get; init; }

    /// <summary>Returns the next map, or null if the map already reflects this progress.</summary>
    public ClusterMap? ApplyTo(ClusterMap map) => map.Feeds.Find(Id) switch
    {
        null => null,
        { } feed when feed.State != State => null,
        { State: FeedState.Dropping } => FeedSteps.Remove(map, Id, LastEntryMs),
        { State: FeedState.Starting } feed =>
            FeedSteps.Advance(map, Id, feed.HasSnapshot ? FeedState.Snapshot : FeedState.Active),
        { IsIntact: true } when HasSkippedKey => FeedSteps.MarkBroken(map, Id, FeedFault.IncompleteSnapshot),
        _ when SnapshotPartitionsDone == map.PartitionCount => FeedSteps.Advance(map, Id, FeedState.Active),
        { } feed when SnapshotPartitionsDone > feed.SnapshotPartitionsDone =>
            FeedSteps.RecordSnapshot(map, Id, SnapshotPartitionsDone),
        _ => null,
    };
}
