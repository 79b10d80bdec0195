using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>The change to one partition's replica set.</summary>
/// <param name="Partition">The partition number.</param>
/// <param name="Added">The nodes that gain a replica, each of which requires a transfer over the network.</param>
/// <param name="Dropped">The nodes that lose their replica.</param>
public sealed record PartitionChange(int Partition, IReadOnlyList<ushort> Added, IReadOnlyList<ushort> Dropped);

/// <summary>The plan of a topology change, which the operator can review before it runs.</summary>
/// <param name="Refusal">
/// The error message if the change is refused, in which case the other members are empty. Otherwise null.
/// </param>
/// <param name="FirstMap">
/// The first map to propose. It holds the target of every move, and <see cref="Topology.ChangeSteps"/> derives the later
/// maps from it.
/// </param>
/// <param name="Moves">The partitions whose replicas change, in ascending order.</param>
/// <param name="ReplicasAfter">The total number of replicas after the change.</param>
/// <param name="Warnings">Messages for the operator about requirements that the plan cannot meet.</param>
public sealed record PlacementPlan(
    string? Refusal, ClusterMap? FirstMap, IReadOnlyList<PartitionChange> Moves, int ReplicasAfter, IReadOnlyList<string> Warnings)
{
    /// <summary>The number of replicas that are copied to another node.</summary>
    public int ReplicasMoved => Moves.Sum(move => move.Added.Count);

    /// <summary>The fraction of all replicas that is copied.</summary>
    public double ShareMoved => ReplicasAfter == 0 ? 0 : (double)ReplicasMoved / ReplicasAfter;

    /// <summary>Set only for a rebalance.</summary>
    public PeerCounts? Peers { get; init; }

    /// <summary>
    /// The fraction by which the data of each receiving node grows during the change, because nodes drop replicas only
    /// at its end. Nodes without any replicas are left out.
    /// </summary>
    internal Dictionary<ushort, double> PeakGrowth() => Moves
        .SelectMany(move => move.Added)
        .CountBy(node => node)
        .Select(added => (Node: added.Key, Added: added.Value, Held: FirstMap!.CountReplicasOn(added.Key)))
        .Where(counts => counts.Held > 0)
        .ToDictionary(counts => counts.Node, counts => (double)counts.Added / counts.Held);

    internal static PlacementPlan Refused(string why) => new(why, null, [], 0, []);
}
