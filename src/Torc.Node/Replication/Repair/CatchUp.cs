using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Repair;
using Torc.Core.Topology;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Schedules a shard's repair exchanges (<see cref="ExchangeOperation"/>), a bounded number at a time. An exchange
/// pulls one partition's differing rows from peers. A replica counts toward quorums only while it is in sync. A refresh
/// is an exchange by which an in-sync replica gets the writes that it has missed, such as during an outage.
/// </summary>
/// <remarks>
/// Two kinds of replicas have priority: those that are not in sync, which pull until
/// <see cref="CompletionRule"/> is met, and those that remain in a shrinking replica set, which need the
/// writes of the departing replicas (<see cref="RetainedReplicaRule"/>). Refreshes come next. They are less urgent,
/// because a quorum read finds the missed writes on other replicas; they restore the replication factor and correct
/// DBSIZE. All of them wait until the local Merkle trees are built, so that only the differences are transferred.
/// <para>
/// A partition that is moving here starts out of sync. It pulls from a read quorum of the current replicas, and then
/// from the others that are up. So a topology change only has to wait for <see cref="ShardCore.IsInSync"/>.
/// </para>
/// <para>
/// Packet loss can make a node consider a peer down while the peer notices nothing. Heartbeats therefore count such
/// outages, and the peer pulls when the count changes. A transaction that began during the outage may commit after that
/// pull, so a pull that starts soon after an outage is repeated later.
/// </para>
/// </remarks>
internal sealed class CatchUp(ShardForRepair shard)
{
    /// <summary>
    /// The number of in-sync partitions that pull missed writes concurrently. It is low so that client requests come
    /// first.
    /// </summary>
    private const int RefreshesMax = 1;

    /// <summary>
    /// The exchange of a small partition mostly waits for the network. A node with many partitions therefore runs up to
    /// <see cref="ScaleMax"/> times as many at once, as long as the last one that it has caught up was this small.
    /// </summary>
    private const int SmallPartitionBytes = 1 << 20;
    private const int ScaleMax = 4;

    private const int WatermarkPullFactor = 16;

    /// <summary>A small transaction may take one operation timeout to prepare, and another to commit.</summary>
    private const int TimeoutsPerWrite = 2;

    /// <summary>
    /// Dropped writes are pulled only after this long without a refresh. A lossy link can cause drops all the time, and
    /// their refreshes would otherwise starve all other repair.
    /// </summary>
    private const int DroppedWriteDelayMs = 1_000;

    private readonly Dictionary<ushort, ExchangeOperation> _inProgress = [];
    private readonly HashSet<ushort> _damagedDuringExchange = [];
    private readonly SortedDictionary<ushort, SortedSet<ushort>> _toRefresh = [];
    private readonly SortedDictionary<ushort, (long Offset, ExchangeOperation Exchange)> _awaitingLog = [];
    private readonly SortedSet<(ushort Partition, ushort Peer)> _earlyRefreshes = []; // right after an outage
    private readonly SortedSet<ushort> _withDroppedWrites = []; // partitions
    private readonly SortedDictionary<ushort, long> _changedPartitions = []; // with the time of their refresh
    private readonly HashSet<ushort> _missingWrites = []; // partitions not yet refreshed after a restart or an outage
    private readonly List<ushort> _durablePartitions = [];
    private readonly LocalCatchUp _local = new(shard);
    private (ClusterMap? Map, ushort[] Partitions) _own = (null, []);
    private long _outageWritesEndMicros; // when the writes that began during the last outage should have ended
    private long _droppedWritesDueMicros;
    private int _refreshes, _localExchanges, _watermarkPulls;
    private int _concurrencyMultiplier = 1;

    private int ExchangesMax => shard.Options.ExchangesMax * _concurrencyMultiplier;

    private bool HasFreeSlot => _inProgress.Count - _watermarkPulls < ExchangesMax;

    /// <summary>
    /// Pulls for tombstone collection have a limit of their own, so that neither they nor other repairs can starve.
    /// It is higher, because they find few differences and mostly wait. In a cache, nearly all of them list rows.
    /// </summary>
    private int WatermarkPullsMax =>
        shard.Store.Cache.Evicts ? WatermarkListingsMax : shard.Options.ExchangesMax * WatermarkPullFactor;

    /// <summary>
    /// Listings may need disk reads on both sides, and many of those would delay the clients' reads and time out.
    /// Between data centers, listings mostly wait for the network.
    /// </summary>
    private int WatermarkListingsMax =>
        shard.Options.ExchangesMax * (shard.View.SiteRoundTripMs > 0 ? WatermarkPullFactor : 1);

    private bool MayOutageWritesCommit => shard.Now.MonotonicMicros < _outageWritesEndMicros;

    private ClusterMap Map => shard.View.Map!;

    /// <summary>
    /// Called when the shard gets its first cluster map. A partition of a new cluster, or one without other replicas,
    /// is in sync immediately.
    /// </summary>
    public void OnFormed(bool joinedInThisRun)
    {
        for (ushort partition = 0; partition < Map.PartitionCount; partition++)
        {
            if (!shard.IsMemberOf(partition))
                continue;
            // A node that joins an existing cluster starts at a later epoch, and has to catch up.
            bool isNew = joinedInThisRun && Map.Epoch == Planner.FirstEpoch;
            if (isNew || Map.MembersOf(partition).Length == 1)
                shard.SetInSync(partition, true);
            else
                FetchMissedWrites(partition, SourcesOf(partition));
        }
    }

    /// <summary>
    /// Restarts the exchanges of partitions whose replicas have changed. <see cref="MapChange"/> has already decided
    /// which replicas are in sync.
    /// </summary>
    /// <remarks>
    /// Each replica also pulls from the others once the writes of the old map have ended. It refuses such a write if it
    /// has the new map already, and the write is not sent again if it met its level without this replica.
    /// </remarks>
    public void OnMapChanged(ClusterMap before)
    {
        long oldWritesEndMicros = shard.Deadline(TimeoutsPerWrite * shard.Options.OperationTimeoutMs);
        for (ushort partition = 0; partition < Map.PartitionCount; partition++)
        {
            if (Map.EpochOf(partition) == before.EpochOf(partition))
                continue;
            if (_inProgress.TryGetValue(partition, out ExchangeOperation? exchange))
                exchange.Abandon();
            _awaitingLog.Remove(partition);
            bool wasPulling = _toRefresh.Remove(partition)
                || exchange is { Purpose: ExchangePurpose.Refresh or ExchangePurpose.CatchUp };
            if (!shard.IsMemberOf(partition))
                continue;
            _changedPartitions[partition] = oldWritesEndMicros;
            if (wasPulling)
                Refresh(partition, SourcesOf(partition));
        }
    }

    /// <summary>
    /// Schedules pulls from a peer after either node considered the other down, because this node may have missed
    /// writes.
    /// </summary>
    public void OnOutageEnded(ushort node)
    {
        foreach (ushort partition in OwnPartitions())
        {
            if (!Map.IsReplica(partition, node) || !shard.IsMemberOf(partition))
                continue;
            _outageWritesEndMicros = shard.Deadline(TimeoutsPerWrite * shard.Options.OperationTimeoutMs);
            FetchMissedWrites(partition, [node]);
            _local.OnOutageEnded(partition, node);
        }
    }

    /// <summary>
    /// Schedules a pull from the other replicas, because this replica has dropped a write that they may have stored.
    /// </summary>
    public void OnWriteDropped(ushort partition) => _withDroppedWrites.Add(partition);

    /// <summary>
    /// Starts an anti-entropy exchange with one replica. Returns false if the caller must try again later.
    /// </summary>
    public bool TryCompare(ushort partition, ushort peer, bool onlyTrees)
    {
        if (_inProgress.ContainsKey(partition) || !HasFreeSlot)
            return false;
        Start(partition, [peer], onlyTrees ? ExchangePurpose.CompareTrees : ExchangePurpose.Compare);
        return true;
    }

    /// <summary>
    /// Starts an exchange with one replica for tombstone collection, which needs all replicas to have a tombstone
    /// before it is discarded. Returns false if the caller must try again later.
    /// </summary>
    public bool TryPullForWatermark(ushort partition, ushort peer)
    {
        if (_inProgress.ContainsKey(partition) || _watermarkPulls >= WatermarkPullsMax)
            return false;
        _watermarkPulls++;
        Start(partition, [peer], ExchangePurpose.Watermark);
        return true;
    }

    /// <summary>
    /// Starts an exchange with all other replicas before a change feed starts, or returns null if this replica is not
    /// ready. The caller limits the number of these exchanges.
    /// </summary>
    public ExchangeOperation? TryPullFromAll(ushort partition)
    {
        AbandonSettlingPull(partition);
        return shard.IsInSync(partition) && !_inProgress.ContainsKey(partition) && shard.Trees.IsReady(partition)
            ? Start(partition, SourcesOf(partition), ExchangePurpose.StartFeed)
            : null;
    }

    public bool IsInProgress(ushort partition) => _inProgress.ContainsKey(partition);

    /// <summary>Whether another pull for tombstone collection may list rows.</summary>
    public bool MayListForWatermark => WatermarkListingsMax
        > _inProgress.Values.Count(static each => each is { Purpose: ExchangePurpose.Watermark, IsListing: true });

    /// <summary>A partition that waits for its Merkle trees to be built, or null.</summary>
    public ushort? PartitionAwaitingTrees { get; private set; }

    /// <summary>Whether a finished exchange waits for its rows to become durable.</summary>
    public bool AwaitsLog => _awaitingLog.Count > 0;

    /// <summary>Whether a replica has caught up, but may not count until a promise that it bypassed ends.</summary>
    public bool AwaitsBypassedPromise => _awaitingLog.Keys.Any(shard.Promises.IsAnyBypassed);

    public void Run()
    {
        PartitionAwaitingTrees = null;
        FinishLoggedExchanges();
        ForgetRefreshedPartitions();
        AbandonWaitsForRetiringDataCenters();
        if (_local.IsEnabled)
            StartLocalExchanges();
        foreach (ushort partition in OwnPartitions())
        {
            if (!HasFreeSlot)
                break;
            bool isWanted = (!shard.IsInSync(partition) || shard.IsBehind(partition))
                && !(_local.IsEnabled && _local.IsDue(partition)) && !NeedsUnreachableDataCenter(partition);
            if (isWanted)
                AbandonSettlingPull(partition);
            if (isWanted && !_inProgress.ContainsKey(partition) && !_awaitingLog.ContainsKey(partition) && IsReady(partition))
                Start(
                    partition, SourcesOf(partition),
                    shard.IsInSync(partition) ? ExchangePurpose.CatchUp : ExchangePurpose.RestoreSync);
        }
        RepeatEarlyRefreshes();
        RefreshAfterDroppedWrites();
        RefreshChangedPartitions();
        // An active-active database reads only within one data center, so clients do not see missed writes of other
        // data centers until a refresh. Run more refreshes at once.
        int refreshesMax = Map.HasActiveActive ? Math.Max(RefreshesMax, shard.Options.ExchangesMax - 1) : RefreshesMax;
        while (_toRefresh.Count > 0 && _refreshes < refreshesMax * _concurrencyMultiplier && HasFreeSlot)
        {
            (ushort partition, SortedSet<ushort> peers) = _toRefresh.First();
            AbandonSettlingPull(partition);
            if (shard.IsInSync(partition) && !_inProgress.ContainsKey(partition) && !IsReady(partition))
                break;
            // Wait for a running comparison. It is short, but cannot replace the refresh, because it may have begun
            // before the outage ended, or use another peer.
            if (_inProgress.GetValueOrDefault(partition) is { RunsUntilCaughtUp: false })
                break;
            _toRefresh.Remove(partition);
            if (MayOutageWritesCommit)
                _earlyRefreshes.UnionWith(peers.Select(peer => (partition, peer)));
            // A catch-up schedules its own refresh from the remaining peers when it ends.
            if (_inProgress.ContainsKey(partition) || !shard.IsInSync(partition))
                continue;
            _refreshes++;
            Start(partition, [.. peers], ExchangePurpose.Refresh);
        }
    }

    /// <summary>The node's partitions on this shard. They are cached, because each tick visits them.</summary>
    private ushort[] OwnPartitions()
    {
        if (_own.Map != Map)
            _own = (Map, [.. Map.PartitionsOf(shard.View.Self).ToArray().Where(each => shard.OwnsPartition(each))]);
        return _own.Partitions;
    }

    /// <summary>
    /// Repeats the refreshes that directly followed an outage. A transaction that began during the outage is not sent
    /// to this replica, and the peer may have stored it only after the refresh. Waiting refreshes go first, because
    /// they usually find far more writes.
    /// </summary>
    private void RepeatEarlyRefreshes()
    {
        if (_earlyRefreshes.Count == 0 || _toRefresh.Count > 0 || MayOutageWritesCommit)
            return;
        foreach ((ushort partition, ushort peer) in _earlyRefreshes)
        {
            if (shard.IsMemberOf(partition) && Map.IsReplica(partition, peer) && IsSource(peer))
                Refresh(partition, [peer]);
        }
        _earlyRefreshes.Clear();
    }

    private void RefreshAfterDroppedWrites()
    {
        if (_withDroppedWrites.Count == 0 || _toRefresh.Count > 0 || _refreshes > 0)
            _droppedWritesDueMicros = shard.Deadline(DroppedWriteDelayMs);
        if (shard.Now.MonotonicMicros < _droppedWritesDueMicros)
            return;
        foreach (ushort partition in _withDroppedWrites)
        {
            if (shard.IsMemberOf(partition))
                Refresh(partition, SourcesOf(partition));
        }
        _withDroppedWrites.Clear();
        _droppedWritesDueMicros = shard.Deadline(DroppedWriteDelayMs);
    }

    private void RefreshChangedPartitions()
    {
        if (_changedPartitions.Count == 0)
            return;
        long nowMicros = shard.Now.MonotonicMicros;
        foreach ((ushort partition, _) in _changedPartitions.Where(each => each.Value <= nowMicros).ToArray())
        {
            _changedPartitions.Remove(partition);
            if (shard.IsMemberOf(partition))
                Refresh(partition, SourcesOf(partition));
        }
    }

    /// <summary>A pull for tombstone collection gives way, because its turn to list rows may be far off.</summary>
    private void AbandonSettlingPull(ushort partition)
    {
        if (_inProgress.GetValueOrDefault(partition) is { Purpose: ExchangePurpose.Watermark, IsListing: false } pull)
            pull.Abandon();
    }

    /// <summary>Frees the slots of such exchanges, because other replicas may need them to get back in sync.</summary>
    private void AbandonWaitsForRetiringDataCenters()
    {
        foreach (ExchangeOperation exchange in _inProgress.Values)
        {
            if (exchange is not { IsWaitingForPeers: true, IsForMove: true, HasPulledFromRetiringDataCenters: false })
                continue;
            exchange.Abandon();
            return; // that has changed the dictionary, so the others follow on later ticks
        }
    }

    /// <summary>Whether a pull for a move would have to wait for a data center that loses the partition.</summary>
    private bool NeedsUnreachableDataCenter(ushort partition) =>
        Map.IsMoving(partition) && (shard.IsInSync(partition) || Map.IsIncomingReplica(partition, shard.View.Self))
        && !CanPullFromRetiringDataCenters(partition);

    private bool CanPullFromRetiringDataCenters(ushort partition) =>
        RetainedReplicaRule.RetiringDataCenters(Map, partition).All(dataCenter =>
        {
            int members = Map.ReplicasOf(partition).ToArray().Count(node => Map.DataCenterOf(node) == dataCenter);
            ushort[] sources = Array.FindAll(SourcesOf(partition), node => Map.DataCenterOf(node) == dataCenter);
            int inSync = sources.Count(node => shard.View.IsUp(node) && shard.View.IsPeerInSync(node, partition));
            return sources.All(shard.View.IsUp) || CompletionRule.MeetsLocalQuorums(members, inSync);
        });

    /// <summary>
    /// Starts catch-ups within this data center. They have a separate limit, because full catch-ups occupy their slots
    /// while they wait for peers.
    /// </summary>
    private void StartLocalExchanges()
    {
        foreach (ushort partition in OwnPartitions())
        {
            if (_localExchanges >= shard.Options.ExchangesMax)
                break;
            if (!_local.IsDue(partition) || _awaitingLog.ContainsKey(partition))
                continue;
            if (_inProgress.GetValueOrDefault(partition) is { IsWaitingForPeers: true } waiting)
                waiting.Abandon();
            AbandonSettlingPull(partition);
            if (_inProgress.ContainsKey(partition) || !IsReady(partition))
                continue;
            _localExchanges++;
            _local.OnStarted(partition);
            Start(partition, Array.FindAll(SourcesOf(partition), _local.IsInSameDataCenter), ExchangePurpose.RestoreLocalSync);
        }
    }

    /// <summary>
    /// Called when a damaged record is found. A running exchange may have compared that record already, so another
    /// exchange has to follow.
    /// </summary>
    public void OnDamaged(ushort partition)
    {
        _awaitingLog.Remove(partition);
        if (_inProgress.ContainsKey(partition))
            _damagedDuringExchange.Add(partition);
    }

    public void OnExchanged(ExchangeOperation exchange)
    {
        ushort partition = exchange.Partition;
        _inProgress.Remove(partition);
        if (exchange.Purpose is ExchangePurpose.RestoreSync or ExchangePurpose.CatchUp or ExchangePurpose.Refresh)
            _concurrencyMultiplier = exchange.WasAbandoned ? 1 : ScaleAfter(partition);
        bool wasDamaged = _damagedDuringExchange.Remove(partition);
        bool isLocal = exchange.Purpose == ExchangePurpose.RestoreLocalSync;
        _localExchanges -= isLocal ? 1 : 0;
        _watermarkPulls -= exchange.Purpose == ExchangePurpose.Watermark ? 1 : 0;
        if (!exchange.RunsUntilCaughtUp && !(isLocal && exchange.IsLocallyComplete))
        {
            _refreshes -= exchange.Purpose == ExchangePurpose.Refresh ? 1 : 0;
            return;
        }
        if (exchange.WasAbandoned)
            return;
        shard.Trees.OnCaughtUp(partition);
        if (wasDamaged || (exchange.Purpose == ExchangePurpose.CatchUp && !shard.IsInSync(partition)))
            return;
        _awaitingLog[partition] = (shard.Store.AppendedOffset, exchange);
        FinishLoggedExchanges();
    }

    /// <summary>Returns the concurrency multiplier to use after this partition has caught up.</summary>
    private int ScaleAfter(ushort partition)
    {
        int scale = Math.Min(Map.PartitionLimitMultiplier, ScaleMax);
        long bytes = 0;
        for (int keyspace = 0; scale > 1 && keyspace <= byte.MaxValue; keyspace++)
            bytes += shard.Store.Counts((byte)keyspace, partition).Bytes;
        return bytes <= SmallPartitionBytes ? scale : 1;
    }

    /// <summary>
    /// Declares replicas in sync once the data that they pulled is durable. Other nodes rely on that, and may drop
    /// their own replicas.
    /// </summary>
    private void FinishLoggedExchanges()
    {
        if (_awaitingLog.Count == 0)
            return;
        _durablePartitions.Clear();
        foreach ((ushort partition, (long offset, _)) in _awaitingLog)
        {
            // The catch-up may have stored a row that this replica had promised a Paxos proposer to reject
            // (PromisedRows). Wait until that promise ends, so that no quorum counts a replica that has broken it.
            if (shard.IsLogDurableUpTo(offset) && !shard.Promises.IsAnyBypassed(partition))
                _durablePartitions.Add(partition);
        }
        foreach (ushort partition in _durablePartitions)
        {
            ExchangeOperation exchange = _awaitingLog[partition].Exchange;
            // First adopt two timestamps from the peers. Tombstones up to the GC watermark may be gone, so an in-sync
            // replica must not let writes that old recreate a key. Up to PeerProvenLiveMax, a peer is known to have
            // missed no delete, which now holds for this replica too.
            if (exchange.RestoresSync
                && !shard.GcWatermarks.TryAdoptFromPeers(
                    shard.ForTombstoneGc, partition, exchange.PeerWatermarkMax, exchange.PeerProvenLiveMax))
                continue;
            _awaitingLog.Remove(partition);
            if (exchange.Purpose == ExchangePurpose.RestoreLocalSync)
            {
                shard.Rows.OnCaughtUp(partition);
                shard.SetLocallyInSync(partition, true);
                continue;
            }
            if (exchange.Purpose == ExchangePurpose.RestoreSync)
            {
                shard.Rows.OnCaughtUp(partition);
                shard.SetInSync(partition, true);
            }
            else if (!shard.IsInSync(partition))
            {
                // The replica has since learned that its peers collected tombstones without it. It may have missed
                // those deletes, and needs a full catch-up.
                continue;
            }
            if (exchange.HasPulledFromRetiringDataCenters)
                shard.SetBehind(partition, false);
            Refresh(partition, exchange.UnaskedSources);
        }
    }

    private bool IsReady(ushort partition)
    {
        bool isReady = shard.Trees.IsReady(partition);
        if (!isReady)
            PartitionAwaitingTrees ??= partition;
        return isReady;
    }

    /// <summary>Returns the partition's other current replicas, except those that are permanently gone.</summary>
    private ushort[] SourcesOf(ushort partition)
    {
        var sources = new List<ushort>();
        foreach (ushort node in Map.ReplicasOf(partition))
        {
            if (IsSource(node))
                sources.Add(node);
        }
        if (RecoverySources.FirstSource(Map, partition, shard.View.Self) is { } first)
        {
            sources.Remove(first);
            sources.Insert(0, first);
        }
        return [.. sources];
    }

    private bool IsSource(ushort replica) => replica != shard.View.Self && Map.NodeOf(replica)!.State != NodeState.Gone;

    private void FetchMissedWrites(ushort partition, IEnumerable<ushort> peers)
    {
        Refresh(partition, peers);
        _missingWrites.Add(partition);
        shard.Repairs.PartitionsMissingWrites = _missingWrites.Count;
    }

    private void ForgetRefreshedPartitions()
    {
        if (_missingWrites.Count == 0)
            return;
        _missingWrites.RemoveWhere(partition => !shard.IsMemberOf(partition) || IsRefreshed(partition));
        shard.Repairs.PartitionsMissingWrites = _missingWrites.Count;
    }

    private bool IsRefreshed(ushort partition) =>
        !_toRefresh.ContainsKey(partition) && shard.IsInSync(partition) && !_awaitingLog.ContainsKey(partition)
        && _inProgress.GetValueOrDefault(partition)?.Purpose
            is not (ExchangePurpose.Refresh or ExchangePurpose.CatchUp);

    private void Refresh(ushort partition, IEnumerable<ushort> peers)
    {
        if (!_toRefresh.TryGetValue(partition, out SortedSet<ushort>? known))
            _toRefresh.Add(partition, known = []);
        known.UnionWith(peers);
    }

    private ExchangeOperation Start(ushort partition, ushort[] sources, ExchangePurpose purpose)
    {
        int replicas = purpose == ExchangePurpose.RestoreLocalSync
            ? Map.ReplicasOf(partition).ToArray().Count(_local.IsInSameDataCenter)
            : Map.ReplicasOf(partition).Length;
        var exchange = new ExchangeOperation(shard, partition, sources, replicas, purpose);
        _inProgress.Add(partition, exchange);
        shard.Operations.Add(exchange, shard.Deadline(shard.Options.ExchangeTimeoutMs));
        exchange.Begin();
        return exchange;
    }
}
