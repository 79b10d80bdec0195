using Torc.Core.Maps;
using Torc.Core.Topology;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// While a database's conflict policy is being changed, a fence in the cluster map delays its requests. This class
/// lifts the fence of a change that was never completed, for example because the node that ran it died. That is safe at
/// any time, because the policy is only set on top of a map that still has the fence. <see cref="ChangeCoordinator"/>
/// proposes the resulting map.
/// </summary>
internal sealed class AbandonedFences
{
    private const int FenceMsMax = 10_000;

    private KeyspaceSettings? _oldest;
    private long _sinceMicros;

    /// <summary>Returns the map without the oldest fence once that fence has lasted too long, or null.</summary>
    public ClusterMap? Next(ClusterMap map, Instant now)
    {
        KeyspaceSettings? oldest = map.HasFences
            ? map.Keyspaces.Where(static keyspace => keyspace.FenceEpoch != 0).MinBy(static fenced => fenced.FenceEpoch)
            : null;
        if (oldest?.FenceEpoch != _oldest?.FenceEpoch)
            _sinceMicros = now.MonotonicMicros;
        _oldest = oldest;
        bool isOverdue = now.MonotonicMicros - _sinceMicros >= FenceMsMax * Instant.MicrosPerMs;
        return oldest is not null && isOverdue ? ChangeSteps.LiftFence(map, oldest.Id) : null;
    }
}
