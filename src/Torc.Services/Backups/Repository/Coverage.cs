using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Services.Backups.Destinations;

namespace Torc.Services.Backups.Repository;

/// <summary>
/// Decides whether the backed-up logs of some nodes cover a partition, that is, contain all of its acknowledged writes.
/// They do if the replicas that are absent or were not in sync could not have acknowledged a write by themselves
/// (<see cref="WriteCoverage"/>). While a partition moves, a write also meets its level in the old replica set.
/// </summary>
/// <remarks>
/// The logs may lack a hint if its node is absent, if that node's log is damaged, or if it delivered and dropped the
/// hint after the target's log was cut.
/// </remarks>
internal static class Coverage
{
    internal static ClusterMap MapOf(NodeSnapshot node) =>
        ClusterMap.TryDecode(node.Map, out ClusterMap? map)
            ? map
            : throw new BackupException(
                $"the cluster map of {node.Folder} cannot be read; use a version of Torc at least as new as the one "
                + "that wrote it");

    /// <summary>
    /// Filters out the nodes that a failover declared lost. If their data center is in fact still running, it keeps
    /// archiving writes that must not be restored.
    /// </summary>
    /// <param name="otherMaps">The cluster maps that nodes without a snapshot had at the restore time.</param>
    internal static List<NodeSnapshot> WithoutLostNodes(List<NodeSnapshot> nodes, params List<ClusterMap> otherMaps)
    {
        List<ClusterMap> maps = [.. nodes.Select(MapOf), .. otherMaps];
        return [.. nodes.Where((node, index) => !maps.Exists(other => DeclaresLost(other, maps[index], node.Id)))];

        // Whether the later map has a newer failover, and no longer lists the node with its data directory (Birth).
        static bool DeclaresLost(ClusterMap later, ClusterMap own, ushort node) =>
            later.Failovers.Id != own.Failovers.Id && later.Failovers.Includes(own.Failovers)
            && !later.HasMember(node, own.NodeOf(node)?.Birth ?? 0);
    }

    /// <summary>Returns the partitions that may lack acknowledged writes.</summary>
    /// <param name="partitions">The number of partitions in the cluster.</param>
    /// <param name="atMs">The point in time, or when the backup was requested. No log was cut (ended) earlier.</param>
    internal static int[] UncoveredPartitions(IReadOnlyList<NodeSnapshot> nodes, int partitions, long atMs)
    {
        // Whole lists the partitions for which a shard was in sync.
        SavedNode[] savedNodes = [.. nodes.Select(static node => new SavedNode(node.Id, MapOf(node), [.. node.Shards.SelectMany(static shard => shard.Whole)]))];
        ClusterMap[] maps = [.. savedNodes.Select(static saved => saved.Map).DistinctBy(static map => map.Epoch)];
        NodeInfo[] members = [.. maps.SelectMany(static map => map.Nodes).DistinctBy(static member => member.Id)];
        ILookup<ushort, NodeSnapshot> logs = nodes.ToLookup(static node => node.Id);

        // A request is always dated after the previous backup, so its time may lie in the future.
        long firstCutMs = nodes.Select(static node => node.TakenMs).Append(atMs).Min();
        return [.. Enumerable.Range(0, partitions).Where(partition =>
        {
            NodeInfo[] mayLackHints =
                [.. members.Where(member => !logs[member.Id].Any(node => HasAllHints(node, partition, firstCutMs)))];
            return !maps.Any(map => IsCovered(map, partition, savedNodes, mayLackHints));
        })];
    }

    /// <summary>
    /// Returns the causal time (Lamport time) at which enough nodes cut their logs to cover every partition, or null.
    /// Those logs contain each transaction completely or not at all. The result is also null if any node has no causal
    /// time, because that node may not have propagated the time to its peers.
    /// </summary>
    internal static long? CommonCutMs(IReadOnlyList<NodeSnapshot> nodes, int partitions, long atMs) =>
        nodes.Any(static node => node.CutMs is null)
            ? null
            : nodes.GroupBy(static node => node.CutMs).OrderByDescending(static cut => cut.Count())
                .FirstOrDefault(cut => UncoveredPartitions([.. cut], partitions, atMs).Length == 0)?.Key;

    /// <summary>
    /// Whether each of the node's hints is still in its log, or reached its target before any log was cut.
    /// </summary>
    private static bool HasAllHints(NodeSnapshot node, int partition, long firstCutMs) => node.Shards.Any(shard =>
        shard.Index == partition % node.Shards.Count && (shard.HintsSettledMs ?? 0) < firstCutMs);

    /// <summary>
    /// Whether a partition is covered under one cluster map. Nodes can be an epoch apart, so a replica counts only if
    /// its own map had the same replica set.
    /// </summary>
    private static bool IsCovered(ClusterMap map, int partition, SavedNode[] savedNodes, NodeInfo[] mayLackHints)
    {
        ushort[] replicas = map.ReplicasOf(partition).ToArray();
        ReplicaSet missing = ReplicaSet.FirstN(replicas.Length);
        foreach (SavedNode saved in savedNodes.Where(saved => saved.InSync.Contains(partition)
            && saved.Map.ReplicasOf(partition).ToArray().Order().SequenceEqual(replicas.Order())))
            missing = missing.Without(Array.IndexOf(replicas, saved.Node));
        return !WriteCoverage.MayMissWrites(map, partition, missing, mayLackHints);
    }

    private sealed record SavedNode(ushort Node, ClusterMap Map, HashSet<int> InSync);
}
