using Torc.Core.Maps;

namespace Torc.Core.Changes;

/// <summary>What an operator asks of the cluster. One change is under way at a time.</summary>
public abstract record ChangeRequest
{
    /// <summary>Nodes come in. Their ids are given by the plan; what they say for an id is ignored.</summary>
    public sealed record Join(IReadOnlyList<NodeInfo> Nodes) : ChangeRequest;

    /// <summary>Nodes that are gone for ever are taken out. The plan is that of <see cref="Leave"/>; nobody waits for what they could still tell.</summary>
    public sealed record Remove(IReadOnlyList<ushort> Nodes) : ChangeRequest;

    /// <summary>Nodes go, and others take over their copies first.</summary>
    public sealed record Leave(IReadOnlyList<ushort> Nodes) : ChangeRequest;

    /// <summary>A new node takes exactly what another one holds, which goes, or is gone for ever.</summary>
    public sealed record Replace(ushort Old, NodeInfo New, bool IsGone = false) : ChangeRequest;

    public sealed record Weight(ushort Node, int Value) : ChangeRequest;

    /// <summary>One node gets as much more weight as another gets less, so that the others keep their parts.</summary>
    public sealed record MoveWeight(ushort From, ushort To, int Amount) : ChangeRequest;

    /// <summary>A member is in another rack of its data center.</summary>
    public sealed record Rack(ushort Node, string Name) : ChangeRequest;

    /// <summary>Replicas move to neighbors in a ring, as in a new cluster of the same nodes.</summary>
    public sealed record Rebalance : ChangeRequest;

    /// <summary>A lost data center gets its replicas back, on these new nodes and on any that have joined.</summary>
    public sealed record Failback(string DataCentre, IReadOnlyList<NodeInfo> Nodes) : ChangeRequest;

    /// <summary>A lost data center is no longer expected back.</summary>
    public sealed record ForgetLost(string DataCentre) : ChangeRequest;

    public sealed record ReplicationFactor(Maps.ReplicationFactor Copies) : ChangeRequest;

    public sealed record Keyspaces(IReadOnlyList<KeyspaceSettings> Settings) : ChangeRequest;
}
