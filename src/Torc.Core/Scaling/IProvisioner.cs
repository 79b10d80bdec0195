using Torc.Core.Maps;

namespace Torc.Core.Scaling;

/// <summary>
/// Starts and terminates nodes for the autoscaler. Calls must be idempotent, because a call may be repeated, even on
/// another member.
/// </summary>
public interface IProvisioner
{
    /// <summary>A one-word display name.</summary>
    string Name { get; }

    /// <summary>
    /// Whether the provisioner could terminate the node at the address if exactly the given nodes remained. Must not
    /// block.
    /// </summary>
    bool CanRelease(string address, IReadOnlyList<NodeInfo> staying) => true;

    /// <summary>
    /// Starts the call and returns immediately. The provisioner must complete the call within a bounded time, from any
    /// thread.
    /// </summary>
    void Begin(ProvisionerCall call);
}

/// <summary>
/// A request to a provisioner: either an order for new nodes, or the release of nodes that are not cluster members.
/// </summary>
/// <param name="OrderId">
/// The order's ID. It is unique across clusters, and stays the same when the order is retried.
/// </param>
/// <param name="NodesToAdd">
/// The number of nodes to start, each with an empty data directory and the members as its seeds. It is 0 for a release.
/// </param>
/// <param name="AddressesToRemove">The peer addresses of the nodes to terminate, along with their data.</param>
/// <param name="Members">Peer addresses of all members.</param>
public sealed record ProvisionerCall(string OrderId, int NodesToAdd, IReadOnlyList<string> AddressesToRemove, IReadOnlyList<string> Members)
{
    private volatile ProvisionerOutcome? _outcome;
    private volatile bool _isRevoked;

    /// <summary>
    /// Whether the provisioner should stop as soon as possible, because another member may have taken over autoscaling
    /// and may order new nodes at the same addresses.
    /// </summary>
    public bool IsRevoked => _isRevoked;

    /// <summary>The result, or null while the call is running.</summary>
    public ProvisionerOutcome? Outcome => _outcome;

    /// <param name="started">
    /// The advertised peer addresses of the new nodes, in the order in which they should join.
    /// </param>
    public void Succeed(IReadOnlyList<string> started) => _outcome = new ProvisionerOutcome(started, null);

    public void Fail(string why) => _outcome = new ProvisionerOutcome([], why);

    /// <summary>
    /// Revokes a release. An order keeps running, because it cannot harm a member, and stopping it would also stop the
    /// nodes that it has started.
    /// </summary>
    public void Revoke() => _isRevoked = NodesToAdd == 0;
}

public sealed record ProvisionerOutcome(IReadOnlyList<string> Started, string? Failure);
