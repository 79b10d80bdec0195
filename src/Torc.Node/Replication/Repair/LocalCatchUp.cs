using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Decides when a replica catches up within its data center, because too many other replicas are away for a full
/// catch-up. It is then locally in sync, and counts toward LOCAL_ONE and LOCAL_QUORUM.
/// </summary>
/// <remarks>
/// For every other purpose the replica is still catching up. It may have lost a QUORUM write that now exists only on
/// the unreachable replicas. <see cref="ShardCore.IsInSync"/> stays false, so code that is unaware of local sync stays
/// correct.
/// </remarks>
internal sealed class LocalCatchUp(ShardForRepair shard)
{
    /// <summary>Partitions that may have missed writes of this data center since their last exchange began.</summary>
    private readonly HashSet<ushort> _stale = [];

    public bool IsEnabled => Map is { DataCenterCount: > 1, Level: >= ClusterLevel.LocalCatchUp };

    private ClusterMap Map => shard.View.Map!;

    public bool IsInSameDataCenter(ushort node) => Map.DataCenterOf(node) == Map.DataCenterOf(shard.View.Self);

    public void OnOutageEnded(ushort partition, ushort node)
    {
        if (IsInSameDataCenter(node) && !shard.IsInSync(partition))
            _stale.Add(partition);
    }

    public void OnStarted(ushort partition) => _stale.Remove(partition);

    /// <summary>Whether, by the peers' last reports, a local catch-up can finish and a full one cannot.</summary>
    public bool IsDue(ushort partition)
    {
        if (shard.IsInSync(partition) || !shard.IsReplicaOf(partition)
            || (shard.IsLocallyInSync(partition) && !_stale.Contains(partition)))
            return false;
        ClusterView view = shard.View;
        ReadOnlySpan<ushort> replicas = Map.ReplicasOf(partition);
        ReplicaSet up = ReplicaSet.Empty, inSync = ReplicaSet.Empty;
        int sources = 0, near = 0, nearInSync = 0;
        foreach (ushort node in replicas)
        {
            near += IsInSameDataCenter(node) ? 1 : 0;
            if (node == view.Self || Map.NodeOf(node)!.State == NodeState.Gone)
                continue;
            int source = sources++;
            if (!view.IsUp(node))
                continue;
            up = up.With(source);
            inSync = view.IsPeerInSync(node, partition) ? inSync.With(source) : inSync;
            nearInSync += IsInSameDataCenter(node) && view.CanPeerServe(node, partition, isLocal: true) ? 1 : 0;
        }
        return CompletionRule.IsLocallyInSync(near, nearInSync)
            && !CompletionRule.IsInSync(replicas.Length, sources, up, inSync);
    }
}
