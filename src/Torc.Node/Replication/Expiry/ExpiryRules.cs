using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Core.Rows.Counters;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Routing;
using Torc.Storage;

namespace Torc.Node.Replication.Expiry;

/// <summary>
/// Decides whether each replica may remove an expired row by itself, or whether the key's coordinator has to read a
/// quorum first. docs/internals/expiry.md gives the reasons.
/// </summary>
internal sealed class ExpiryRules(ShardForExpiry shard, AbsentSites absentSites)
{
    private ClusterView? _examinedView; // the view that the next two fields describe
    private bool _areAllUp, _isMapOutdated;

    /// <summary>
    /// Returns whether the row may be a CRDT counter, which stores a separate total of each coordinator's increments.
    /// Wherever an increment can run without Paxos, any number may be one, because this replica may have missed the
    /// totals. <paramref name="isMoving"/> says that its partition has incoming replicas, which can miss them too.
    /// </summary>
    public static bool MayHaveCounterTotals(ClusterMap? map, in RowView row, bool isMoving) =>
        row.HasCounterTotals || (map is { Level: >= ClusterLevel.CounterTotals } && !OneRoundCommands.AreEnabled(map)
            && (map.ReplicasPerPartition > 1 || isMoving)
            && row is { Kind: RowKind.String, IsLoaded: true } && ExtendedFloat.IsNumeric(row.Value));

    /// <summary>Whether no key of a keyspace may be removed locally.</summary>
    public bool NeedsQuorum(byte keyspace) =>
        shard.View.Map is not { Level: >= ClusterLevel.LocalExpiry, HasFences: false } map
        || keyspace >= KeyspaceSettings.UserKeyspacesMax || map.PolicyAt(keyspace) != KeyspacePolicy.Lww
        || (shard.WantedEvents & KeyEventKinds.Expired) != 0;

    /// <summary>
    /// Whether a row may not be removed locally. A change of the TTL may carry the value at the version just above the
    /// one that its coordinator read. If this row consists of several writes, its content may have that version or a
    /// higher one, and its tombstone would cover a change that this replica has missed.
    /// </summary>
    public bool NeedsQuorum(in RecordKey key, in RowView row) =>
        NeedsQuorum(key.Keyspace) || !row.IsExpired(shard.Now.EarliestMs) || !row.IsSingleVersion
        || MayHaveCounterTotals(key, row) || shard.View.Map!.Feeds.Covers(key.Keyspace, key.Key);

    /// <summary>
    /// Whether the cluster map is current enough to remove keys locally. A replica that is cut off may not know that a
    /// change feed now covers them, so it waits, unless it accepts the database's writes in that state too.
    /// </summary>
    public bool MayRemoveLocally(byte keyspace, ushort partition)
    {
        ExamineView();
        if (_isMapOutdated || !shard.IsMemberOf(partition))
            return false;
        ClusterMap map = shard.View.Map!;
        return _areAllUp || HasMajority(partition, dataCenter: null, mustBeInSync: false)
            || map.KeyspaceOf(map.StorageIds.DatabaseOf(keyspace))?.Write
                is ConsistencyLevel.One or ConsistencyLevel.LocalOne or ConsistencyLevel.LocalQuorum;
    }

    /// <summary>
    /// The level at which a coordinator deletes a row. Another data center may have extended the TTL, which would make
    /// the delete premature. That is harmless for most keys, because the write that extends a TTL carries the value,
    /// and so restores it. It cannot carry the totals of a CRDT counter, which other coordinators may still be
    /// incrementing. So a counter is deleted at EACH_QUORUM, which reads every data center first, unless a data center
    /// has been down for too long. A key with a change feed is written and deleted by transactions.
    /// </summary>
    public ConsistencyLevel LevelOf(in RecordKey key, in RowView row)
    {
        if (shard.View.Map!.DataCenterCount == 1 || !MayHaveCounterTotals(key, row)
            || shard.View.Map.Feeds.Covers(key.Keyspace, key.Key))
            return ConsistencyLevel.Quorum;
        return CanMeet(ConsistencyLevel.EachQuorum, key.Keyspace, key.Partition)
            || !absentSites.MayLeaveOut(key.Partition)
            ? ConsistencyLevel.EachQuorum
            : ConsistencyLevel.Quorum;
    }

    /// <summary>Whether enough replicas are up and in sync for a delete at QUORUM or EACH_QUORUM.</summary>
    public bool CanMeet(ConsistencyLevel level, byte keyspace, ushort partition)
    {
        ClusterMap map = shard.View.Map!;
        if (level != ConsistencyLevel.EachQuorum && map.PolicyAt(keyspace) != KeyspacePolicy.ActiveActive)
            return HasMajority(partition, dataCenter: null, mustBeInSync: true);
        foreach (ushort node in map.ReplicasOf(partition))
        {
            if (!HasMajority(partition, map.DataCenterOf(node), mustBeInSync: true))
                return false;
        }
        return true;
    }

    /// <summary>Whether this node is the partition's first healthy replica.</summary>
    public bool IsCoordinator(ushort partition) => shard.IsReplicaOf(partition) && shard.View.Self
        == Router.Coordinator(
            shard.View, CommandKind.ReadModifyWrite, partition, shard.IsInSync(partition), isLocal: false);

    private bool MayHaveCounterTotals(in RecordKey key, in RowView row) =>
        MayHaveCounterTotals(shard.View.Map, row, shard.View.Map!.IsMoving(key.Partition));

    private bool HasMajority(ushort partition, int? dataCenter, bool mustBeInSync)
    {
        ClusterView view = shard.View;
        int replicas = 0, usable = 0;
        foreach (ushort node in view.Map!.ReplicasOf(partition))
        {
            if (dataCenter is not null && view.Map.DataCenterOf(node) != dataCenter)
                continue;
            bool isInSync = node == view.Self ? shard.IsInSync(partition) : view.IsPeerInSync(node, partition);
            replicas++;
            usable += view.IsUp(node) && (isInSync || !mustBeInSync) ? 1 : 0;
        }
        return 2 * usable > replicas;
    }

    private void ExamineView()
    {
        ClusterView view = shard.View;
        if (view == _examinedView)
            return;
        _examinedView = view;
        _areAllUp = true;
        _isMapOutdated = false;
        foreach (PeerState peer in view.Peers)
        {
            _areAllUp &= view.IsUp(peer.Node.Id);
            _isMapOutdated |= peer.IsUp && peer.MapEpoch > view.Map!.Epoch;
        }
    }
}
