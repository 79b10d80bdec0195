
namespace Torc.Core.Maps;

/// <summary>
/// A node's membership state, which is independent of whether the node is up. The numbers are persisted and sent to
/// peers, so they must not change.
/// </summary>
public enum NodeState : byte
{
    Normal = 0,

    /// <summary>The node is receiving its replicas, and does not vote until it has them.</summary>
    Joining = 1,

    /// <summary>The node is being removed. It keeps each replica until that has moved, and gets no new ones.</summary>
    Leaving = 2,

    /// <summary>
    /// Like <see cref="Leaving"/>, but the operator has declared the node permanently lost, so the cluster does not
    /// wait for it. Requires <see cref="ClusterLevel.GoneNodes"/>.
    /// </summary>
    Gone = 3,
}
