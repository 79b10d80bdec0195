using Torc.Base;
using Torc.Core.Placement;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Platform.Logging;

namespace Torc.Hosting.Control;

/// <summary>
/// Logs when this node's replicas start and finish catching up with their peers. Only the control plane calls it, so it
/// needs no lock.
/// </summary>
internal sealed class CatchUpLog(ILogger log)
{
    private const long CheckIntervalMicros = 1_000 * Instant.MicrosPerMs;

    private long? _nextCheckMicros; // null until the node is a member
    private long? _startedMicros;

    /// <param name="node">This node.</param>
    /// <param name="hadMap">Whether the node's data directory contained a cluster map at startup.</param>
    /// <param name="nowMicros">The monotonic clock.</param>
    internal void Tick(TorcNode node, bool hadMap, long nowMicros)
    {
        if (nowMicros < _nextCheckMicros || node.View is not { Membership: MembershipState.Member, Map: { } map } view)
            return;
        bool isFirstCheck = _nextCheckMicros is null;
        _nextCheckMicros = nowMicros + CheckIntervalMicros;
        // If this process has just founded the cluster, its partitions lack nothing, but the shards may not have marked
        // them as in sync yet.
        bool isNewCluster = node.Control.HasRunSinceFormation && map.Epoch == Planner.FirstEpoch;
        if (isFirstCheck && (isNewCluster || map.ReplicasPerPartition == 1))
            return;
        int behind = 0;
        for (int partition = 0; partition < map.PartitionCount; partition++)
            behind += map.IsReplica(partition, view.Self) && !node.IsInSyncHere(partition) ? 1 : 0;
        if (behind > 0 && _startedMicros is null)
        {
            _startedMicros = nowMicros;
            if (isFirstCheck && !hadMap)
                log.CatchingUpAfterWipe(behind, map.CountReplicasOn(view.Self));
            else
                log.CatchingUp(behind, map.CountReplicasOn(view.Self));
        }
        else if (behind == 0 && _startedMicros is { } startedMicros)
        {
            _startedMicros = null;
            log.CaughtUp((nowMicros - startedMicros) / 1e6);
        }
    }
}
