using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>
/// Chooses the node that reports a nonempty outbox (a key's undelivered change feed entries), and the relay node that
/// moves the entries into the stream. The choice affects only speed, so nodes may disagree.
/// </summary>
internal static class RelayPlacement
{
    public static ushort PartitionOf(ShardCore shard, ReadOnlySpan<byte> key) =>
        (ushort)shard.View.Map!.PartitionOf(Slots.Of(key));

    /// <summary>The first healthy replica of a partition, or <see cref="Router.None"/>.</summary>
    public static int CoordinatorOf(ShardForFeeds shard, ushort partition) => Router.Coordinator(
        shard.View, CommandKind.ReadModifyWrite, partition, shard.IsInSyncOnNode(partition), isLocal: false);

    /// <summary>
    /// Returns the replica that has priority in reporting a partition's nonempty outboxes to the relay node: the relay
    /// node itself if it is a healthy replica, and otherwise the partition's coordinator.
    /// </summary>
    public static int ReporterOf(ShardForFeeds shard, ushort partition, ushort relay) =>
        shard.View.Map!.IsReplica(partition, relay) && IsHealthy(shard, relay, partition)
            ? relay
            : CoordinatorOf(shard, partition);

    /// <summary>
    /// Whether a majority of the partition's replicas is healthy. Otherwise a transaction that moves entries out of any
    /// of the partition's outboxes would fail.
    /// </summary>
    public static bool HasMajority(ShardForFeeds shard, ushort partition)
    {
        int healthy = 0;
        ReadOnlySpan<ushort> replicas = shard.View.Map!.ReplicasOf(partition);
        foreach (ushort node in replicas)
            healthy += IsHealthy(shard, node, partition) ? 1 : 0;
        return 2 * healthy > replicas.Length;
    }

    private static bool IsHealthy(ShardForFeeds shard, ushort node, ushort partition) => node == shard.View.Self
        ? shard.IsInSyncOnNode(partition)
        : shard.View.IsUp(node) && shard.View.IsPeerInSync(node, partition);
}
