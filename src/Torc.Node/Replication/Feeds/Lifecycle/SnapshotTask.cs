using Torc.Core.Feeds;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Feeds.Lifecycle;

/// <summary>
/// Gives every existing key a snapshot entry. The entry passes through the key's outbox, so it has its place among the
/// key's changes. That also makes it harmless to repeat the keys since the last checkpoint after a crash.
/// </summary>
internal sealed class SnapshotTask(Shard shard, FeedDefinition feed)
    : KeyWalkTask(shard, feed, feed.Database, [.. Escape(feed.Prefix), (byte)'*'], CaptureCommands.Snapshot)
{
    /// <summary>Each checkpoint is a new cluster map.</summary>
    private const int CheckpointIntervalMs = 10_000;

    /// <summary>With more outboxes on the driver's shard, the snapshot would delay the entries of changes.</summary>
    private const int OutboxesMax = 2_048;

    private long _nextCheckpointMicros;
    private long _outboxes;

    protected override bool IsThrottled => _outboxes > OutboxesMax;

    public override void OnTick()
    {
        _outboxes = 0;
        for (ushort partition = 0; partition < Shard.ClusterPartitionCount; partition++)
            _outboxes += Shard.Store.Counts(FeedKeys.OutboxKeyspace, partition).Live;
        base.OnTick();
    }

    protected override void Begin()
    {
        _nextCheckpointMicros = Shard.Deadline(CheckpointIntervalMs);
        WalkFrom(Feed.SnapshotPartitions);
    }

    protected override void OnWalked(int partitions)
    {
        bool isDue = Shard.Now.MonotonicMicros >= _nextCheckpointMicros
            && partitions > (Progress?.SnapshotPartitions ?? Feed.SnapshotPartitions);
        if (partitions < Shard.ClusterPartitionCount && !isDue)
            return;
        _nextCheckpointMicros = Shard.Deadline(CheckpointIntervalMs);
        Progress = new FeedProgress(Feed.Id, Feed.State) { SnapshotPartitions = partitions };
    }
}
