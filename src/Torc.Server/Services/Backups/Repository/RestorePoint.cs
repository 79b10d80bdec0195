using Torc.Core.Maps;

namespace Torc.Server.Services.Backups.Repository;

/// <summary>The logs of a cluster as a backup has them, or as they were at a moment.</summary>
/// <param name="AtMs">The moment, or when the backup was asked for.</param>
/// <param name="Nodes">At least one.</param>
/// <param name="Absent">For each member that is not among them, why.</param>
internal sealed record RestorePoint(long AtMs, IReadOnlyList<NodeSnapshot> Nodes, IReadOnlyList<string> Absent)
{
    /// <summary>The newest that any node had.</summary>
    internal ClusterMap Map => field ??= Nodes.Select(Coverage.MapOf).MaxBy(static map => map.Epoch)!;

    /// <summary>Partitions that may lack acknowledged writes.</summary>
    internal IReadOnlyList<int> Uncovered => field ??= Coverage.Uncovered(Nodes, Map.PartitionCount, AtMs);

    /// <summary>See <see cref="Coverage.CommonCutMs"/>.</summary>
    internal long? CommonCutMs => Coverage.CommonCutMs(Nodes, Map.PartitionCount, AtMs);

    /// <summary>The uncovered partitions, after what is known of each log has been revised.</summary>
    internal IReadOnlyList<int> UncoveredIf(Func<NodeSnapshot, ShardSnapshot, ShardSnapshot> revise) =>
        Revised(revise).Uncovered;

    internal RestorePoint Revised(Func<NodeSnapshot, ShardSnapshot, ShardSnapshot> revise) => new(
        AtMs,
        [.. Nodes.Select(node => node with { Shards = [.. node.Shards.Select(shard => revise(node, shard))] })],
        Absent);
}
