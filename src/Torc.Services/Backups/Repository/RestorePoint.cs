using Torc.Core.Maps;

namespace Torc.Services.Backups.Repository;

/// <summary>The logs of a cluster as stored in a backup, or as they were at a point in time.</summary>
/// <param name="AtMs">The point in time, or the time at which the backup was requested.</param>
/// <param name="Nodes">The snapshots of the nodes. There is at least one.</param>
/// <param name="Absent">An explanation for each member that has no snapshot.</param>
internal sealed record RestorePoint(long AtMs, IReadOnlyList<NodeSnapshot> Nodes, IReadOnlyList<string> Absent)
{
    /// <summary>The newest cluster map in any of the snapshots.</summary>
    internal ClusterMap Map => field ??= Nodes.Select(Coverage.MapOf).MaxBy(static map => map.Epoch)!;

    /// <summary>Partitions that may lack acknowledged writes.</summary>
    internal IReadOnlyList<int> Uncovered => field ??= Coverage.Uncovered(Nodes, Map.PartitionCount, AtMs);

    /// <summary>See <see cref="Coverage.CommonCutMs"/>.</summary>
    internal long? CommonCutMs => Coverage.CommonCutMs(Nodes, Map.PartitionCount, AtMs);

    /// <summary>
    /// Returns the partitions that would be uncovered after applying a function to each shard snapshot.
    /// </summary>
    internal IReadOnlyList<int> UncoveredIf(Func<NodeSnapshot, ShardSnapshot, ShardSnapshot> revise) =>
        Revised(revise).Uncovered;

    internal RestorePoint Revised(Func<NodeSnapshot, ShardSnapshot, ShardSnapshot> revise) => new(
        AtMs,
        [.. Nodes.Select(node => node with { Shards = [.. node.Shards.Select(shard => revise(node, shard))] })],
        Absent);
}
