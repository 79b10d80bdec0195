// Decides when a node that was paused (SIGSTOP, a frozen container, heavy swapping) may serve clients again.
//
// During the pause the cluster may have changed its map without this node. The map includes the ACL users, so the very
// user whose commands wait in a socket may have been deleted. After a pause, client input therefore waits until a
// majority of the voters (the nodes that decide the map) has answered a heartbeat that was sent after the pause, and
// this node uses the newest map that any answer named. Older messages do not count, because they waited in sockets too.
//
// With several data centers, a failover may also have expelled this node's data center, which only the others know. So
// at least one answer must come from another data center. For the same reason, such a node also waits at startup.
//
// Client input may be read before the first timer tick notices the pause. The permission to serve clients is therefore
// a lease that each tick renews, not a flag that a tick clears.

using Torc.Core.Maps;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Delays clients after a pause. The control plane drives it, and any thread may use the public members.
/// </summary>
public sealed class PauseRecovery
{
    /// <summary>A node that is cut off stops waiting after this long and continues with the map that it has.</summary>
    internal const int WaitMsMax = 3_000;

    /// <summary>
    /// A longer gap between two ticks is a pause. The peer silence timeout applies instead if it is shorter.
    /// </summary>
    private const int PauseMs = 1_000;

    private readonly HashSet<ushort> _answered = [];
    private long _lastTickMicros;
    private long _resumedMicros;
    private long _waitsSinceMicros;
    private long _leaseEndMicros = long.MaxValue;
    private ulong _newestEpoch;
    private bool _isCatchingUp;

    /// <summary>When the last pause was noticed; 0 if there was none.</summary>
    public long ResumedMicros => Volatile.Read(ref _resumedMicros);

    /// <summary>False from the start of a pause until the node has caught up with the cluster map.</summary>
    public bool MayServe(long nowMicros) => nowMicros <= Volatile.Read(ref _leaseEndMicros);

    internal void OnStarted(ClusterMap map, Instant now)
    {
        if (CanFailOver(map))
            BeginWaiting(now);
    }

    /// <summary>Returns true if this tick ends a pause. The caller then sends a heartbeat to every peer.</summary>
    internal bool Tick(Instant now, ClusterView view, NodeOptions options)
    {
        long pauseMicros = Math.Min(PauseMs, options.PeerSilenceMs) * Instant.MicrosPerMs;
        bool wasPaused = _lastTickMicros > 0 && now.MonotonicMicros - _lastTickMicros > pauseMicros;
        _lastTickMicros = now.MonotonicMicros;
        if (wasPaused)
        {
            BeginWaiting(now);
            Volatile.Write(ref _resumedMicros, now.MonotonicMicros);
        }
        _isCatchingUp = _isCatchingUp && !HasNewestMap(view)
            && now.MonotonicMicros - _waitsSinceMicros < WaitMsMax * Instant.MicrosPerMs;
        Volatile.Write(ref _leaseEndMicros, _isCatchingUp ? long.MinValue : now.MonotonicMicros + pauseMicros);
        return wasPaused;
    }

    /// <summary>A peer answered a heartbeat that this node sent at the given time.</summary>
    internal void OnEcho(ushort from, long sentMicros, ulong mapEpoch)
    {
        if (!_isCatchingUp || sentMicros < _waitsSinceMicros || mapEpoch == 0)
            return;
        _answered.Add(from);
        _newestEpoch = Math.Max(_newestEpoch, mapEpoch);
    }

    private static bool CanFailOver(ClusterMap map) => map.DataCenterCount > 1 && map.Level >= ClusterLevel.Failovers;

    private void BeginWaiting(Instant now)
    {
        _isCatchingUp = true;
        _answered.Clear();
        _newestEpoch = 0;
        _waitsSinceMicros = now.MonotonicMicros;
        Volatile.Write(ref _leaseEndMicros, long.MinValue);
    }

    private bool HasNewestMap(ClusterView view)
    {
        if (view is not { Membership: MembershipState.Member, Map: ClusterMap map })
            return true;
        int here = map.DataCenterOf(view.Self);
        if (CanFailOver(map) && !_answered.Any(node => map.IndexOf(node) >= 0 && map.DataCenterOf(node) != here))
            return false;
        int answers = map.Voters.Count(voter => voter == view.Self || _answered.Contains(voter));
        return answers > map.Voters.Count / 2 && map.Epoch >= _newestEpoch;
    }
}
