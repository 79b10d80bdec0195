using Torc.Core.Maps;
using Torc.Core.Replication;

namespace Torc.Node.Replication.Hints;

/// <summary>
/// Decides, by the current cluster map, who must receive a hint before <see cref="HintDelivery"/> deletes it. That is
/// its target, or a quorum of the replicas if the target is gone or no longer a replica. During a move, every future
/// replica receives it too, because the data that they copy may have been read before the hint arrived. A hint is a
/// write that is kept for a replica that was down, its target.
/// </summary>
internal static class HintOwners
{
    /// <summary>Returns the hint's recipients, and how many of them must store it before it is deleted.</summary>
    public static (ushort[] Owners, int Required) Of(ClusterMap map, int partition, ushort target)
    {
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition), pending = map.MoveTargetsOf(partition);
        int quorum = Levels.Required(ConsistencyLevel.Quorum, replicas.Length);
        ushort[] remaining = Array.FindAll(replicas.ToArray(), node => map.NodeOf(node)!.State != NodeState.Gone);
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
