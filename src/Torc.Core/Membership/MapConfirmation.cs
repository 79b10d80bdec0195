using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Core.Membership;

/// <summary>
/// Chooses the map that a member adopts after it has lost its disk. The member has forgotten any failover, and a data
/// center that was declared lost may not know that yet. A map from one other data center is therefore held back until a
/// peer's greeting (handshake) from this node's own data center, or from a third one, confirms or replaces it.
/// </summary>
internal sealed class MapConfirmation(NodeInfo self)
{
    /// <summary>
    /// Limits the wait, because the members that could confirm the map may be dead or may have lost their disks too.
    /// </summary>
    private const long WaitMicrosMax = 10_000_000;

    private readonly HashSet<ushort> _withoutMap = [];
    private Greeting? _held;
    private long? _heldSinceMicros;

    /// <summary>Returns the map to adopt, or null if there is none yet.</summary>
    public ClusterMap? Receive(Greeting greeting)
    {
        if (greeting.Map is not { } map)
        {
            if (!greeting.OmitsMap)
                _withoutMap.Add(greeting.Sender.Id);
            return null;
        }
        if (!MayHaveForgottenFailover(map))
            return map;
        if (_held?.Map is { } held && !map.Failovers.Includes(held.Failovers) && held.Failovers.Includes(map.Failovers))
            return Release();
        string origin = greeting.Sender.DataCenter;
        bool isConfirmed = origin == self.DataCenter || (_held is not null && _held.Sender.DataCenter != origin);
        _held = greeting;
        return isConfirmed || !CanBeConfirmed(greeting) ? Release() : null;
    }

    /// <summary>Returns an unconfirmed map once the wait has ended, and otherwise null.</summary>
    public ClusterMap? Tick(Instant now)
    {
        if (_held is null)
            return null;
        _heldSinceMicros ??= now.MonotonicMicros;
        return now.MonotonicMicros - _heldSinceMicros >= WaitMicrosMax || !CanBeConfirmed(_held) ? Release() : null;
    }

    /// <summary>
    /// Whether this node may be a wiped member of a cluster that can fail over. A matching birth (data directory ID)
    /// does not rule that out, because the cluster automatically records the new birth of a node that has an ID.
    /// </summary>
    private bool MayHaveForgottenFailover(ClusterMap map) =>
        map is { DataCenterCount: > 1, Level: >= ClusterLevel.Failovers }
        && AddressCorrection.FindOwnEntry(map, self) is { } listed
        && (listed.Birth != self.Birth || (self.Id != NodeInfo.NoId && map.Epoch > Planner.FirstEpoch));

    private bool CanBeConfirmed(Greeting greeting) => greeting.Map!.Nodes.Any(node =>
        node.DataCenter != greeting.Sender.DataCenter && node.PeerAddress != self.PeerAddress
        && node.State != NodeState.Gone && !_withoutMap.Contains(node.Id));

    private ClusterMap Release()
    {
        ClusterMap map = _held!.Map!;
        _held = null;
        return map;
    }
}
