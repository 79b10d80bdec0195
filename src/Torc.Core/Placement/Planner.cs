using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>Places replicas. Pure and deterministic: every node that plans from the same nodes makes the same map.</summary>
public static class Planner
{
    /// <summary>
    /// With more partitions than this, the replica sets are sorted by their first two replicas. Cluster clients then
    /// see one slot range for each node, and only a few more while a node is down.
    /// </summary>
    private const int InterleavedPartitionsMax = 256;

    /// <summary>Creates the first map of a cluster, with epoch 1.</summary>
    /// <param name="nodes">At least one node, with distinct IDs, in any order.</param>
    /// <param name="partitionCount">A power of two, at most <see cref="Slots.Count"/>.</param>
    /// <param name="factor">
    /// The replication factor, which is capped by the available nodes. If it lists data centers, at least one must have
    /// a node (see <see cref="ReplicationFactor.FindUnknownDataCenter"/>).
    /// </param>
    /// <param name="keyspaces">The database settings, with distinct IDs, in any order.</param>
    /// <param name="warnings">Messages for the operator about requirements that the placement cannot meet.</param>
    /// <param name="level">The cluster level that all the nodes support.</param>
    public static ClusterMap Create(IReadOnlyList<NodeInfo> nodes, int partitionCount, ReplicationFactor factor,
        IReadOnlyList<KeyspaceSettings> keyspaces, out IReadOnlyList<string> warnings, byte level = ClusterLevel.Newest)
    {
        NodeInfo[] sorted = [.. nodes.OrderBy(node => node.Id)];
        List<PlacementPart> parts = PlacementPart.Of(sorted, factor);
        Check.That(PlacementPart.TotalReplicas(parts) > 0);
        int[][] chosen = Choose(parts, partitionCount, level, out warnings);
        PreferenceOrder.Arrange(chosen, sorted.Length, level);
        if (level >= ClusterLevel.ManyPartitions && partitionCount > InterleavedPartitionsMax)
            chosen = [.. chosen.OrderBy(set => set[0]).ThenBy(set => set.ElementAtOrDefault(1))];
        var draft = new ClusterMapDraft
        {
            Level = level,
            ClusterId = 0,
            Epoch = FirstEpoch,
            WantedReplicas = factor,
            SkipsAbsentNodes = level >= ClusterLevel.WatermarksWithoutAbsentNodes,
            Nodes = sorted,
            Removed = [],
            Voters = VoterChoice.Choose(sorted, [], level),
            Keyspaces = [.. keyspaces.OrderBy(keyspace => keyspace.Id)],
            Replicas = [.. chosen.Select(indices => indices.Select(index => sorted[index].Id).ToArray())],
            Moves = new ReplicaMove?[partitionCount],
            PartitionEpochs = [.. Enumerable.Repeat(FirstEpoch, partitionCount)],
        };
        draft.ClusterId = ClusterMapCodec.Digest(draft.ToMap());
        return draft.ToMap();
    }

    /// <summary>The epoch of a new, empty cluster's map.</summary>
    public const ulong FirstEpoch = 1;

    /// <summary>
    /// Returns the node indices of each partition's replicas, by combining the placements of all parts. A part is a
    /// separately planned data center, or the whole cluster.
    /// </summary>
    internal static int[][] Choose(
        List<PlacementPart> parts, int partitionCount, byte level, out IReadOnlyList<string> warnings)
    {
        List<int>[] chosen = [.. Enumerable.Range(0, partitionCount).Select(_ => new List<int>())];
        var allWarnings = new List<string>();
        foreach (PlacementPart part in parts)
        {
            var placement = new ReplicaPlacement(part, partitionCount);
            int[][] sets = placement.Choose(level);
            for (int partition = 0; partition < partitionCount; partition++)
                chosen[partition].AddRange(sets[partition].Select(index => part.Members[index]));
            allWarnings.AddRange(placement.Warnings());
        }
        warnings = allWarnings;
        return [.. chosen.Select(members => members.ToArray())];
    }
}
