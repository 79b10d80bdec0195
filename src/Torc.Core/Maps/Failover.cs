namespace Torc.Core.Maps;

/// <summary>A node that a failover has fenced. Its birth is the random ID of its data directory.</summary>
public sealed record LostNode(ushort Id, ulong Birth, string PeerAddress);

/// <summary>The record of one declaration that a data center is lost.</summary>
/// <param name="Id">A hash of the lost nodes, the survivors and the map that it was planned on. Never 0.</param>
/// <param name="DataCenter">The data center that was declared lost.</param>
/// <param name="Replicas">The number of replicas per key that a failback restores.</param>
/// <param name="Nodes">The fenced nodes. Empty once the data center is no longer expected back.</param>
public sealed record Failover(ulong Id, string DataCenter, int Replicas, IReadOnlyList<LostNode> Nodes)
{
    /// <summary>
    /// The total replication factor before the failover. If earlier failovers were still awaiting their failbacks, this
    /// is the factor from before the earliest of them.
    /// </summary>
    public int FormerReplicationFactor { get; init; }

    public bool AwaitsFailback => Nodes.Count > 0;
}
