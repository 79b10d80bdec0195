
namespace Torc.Core.Maps;

/// <summary>
/// The progress of a partition's move. The numbers are persisted and sent to peers, so they must not change.
/// </summary>
public enum MoveStage : byte
{
    /// <summary>The move has not begun, and does not affect requests.</summary>
    Planned = 1,

    /// <summary>
    /// The move has begun, so every request needs a quorum of both the current and the new replica set.
    /// </summary>
    Pending = 2,
}

/// <summary>The target replica set of a partition, in order of preference.</summary>
/// <remarks>
/// The map stores the target of each move instead of only the operator's request. If the planning node dies, its
/// successor therefore continues with the same plan, even if it runs a different version of the planner.
/// </remarks>
public sealed class ReplicaMove(MoveStage stage, ushort[] replicas)
{
    public MoveStage Stage { get; } = stage;

    public ReadOnlySpan<ushort> Replicas => replicas;
}
