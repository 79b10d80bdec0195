using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Notifications;

namespace Torc.Node.Replication.Expiry;

/// <summary>
/// Notices that this node has started, or has found a peer after having none. It does not know then whether another
/// node has enabled notifications, so expiry has to wait for the peers' announcements. The wait is timed, because a
/// peer without subscribers or notifications announces nothing.
/// </summary>
internal sealed class Reconnection(ShardForExpiry shard)
{
    /// <summary>The wait ends after this time, or after the shorter one from when all peers are up.</summary>
    private const int WaitMsMax = 3_000, WaitWithAllPeersMs = 1_000;

    private ClusterView? _view;
    private bool _isAlone; // no peer is up in _view
    private long _waitsUntilMicros;

    /// <summary>The cluster's time at the last start or reconnection.</summary>
    public long AtMs { get; private set; }

    /// <summary>Whether <c>expired</c> notifications may be enabled on a node that has not said so yet.</summary>
    public bool AwaitsAnnouncements =>
        shard.Now.MonotonicMicros < _waitsUntilMicros && (shard.WantedEvents & KeyEventKinds.Expired) == 0;

    /// <summary>Call this before removing keys, once the cluster is formed.</summary>
    public void Refresh()
    {
        ClusterView view = shard.View;
        if (view == _view)
            return;
        int others = 0, othersUp = 0;
        foreach (PeerState peer in view.Peers)
        {
            others += peer.Node.Id != view.Self ? 1 : 0;
            othersUp += peer.Node.Id != view.Self && peer.IsUp ? 1 : 0;
        }
        if (_view is null || (_isAlone && othersUp > 0))
        {
            AtMs = shard.Now.EarliestMs;
            _waitsUntilMicros = others > 0 && HasRows() ? shard.Deadline(WaitMsMax) : 0;
        }
        if (othersUp == others)
            _waitsUntilMicros = Math.Min(_waitsUntilMicros, shard.Deadline(WaitWithAllPeersMs));
        _view = view;
        _isAlone = others > 0 && othersUp == 0;
    }

    private bool HasRows()
    {
        for (int partition = 0; partition < shard.ClusterPartitionCount; partition++)
        {
            if (shard.OwnsPartition(partition) && shard.Rows.HasRowsIn((ushort)partition))
                return true;
        }
        return false;
    }
}
