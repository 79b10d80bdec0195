using System.Text;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Node.Replication.Routing;

/// <summary>
/// The first step of a request in a shard, whether it comes from a local client or from a peer. It asks
/// <see cref="Router"/> for the coordinator, and then runs the request here (<see cref="RequestDispatcher"/>), forwards
/// it (<see cref="ForwardOperation"/>), or refuses it.
/// </summary>
/// <remarks>
/// A forwarded request is forwarded again only if its sender had an older map, so requests cannot loop. Otherwise it is
/// run or refused, and the client's node tries another replica.
/// </remarks>
/// <param name="runTask">Takes a request that is one shard's task in a scatter-gather query.</param>
internal sealed class RequestRouting(ShardForRouting shard, Action<Request> runTask)
{
    /// <summary>
    /// A shard runs at least once per tick, so a gap this long between its turns (batches of inputs) means that the
    /// process was paused or starved.
    /// </summary>
    private const int PauseMs = 1_000;

    /// <summary>The time that it takes to read what piled up in the sockets during a pause.</summary>
    private const int StaleForwardsMs = 200;

    /// <summary>
    /// The number of holds (transactions' locks on keys) that a shard allows beyond
    /// <see cref="NodeOptions.OperationsMax"/>. It is two for each key of the largest transaction, because a retry
    /// takes new holds while the old ones are still being released.
    /// </summary>
    private const int ExtraHoldsMax = 2 * TransactionRow.CountMax;

    private const string BusyError = "BUSY this node has too many commands in progress; try again later";

    private const string NotCoordinatorError =
        "UNAVAILABLE this replica cannot coordinate the request, because it is catching up, no longer stores the key, "
        + "is slow, or has a wrong clock; try again";

    private const string PausedError =
        "UNAVAILABLE the coordinator was paused and refused the write, because it may be outdated; try again";

    private long _refusesWritesUntilMicros;
    private long _repliesWaitForLogUntilMicros;

    /// <summary>The number of requests from other nodes that have not been answered yet.</summary>
    public int Forwarded { get; private set; }

    /// <summary>
    /// Detects a pause. A write that was forwarded during the pause may have timed out at its sender, and could undo a
    /// write that was acknowledged since. So forwarded writes are refused for a moment afterward.
    /// </summary>
    public void OnTurn(Instant previous, Instant now)
    {
        if (now.MonotonicMicros - previous.MonotonicMicros > PauseMs * Instant.MicrosPerMs && previous.MonotonicMicros > 0)
            _refusesWritesUntilMicros = now.MonotonicMicros + StaleForwardsMs * Instant.MicrosPerMs;
    }

    /// <summary>
    /// Whether the request must run through Paxos (<see cref="ReadModifyWriteOperation"/>). A key's only replica orders
    /// its writes by itself, and needs Paxos only to detect a retry by its request ID, or for a linearizable key.
    /// </summary>
    public static bool NeedsAtomicUpdate(ClusterMap map, Request request) =>
        request.Kind == CommandKind.ReadModifyWrite && SupportsAtomicUpdate(map, request)
            && (map.MembersOf(request.Partition).Length > 1 || !request.RequestId.IsNone || request.IsLinearizable);

    /// <summary>
    /// Whether Paxos is available for this request, whatever its kind. It is not in a database that keeps siblings
    /// (concurrent values of a key), because rewriting the row would keep only one of them. A request with an owner is
    /// background work, and uses Paxos only to re-sort a hash or set (NameOrderCommand) and to remove expired fields
    /// (FieldSteps). The delete of an expired key cannot use it, because that delete takes no new timestamp.
    /// </summary>
    public static bool SupportsAtomicUpdate(ClusterMap map, Request request) =>
        map.Level >= ClusterLevel.AtomicUpdates && !StaysInDataCenter(map, request)
            && request.Owner is null or NameOrderCommand or FieldSteps
        && request.Keyspace < KeyspaceSettings.DataKeyspacesMax && request.Policy != KeyspacePolicy.Siblings;

    /// <summary>
    /// Whether the request runs without Paxos because of a level such as LOCAL_QUORUM. There are two exceptions. An
    /// active-active database runs Paxos within each data center. And if any replica may commit an update in one round
    /// trip (OneRoundCommands), a key has no single coordinator, so only Paxos can order its updates. That mode
    /// requires a single data center, where a local quorum is a majority. An update that got its request ID in that
    /// mode stays with Paxos if the replication factor changes, because nothing else would find its earlier attempts.
    /// </summary>
    private static bool StaysInDataCenter(ClusterMap map, Request request) =>
        request.HasLocalLevel && !ActiveActiveRules.UsesLocalPromises(request)
        && !(request.Kind == CommandKind.ReadModifyWrite
            && (OneRoundCommands.AreEnabled(map) || !request.RequestId.IsNone));

    /// <summary>Runs, forwards or refuses a request.</summary>
    /// <param name="request">A local or forwarded request.</param>
    /// <param name="mayForwardAgain">
    /// The sender has an older map, so the request may be forwarded again. Each hop has a newer map, so this ends.
    /// </param>
    /// <param name="chosen">A replica to use instead of the usual coordinator.</param>
    /// <param name="isNew">The request comes from a local client, and has not taken any route yet.</param>
    public void Route(Request request, bool mayForwardAgain, int chosen = Router.None, bool isNew = false)
    {
        if ((shard.View.NotMemberError ?? (IsTooBusyFor(request) ? BusyError : null)) is { } refusal)
        {
            shard.Replies.Error(request, refusal, refused: true);
            return;
        }
        if (request.Work is { } work) // internal work in place of a command
        {
            work.Start(shard.ForExecution, request);
            shard.WakeBlockedClients();
            return;
        }
        if (request.Kind == CommandKind.ShardTask)
        {
            runTask(request);
            return;
        }
        request.ApplyPolicy(shard.View.Map!);
        bool forwarded = request.Session is null && request.Owner is null;
        if (chosen == Router.None && request.Kind == CommandKind.Lock)
            chosen = shard.HoldLocations.Locate(request);
        else if (request.Kind == CommandKind.Chunk && PieceCommand.Is(request))
            chosen = NodeOfCursor(request);
        int coordinator = chosen != Router.None
            ? chosen
            : Router.Coordinator(
            shard.View, request.RoutedKind, request.Partition, shard.CanServe(request), request.HasLocalLevel);
        bool runsHere = coordinator == shard.View.Self || request.Kind == CommandKind.Tick
            || ReferenceEquals(request.Spec.Name, HoldCommands.WaitUntilLogged)
            || (forwarded && (request.Kind == CommandKind.Chunk || CanRunForwarded(request)));
        if (ReferenceEquals(request.Spec.Name, InternalCommands.Expire) && (forwarded || !runsHere))
        {
            // This delete keeps the row's timestamp, so it cannot run as a forwarded update. The new coordinator's own
            // deadline queue has the expired key.
            shard.Replies.Error(request, NotCoordinatorError, refused: true);
            return;
        }
        bool mustWait = chosen == Router.None
            ? shard.RefusedForwards.CouldOvertake(request, coordinator)
            : shard.RefusedForwards.FollowsRerouted(request);
        // A write to a key with a change feed runs here, as a transaction. But it must not overtake an earlier write of
        // its connection that is still forwarded. In that case it is forwarded too, the coordinator refuses it, and it
        // is retried here in order.
        if (!runsHere && !mustWait && shard.DivertedWrites.MustDivertOrQueue(request))
            runsHere = !shard.Operations.IsForwarding(ForwardSequence.Of(request));
        runsHere &= !mustWait;
        WriteRoute? route = request.Kind is CommandKind.Write or CommandKind.ReadModifyWrite
            ? WriteRoutes.Choose(
                WriteFacts.Of(shard.View.Map!, request, isNew && shard.OneRound.MayPropose(request), runsHere))
            : null;
        if (route == WriteRoute.OneRound)
            shard.OneRound.Begin(request, read: null);
        else if (route is null ? runsHere : route != WriteRoute.Forwarded)
            shard.RunHere(request);
        // Checked here because a database with siblings rejects request IDs, and the coordinator would not see the ID.
        else if (SiblingRules.Refuses(request))
            shard.Replies.Error(request, SiblingRules.OtherWriteError, refused: false);
        else if (forwarded && !(mayForwardAgain && coordinator != Router.None))
            shard.Replies.Error(request, NotCoordinatorError, refused: true);
        else if (coordinator == Router.None && (forwarded || !shard.HasJustMoved(request.Partition)))
            shard.Replies.Error(request, NoCoordinatorError(request), refused: true);
        else if (request.Arguments.BytesWithOverhead > PeerFrame.PayloadBytesMax)
            shard.Replies.Error(request, TooLargeError(request), refused: true);
        else if (coordinator == Router.None)
            WaitForCoordinator(request);
        else if (mustWait)
            shard.RefusedForwards.Defer(NewForward(request));
        else
            Forward(request, (ushort)coordinator, chosen == Router.None && coordinator != request.Coordinator);
    }

    /// <summary>If that node is down, this one answers, with an error.</summary>
    private ushort NodeOfCursor(Request request) =>
        PieceCommand.Of(request).Node is var node && shard.View.IsUp(node) ? node : shard.View.Self;

    private void WaitForCoordinator(Request request)
    {
        ForwardOperation operation = NewForward(request);
        shard.RefusedForwards.Defer(operation, Encoding.ASCII.GetBytes($"-{NoCoordinatorError(request)}\r\n"));
        shard.RefusedForwards.Resume(operation.Sequence);
    }

    /// <summary>Requests that finish a transaction are never refused, because its keys would stay locked.</summary>
    private bool IsTooBusyFor(Request request)
    {
        OperationTable operations = shard.Operations;
        if (request.Kind != CommandKind.Lock)
            return operations.IsFull && !IsCommit(request);
        if (HoldCommands.IsHold(request.Spec))
            return operations.IsFull || operations.HoldCount - ExtraHoldsMax >= shard.Options.OperationsMax;
        return operations.IsFull && request.Work is not null;
    }

    private static string NoCoordinatorError(Request request) =>
        $"UNAVAILABLE no replica of this key{(request.HasLocalLevel ? " in this data center" : "")} is up and in sync; "
        + "wait for nodes to come back (torc status lists them)";

    private static string TooLargeError(Request request) =>
        $"ERR the command has {request.Arguments.BytesWithOverhead} bytes, and the limit for forwarding it to another node is "
        + $"{PeerFrame.PayloadBytesMax}; send less at a time";

    public void OnForward(ushort from, in PeerMessage message)
    {
        if (!shard.View.IsFormed)
        {
            RefuseForward(from, message);
            return;
        }
        Request request = FreeList<Request>.Rent();
        bool runnable = message.Kind == PeerMessageKind.IdentifiedForward
            ? IdentifiedForwardMessage.TryRead(message, shard.Commands, shard.View.Map!, request)
            : ForwardMessage.TryRead(message, shard.Commands, shard.View.Map!, request);
        if (!runnable)
        {
            shard.Emit(new NodeEvent(NodeEventKind.PeerRefused, message.Partition, Node: from, Detail: "malformed forward"));
            return;
        }
        request.OriginNode = from;
        // A node passes another node's request on, as a first attempt, only if it is one change behind.
        if (request is { RequestId.IsNone: false, MayBeApplied: false } && message.Epoch > 0)
            request.Attempt.FirstEpoch = request.RequestId.Node == from ? message.Epoch : message.Epoch - 1;
        else if (request is { SenderVersion: { IsNone: false } version, MayBeApplied: false } && message.Epoch > 0)
            request.Attempt.FirstEpoch = version.Actor.NodeId == shard.View.Self ? message.Epoch : message.Epoch - 1;
        if (request.NeedsNewerMapThan(shard.View.Map!))
            shard.Placement.AskForMap(from);
        shard.InDoubt.OnForwarded(request);
        if (request.Kind == CommandKind.Lock && message.Epoch <= shard.View.Map!.EpochOf(message.Partition))
            shard.HoldLocations.OnForwarded(request);
        Forwarded++;
        if (request.Spec.IsWrite && shard.Now.MonotonicMicros < _refusesWritesUntilMicros)
            shard.Replies.Error(request, PausedError, refused: true);
        else
            Route(request, mayForwardAgain: !request.IsUnwrittenHedge && shard.Placement.IsStale(from, message));
    }

    /// <summary>
    /// Returns whether the request commits a transaction. A commit is never refused as busy, because the transaction's
    /// other keys may already be written.
    /// </summary>
    public static bool IsCommit(Request request) =>
        CommitKeyCommand.Is(request.Spec) || CommitBatchCommand.Is(request.Spec);

    /// <summary>Refuses a request because this node has no map yet. The sender can try another replica.</summary>
    private void RefuseForward(ushort from, in PeerMessage message)
    {
        var reader = new ByteReader(message.Kind == PeerMessageKind.IdentifiedForward
            ? IdentifiedForwardMessage.ForwardBodyOf(message.Body)
            : message.Body);
        ulong operation = reader.ReadUInt64();
        if (!reader.Failed)
            ForwardReply.Write(
                shard.Outbox.WhenDurable(from), message.Partition, operation, refused: true,
                "-UNAVAILABLE the coordinator is still starting; try again\r\n"u8);
    }

    /// <summary>
    /// Replies to a forwarded request, and returns the request to its pool. A reply is ready if it need not wait for
    /// the log, and unconfirmed if the sender must still check its row against a quorum.
    /// </summary>
    public void AnswerForwarded(
        Request request, bool refused, ReadOnlySpan<byte> reply, bool isReady, UnconfirmedRow? unconfirmed)
    {
        Forwarded--;
        // A reply must not overtake a refusal that waits for the log, or the sender would retry out of order.
        // An outdated SET has no later write in flight, and its refusal reveals nothing that a crash could lose.
        if (refused && !request.IsOutdated)
            _repliesWaitForLogUntilMicros = shard.Deadline(shard.Options.ForwardTimeoutMs);
        isReady = request.IsOutdated || (isReady && shard.Now.MonotonicMicros >= _repliesWaitForLogUntilMicros);
        bool mayBeApplied = request.MayBeApplied && !request.IsUnwrittenHedge;
        if (request.OriginNode == shard.View.Self) // a hedge (duplicate attempt) that this node sent to itself
            shard.StalledForwards.OnLocalReply(request.OriginOperation, refused, mayBeApplied, reply);
        else
            ForwardReply.Write(
                isReady ? shard.Outbox.Immediate(request.OriginNode) : shard.Outbox.WhenDurable(request.OriginNode),
                request.Partition, request.OriginOperation, refused, reply, mayBeApplied, unconfirmed,
                request.IsOutdated ? shard.Clock.Latest : null);
        request.Reset();
        FreeList<Request>.Return(request);
    }

    private void Forward(Request request, ushort coordinator, bool isRerouted)
    {
        bool isResendableSet = ForwardedSets.Qualifies(shard, request);
        ForwardOperation operation = NewForward(request);
        operation.SetRerouted(isRerouted);
        if (isResendableSet)
            operation.BeginSet(coordinator);
        else
            operation.Begin(coordinator);
    }

    /// <summary>Forwards an update to a replica that either commits it in one round or declines it.</summary>
    public void OfferToProposer(Request request, ushort proposer) => NewForward(request).BeginOffer(proposer);

    private ForwardOperation NewForward(Request request)
    {
        ForwardOperation operation = shard.Pool.TakeForward();
        operation.Assign(request);
        shard.WriteCounts.Count(WriteRoute.Forwarded, request);
        if (NeedsAtomicUpdate(shard.View.Map!, request) || CommitBatchCommand.Is(request.Spec))
            operation.AssignRequestId();
        int timeoutMs = shard.Options.TimeoutMsFor(request.IsClientRead, shard.Options.ForwardTimeoutMs);
        shard.Operations.Add(operation, shard.Deadline(timeoutMs));
        return operation;
    }

    /// <summary>
    /// The sender may judge node health differently, so any in-sync replica runs the requests that it is sent, unless
    /// it knows that it is sick.
    /// </summary>
    private bool CanRunForwarded(Request request) =>
        shard.View.Map!.IsReplica(request.Partition, shard.View.Self) && shard.CanServe(request)
        && (shard.View.MayAssignTimestamps || !request.Spec.IsWrite) && !Router.HandsOver(shard.View, request);
}
