// A repair exchange: the local replica of a partition pulls what its peers have, one peer after another, while writes
// continue. A replica that is catching up continues until CompletionRule proves that no acknowledged write can be
// missing.
//
// CatchUp starts it. PartitionExchange compares Merkle trees and listings and decides what to fetch, and this class
// does the I/O. A FetchOperation transfers each row. A GC watermark is the timestamp up to which tombstones may have
// been collected.

using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Repair;

internal enum ExchangePurpose
{
    /// <summary>
    /// Brings a replica into sync. It pulls until the completion rule is met, and waits for peers that are down.
    /// </summary>
    RestoreSync,

    /// <summary>
    /// Updates an in-sync replica that stays in a shrinking replica set. It pulls until no acknowledged write can be
    /// missing, and waits for peers that are down.
    /// </summary>
    CatchUp,

    /// <summary>Pulls once from the peers that are up, to get the writes that this replica has missed.</summary>
    Refresh,

    /// <summary>An anti-entropy comparison. It is not retried after a failure, because another round follows.</summary>
    Compare,

    /// <summary>Like <see cref="Compare"/>, but skips the databases that have no Merkle tree.</summary>
    CompareTrees,

    /// <summary>Like <see cref="CompareTrees"/>, as the step before a GC watermark is raised.</summary>
    Watermark,

    /// <summary>Pulls once from the replicas in this data center; see <see cref="LocalCatchUp"/>.</summary>
    RestoreLocalSync,

    /// <summary>Pulls once from all replicas, before a change feed starts.</summary>
    StartFeed,

    /// <summary>Pulls once from one replica for a client's WAIT, beside any exchange that CatchUp runs.</summary>
    Wait,
}

/// <summary>Pulls one partition from the given peers.</summary>
/// <param name="shard">The partition's shard.</param>
/// <param name="partition">A partition that this node stores, or that is moving to it.</param>
/// <param name="sources">The nodes to pull from, in order.</param>
/// <param name="replicas">The size of the partition's replica set, from which the completion rule follows.</param>
/// <param name="purpose">Decides when the exchange ends.</param>
internal sealed class ExchangeOperation(
    ShardForRepair shard, ushort partition, ushort[] sources, int replicas, ExchangePurpose purpose)
    : Operation(shard), IResumable, IOwnTrees
{
    /// <summary>The maximum number of row fetches in flight.</summary>
    private const int FetchesOutstandingMax = 32;

    /// <summary>
    /// The number of failed pulls from the remaining replicas after which a new replica, having already met the
    /// completion rule, gives up on them.
    /// </summary>
    private const int RestFailuresMax = 3;

    /// <summary>After this many attempts in which a row could not be fetched, the next peer is asked first.</summary>
    private const int RowFailuresMax = 16;

    /// <summary>
    /// How long a pull waits before each recheck, which happens on a tick. The last applies to any further ones.
    /// </summary>
    private static readonly int[] SettleMs = [0, 50, 170];

    private static readonly byte[] KeyspaceOrder =
        [KeyspaceSettings.SystemId, .. Enumerable.Range(0, KeyspaceSettings.DataKeyspacesMax).Select(id => (byte)id)];

    private readonly RangeScan _scan = new(shard.ForRows);
    private readonly RangeListing _local = new();
    private PartitionExchange? _exchange;
    private ReplicaSet _finished, // the sources that were pulled from
        _inSyncAtStart; // the finished sources that were in sync when their pull began
    private int _nextFetch, _merged, _fetchedInTick, _restFailures, _rowFailures;
    private int _firstSource; // the index at which the search for the next peer starts
    private long _recheckMicros;
    private ulong _proposedWatermark, // the GC watermark that was being agreed on when the current pull began
        _peerWatermark, // the current peer's GC watermark
        _peerProven; // the timestamp up to which the current peer is known to have missed no delete
    private bool _wantsWatermarks, _wantsPromises, _isRecheckingWatermark;
    private bool _waitsForLog; // the log had no room, so the exchange restarts on the next tick
    private bool _foundNoPeer; // all peers that it needs were down, so it restarts as soon as one is up
    private bool _isEnded;

    public ShardForRepair Shard { get; } = shard;

    public ushort Partition => partition;

    public ExchangePurpose Purpose => purpose;

    public bool IsEnded => _isEnded;

    /// <inheritdoc cref="PartitionExchange.OnlyKey"/>
    public (byte Keyspace, ulong Hash)? OnlyKey { get; init; }

    /// <summary>Takes the result of an exchange that <see cref="CatchUp"/> has not started.</summary>
    public Action<ExchangeOperation>? OnEnded { get; init; }

    public bool HasPulledFromInSyncPeer => !_finished.And(_inSyncAtStart).IsEmpty;

    /// <summary>Whether the exchange has skipped nothing.</summary>
    public bool ComparedEverything { get; private set; } = true;

    /// <summary>Whether the exchange was canceled, for example because the partition's replicas changed.</summary>
    public bool WasAbandoned { get; private set; }

    /// <summary>The highest GC watermark among the in-sync peers that were pulled from.</summary>
    public ulong PeerWatermarkMax { get; private set; }

    /// <summary>
    /// The highest timestamp up to which one of those peers is known to have missed no delete. Fetching that peer's
    /// older rows cannot bring back a deleted key.
    /// </summary>
    public ulong PeerProvenLiveMax { get; private set; }

    /// <summary>
    /// Whether the exchange continues, waiting for peers if necessary, until a completion rule is met.
    /// </summary>
    public bool RunsUntilCaughtUp => purpose is ExchangePurpose.RestoreSync or ExchangePurpose.CatchUp;

    /// <summary>Whether the local replica is out of sync, and so uses the GC watermarks of its in-sync peers.</summary>
    public bool RestoresSync => purpose is ExchangePurpose.RestoreSync or ExchangePurpose.RestoreLocalSync;

    /// <summary>Whether all peers that the exchange still needs are down.</summary>
    public bool IsWaitingForPeers => _exchange is null;

    /// <summary>Whether the exchange is past the comparison of trees, and lists or fetches rows.</summary>
    public bool IsListing =>
        _exchange?.Step is ExchangeStep.AskPeer or ExchangeStep.ScanLocal or ExchangeStep.FetchRows;

    /// <summary>Whether enough peers were pulled from for the replica to be in sync within its data center.</summary>
    public bool IsLocallyComplete => CompletionRule.IsLocallyInSync(replicas, _finished.And(_inSyncAtStart).Count);

    /// <summary>Whether the exchange is needed only because the partition's replicas are changing.</summary>
    public bool IsForMove =>
        purpose == ExchangePurpose.CatchUp || Shard.View.Map!.IsIncomingReplica(partition, Shard.View.Self);

    /// <summary>Whether this replica has the LOCAL_QUORUM writes of all data centers that lose the partition.</summary>
    public bool HasPulledFromRetiringDataCenters => RetainedReplicaRule.RetiringDataCenters(Shard.View.Map!, partition)
        .All(dataCenter => IsMetInDataCenter(dataCenter, CompletionRule.MeetsLocalQuorums));

    /// <summary>
    /// Pulls for a watermark run all the time, and most of their differences are writes in flight. The replicas of a
    /// cache really differ, because each evicts other keys.
    /// </summary>
    private bool ExpectsNoDifferences => purpose == ExchangePurpose.Watermark && !Shard.Store.Cache.Evicts;

    /// <summary>Between data centers, a recheck takes a round trip, which is also enough for the writes.</summary>
    private int RechecksMin => Shard.View.SiteRoundTripMs > 0 ? 1 : SettleMs.Length;

    private bool IsInSync(bool complete, bool isLocallyInSync) =>
        complete || (isLocallyInSync && purpose == ExchangePurpose.RestoreLocalSync);

    public bool TryGetTree(byte keyspace, out MerkleTree? tree) => Shard.Trees.TryGetTree(keyspace, partition, out tree);

    /// <summary>The sources that the exchange has not pulled from.</summary>
    public IEnumerable<ushort> UnaskedSources => sources.Where((_, index) => !_finished.Contains(index));

    /// <summary>
    /// Ends the exchange if its rule is met. Otherwise starts pulling from the next peer that is up, or waits for one.
    /// </summary>
    public void Begin()
    {
        EndPeerExchange();
        bool isComplete = RunsUntilCaughtUp && IsComplete();
        if (isComplete && !PullsFromRemainingPeers)
        {
            End();
            return;
        }
        Shard.Operations.AssignNewId(this);
        if (RestoresSync)
            Shard.GcWatermarks.ObservePeer(partition, PeerWatermarkMax);
        for (int tried = 0; tried < sources.Length; tried++)
        {
            int i = (_firstSource + tried) % sources.Length;
            if (_finished.Contains(i) || !Shard.View.IsUp(sources[i]))
                continue;
            _exchange = new PartitionExchange(
                partition, sources[i], KeyspaceOrder, this,
                onlyTrees: purpose is ExchangePurpose.CompareTrees or ExchangePurpose.Watermark)
            {
                Settles = ExpectsNoDifferences,
                OnlyKey = OnlyKey,
            };
            _proposedWatermark = Shard.Tombstones.Participant.ProposedWatermarkOf(partition);
            break;
        }
        _foundNoPeer = _exchange is null;
        if (_exchange is not null)
            Advance();
        else if (RunsUntilCaughtUp && !isComplete)
            ExtendDeadline();
        else
            End();
    }

    /// <summary>
    /// Whether to keep pulling after the rule is met. A new replica tries all current replicas that are up, because a
    /// write acknowledged at ONE may exist only on a replica that is dropped after the move.
    /// </summary>
    private bool PullsFromRemainingPeers =>
        _restFailures < RestFailuresMax && Shard.View.Map!.IsIncomingReplica(partition, Shard.View.Self);

    /// <summary>Whether the rule is met, and the peer stays a replica, so its writes can be pulled later.</summary>
    private bool CanDoWithout(ushort peer) =>
        RunsUntilCaughtUp && IsComplete() && Shard.View.Map!.MoveTargetsOf(partition).Contains(peer);

    private bool IsComplete()
    {
        if (_finished.Count == sources.Length)
            return true;
        ClusterMap map = Shard.View.Map!;
        // A current replica may get back in sync without the retiring data centers, and pulls from them afterward.
        if (IsForMove && !HasPulledFromRetiringDataCenters)
            return false;
        if (purpose == ExchangePurpose.RestoreSync
            && CompletionRule.HasRejoined(Shard.Tombstones.Rejoins.MissedWatermarkOf(partition), PeerWatermarkMax))
            return true;
        int complete = _finished.And(_inSyncAtStart).Count, own = map.DataCenterOf(Shard.View.Self);
        return purpose == ExchangePurpose.CatchUp
            ? CompletionRule.HasCaughtUp(replicas, complete) && IsMetInDataCenter(own, CompletionRule.HasCaughtUp)
            : CompletionRule.IsInSync(replicas, sources.Length, _finished, _inSyncAtStart)
                && IsMetInDataCenter(own, CompletionRule.MeetsLocalQuorums);
    }

    /// <summary>
    /// Returns whether the replicas in a data center satisfy the rule, or have all been pulled from.
    /// </summary>
    private bool IsMetInDataCenter(int dataCenter, Func<int, int, bool> rule)
    {
        ClusterMap map = Shard.View.Map!;
        int members = 0, complete = 0;
        bool areAllFinished = true;
        foreach (ushort node in map.ReplicasOf(partition))
            members += map.DataCenterOf(node) == dataCenter ? 1 : 0;
        for (int source = 0; source < sources.Length; source++)
        {
            if (map.DataCenterOf(sources[source]) != dataCenter)
                continue;
            areAllFinished &= _finished.Contains(source);
            complete += _finished.And(_inSyncAtStart).Contains(source) ? 1 : 0;
        }
        return areAllFinished || rule(members, complete);
    }

    public void Abandon()
    {
        WasAbandoned = true;
        ComparedEverything = false;
        End();
    }

    public void Resume(ColdRead? finished)
    {
        if (!_isEnded && _exchange is { Step: ExchangeStep.ScanLocal } && ScanLocal(finished))
            Advance();
    }

    public override void OnListReply(ushort from, in ListReply reply)
    {
        if (_exchange is not { Step: ExchangeStep.AskPeer } exchange || exchange.Peer != from)
            return;
        bool isInSync = IsInSync(reply.IsInSync, reply.IsLocallyInSync);
        if (reply.Status == ReadStatus.Answered && exchange.PeerListed(reply.End, isInSync, reply.Listing))
            Advance();
        else
            StartOver();
    }

    public override void OnTreeRootsReply(ushort from, in TreeRootsReply reply)
    {
        if (_exchange is { } asked && _isRecheckingWatermark && asked.Peer == from)
        {
            OnWatermarkRechecked(asked, reply);
            return;
        }
        if (_exchange is not { Step: ExchangeStep.AskRoots } exchange || exchange.Peer != from)
            return;
        if (!reply.TryReadRest(_wantsWatermarks, out _peerWatermark, out _peerProven, out ReadOnlySpan<byte> roots))
        {
            StartOver();
            return;
        }
        _waitsForLog = _wantsPromises && !TryInherit(ref roots);
        if (_waitsForLog)
            return;
        bool isInSync = IsInSync(reply.IsInSync, reply.IsLocallyInSync);
        if (!isInSync)
            _peerWatermark = _peerProven = 0;
        Shard.Tombstones.Participant.OnPeerWatermark(partition, _peerWatermark);
        if (RestoresSync)
            Shard.GcWatermarks.ObservePeer(partition, Math.Max(PeerWatermarkMax, _peerWatermark));
        ulong own = Math.Max(Shard.GcWatermarks.InEffect(partition), PeerWatermarkMax);
        var watermarks = new ExchangeWatermarks(own, _peerProven, RestoresSync ? _peerWatermark : 0)
        {
            CopiesOldTombstones = Shard.CopiesOldTombstones(partition),
        };
        if (exchange.OnPeerRoots(isInSync, roots, watermarks))
            Advance();
        else
            StartOver();
    }

    /// <summary>
    /// Adopts the peer's highest Paxos promise, because this replica may have lost or never received the promises that
    /// a quorum relies on. The promise precedes the Merkle roots in the reply. Returns false if the exchange must retry
    /// later.
    /// </summary>
    private bool TryInherit(ref ReadOnlySpan<byte> rest)
    {
        var from = new ByteReader(rest);
        Version promised = from.ReadVersion();
        rest = from.TakeRest();
        if (from.Failed || promised.Stamp > Version.StampMax)
            return false;
        Shard.Clock.Observe(promised);
        bool isKept = Shard.Promises.TryInherit(partition, promised, out ColdRead? cold);
        if (cold is not null)
            Shard.Park(Shard.Promises, cold);
        return isKept;
    }

    public override void OnTreeNodesReply(ushort from, in TreeNodesReply reply)
    {
        if (_exchange is not { Step: ExchangeStep.AskNodes } exchange || exchange.Peer != from)
            return;
        exchange.OnPeerNodes(reply.Answered, reply.Hashes);
        Advance();
    }

    public override void OnPeerDown(ushort node)
    {
        if (_exchange?.Peer == node)
            StartOver();
    }

    public override void OnTimeout()
    {
        // A peer can be up and yet never answer, for example because its disk has hung. The others may be enough.
        if (_exchange is { Step: not ExchangeStep.ScanLocal } exchange)
            AskLast(exchange.Peer);
        StartOver();
    }

    /// <summary>Ends a wait, or resets the per-tick row limit and continues fetching.</summary>
    public override void OnTick()
    {
        _fetchedInTick = 0;
        if (_waitsForLog || (_foundNoPeer && UnaskedSources.Any(Shard.View.IsUp)))
            StartOver();
        if (_exchange is { Step: ExchangeStep.Settle } && Shard.Now.MonotonicMicros >= _recheckMicros)
        {
            _exchange.Recheck();
            Advance();
        }
        if (_exchange is not { Step: ExchangeStep.FetchRows })
            return;
        // No fetch is in flight because the budget is used up. The peer is not at fault, so extend the deadline.
        if (_nextFetch == _merged)
            ExtendDeadline();
        FetchMore();
    }

    /// <summary>Called when a row that was fetched for <paramref name="exchange"/> has been merged.</summary>
    public void OnRowMerged(PartitionExchange exchange, int rowBytes)
    {
        Shard.RepairBudget.Take(rowBytes);
        if (exchange != _exchange)
            return;
        if (++_merged < exchange.FetchCount)
        {
            FetchMore();
            return;
        }
        exchange.RowsMerged();
        Advance();
    }

    /// <summary>
    /// Returns whether the exchange can continue without a row, so that the row does not hold up all the others. That
    /// is so if nothing relies on the exchange being complete.
    /// </summary>
    public bool TrySkipRow()
    {
        if (purpose is not (ExchangePurpose.Refresh or ExchangePurpose.Compare))
            return false;
        ComparedEverything = false;
        return true;
    }

    /// <summary>The chunks of a row are arriving, so the exchange has not stalled.</summary>
    public void OnRowInTransfer(PartitionExchange exchange)
    {
        if (exchange == _exchange)
            ExtendDeadline();
    }

    /// <summary>Called when a row could not be fetched or stored. Restarts with the same peer or another.</summary>
    public void OnRowFailed(PartitionExchange exchange)
    {
        if (exchange != _exchange)
            return;
        // Repeated failures switch to another peer, because this peer may have lost a page of a large row. That page
        // cannot be fetched elsewhere, since each replica divides a row differently, but the entire row can.
        if (++_rowFailures % RowFailuresMax == 0)
            AskLast(exchange.Peer);
        // Without space an immediate retry would fail again, in a busy loop with the peer.
        if (Shard.Store.IsMemoryFull || Shard.Store.IsDiskFull)
            _waitsForLog = true;
        else
            StartOver();
    }

    private void AskLast(ushort peer) => _firstSource = Array.IndexOf(sources, peer) + 1;

    private void Advance()
    {
        bool more = true;
        while (more)
        {
            ExtendDeadline();
            PartitionExchange exchange = _exchange!;
            more = false;
            switch (exchange.Step)
            {
                case ExchangeStep.AskRoots:
                    _wantsWatermarks = Shard.View.Map!.Level >= ClusterLevel.GcWatermarks;
                    _wantsPromises =
                        Shard.View.Map!.Level >= ClusterLevel.ConflictPolicies && (RunsUntilCaughtUp || RestoresSync);
                    new TreeRootsMessage(Id, _wantsWatermarks, _wantsPromises)
                        .Write(Shard.Outbox.Immediate(exchange.Peer), partition);
                    // The peer delays a catch-up for up to an operation timeout for each transaction that has locked
                    // keys. Do not retry sooner, because each request invalidates this node's votes on those
                    // transactions.
                    if (_wantsPromises && !CanDoWithout(exchange.Peer))
                        DeadlineMicros = Math.Max(DeadlineMicros, Shard.Deadline(Shard.Options.OperationTimeoutMs));
                    break;
                case ExchangeStep.AskNodes:
                    TreeNodesMessage.Write(
                        Shard.Outbox.Immediate(exchange.Peer), partition, Id, exchange.Keyspace, exchange.Level,
                        exchange.NodesToExpand);
                    break;
                case ExchangeStep.Settle:
                    _recheckMicros = Shard.Deadline(SettleMs[Math.Min(exchange.Rechecks, SettleMs.Length - 1)]);
                    more = exchange.Rechecks >= RechecksMin && Shard.CatchUp.MayListForWatermark;
                    if (more)
                        exchange.ListDifferences();
                    break;
                case ExchangeStep.AskPeer:
                    new ListMessage(Id, exchange.Keyspace, exchange.From, exchange.To, Shard.Options.ExchangeRowsPerRange)
                        .Write(Shard.Outbox.Immediate(exchange.Peer), partition);
                    break;
                case ExchangeStep.ScanLocal:
                    more = ScanLocal(null);
                    break;
                case ExchangeStep.FetchRows:
                    _nextFetch = 0;
                    _merged = 0;
                    FetchMore();
                    break;
                default:
                    Finish(exchange);
                    break;
            }
        }
    }

    /// <summary>
    /// Finishes with a peer, after checking that its GC watermark is unchanged if correctness depends on the exchange.
    /// If the watermark rose during the listing, the peer may have collected tombstones before listing them, and the
    /// data that they deleted would survive on this replica.
    /// </summary>
    private void Finish(PartitionExchange exchange)
    {
        if (_wantsWatermarks && exchange.PeerWasInSync && (RestoresSync || purpose == ExchangePurpose.Watermark))
        {
            _isRecheckingWatermark = true;
            new TreeRootsMessage(Id, _wantsWatermarks).Write(Shard.Outbox.Immediate(exchange.Peer), partition);
            return;
        }
        OnPeerFinished(exchange);
    }

    private void OnWatermarkRechecked(PartitionExchange exchange, in TreeRootsReply reply)
    {
        bool isSame = reply.TryReadRest(_wantsWatermarks, out ulong watermark, out _, out _) && watermark == _peerWatermark
            && IsInSync(reply.IsInSync, reply.IsLocallyInSync);
        if (isSame)
            OnPeerFinished(exchange);
        else
            StartOver();
    }

    private void OnPeerFinished(PartitionExchange exchange)
    {
        int peer = Array.IndexOf(sources, exchange.Peer);
        _finished = _finished.With(peer);
        if (exchange.PeerWasInSync)
            _inSyncAtStart = _inSyncAtStart.With(peer);
        ComparedEverything &= !exchange.SkippedKeyspace;
        RecordPeerWatermarks(exchange);
        Begin();
    }

    private void RecordPeerWatermarks(PartitionExchange exchange)
    {
        if (!exchange.PeerWasInSync || exchange.SkippedKeyspace || purpose == ExchangePurpose.Wait)
            return;
        PeerWatermarkMax = Math.Max(PeerWatermarkMax, _peerWatermark);
        PeerProvenLiveMax = Math.Max(PeerProvenLiveMax, _peerProven);
        Shard.Tombstones.Participant.OnPulled(partition, exchange.Peer, _proposedWatermark);
    }

    /// <summary>Handles a failed pull from the current peer, by retrying or ending according to the purpose.</summary>
    private void StartOver()
    {
        if (RunsUntilCaughtUp || purpose is ExchangePurpose.Refresh or ExchangePurpose.RestoreLocalSync)
        {
            _restFailures += RunsUntilCaughtUp && IsComplete() ? 1 : 0;
            Begin();
            return;
        }
        ComparedEverything = false;
        End();
    }

    private void EndPeerExchange()
    {
        if (_exchange is not { } exchange)
            return;
        _isRecheckingWatermark = _waitsForLog = false;
        Shard.Repairs.ExchangeEnded(exchange);
        if (exchange.RowsFetched > 0)
            Shard.Emit(new NodeEvent(NodeEventKind.Repaired, partition, Count: (int)exchange.RowsFetched, Node: exchange.Peer));
        exchange.Dispose();
        _exchange = null;
    }

    /// <summary>
    /// Lists the local rows of the current range. Returns false if it waits for the disk or for log space.
    /// </summary>
    private bool ScanLocal(ColdRead? finished)
    {
        PartitionExchange exchange = _exchange!;
        ScanOutcome outcome = _scan.Run(
            exchange.Keyspace, partition, exchange.From, exchange.To, Shard.Options.ExchangeRowsPerRange, finished,
            out ColdRead? cold);
        if (outcome == ScanOutcome.Cold)
        {
            Shard.Park(this, cold);
            return false;
        }
        // A damaged row is missing from the listing, so the peer's is fetched and replaces it.
        _scan.CopyTo(_local);
        byte keyspace = exchange.Keyspace;
        exchange.LocalListed(_scan.End, _local);
        if (TryPrune(exchange, keyspace, finished))
            return true;
        _waitsForLog = true; // an immediate retry would fail again, in a busy loop with the peer
        return false;
    }

    /// <summary>
    /// Drops the rows that the peers deleted, and whose tombstones they collected, while this replica was out of sync.
    /// </summary>
    private bool TryPrune(PartitionExchange exchange, byte keyspace, ColdRead? finished)
    {
        int pruned = 0;
        bool isDone = true;
        for (int index = 0; index < exchange.ToPrune.Count && isDone; index++)
        {
            int row = exchange.ToPrune[index];
            var key = new RecordKey(keyspace, partition, _local[row].Hash, _local.KeyOf(row));
            isDone = Shard.Rows.TryPrune(key, exchange.Watermarks.PruneBelow, finished, Shard.Outbox, out bool changed);
            pruned += changed ? 1 : 0;
        }
        if (pruned > 0)
            Shard.Emit(new NodeEvent(NodeEventKind.Pruned, partition, Count: pruned, Node: exchange.Peer));
        return isDone;
    }

    /// <summary>
    /// Returns the timestamp up to which the peer may have missed deletes, so that fetching a row that old could bring
    /// back a deleted key (<see cref="ExchangeWatermarks.UntrustedBelow"/>). It uses the current GC watermark, which
    /// may have risen since the exchange began.
    /// </summary>
    public ulong UntrustedBelow(PartitionExchange exchange)
    {
        ulong own = Math.Max(Shard.GcWatermarks.InEffect(partition), exchange.Watermarks.Own);
        return (exchange.Watermarks with { Own = own }).UntrustedBelow;
    }

    private void FetchMore()
    {
        PartitionExchange exchange = _exchange!;
        while (_nextFetch < exchange.FetchCount && _nextFetch - _merged < FetchesOutstandingMax
            && _fetchedInTick < Shard.Options.ExchangeRowsPerTickMax && Shard.RepairBudget.HasRoom)
        {
            _fetchedInTick++;
            ExtendDeadline();
            new FetchOperation(this, exchange, exchange.KeyToFetch(_nextFetch++)).Begin();
        }
    }

    private void End()
    {
        EndPeerExchange();
        _isEnded = true;
        Unregister();
        if (OnEnded is null)
            Shard.OnRepairExchangeEnded(this);
        else
            OnEnded(this);
    }

    private void ExtendDeadline() =>
        DeadlineMicros = Shard.Now.MonotonicMicros + Shard.Options.ExchangeTimeoutMs * Instant.MicrosPerMs;
}
