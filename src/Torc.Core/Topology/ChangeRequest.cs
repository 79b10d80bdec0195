using Torc.Core.Maps;

namespace Torc.Core.Topology;

/// <summary>A topology change that an operator requests. Only one change runs at a time.</summary>
public abstract record ChangeRequest
{
    /// <summary>Adds nodes. The planner assigns their IDs, and ignores the IDs in the request.</summary>
    public sealed record Join(IReadOnlyList<NodeInfo> Nodes) : ChangeRequest;

    /// <summary>
    /// Removes permanently lost nodes. The plan is the same as for <see cref="Leave"/>, but the cluster does not wait
    /// for their data.
    /// </summary>
    public sealed record Remove(IReadOnlyList<ushort> Nodes) : ChangeRequest;

    /// <summary>Removes live nodes after moving their replicas to other nodes.</summary>
    public sealed record Leave(IReadOnlyList<ushort> Nodes) : ChangeRequest;

    /// <summary>
    /// Moves all replicas of one node to a new node. The old node either leaves or is permanently lost.
    /// </summary>
    public sealed record Replace(ushort Old, NodeInfo New, bool IsGone = false) : ChangeRequest;

    public sealed record Weight(ushort Node, int Value) : ChangeRequest;

    /// <summary>Moves weight from one node to another, without changing the other nodes' shares.</summary>
    public sealed record MoveWeight(ushort From, ushort To, int Amount) : ChangeRequest;

    /// <summary>Assigns a member to another rack in its data center.</summary>
    public sealed record Rack(ushort Node, string Name) : ChangeRequest;

    /// <summary>Moves replicas into a ring layout, as in a new cluster of the same nodes.</summary>
    public sealed record Rebalance : ChangeRequest;

    /// <summary>
    /// Restores the replicas of a data center that was declared lost, on these new nodes and on any that have already
    /// joined.
    /// </summary>
    public sealed record Failback(string DataCenter, IReadOnlyList<NodeInfo> Nodes) : ChangeRequest;

    /// <summary>Gives up a lost data center permanently, so that no failback is expected.</summary>
    public sealed record ForgetLost(string DataCenter) : ChangeRequest;

    public sealed record ReplicationFactor(Maps.ReplicationFactor Factor) : ChangeRequest;

    /// <summary>Changes the settings of databases.</summary>
    public sealed record Keyspaces(IReadOnlyList<KeyspaceSettings> Settings) : ChangeRequest;
}
