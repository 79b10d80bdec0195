using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Server.Services.Backups.Destinations;

namespace Torc.Server.Services.Backups.Repository;

/// <summary>
/// Whether the logs of some nodes hold every acknowledged write of a partition. They do when the replicas that are
/// absent or were not in sync could not have acknowledged a write by themselves, neither at QUORUM nor at the level of
/// any keyspace. While a partition moves, a write meets its level in the old set too.
/// </summary>
/// <remarks>
/// With sloppy quorums, a hint on a node that is no replica can stand in for a replica. The logs may lack that hint if
/// the node is absent, if its log is damaged, or if it delivered and dropped the hint after the target's log was cut.
/// Each such node counts as one more lacking replica in its data centre. The coordinator of a write is a replica and
/// stores the write itself, so only writes of a lacking coordinator can be missed.
/// </remarks>
internal static class Coverage
{
    internal static ClusterMap MapOf(NodeSnapshot node) =>
        ClusterMap.TryDecode(node.Map, out ClusterMap? map)
            ? map
            : throw new BackupException(
                $"the cluster map of {node.Folder} cannot be read; use a version of Torc at least as new as the one "
                + "that wrote it");

    /// <summary>A data center that was wrongly declared lost keeps archiving writes that must not come back.</summary>
    /// <param name="otherMaps">Maps that nodes without a snapshot had by that time.</param>
    internal static List<NodeSnapshot> WithoutLostNodes(List<NodeSnapshot> nodes, params List<ClusterMap> otherMaps)
    {
        List<ClusterMap> maps = [.. nodes.Select(MapOf), .. otherMaps];
        return [.. nodes.Where((node, index) => !maps.Exists(other => LeavesOut(other, maps[index], node.Id)))];

        static bool LeavesOut(ClusterMap later, ClusterMap own, ushort node) =>
            later.Failovers.Id != own.Failovers.Id && later.Failovers.Includes(own.Failovers)
            && !later.HasMember(node, own.NodeOf(node)?.Birth ?? 0);
    }

    /// <param name="partitions">Of the cluster.</param>
    /// <param name="atMs">The point in time, or when the backup was requested. No log was cut earlier.</param>
    internal static int[] Uncovered(IReadOnlyList<NodeSnapshot> nodes, int partitions, long atMs)
    {
        Copy[] copies = [.. nodes.Select(static node => new Copy(node.Id, MapOf(node), [.. node.Shards.SelectMany(static shard => shard.Whole)]))];
        ClusterMap[] maps = [.. copies.Select(static copy => copy.Map).DistinctBy(static map => map.Epoch)];
        NodeInfo[] members = [.. maps.SelectMany(static map => map.Nodes).DistinctBy(static member => member.Id)];
        ILookup<ushort, NodeSnapshot> logs = nodes.ToLookup(static node => node.Id);

        // The time of a request is moved past that of the last backup, and may then lie in the future.
        long firstCutMs = nodes.Select(static node => node.TakenMs).Append(atMs).Min();
        return [.. Enumerable.Range(0, partitions).Where(partition =>
        {
            NodeInfo[] hintsInDoubt =
                [.. members.Where(member => !logs[member.Id].Any(node => HasAllHints(node, partition, firstCutMs)))];
            return !maps.Any(map => IsCovered(map, partition, copies, hintsInDoubt));
        })];
    }

    /// <summary>
    /// The causal time at which enough nodes cut their logs to cover every partition, or null if there is none. Those
    /// logs have all of each transaction or nothing. A node without a causal time may not have passed the time on.
    /// </summary>
    internal static long? CommonCutMs(IReadOnlyList<NodeSnapshot> nodes, int partitions, long atMs) =>
        nodes.Any(static node => node.CutMs is null)
            ? null
            : nodes.GroupBy(static node => node.CutMs).OrderByDescending(static cut => cut.Count())
                .FirstOrDefault(cut => Uncovered([.. cut], partitions, atMs).Length == 0)?.Key;

    /// <summary>Each hint of the node is still in its log, or reached its target before any log was cut.</summary>
    private static bool HasAllHints(NodeSnapshot node, int partition, long firstCutMs) => node.Shards.Any(shard =>
        shard.Index == partition % node.Shards.Count && (shard.HintsSettledMs ?? 0) < firstCutMs);

    /// <summary>Nodes may be an epoch apart. A copy counts in the set that its own node went by.</summary>
    private static bool IsCovered(ClusterMap map, int partition, Copy[] copies, NodeInfo[] hintsInDoubt)
    {
        ushort[] replicas = map.ReplicasOf(partition).ToArray();
        ReplicaSet lacking = ReplicaSet.FirstOf(replicas.Length);
        foreach (Copy copy in copies.Where(copy => copy.Whole.Contains(partition) && copy.Map.ReplicasOf(partition).ToArray().Order().SequenceEqual(replicas.Order())))
            lacking = lacking.Without(Array.IndexOf(replicas, copy.Node));

        // While a partition moves, the coordinator may be a node of the new set.
        ushort[] coordinators = [.. replicas.Where((_, index) => lacking.Contains(index) || map.IsPending(partition))];
        if (map.Keyspaces.Any(static keyspace => keyspace.Sloppy))
            lacking = WithHinted(lacking, map, replicas, hintsInDoubt);
        return !map.Keyspaces.Select(static keyspace => keyspace.Write).Append(ConsistencyLevel.Quorum).Distinct()
            .Any(level => coordinators.Any(node => LevelRules.Of(map, level, partition, node).IsMetBy(lacking)));
    }

    /// <summary>A fallback keeps at most one hint of a write, which counts only in its own data centre.</summary>
    private static ReplicaSet WithHinted(ReplicaSet lacking, ClusterMap map, ushort[] replicas, NodeInfo[] hintsInDoubt)
    {
        foreach (NodeInfo fallback in hintsInDoubt.Where(node => !replicas.Contains(node.Id)))
        {
            foreach (int replica in ReplicaSet.FirstOf(replicas.Length).Except(lacking))
            {
                if (map.NodeOf(replicas[replica])!.DataCentre != fallback.DataCentre)
                    continue;
                lacking = lacking.With(replica);
                break;
            }
        }
        return lacking;
    }

    private sealed record Copy(ushort Node, ClusterMap Map, HashSet<int> Whole);
}
