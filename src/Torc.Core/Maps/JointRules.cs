using Torc.Core.Replication;

namespace Torc.Core.Maps;

/// <summary>
/// The quorum rules for a moving partition, where both the current and the new replica set must meet the consistency
/// level. Replicas are identified by their index in <see cref="ClusterMap.MembersOf"/>, which lists the current set and
/// then the new replicas.
/// </summary>
/// <remarks>
/// The union of both sets is limited to <see cref="ReplicaSet.ReplicasMax"/> nodes, and quorum rules support several
/// sets anyway. Without a move, a request therefore pays only for one check.
/// <para>
/// A new replica counts toward the new set as soon as it holds the row, even while it is catching up, so a move does
/// not reduce availability. Any write that it has missed is supplied by the current set, in which only in-sync replicas
/// count. The new set's quorum only ensures that a majority of that set holds the row that was written or read, so that
/// requests after the move find it.
/// </para>
/// </remarks>
public static class JointRules
{
    /// <summary>
    /// Whether a replica's reply counts toward a quorum. It must be in sync, or be a new replica in a pending move.
    /// </summary>
    public static bool CountsTowardQuorum(ClusterMap map, int partition, ushort node, bool isInSync) => isInSync || map.IsIncomingReplica(partition, node);

    /// <summary>Returns the quorum rule for a consistency level, which covers both sets if a move is pending.</summary>
    public static QuorumRule Of(ClusterMap map, ConsistencyLevel level, int partition, ushort coordinator)
    {
        ReadOnlySpan<ushort> pending = map.MoveTargetsOf(partition);
        if (pending.IsEmpty)
            return LevelRules.Of(map, level, partition, coordinator);
        ReadOnlySpan<ushort> all = map.MembersOf(partition);
        ReplicaSet target = ReplicaSet.Empty;
        foreach (ushort node in pending)
            target = target.With(all.IndexOf(node));
        QuorumRule rule = default;
        LevelRules.Require(ref rule, map, level, all, ReplicaSet.FirstN(map.ReplicasOf(partition).Length), coordinator);
        LevelRules.Require(ref rule, map, level, all, target, coordinator);
        return rule;
    }
}
