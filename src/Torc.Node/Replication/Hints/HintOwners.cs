using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Node.Replication.Hints;

/// <summary>
/// Decides which nodes must receive a hint (a write kept for a replica that was down, its target) before it is deleted.
/// That is the target, or a quorum of the replicas if the target is permanently lost (Gone), no longer a replica, or
/// left out of tombstone collection.
/// While the partition is moving, every future replica receives the hint too, because it may already have copied the
/// key without this write.
/// </summary>
internal static class HintOwners
{
    /// <summary>Returns the hint's recipients, and how many of them must store it before it is deleted.</summary>
    public static (ushort[] Owners, int Required) Of(ClusterMap map, int partition, ushort target, ushort[] leftOut)
    {
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition), pending = map.MoveTargetsOf(partition);
        int quorum = Levels.Required(ConsistencyLevel.Quorum, replicas.Length);
        ushort[] remaining = Array.FindAll(
            replicas.ToArray(), node => map.NodeOf(node)!.State != NodeState.Gone && !leftOut.Contains(node));
        if (remaining.Length >= quorum)
            replicas = remaining;
        bool isReplica = replicas.Contains(target);
        if (pending.IsEmpty)
            return isReplica ? ([target], 1) : (replicas.ToArray(), quorum);
        List<ushort> owners = isReplica ? [target] : [.. replicas];
        foreach (ushort node in pending)
        {
            if (!owners.Contains(node))
                owners.Add(node);
        }
        return ([.. owners], owners.Count);
    }
}
