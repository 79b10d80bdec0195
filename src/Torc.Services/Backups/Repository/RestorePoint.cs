using Torc.Core.Maps;

namespace Torc.Services.Backups.Repository;

/// <summary>The logs of a cluster as stored in a backup, or as they were at a point in time.</summary>
/// <param name="AtMs">The point in time, or the time at which the backup was requested.</param>
/// <param name="Nodes">The snapshots of the nodes. There is at least one.</param>
/// <param name="AbsenceReasons">An explanation for each member that has no snapshot.</param>
internal sealed record RestorePoint(long AtMs, IReadOnlyList<NodeSnapshot> Nodes, IReadOnlyList<string> AbsenceReasons)
{
    /// <summary>The newest cluster map in any of the snapshots.</summary>
    internal ClusterMap Map => field ??= Nodes.Select(Coverage.MapOf).MaxBy(static map => map.Epoch)!;

    /// <summary>Partitions that may lack acknowledged writes.</summary>
    internal IReadOnlyList<int> IncompletePartitions => field ??= Coverage.UncoveredPartitions(Nodes, Map.PartitionCount, AtMs);

    /// <summary>
    /// The time at which enough nodes cut (ended) their logs to give a consistent state of every partition, or null if
    /// there is no such time.
    /// </summary>
    internal long? CommonCutMs => Coverage.CommonCutMs(Nodes, Map.PartitionCount, AtMs);

    /// <summary>
    /// Returns the partitions that could lack acknowledged writes if each shard snapshot were replaced by the
    /// function's result.
    /// </summary>
    internal IReadOnlyList<int> IncompletePartitionsAssuming(Func<NodeSnapshot, ShardSnapshot, ShardSnapshot> transform) =>
        WithShards(transform).IncompletePartitions;

    internal RestorePoint WithShards(Func<NodeSnapshot, ShardSnapshot, ShardSnapshot> transform) => new(
        AtMs,
        [.. Nodes.Select(node => node with { Shards = [.. node.Shards.Select(shard => transform(node, shard))] })],
        AbsenceReasons);
}
