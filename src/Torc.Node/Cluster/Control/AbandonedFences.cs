using Torc.Core.Maps;
using Torc.Core.Topology;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Unblocks a database after an unfinished change of its conflict resolution policy. Such a change first puts a fence,
/// which delays the database's requests, into the cluster map (the shared configuration). If its node then dies, the
/// fence remains. Lifting a fence is always safe, because the policy change fails if its fence is gone. FenceEpoch is
/// the map version that set the fence, or 0 if there is none.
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
