using Torc.Core.Maps;

namespace Torc.Core.Healing;

/// <summary>
/// Finds out whether the machine of a silent node is permanently gone. Peers cannot tell a dead node from one that is
/// cut off, so the answer has to come from outside the cluster, such as from Kubernetes or a cloud provider.
/// </summary>
public interface IMachineCheck
{
    /// <summary>
    /// Whether a confirmed loss makes the platform start an empty node at the same address, so that the cluster map
    /// does not have to change.
    /// </summary>
    bool RebuildsInPlace { get; }

    /// <summary>Returns at once. The inquiry is answered later, from any thread, and within a bounded time.</summary>
    void Begin(MachineInquiry inquiry);
}

public enum MachineState
{
    /// <summary>The inquiry has not been answered yet.</summary>
    Unknown,

    /// <summary>The machine may still exist, or the check failed.</summary>
    NotConfirmed,
    Gone,
}

/// <summary>One request to an <see cref="IMachineCheck"/>.</summary>
public sealed class MachineInquiry(NodeInfo node)
{
    private volatile MachineState _state;
    private volatile bool _isRevoked;

    public NodeInfo Node { get; } = node;

    public MachineState State => _state;

    /// <summary>
    /// Whether self-healing has withdrawn the request. A check that deletes or powers off anything must then stop.
    /// </summary>
    public bool IsRevoked => _isRevoked;

    public void Revoke() => _isRevoked = true;

    public void Answer(bool isGone) => _state = isGone ? MachineState.Gone : MachineState.NotConfirmed;
}
