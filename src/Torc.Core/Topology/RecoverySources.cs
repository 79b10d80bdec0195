using Torc.Core.Maps;

namespace Torc.Core.Topology;

/// <summary>
/// Spreads the rebuilding of a gone (permanently lost) node's replicas over all nodes that still have the data.
/// </summary>
/// <remarks>
/// A new replica gets nearly all rows from the first source that it asks, and only differences from the others. If it
/// followed the partition's preference order, that source would always be one of the gone node's two ring neighbors,
/// which have also taken over its requests. Only the order of the sources changes here, so the rules for when a replica
/// is in sync are not affected.
/// </remarks>
public static class RecoverySources
{
    /// <summary>
    /// Whether a gone node is being rebuilt while replicas are placed on neighbors in a ring. Clusters at an older
    /// level (feature version) scatter their replicas, and therefore have many sources anyway.
    /// </summary>
    public static bool AppliesTo(ClusterMap map) =>
        map.Level >= ClusterLevel.RingPlacement && map.Nodes.Any(static node => node.State == NodeState.Gone);

    /// <summary>
    /// Orders moves so that the replica sets of gone nodes take turns. Consecutive partitions have the same replicas,
    /// so starting them in order would leave most sources idle.
    /// </summary>
    public static List<int> Interleave(ClusterMap map, IEnumerable<int> partitions) => [.. partitions
        .GroupBy(partition =>
            HasGoneReplica(map, partition) ? string.Join(' ', map.ReplicasOf(partition).ToArray().Order()) : "")
        .SelectMany(same => same.Index())
        .OrderBy(turn => turn.Index)
        .Select(turn => turn.Item)];

    /// <summary>
    /// Returns the node that a new replica should ask first, or null if it is not replacing a gone node. Every node
    /// computes the same division of the pending moves from the map, so receivers need not coordinate.
    /// </summary>
    public static ushort? FirstSource(ClusterMap map, int partition, ushort receiver)
    {
        if (!map.IsIncomingReplica(partition, receiver) || !HasGoneReplica(map, partition) || !AppliesTo(map))
            return null;
        (int Partition, ushort Receiver, ushort[] Sources)[] transfers =
        [
            .. from pending in Interleave(map, Enumerable.Range(0, map.PartitionCount).Where(map.IsMoving))
               from node in map.MoveTargetsOf(pending).ToArray()
               where map.IsIncomingReplica(pending, node)
               select (pending, node, NearestSources(map, pending, node)),
        ];

        // Until a transfer is assigned, its load is divided equally among its possible sources.
        var load = new Dictionary<ushort, double>();
        foreach ((_, _, ushort[] sources) in transfers)
            Share(sources, 1);
        foreach (var transfer in transfers.Where(transfer => transfer.Sources.Length > 0))
        {
            Share(transfer.Sources, -1);
            ushort source = transfer.Sources.MinBy(node => load[node]);
            if (transfer.Partition == partition && transfer.Receiver == receiver)
                return source;
            load[source]++;
        }
        return null;

        void Share(ushort[] sources, double amount)
        {
            foreach (ushort source in sources)
                load[source] = load.GetValueOrDefault(source) + amount / sources.Length;
        }
    }

    /// <summary>The surviving replicas in the receiver's data center, or all of them if it has none.</summary>
    private static ushort[] NearestSources(ClusterMap map, int partition, ushort receiver)
    {
        ushort[] all = Array.FindAll(map.ReplicasOf(partition).ToArray(), node => !IsGone(map, node));
        ushort[] local = Array.FindAll(all, node => map.DataCenterOf(node) == map.DataCenterOf(receiver));
        return local.Length > 0 ? local : all;
    }

    private static bool HasGoneReplica(ClusterMap map, int partition) =>
        Array.Exists(map.ReplicasOf(partition).ToArray(), node => IsGone(map, node));

    private static bool IsGone(ClusterMap map, ushort node) => map.NodeOf(node)!.State == NodeState.Gone;
}
