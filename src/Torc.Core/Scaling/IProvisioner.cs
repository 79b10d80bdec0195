using Torc.Core.Maps;

namespace Torc.Core.Scaling;

/// <summary>Starts nodes and ends them. A call may be repeated, also at another member, and is then to do nothing twice.</summary>
public interface IProvisioner
{
    /// <summary>One word for people.</summary>
    string Name { get; }

    /// <summary>Whether it could end a node if just these others stayed. Answered at once.</summary>
    bool CanGiveBack(string address, IReadOnlyList<NodeInfo> staying) => true;

    /// <summary>Returns at once. The call is ended later, from any thread, and within a bounded time.</summary>
    void Begin(ProvisionerCall call);
}

/// <summary>One order for new nodes, or the giving back of some that are no members.</summary>
/// <param name="Order">The same when an order is repeated, and of no other order of any cluster.</param>
/// <param name="Wanted">Nodes to start, with an empty data directory and members as their seeds; 0 when some are given back.</param>
/// <param name="GivenBack">Peer addresses of the nodes to end, with their data.</param>
/// <param name="Members">Peer addresses of all members.</param>
public sealed record ProvisionerCall(string Order, int Wanted, IReadOnlyList<string> GivenBack, IReadOnlyList<string> Members)
{
    private volatile ProvisionerOutcome? _outcome;
    private volatile bool _isRevoked;

    /// <summary>Its controller may have a successor, who may order new nodes at the same addresses: it is to stop as soon as it can.</summary>
    public bool IsRevoked => _isRevoked;

    /// <summary>Null while it runs.</summary>
    public ProvisionerOutcome? Outcome => _outcome;

    /// <param name="started">Peer addresses as the new nodes tell them, in the order in which they are to join.</param>
    public void Succeed(IReadOnlyList<string> started) => _outcome = new ProvisionerOutcome(started, null);

    public void Fail(string why) => _outcome = new ProvisionerOutcome([], why);

    /// <summary>An order runs on: it harms no member, and its nodes would end with it.</summary>
    public void Revoke() => _isRevoked = Wanted == 0;
}

public sealed record ProvisionerOutcome(IReadOnlyList<string> Started, string? Failure);
