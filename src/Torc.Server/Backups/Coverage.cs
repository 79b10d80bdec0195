using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Server.Backups;

/// <summary>
/// Whether copies of some nodes hold every acknowledged write of a partition. They do when the replicas that are left out, or were not whole, could not have
/// acknowledged a write by themselves: neither at QUORUM, nor at the level of any keyspace. While a partition moves a write meets its level in the old set too.
/// </summary>
internal static class Coverage
{
    internal static ClusterMap MapOf(NodeCopy node) =>
        ClusterMap.TryDecode(node.Map, out ClusterMap? map) ? map : throw new BackupException($"the cluster map of {node.Folder} cannot be read: use a torc as new as the one that made it");

    /// <param name="partitions">Of the cluster.</param>
    internal static int[] Uncovered(IReadOnlyList<NodeCopy> nodes, int partitions)
    {
        Copy[] copies = [.. nodes.Select(static node => new Copy(node.Id, MapOf(node), [.. node.Shards.SelectMany(static shard => shard.Whole)]))];
        ClusterMap[] maps = [.. copies.Select(static copy => copy.Map).DistinctBy(static map => map.Epoch)];
        return [.. Enumerable.Range(0, partitions).Where(partition => !maps.Any(map => IsCovered(map, partition, copies)))];
    }

    /// <summary>Nodes may be an epoch apart. A copy counts in the set that its own node went by.</summary>
    private static bool IsCovered(ClusterMap map, int partition, Copy[] copies)
    {
        ushort[] replicas = map.ReplicasOf(partition).ToArray();
        ReplicaSet lacking = ReplicaSet.FirstOf(replicas.Length);
        foreach (Copy copy in copies.Where(copy => copy.Whole.Contains(partition) && copy.Map.ReplicasOf(partition).ToArray().Order().SequenceEqual(replicas.Order())))
            lacking = lacking.Without(Array.IndexOf(replicas, copy.Node));
        return !map.Keyspaces.Select(static keyspace => keyspace.Write).Append(ConsistencyLevel.Quorum).Distinct()
            .Any(level => replicas.Any(coordinator => LevelRules.Of(map, level, partition, coordinator).IsMetBy(lacking)));
    }

    private sealed record Copy(ushort Node, ClusterMap Map, HashSet<int> Whole);
}
