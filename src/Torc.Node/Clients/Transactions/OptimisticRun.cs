using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Homes;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Hands a <see cref="Transaction"/>, and those that follow it in its connection's pipeline, to a shard that has some
/// of their keys. The shard runs them without reserving the keys (<see cref="TransactionGroups"/>).
/// Contended ("busy") keys and large rows may have a home, the one shard that runs all transactions on them
/// (<see cref="ShardHomes"/>). The transactions are then sent there. A route is the record that names a home.
/// </summary>
/// <remarks>
/// They run on the shard's thread while the session waits, with nothing else in flight. If the session closes during
/// that time, it must not free the buffers that they write to (<see cref="PlanContext.IsInUseByShard"/>).
/// </remarks>
internal sealed class OptimisticRun : TransactionSeries, IShardWork
{
    private readonly List<Transaction> _transactions;
    private readonly bool _isOnlyReplica; // one local shard has the only replica of every key
    private ShardForExecution _shard = null!;
    private Request _request = null!;
    private int _unknownOutcomes;
    private HomeRoute? _betterRoute;
    private bool _hasNodeFallenSick;
    private NotificationHandoff _handoff;

    private OptimisticRun(List<Transaction> transactions, in KeyPlacement placement, bool isOnlyReplica)
    {
        Route = placement.Route;
        HomePartition = placement.HomePartition;
        WasPlacedWhileSick = placement.IsNodeSick;
        _transactions = transactions;
        _isOnlyReplica = isOnlyReplica;
        Count = transactions.Count;
        Priority = transactions[0].Context.Session.Watched.Retries.Priority;
        IsReadOnly = transactions.TrueForAll(static each => each.Context.Call.Spec.Has(CommandFlags.ReadOnly));
    }

    /// <summary>
    /// The sequence number of the session's request to the shard, which the shard answers when the run ends.
    /// </summary>
    public int Part { get; private set; }

    public override Request Client => _request;

    public override bool IsAbandoned => _handoff.HasEitherFinished;

    /// <summary>Whether a committed transaction has messages or notifications to publish.</summary>
    public bool Publishes => _transactions.Take(CommittedCount).Any(static transaction => transaction.Publishes);

    /// <summary>
    /// Starts the run. Returns null if the transaction cannot run optimistically, and must hold (reserve) its keys
    /// instead.
    /// </summary>
    public static OptimisticRun? TryBegin(Transaction first, bool takesPipeline)
    {
        PlanContext context = first.Context;
        Session session = context.Session;
        ClusterMap map = session.View.Map!;
        var placement = new KeyPlacement(session.Node, map);
        if (!first.TryPlace(ref placement) || !placement.HasKeys || first.NeedsHolds)
            return null;
        bool isOnlyReplica = placement is { IsOnOneShard: true, Route: not { IsBusy: true } }
            && map.ReplicasPerPartition == 1;
        if (!isOnlyReplica && !MayCommitInBatch(first))
            return null;
        List<Transaction> transactions = new(1 + (takesPipeline ? session.PipelinedPlans.Count : 0)) { first };
        foreach (PlanContext next in session.PipelinedPlans)
        {
            if (!takesPipeline || session.Node.Pause.MayDelay || !session.Login.MayRun(next.Call))
                break;
            next.RefreshDatabaseMapping();
            if (next.Plan.Prepare(next) is not { } later || !TryJoin(later, ref placement, isOnlyReplica))
                break;
            transactions.Add(later);
        }
        transactions.ForEach(static transaction => transaction.Context.IsInUseByShard = true);
        var run = new OptimisticRun(transactions, placement, isOnlyReplica);
        run.Part = context.SendWork(run, placement.Shard);
        // The next command may start before the log has the changes, but the client's reply has to wait for that.
        if (isOnlyReplica)
            context.LogWaitPart = context.IssueToPartition(context.NewRequest(HoldCommands.WaitUntilLogged), placement.Shard);
        return run;
    }

    /// <summary>
    /// Called when the client disconnects. If the run has already ended, the session publishes its notifications here.
    /// Otherwise the shard does so in <see cref="OnEnded"/>.
    /// </summary>
    public void Abandon()
    {
        if (_handoff.FinishAndCheckIfLast())
            WriteEvents(_transactions[0].Context.Session.Broker.EventWriter());
    }

    /// <summary>Records each transaction's outcome. The session calls this when the request is answered.</summary>
    public void Finish()
    {
        for (int index = 0; index < _transactions.Count; index++)
        {
            Transaction transaction = _transactions[index];
            transaction.Context.IsInUseByShard = false;
            transaction.Context.HasRun = index < CommittedCount + _unknownOutcomes;
            if (transaction.Context.HasRun)
                transaction.OptimisticOutcome = index < CommittedCount ? BatchOutcome.Committed : BatchOutcome.Unknown;
            else if (index == CommittedCount && _betterRoute is not null)
                transaction.RouteToLargeRow = _betterRoute;
            else if (_hasNodeFallenSick)
                continue; // it runs optimistically again, on another node
            else if (index == 0 || (index == CommittedCount && index < Count && !_isOnlyReplica))
                transaction.OptimisticOutcome = BatchOutcome.Rejected;
        }
    }

    public void Start(ShardForExecution shard, Request request)
    {
        _shard = shard;
        _request = request;
        if (_isOnlyReplica)
            shard.Transactions.RunOnOnlyReplica(this);
        else
            shard.Homes.Run(this);
    }

    public void OnLogTimedOut()
    {
        _unknownOutcomes += CommittedCount;
        CommittedCount = 0;
    }

    public override void DeclareKeys(int index, Workspace workspace) => _transactions[index].DeclareKeys(workspace);

    public override int Prefetch(int index, Prefetcher prefetcher)
    {
        bool hasRoom = true;
        for (; hasRoom && index < Count; index++)
            hasRoom = _transactions[index].TryPrefetchKeys(prefetcher, _transactions[index - 1].Context.Arguments);
        prefetcher.FinishAdded();
        return index;
    }

    public override bool TryRun(int index, Workspace workspace)
    {
        Transaction transaction = _transactions[index];
        if (!transaction.TryRunIn(workspace))
            return false;
        // A command that is going to block ends the series here. That is not known yet if the run only discovered keys
        // (a dry run), or found a key locked or not loaded (an obstacle).
        if (transaction.StopsPipeline && workspace is { IsDryRun: false, Obstacle: Obstacle.None })
            Count = index + 1;
        return true;
    }

    public override bool TryReroute(HomeRoute route)
    {
        Transaction next = _transactions[CommittedCount];
        bool canReach = _shard.IsInSyncOnNode(route.Partition)
            || (_shard.View.Map!.Level >= ClusterLevel.TransactionHomes && PortableTransactions.IsPortable(next));
        // Routes have a fixed order of preference. Moving only to a preferred one keeps a transaction from being sent
        // back and forth between shards.
        bool isBetter = HomeRoute.Better(next.RouteToLargeRow, route) != next.RouteToLargeRow;
        _betterRoute = canReach && isBetter && route != Route ? route : null;
        return _betterRoute is not null;
    }

    /// <summary>Encodes a transaction for its home. Returns false if it cannot run on another node.</summary>
    public override bool TryWriteCall(int index, CallTraits traits, bool withScripts, ByteWriter to) =>
        PortableTransactions.TryWrite(_transactions[index], traits, withScripts, to);

    public override void TakeResult(int index, CallResult result)
    {
        _transactions[index].TakeResult(result);
        if (_transactions[index].StopsPipeline)
            Count = index + 1;
    }

    private void WriteEvents(ByteWriter to)
    {
        foreach (Transaction transaction in _transactions.Take(CommittedCount))
            to.Write(transaction.PendingEvents);
    }

    private static bool MayCommitInBatch(Transaction transaction) => transaction.WriteLevel == ConsistencyLevel.Quorum
        && transaction.Context.Session.View.Map!.Level >= ClusterLevel.AtomicCommits;

    private static bool TryJoin(Transaction later, ref KeyPlacement placement, bool isOnlyReplica)
    {
        KeyPlacement joined = placement;
        if (later.NeedsHolds || !later.TryPlace(ref joined)
            || !(isOnlyReplica ? joined.IsOnOneShard : MayCommitInBatch(later)))
            return false;
        placement = joined;
        return true;
    }

    /// <summary>Called with the number of transactions, after the committed ones, whose outcome is unknown.</summary>
    public override void OnEnded(int unknown)
    {
        _unknownOutcomes = unknown;
        _hasNodeFallenSick = _shard.View.IsSelfSick && !WasPlacedWhileSick;
        if (_handoff.FinishAndCheckIfLast())
            WriteEvents(_shard.Outbox.KeyEvents);
        // isReady sends the reply without waiting for this shard's log. On the only replica, TryBegin has issued a
        // separate request for that wait. Otherwise the wait is skipped if it would cost an fsync (WaitsForSync),
        // unless one of the commits depends on the local log (AwaitsLog).
        bool isReady = _isOnlyReplica || (_shard.WaitsForSync && !AwaitsLog);
        _shard.Replies.Send(_request, "+OK\r\n"u8, refused: false, isReady);
    }
}
