// A repair exchange: the local replica of a partition pulls what its peers have, one peer after another, while writes
// continue. A replica that is catching up continues until CompletionRule proves that no acknowledged write can be
// missing.
//
// CatchUp starts it. PartitionExchange compares Merkle trees and listings and decides what to fetch, and this class
// does the I/O. A FetchOperation transfers each row.

using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Replication;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Repair;

internal enum ExchangePurpose
{
    /// <summary>Until the completion rule is met, waiting for peers that are down.</summary>
    Complete,

    /// <summary>
    /// The same for a whole copy that stays in a set which shrinks: until nothing that was acknowledged can be missing
    /// here.
    /// </summary>
    CatchUp,

    /// <summary>From those that are up, once.</summary>
    Refresh,

    /// <summary>The same, and no second attempt when something fails: there is another round.</summary>
    Compare,

    /// <summary>The same; what cannot be compared by tree is left out.</summary>
    CompareTrees,

    /// <summary>The same, on behalf of a garbage floor that is to rise.</summary>
    Hold,

    /// <summary>From the replicas of this data center, once; see <see cref="LocalCatchUp"/>.</summary>
    CompleteLocally,

    /// <summary>From all replicas, once, before a change feed starts.</summary>
    StartFeed,
}

/// <summary>Pulls one partition from the given peers.</summary>
/// <param name="shard">The partition's shard.</param>
/// <param name="partition">A partition that this node stores, or that is moving to it.</param>
/// <param name="sources">The nodes to pull from, in order.</param>
/// <param name="replicas">The size of the partition's replica set, from which the completion rule follows.</param>
/// <param name="purpose">Decides when the exchange ends.</param>
internal sealed class ExchangeOperation(Shard shard, ushort partition, ushort[] sources, int replicas, ExchangePurpose purpose)
    : Operation(shard), IResumable, IOwnTrees
{
    /// <summary>Rows of one range that are asked for at once.</summary>
    private const int FetchesOutstandingMax = 32;

    /// <summary>
    /// Exchanges that a newcomer whose copy is complete may begin in vain with the rest of the present set.
    /// </summary>
    private const int RestFailuresMax = 3;

    /// <summary>After this many attempts in which a row could not be fetched, the next peer is asked first.</summary>
    private const int RowFailuresMax = 16;

    private static readonly byte[] KeyspaceOrder =
        [KeyspaceSettings.SystemId, .. Enumerable.Range(0, KeyspaceSettings.DataKeyspacesMax).Select(id => (byte)id)];

    private readonly RangeScan _scan = new(shard);
    private readonly RangeListing _local = new();
    private PartitionExchange? _exchange;
    private ReplicaSet _finished, _completeAtStart;
    private int _nextFetch, _merged, _fetchedInTick, _restFailures, _rowFailures;
    private ulong _holding, _peerWatermark, _peerProven;
    private bool _wantsWatermarks, _wantsPromises, _asksAgain;
    private bool _waitsForLog; // to take the peer's promises or rows: it begins again with the next tick
    private bool _isEnded;

    public ushort Partition => partition;

    public ExchangePurpose Purpose => purpose;

    public bool IsEnded => _isEnded;

    /// <summary>Everything that was to be compared was.</summary>
    public bool ComparedEverything { get; private set; } = true;

    /// <summary>The map changed who is to be asked: this came to nothing.</summary>
    public bool WasAbandoned { get; private set; }

    /// <summary>
    /// The greatest garbage floor of the complete peers that were pulled from, and the greatest stamp below which one
    /// of them holds nothing that is deleted.
    /// </summary>
    public ulong PeerWatermarkMax { get; private set; }

    public ulong PeerProvenMax { get; private set; }

    /// <summary>It ends when a rule is met, and waits for peers until then.</summary>
    public bool EndsByRule => purpose is ExchangePurpose.Complete or ExchangePurpose.CatchUp;

    /// <summary>The copy does not count yet: it goes by the floors of those that do.</summary>
    public bool Completes => purpose is ExchangePurpose.Complete or ExchangePurpose.CompleteLocally;

    /// <summary>No peer that it still needs is up.</summary>
    public bool IsWaitingForPeers => _exchange is null;

    public bool IsLocallyComplete => CompletionRule.IsLocallyComplete(replicas, _finished.And(_completeAtStart).Count);

    private bool IsInSync(bool complete, bool isLocallyInSync) =>
        complete || (isLocallyInSync && purpose == ExchangePurpose.CompleteLocally);

    public bool TryGetTree(byte keyspace, out MerkleTree? tree) => Shard.Trees.TryGetTree(keyspace, partition, out tree);

    /// <summary>Those that it ended without having pulled from.</summary>
    public IEnumerable<ushort> Unasked => sources.Where((_, index) => !_finished.Contains(index));

    /// <summary>
    /// Ends when the rule is met; else starts over with the next peer that is up, or waits until one is.
    /// </summary>
    public void Begin()
    {
        Forget();
        bool isComplete = EndsByRule && IsComplete();
        if (isComplete && !PullsFromRest)
        {
            End();
            return;
        }
        Shard.Operations.Renew(this);
        if (Completes)
            Shard.GcWatermarks.ObservePeer(partition, PeerWatermarkMax);
        for (int tried = 0; tried < sources.Length; tried++)
        {
            int i = (tried + (_rowFailures / RowFailuresMax)) % sources.Length;
            if (_finished.Contains(i) || !Shard.View.IsUp(sources[i]))
                continue;
            _exchange = new PartitionExchange(
                partition, sources[i], KeyspaceOrder, this, onlyTrees: purpose is ExchangePurpose.CompareTrees or ExchangePurpose.Hold);
            _holding = Shard.Tombstones.Participant.HoldingOf(partition);
            break;
        }
        if (_exchange is not null)
            Advance();
        else if (EndsByRule && !isComplete)
            Wait();
        else
            End();
    }

    /// <summary>
    /// A newcomer pulls from all of the present set that is up, as long as that works. One of them may alone have a
    /// write that was acknowledged at ONE, and drop its copy after the move.
    /// </summary>
    private bool PullsFromRest => _restFailures < RestFailuresMax && Shard.View.Map!.IsNewcomer(partition, Shard.View.Self);

    private bool IsComplete()
    {
        if (_finished.Count == sources.Length)
            return true;
        int complete = _finished.And(_completeAtStart).Count;
        return purpose == ExchangePurpose.CatchUp
            ? CompletionRule.HasCaughtUp(replicas, complete) && IsMetInDataCenter(CompletionRule.HasCaughtUp)
            : CompletionRule.IsComplete(replicas, sources.Length, _finished, _completeAtStart) && IsMetInDataCenter(CompletionRule.MeetsLocalQuorums);
    }

    /// <summary>
    /// A rule for the part of the set that is in this data centre, or everyone there was pulled from.
    /// </summary>
    private bool IsMetInDataCenter(Func<int, int, bool> rule)
    {
        ClusterMap map = Shard.View.Map!;
        int own = map.DataCentreOf(Shard.View.Self), near = 0, complete = 0;
        bool areAllFinished = true;
        foreach (ushort node in map.ReplicasOf(partition))
            near += map.DataCentreOf(node) == own ? 1 : 0;
        for (int source = 0; source < sources.Length; source++)
        {
            if (map.DataCentreOf(sources[source]) != own)
                continue;
            areAllFinished &= _finished.Contains(source);
            complete += _finished.And(_completeAtStart).Contains(source) ? 1 : 0;
        }
        return areAllFinished || rule(near, complete);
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
        bool isInSync = IsInSync(reply.Complete, reply.IsLocallyInSync);
        if (reply.Status == ReadStatus.Answered && exchange.PeerListed(reply.End, isInSync, reply.Listing))
            Advance();
        else
            StartOver();
    }

    public override void OnTreeRootsReply(ushort from, in TreeRootsReply reply)
    {
        if (_exchange is { } asked && _asksAgain && asked.Peer == from)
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
        bool isInSync = IsInSync(reply.Complete, reply.IsLocallyInSync);
        if (!isInSync)
            _peerWatermark = _peerProven = 0;
        Shard.Tombstones.Participant.OnPeerWatermark(partition, _peerWatermark);
        if (Completes)
            Shard.GcWatermarks.ObservePeer(partition, Math.Max(PeerWatermarkMax, _peerWatermark));
        ulong own = Math.Max(Shard.GcWatermarks.InEffect(partition), PeerWatermarkMax);
        var watermarks = new ExchangeWatermarks(own, _peerProven, Completes ? _peerWatermark : 0);
        if (exchange.PeerRoots(isInSync, roots, watermarks))
            Advance();
        else
            StartOver();
    }

    /// <summary>Takes the peer's highest promise from the front of its roots. False: not now.</summary>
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
        exchange.PeerNodes(reply.Answered, reply.Hashes);
        Advance();
    }

    public override void OnPeerDown(ushort node)
    {
        if (_exchange?.Peer == node)
            StartOver();
    }

    public override void OnTimeout() => StartOver();

    /// <summary>A new tick has room for more rows.</summary>
    public override void OnTick()
    {
        _fetchedInTick = 0;
        if (_waitsForLog)
            StartOver();
        if (_exchange is not { Step: ExchangeStep.FetchRows })
            return;
        // Nothing was asked for because the budget is used up: that is no silence of the peer.
        if (_nextFetch == _merged)
            Wait();
        FetchMore();
    }

    /// <summary>A fetched row is merged; <paramref name="exchange"/> says for which exchange it was asked.</summary>
    public void OnRowMerged(PartitionExchange exchange, int rowBytes)
    {
        Shard.RepairBudget.Take(rowBytes);
        if (exchange != _exchange)
            return;
        if (++_merged < exchange.ToFetch)
        {
            FetchMore();
            return;
        }
        exchange.RowsMerged();
        Advance();
    }

    /// <summary>The chunks of a row are arriving, so the exchange has not stalled.</summary>
    public void OnRowInTransfer(PartitionExchange exchange)
    {
        if (exchange == _exchange)
            Wait();
    }

    /// <summary>A row could not be had: the peer is asked again from the beginning, or another one.</summary>
    public void OnRowFailed(PartitionExchange exchange)
    {
        if (exchange != _exchange)
            return;
        // A peer may have lost a page that no other replica has, although the others have the same row.
        _rowFailures++;
        // Without space an immediate retry would fail again, in a busy loop with the peer.
        if (Shard.Store.IsMemoryFull || Shard.Store.IsDiskFull)
            _waitsForLog = true;
        else
            StartOver();
    }

    private void Advance()
    {
        bool more = true;
        while (more)
        {
            Wait();
            PartitionExchange exchange = _exchange!;
            more = false;
            switch (exchange.Step)
            {
                case ExchangeStep.AskRoots:
                    _wantsWatermarks = Shard.View.Map!.Level >= ClusterLevel.GarbageFloors;
                    _wantsPromises = Shard.View.Map!.Level >= ClusterLevel.Policies && (EndsByRule || Completes);
                    new TreeRootsMessage(Id, _wantsWatermarks, _wantsPromises).Write(Shard.Outbox.Immediate(exchange.Peer), partition);
                    break;
                case ExchangeStep.AskNodes:
                    TreeNodesMessage.Write(
                        Shard.Outbox.Immediate(exchange.Peer), partition, Id, exchange.Keyspace, exchange.Level, exchange.Question);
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
    /// Rows were listed after the peer told its floor. Had it risen meanwhile, tombstones could have been collected
    /// there that were not listed any more, and what they covered would still be here, without a floor to drop it by.
    /// So who relies on the exchange asks for the floor again.
    /// </summary>
    private void Finish(PartitionExchange exchange)
    {
        if (_wantsWatermarks && exchange.PeerWasComplete && (Completes || purpose == ExchangePurpose.Hold))
        {
            _asksAgain = true;
            new TreeRootsMessage(Id, _wantsWatermarks).Write(Shard.Outbox.Immediate(exchange.Peer), partition);
            return;
        }
        OnPeerFinished(exchange);
    }

    private void OnWatermarkRechecked(PartitionExchange exchange, in TreeRootsReply reply)
    {
        bool isSame = reply.TryReadRest(_wantsWatermarks, out ulong floor, out _, out _) && floor == _peerWatermark
            && IsInSync(reply.Complete, reply.IsLocallyInSync);
        if (isSame)
            OnPeerFinished(exchange);
        else
            StartOver();
    }

    private void OnPeerFinished(PartitionExchange exchange)
    {
        int peer = Array.IndexOf(sources, exchange.Peer);
        _finished = _finished.With(peer);
        if (exchange.PeerWasComplete)
            _completeAtStart = _completeAtStart.With(peer);
        ComparedEverything &= !exchange.LeftOut;
        RecordPeerWatermarks(exchange);
        Begin();
    }

    private void RecordPeerWatermarks(PartitionExchange exchange)
    {
        if (!exchange.PeerWasComplete || exchange.LeftOut)
            return;
        PeerWatermarkMax = Math.Max(PeerWatermarkMax, _peerWatermark);
        PeerProvenMax = Math.Max(PeerProvenMax, _peerProven);
        Shard.Tombstones.Participant.OnPulled(partition, exchange.Peer, _holding);
    }

    /// <summary>The exchange with this peer came to nothing.</summary>
    private void StartOver()
    {
        if (EndsByRule || purpose is ExchangePurpose.Refresh or ExchangePurpose.CompleteLocally)
        {
            _restFailures += EndsByRule && IsComplete() ? 1 : 0;
            Begin();
            return;
        }
        ComparedEverything = false;
        End();
    }

    private void Forget()
    {
        if (_exchange is not { } exchange)
            return;
        _asksAgain = _waitsForLog = false;
        Shard.Repairs.ExchangeEnded(exchange);
        if (exchange.RowsFetched > 0)
            Shard.Emit(new NodeEvent(NodeEventKind.Repaired, partition, Count: (int)exchange.RowsFetched, Node: exchange.Peer));
        exchange.Dispose();
        _exchange = null;
    }

    /// <summary>False while it waits for the disk.</summary>
    private bool ScanLocal(ColdRead? finished)
    {
        PartitionExchange exchange = _exchange!;
        ScanOutcome outcome = _scan.Run(
            exchange.Keyspace, partition, exchange.From, exchange.To, Shard.Options.ExchangeRowsPerRange, finished, out ColdRead? cold);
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
        StartOver();
        return false;
    }

    /// <summary>Drops what the others have deleted and forgotten while this copy did not count.</summary>
    private bool TryPrune(PartitionExchange exchange, byte keyspace, ColdRead? finished)
    {
        int pruned = 0;
        bool isDone = true;
        for (int index = 0; index < exchange.ToPrune.Count && isDone; index++)
        {
            int row = exchange.ToPrune[index];
            var key = new RecordKey(keyspace, partition, _local[row].Hash, _local.KeyOf(row));
            isDone = Shard.Rows.TryPrune(key, exchange.Floors.PruneBelow, finished, Shard.Outbox, out bool changed);
            pruned += changed ? 1 : 0;
        }
        if (pruned > 0)
            Shard.Emit(new NodeEvent(NodeEventKind.Pruned, partition, Count: pruned, Node: exchange.Peer));
        return isDone;
    }

    /// <summary>
    /// Of the rows of an exchange under way, see <see cref="ExchangeWatermarks.DoubtedBelow"/>; floors may have risen
    /// since it began.
    /// </summary>
    public ulong DoubtedBelow(PartitionExchange exchange)
    {
        ulong own = Math.Max(Shard.GcWatermarks.InEffect(partition), exchange.Floors.Own);
        return (exchange.Floors with { Own = own }).DoubtedBelow;
    }

    private void FetchMore()
    {
        PartitionExchange exchange = _exchange!;
        while (_nextFetch < exchange.ToFetch && _nextFetch - _merged < FetchesOutstandingMax
            && _fetchedInTick < Shard.Options.ExchangeRowsPerTickMax && Shard.RepairBudget.HasRoom)
        {
            _fetchedInTick++;
            Wait();
            new FetchOperation(this, exchange, exchange.KeyToFetch(_nextFetch++)).Begin();
        }
    }

    private void End()
    {
        Forget();
        _isEnded = true;
        Leave();
        Shard.OnExchanged(this);
    }

    private void Wait() => DeadlineMicros = Shard.Now.MonotonicMicros + Shard.Options.ExchangeTimeoutMs * Instant.MicrosPerMs;
}
