using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Chooses the nodes that an agreement on a GC watermark leaves out. Waiting is preferred, because a replica that was
/// left out has to catch up before it counts again. <see cref="LeftOutRule"/> says what is safe.
/// </summary>
/// <remarks>
/// Unless memory is about to run out, a node is not left out while another node reports it as alive, because two nodes
/// that merely cannot reach each other would take turns in leaving each other out. Below cluster level 10, only caches
/// leave out a node that is not gone.
/// </remarks>
internal sealed class AbsentNodes(ShardForTombstoneGc shard)
{
    /// <summary>An absence is long after this many times <see cref="NodeOptions.AbsenceMs"/>.</summary>
    private const int LongAbsenceFactor = 4;

    private readonly AbsenceTimer _absent = new(shard); // unreachable, or has a replica that is catching up
    private readonly AbsenceTimer _down = new(shard); // no node reports it as alive
    private readonly List<ushort> _leftOut = [];
    private ClusterView? _seen;
    private long _reconnectingUntilMicros;

    /// <summary>
    /// Whether a peer has just returned while this node reached no majority of the nodes. If it was cut off, all its
    /// peers have seemed absent, and those that it has not reached yet are probably healthy.
    /// </summary>
    public bool IsReconnecting => shard.Now.MonotonicMicros < _reconnectingUntilMicros;

    private TombstonePressure Pressure => shard.Tombstones.Pressure;

    public void OnTick()
    {
        ClusterView view = shard.View;
        if (view == _seen)
            return;
        if (view.Map != _seen?.Map)
        {
            _absent.ForgetFormerMembers(view.Map!);
            _down.ForgetFormerMembers(view.Map!);
        }
        if (_seen is not null && HasPeerReturnedToMinority(_seen, view))
            _reconnectingUntilMicros = shard.Deadline(shard.Options.PeerSilenceMs);
        _seen = view;
        foreach (PeerState peer in view.Peers)
        {
            // The time for which this node was cut off must not count toward a peer's next outage.
            if (IsReconnecting && (peer.IsUp || peer.IsAlive))
            {
                _absent.Forget(peer.Node.Id);
                _down.Forget(peer.Node.Id);
            }
            _absent.Observe(peer.Node.Id, !peer.IsUp || HasReplicaCatchingUp(view.Map!, peer));
            _down.Observe(peer.Node.Id, !peer.IsUp && !peer.IsAlive);
        }
    }

    /// <summary>Returns whether a node has been unreachable or catching up for the minimum wait.</summary>
    public bool HasBeenAbsentLongEnough(ushort node) => _absent.HasLasted(node, shard.Options.AbsenceMs);

    /// <summary>Returns the policy in effect, which is never <see cref="AbsentNodePolicy.Auto"/>.</summary>
    public AbsentNodePolicy PolicyIn(ClusterMap map) => shard.Options.AbsentNodes switch
    {
        AbsentNodePolicy.Auto when map.SkipsAbsentNodes || shard.Store.Cache.Evicts => AbsentNodePolicy.SkipIfSafe,
        AbsentNodePolicy.Auto => AbsentNodePolicy.Wait,
        var policy => policy,
    };

    /// <summary>Returns the nodes to leave out, or null if the partition has to wait for some node.</summary>
    public ushort[]? Choose(ClusterMap map, ushort partition)
    {
        _leftOut.Clear();
        bool areAllGone = true;
        foreach (PeerState peer in shard.View.Peers)
        {
            if (peer.Node.Id == shard.View.Self || CanTakePart(map, partition, peer))
                continue;
            bool isGone = map.NodeOf(peer.Node.Id)!.State == NodeState.Gone && MayLeaveOutGoneNodes(map);
            if (!isGone && !IsOverdue(map, peer))
                return null;
            areAllGone &= isGone;
            _leftOut.Add(peer.Node.Id);
        }
        ReadOnlySpan<ushort> leftOut = CollectionsMarshal.AsSpan(_leftOut);
        return leftOut.IsEmpty
            || (LeftOutRule.LeavesMajority(map, partition, leftOut) && (areAllGone || Allows(map, partition, leftOut)))
            ? leftOut.ToArray()
            : null;
    }

    private static bool HasPeerReturnedToMinority(ClusterView before, ClusterView view) =>
        before.Peers.Count(peer => before.IsUp(peer.Node.Id)) <= before.Peers.Length / 2
        && view.Peers.Any(peer => peer.IsUp && !before.IsUp(peer.Node.Id));

    /// <summary>A node also reports the partitions that it does not store as catching up.</summary>
    private static bool HasReplicaCatchingUp(ClusterMap map, PeerState peer)
    {
        for (int partition = 0; partition < Math.Min(peer.CatchingUp.Length, map.PartitionCount); partition++)
        {
            if (peer.CatchingUp[partition] && map.IsReplica(partition, peer.Node.Id))
                return true;
        }
        return false;
    }

    /// <summary>
    /// The node needs the current map. With an older map, it could still accept writes from a removed node, which is
    /// not part of the agreement.
    /// </summary>
    private static bool CanTakePart(ClusterMap map, ushort partition, PeerState peer) =>
        peer.IsUp && peer.MapEpoch == map.Epoch
        && (!map.IsReplica(partition, peer.Node.Id) || peer.IsInSync(partition));

    /// <summary>Older releases reject hints as soon as such an agreement begins, so they must have none left.</summary>
    private bool MayLeaveOutGoneNodes(ClusterMap map) => map.Level >= ClusterLevel.FinalFenceRejections
        || (map.Level >= ClusterLevel.WatermarksWithoutGoneNodes
            && !shard.View.Peers.Any(static peer => peer is { IsUp: true, HasHints: true }));

    /// <summary>Returns whether collection has waited long enough for a node that cannot take part.</summary>
    private bool IsOverdue(ClusterMap map, PeerState peer)
    {
        if (IsReconnecting && !Pressure.IsCritical)
            return false;
        if (Pressure.IsNoticeable && _down.HasLasted(peer.Node.Id, LongAbsenceFactor * shard.Options.AbsenceMs))
            return true;
        if (!Pressure.IsExcessive || (peer.IsUp && peer.MapEpoch != map.Epoch))
            return false;
        // Without files, or with eviction, tombstones take the place of keys, and memory can fill within seconds.
        if (shard.Store.Cache.Evicts)
            return !peer.IsUp || Pressure.IsCritical;
        if (!shard.IsPersistent && Pressure.IsCritical)
            return true;
        // Two nodes that merely cannot reach each other would take turns in putting each other out of sync.
        return (peer.IsUp || !peer.IsAlive) && HasBeenAbsentLongEnough(peer.Node.Id);
    }

    private bool Allows(ClusterMap map, ushort partition, ReadOnlySpan<ushort> leftOut)
    {
        AbsentNodePolicy policy = PolicyIn(map);
        bool evicts = shard.Store.Cache.Evicts;
        if (policy == AbsentNodePolicy.Wait)
            return false;
        // If any key may be evicted, a lost write is only another eviction.
        if (evicts && !shard.Options.Eviction.OnlyKeysWithTtl && map.LinearizableMask == 0)
            return true;
        // Older releases do not fence scans, and keep their hints for the nodes that are left out. With a single such
        // node, each of those writes is also on its coordinator.
        if (map.Level < ClusterLevel.WatermarksWithoutAbsentNodes && (!evicts || leftOut.Length > 1))
            return false;
        return policy == AbsentNodePolicy.Skip || LeftOutRule.IsSafe(map, partition, leftOut);
    }
}
