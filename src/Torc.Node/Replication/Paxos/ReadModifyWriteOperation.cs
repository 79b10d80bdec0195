// An atomic read-modify-write, such as INCR or SET NX. All such commands on a key take effect in one order, and each is
// applied exactly once, however many nodes attempt it. A queue at the coordinator would not be enough, because
// coordinators fail, and two nodes can both believe that they coordinate a key. RequestDispatcher starts this
// operation; docs/internals/read-modify-write.md explains the protocol.
//
//   1. Read the row from a quorum, or from more replicas if the level requires it (ReadPhase). Each replica promises
//      to accept nothing older than the timestamp that the write will have (Promises).
//   2. Run the handler, and write the entire row at that timestamp (WritePhase). The row records the request ID and
//      the reply (AppliedRequests).
//   3. If a newer timestamp preempts either step, start again. If the quorum's row then has the request ID, the
//      command has been applied, and the recorded reply is returned.
//
// The key's last writer skips step 1 (LastWriter), so nearly every command takes one round trip. It writes at the
// smallest version above its previous one, which leaves no room for another node's version, and replicas accept that
// only if they have nothing newer. Commands that queue up in the meantime share the next round trip (BatchedUpdates).
//
// A plain write does not read first. If it is superseded, it continues here (SupersededWriteOperation), because it may
// have taken effect nevertheless.
//
// A command that changes nothing, such as SET NX on an existing key, is answered at once if all replicas that were
// asked have the same row. Otherwise a write may be incomplete, so the command first writes back the row that it read.
// A read command runs here for the same write-back if it cannot repair the stale replicas under the row's own version.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Storage;

namespace Torc.Node.Replication.Paxos;

internal class ReadModifyWriteOperation : ReadThenWriteOperation
{
    /// <summary>After this many attempts in a row, the operation waits for the next tick.</summary>
    private const int AttemptsAtOnceMax = 2;

    /// <summary>An ordinary race needs fewer attempts.</summary>
    private const int StarvingAttemptsMin = 6;

    /// <summary>
    /// The round trips that a competing coordinator (a rival) needs to get its promises, fetch a newer row and write.
    /// </summary>
    private const int RivalRoundTrips = 3;

    /// <summary>
    /// Longer replies are not recorded in the row, so only the node that ran the command can return its result.
    /// </summary>
    internal const int RecordedReplyBytesMax = 4096;

    private readonly OutcomeCheck _outcomeCheck;
    private readonly BatchedUpdates _batch;
    private readonly ByteWriter _row = new();
    private readonly ByteWriter _requestIds = new();
    private readonly ByteWriter _difference = new();
    private LargeEdit? _edit; // the change, if it is an edit of a large row
    private PageFaultException? _fault; // the page fault from the handler's last run, if any
    private Version _promise;
    private Version _replyVersion; // of the attempt whose reply is in Reply, or none
    private bool _maySkipRead;
    private bool _hasCheckedOutcome;
    private bool _retractsAttempt; // the latest run replaces an attempt that the check found uncommitted
    private bool _isTtlRefused; // by the latest run of the handler
    private bool _isUnrecorded; // the latest write is for a forwarded command, but does not record its ID
    private bool _isCounted; // the command is already in the keyspace statistics
    private ExpiredParts _expired; // what the latest write removes because it has expired
    private EarlierOutcome _earlier;
    private int _attempts;
    private ushort _partition; // the request may have been reused when the operation ends
    private ulong _lastNumberBeforeRead; // of the shard's operations
    private long _yieldsUntilMicros; // until then, a retry waits for a rival's write

    /// <summary>What is known about the attempts of this request that have been sent so far.</summary>
    private enum EarlierOutcome
    {
        /// <summary>An attempt may have been committed, so the quorum read looks for the request ID.</summary>
        Unknown,

        /// <summary>See <see cref="CheckedOutcome.StillReadable"/>. The next quorum read ends this state.</summary>
        StillReadable,

        /// <summary>None was committed below the version that replicas promised to the outcome check.</summary>
        NoneBelowCheck,

        /// <summary>No attempt that this operation does not know of was committed, and none can be.</summary>
        None,
    }

    public ReadModifyWriteOperation(ShardForPaxos shard)
        : base(shard.ForQuorum)
    {
        Shard = shard;
        (_outcomeCheck, _batch) = (new OutcomeCheck(this), new BatchedUpdates(this));
    }

    public new ShardForPaxos Shard { get; }

    protected override ConsistencyLevel ReadLevel => Request.IsOrderedPerDataCenter
        ? ConsistencyLevel.LocalQuorum
        : Levels.AtLeastGlobalQuorum(IsRead ? Request.ReadLevel : Request.WriteLevel);

    /// <summary>
    /// A read writes back to a quorum for the sake of later readers, whatever its connection's write level is.
    /// </summary>
    protected override ConsistencyLevel EffectiveWriteLevel => IsRead ? QuorumLevel : Request.WriteLevel;

    private ConsistencyLevel QuorumLevel =>
        Request.IsOrderedPerDataCenter ? ConsistencyLevel.LocalQuorum : ConsistencyLevel.Quorum;

    protected override WriteRoute Route =>
        Phase == UpdatePhase.Batched ? WriteRoute.Batched : _maySkipRead ? WriteRoute.LastWriter : WriteRoute.TwoRounds;

    /// <summary>
    /// Below a majority, only the read can find updates that the other replicas have committed. Above a majority, the
    /// command must see writes that a quorum can miss, but a quorum would commit it without them. A rewrite may lose to
    /// such a write, because it changes nothing.
    /// </summary>
    private bool LevelAllowsSkippingRead => (!IsAboveQuorum || IsRewriteCommand)
        && Levels.Required(Request.WriteLevel, Replicas.Length) > Replicas.Length / 2;

    protected bool IsAboveQuorum => ReadLevel is ConsistencyLevel.All or ConsistencyLevel.EachQuorum;

    /// <summary>
    /// Whether a waiting command may use this one's read. Above a quorum, it must have arrived before that read began,
    /// because the promises of a quorum do not keep out a write at a lower level.
    /// </summary>
    internal bool MayShareReadWith(ReadModifyWriteOperation waiter) =>
        !IsAboveQuorum || waiter.Number <= _lastNumberBeforeRead;

    public override bool IsStarving => _attempts >= StarvingAttemptsMin && Map.Level >= ClusterLevel.RememberedWrites;

    /// <summary>
    /// Whether this is a plain write that began here, although new ones now go elsewhere because this node is distant.
    /// It would lose every race for a busy key, and each attempt would delay the key's other commands.
    /// </summary>
    private bool IsStrandedPlainWrite => !PlainVersion.IsNone && Shard.View.IsDistant(Shard.View.Self)
        && Router.Coordinator(Shard.View, CommandKind.Write, _partition, isSelfInSync: true, Request.HasLocalLevel)
        != Shard.View.Self;

    private bool IsRead => Request.Kind == CommandKind.Read;

    /// <summary>
    /// Whether this is a SET that runs here only to get a request ID, which makes it safe to resend. Like INCR it
    /// writes whatever the old value is, so it may skip the quorum read.
    /// </summary>
    private bool IsUnconditionalSet =>
        Request.Kind == CommandKind.ReadModifyWrite && Request.Spec.IsPlainSet(Request.Arguments);

    /// <summary>
    /// The request ID to send with the promise request, or none if no other attempt can have been committed.
    /// </summary>
    protected virtual RequestId PromiseRequestId => IsKnownUncommitted ? RequestId.None : Request.RequestId;

    private bool IsKnownUncommitted => _earlier != EarlierOutcome.Unknown;

    /// <summary>Whether the outcome check has found a commit, and its promise still holds.</summary>
    protected bool HoldsCheckedCommit =>
        _earlier == EarlierOutcome.NoneBelowCheck && _outcomeCheck.CommittedAttempt is not null;

    /// <summary>
    /// No other node can be running the request: it is a superseded write that cannot be hedged, or a local client's
    /// recent first attempt. A forwarded update can be retried at any time, because its link may break.
    /// </summary>
    private bool IsOnlyCoordinator =>
        (Request.RequestId.Node == RequestId.PlainWriteNode && Request.SenderVersion.IsNone)
        || (Request is { Session: not null, MayBeApplied: false } && IsTooRecentForRetry);

    protected override bool MayBeApplied => WasSent || Request.MayBeApplied;

    /// <summary>Whether promise requests set <see cref="ReadMessage.IsRetry"/>.</summary>
    internal bool ReportsRetry => MayBeApplied && !IsRead && Map.Level >= ClusterLevel.RetryEpochs;

    /// <summary>If the request began as a plain write, the version that identifies it; otherwise none.</summary>
    internal virtual Version PlainVersion => Version.None;

    /// <summary>Whether this shard has sent that plain write to the replicas.</summary>
    internal virtual bool HasSentPlainWrite => false;

    /// <summary>For the hedge of a plain write, the index of the only replica that can have sent it, or -1.</summary>
    internal virtual int PlainWriter => -1;

    protected override bool HasStartedHere => Phase == UpdatePhase.Batched;

    /// <summary>Whether this command can share a write with others in the key's queue.</summary>
    internal virtual bool CanBatch => Request.Kind == CommandKind.ReadModifyWrite && !MayBeApplied
        && Request.RequestId.Node != RequestId.ClientSuppliedNode && !IsRewriteCommand;

    /// <summary>Whether this is an internal command that stores the row again without changing its value.</summary>
    private bool IsRewriteCommand =>
        ReferenceEquals(Request.Spec.Name, HoldCommands.Rewrite)
            || ReferenceEquals(Request.Spec.Name, NameOrderCommand.Name);

    public override void TrimBuffers()
    {
        base.TrimBuffers();
        _row.ClearAndTrim(RetainedBytesMax);
        _requestIds.ClearAndTrim(RetainedBytesMax);
        _difference.ClearAndTrim(RetainedBytesMax);
        _edit = null; // an edit keeps its large row in memory
    }

    protected override void Reset()
    {
        base.Reset();
        _isCounted = Request.Session is null && Request.Attempt.IsCountedInStatistics;
        _expired = default;
        _earlier = EarlierOutcome.Unknown;
        _hasCheckedOutcome = false;
        _outcomeCheck.AsksToVouch = false;
        _retractsAttempt = false;
        _isUnrecorded = false;
        _batch.Clear();
        _replyVersion = Version.None;
        _maySkipRead = true;
        _yieldsUntilMicros = 0;
        _attempts = 0;
        _partition = Request.Partition;
    }

    protected override void OnEnded()
    {
        if (IsStarving)
            Shard.StarvedKeys.EndPauses(_partition, DbKeyHash);
    }

    protected override void OnStart()
    {
        if (Phase == UpdatePhase.Batched)
        {
            AnswerCommitted();
            return;
        }
        if (!Shard.KeyGate.Acquire(this))
            return;
        Shard.InDoubt.AssignId(Request);
        if (Router.HandsOver(Shard.View, Request))
            OnCannotCoordinate();
        else
            Run(null);
    }

    protected override void OnResume(ColdRead? finished) => Run(finished);

    protected override void OnMoved()
    {
        if (Phase is UpdatePhase.Reading or UpdatePhase.CheckingOutcome || WritePhase.IsActive)
            RetryAbove(Version.None);
    }

    /// <summary>
    /// Reroutes the request before the waiters behind it start. When they are forwarded too, they then list its ID as
    /// in progress, so that the new coordinator keeps that ID in the row.
    /// </summary>
    protected override void OnCannotCoordinate()
    {
        Request request = Request;
        request.MayBeApplied |= WasSent;
        Shard.Route(request);
        End();
    }

    public override void OnReadReply(ushort from, in ReadReply reply)
    {
        if (Phase != UpdatePhase.CheckingOutcome)
            base.OnReadReply(from, reply);
        else if (reply.Status == ReadStatus.Preempted)
            RetryAbove(reply.MaxVersion); // that replica will answer when it is asked with a newer timestamp
        else
            OnOutcomeChecked(_outcomeCheck.OnReply(from, reply));
    }

    public override void OnPeerDown(ushort node)
    {
        if (Phase == UpdatePhase.CheckingOutcome)
            OnOutcomeChecked(_outcomeCheck.OnPeerDown(node));
        else
            base.OnPeerDown(node);
    }

    public override void OnTick()
    {
        if (Phase == UpdatePhase.CheckingOutcome)
            OnOutcomeChecked(_outcomeCheck.OnTick());
        else
            base.OnTick();
    }

    protected override void OnRead(in RowView row)
    {
        bool isStillReadable = _earlier == EarlierOutcome.StillReadable;
        if (isStillReadable)
            _earlier = EarlierOutcome.Unknown;
        if (row.MaxVersion >= _promise)
            RetryAbove(row.MaxVersion);
        else if (isStillReadable && !TryFindAttempt(row, out _))
            RewriteAndRetry(row);
        else if (_earlier == EarlierOutcome.NoneBelowCheck && _outcomeCheck.HasSilenceEnded)
            RetryAbove(_promise); // without the check's promise, its result no longer counts
        else if (WouldRepeatFeedVersion(row))
            RetryAbove(_promise);
        else if (!IsKnownUncommitted && MayHaveLostAttempt(row))
            CheckOutcome();
        else if (WouldRewriteRemoteRow(row))
            Wait();
        else if (Shard.Chunks.NeedsLoad(Request, row))
            RewriteAndRetry(row);
        else if (!TryDelegateExpiry(row))
            OnReady(row, _promise);
    }

    /// <summary>
    /// Whether the promise is above the row only because of its actor. The versions in a feed contain just the
    /// timestamp, so the next change of a covered key needs a greater one.
    /// </summary>
    private bool WouldRepeatFeedVersion(in RowView row) =>
        row.MaxVersion.Stamp == _promise.Stamp && Map.Feeds.Covers(Request.Keyspace, Request.Key);

    /// <summary>
    /// Whether a read would have to write back a row from another data center of an active-active database. The new
    /// timestamp could undo that data center's next writes, so the read must wait until the row has been repaired.
    /// </summary>
    private bool WouldRewriteRemoteRow(in RowView row) =>
        IsRead && Shard.Conflicts.IsRemoteTo(Request, row)
        && (Shard.Chunks.NeedsLoad(Request, row) || !(ReadPhase.IsAgreed || ReadPhase.IsRepaired));

    /// <summary>
    /// Hands the change of a TTL to a <see cref="LocalUpdateOperation"/>, because writing the entire row would discard
    /// the writes that other data centers are making. Until the whole cluster can merge such changes, this applies
    /// only to counters.
    /// </summary>
    private bool TryDelegateExpiry(in RowView row)
    {
        if (!Request.IsOrderedPerDataCenter || !Request.Spec.Has(CommandTraits.ChangesOnlyExpiry) || IsRead || WasSent
            || Request.Attempt.WritesWholeRow)
            return false;
        // Only this operation can answer a request that the row has recorded, or that a later one has overtaken.
        bool delegates = ActiveActiveRules.MustMergeExpiry(Map, Request)
            ? !RowRequestIds.TryFind(row.RequestIds, Request.RequestId, out _)
                && !Shard.InDoubt.IsOvertaken(Request, RecordKey, row)
            : row.HasCounterTotals && !MayBeApplied && Request.RequestId.Node != RequestId.ClientSuppliedNode;
        if (!delegates)
            return false;
        Shard.Pool.TakeLocalUpdate().Begin(Request, isNext: true);
        End();
        return true;
    }

    /// <summary>
    /// Writes the quorum's row back at the promised version without running the command, and then retries. That removes
    /// an uncommitted attempt from the peers' rows. It also adopts another replica's newer chunked row (a large value
    /// stored in pieces), whose chunks can be loaded only after the row is stored here, and whose own version this
    /// replica has promised to reject.
    /// </summary>
    private void RewriteAndRetry(in RowView row)
    {
        Delta.Clear();
        LargeEdit? edit = RowWriter.Rewrite(Delta, _promise, row);
        _expired = default;
        AppliedRequests.Write(Shard, Request, row, null, _requestIds);
        MarkAsRewrite(row, _promise);
        // An active-active database also records which writes this one was built on, to detect conflicts.
        Shard.Conflicts.WriteLineage(Request, row, _promise, isChange: false, _requestIds);
        if (edit is null)
            WriteBackWholeRow();
        else
            WriteBackAsEdit(row, edit);
        Wait();
    }

    private void WriteBackWholeRow()
    {
        _row.Clear();
        AddRequestIds(_promise);
        DecodeDelta(Request, _promise, _row, out RowView newRow);
        if (Shard.ApplyReplicated(RecordKey, newRow, CompletedRead).Outcome != ApplyOutcome.Applied)
            return;
        foreach (ushort node in Replicas)
        {
            if (node != Shard.View.Self && Shard.View.IsUp(node))
                Shard.ReplicaRequests.SendRow(node, RecordKey, newRow);
        }
    }

    private void WriteBackAsEdit(in RowView row, LargeEdit edit)
    {
        edit.AddRequestIds(_promise, _requestIds.Written, out RowView newRow);
        PreviousWrite previous = LastWriter.Describe(Shard, row, newRow, Version.None, edit, _difference);
        if (Shard.ApplyReplicated(RecordKey, newRow, CompletedRead).Outcome == ApplyOutcome.Applied)
            WritePhase.SendAhead(_promise, previous);
    }

    /// <summary>Records that the row is written back unchanged, so that WATCH does not see a modification.</summary>
    private void MarkAsRewrite(in RowView row, Version stamp)
    {
        if (Map.Level >= ClusterLevel.AtomicCommits && row.HasValue && _expired == default
            && !Shard.Chunks.FillsRecord(Request.Key, row.Length, isLarge: row.Large is not null))
            RewriteMarks.Write(_requestIds, stamp, RewriteMarks.LastChangeOf(row));
    }

    /// <summary>Finds the <see cref="RecordedReply"/> of an attempt that the row includes.</summary>
    protected virtual bool TryFindAttempt(scoped in RowView row, out ReadOnlySpan<byte> recorded) =>
        AppliedRequests.TryFind(row.RequestIds, Request.RequestId, out recorded);

    /// <summary>Whether the row may have replaced an attempt that the quorum read does not report.</summary>
    protected virtual bool MayHaveLostAttempt(in RowView row) => false;

    /// <summary>Whether an attempt may have had a quorum of earlier replicas, although the check found none.</summary>
    protected virtual bool MayHaveMissedQuorum(bool hasOtherHolders) => false;

    /// <summary>Whether to write the row back before answering for an attempt that the check found committed.</summary>
    protected virtual bool TryContinueAfterCommit(byte[] recorded, ReplicaSet holders) => false;

    /// <summary>
    /// Whether to add the request's ID to the row although its plain write has taken effect. The entry keeps that
    /// write's tag, because a replica reports only its last attempt.
    /// </summary>
    protected virtual bool MustRecordFoundAttempt(in RowView row) => false;

    /// <summary>Called with the merged row of a quorum that has promised this timestamp.</summary>
    protected virtual void OnReady(in RowView row, Version stamp)
    {
        if (!Map.Feeds.Covers(Request.Keyspace, Request.Key) || !ChosenVersions.RemovesExpiredData(this, row))
        {
            RunAndWrite(row, stamp, last: default);
            return;
        }
        Request.MayBeApplied |= WasSent && !IsRead;
        // A change feed covers the key, and a rewrite here would remove the expired data without a feed entry.
        Shard.DivertedWrites.RunAfterExpiry(Request);
        End();
    }

    protected override void OnReadLost(int required) => Wait();

    public override void OnPreempted(Version promised) => RetryAbove(promised);

    public override void OnAlreadyApplied(ReadOnlySpan<byte> answer)
    {
        if (Request.Attempt.ReplyOf(answer).IsEmpty)
            AnswerResultLost();
        else
            CheckOutcome();
    }

    private void CheckOutcome()
    {
        Register();
        AbandonAttempt();
        Phase = UpdatePhase.CheckingOutcome;
        Shard.Rows.Read(RecordKey, CompletedRead, Shard.Outbox, out RowView row, out _);
        OnOutcomeChecked(_outcomeCheck.Begin(RuleOf(QuorumLevel), Request.RequestId, NewBallot(row), ChecksFlush));
    }

    private void OnOutcomeChecked(CheckedOutcome outcome)
    {
        // No command may fail when another data center is lost, so a plain write then risks taking effect twice.
        if (outcome is CheckedOutcome.Waiting or CheckedOutcome.Unknown && !PlainVersion.IsNone
            && _outcomeCheck.LacksOnlyLostSites)
            outcome = CheckedOutcome.NotCommitted;
        if (outcome == CheckedOutcome.Waiting)
            return;
        Phase = UpdatePhase.Local;
        if (outcome == CheckedOutcome.Committed)
            OnCommitted(_outcomeCheck.CommittedAttempt!);
        else if (outcome == CheckedOutcome.CommittedElsewhere)
            CheckWithVouching();
        else if (outcome == CheckedOutcome.StillReadable)
            ReadForRewrite();
        else if (outcome == CheckedOutcome.Unknown || WasFlushed // a flush erases the replicas' request IDs
            || MayHaveMissedQuorum(_outcomeCheck.HasOtherHolders))
            AnswerResultLost();
        else
            RunAfterCheck();
    }

    private void CheckWithVouching()
    {
        _outcomeCheck.AsksToVouch = true;
        CheckOutcome();
    }

    private void ReadForRewrite()
    {
        _earlier = EarlierOutcome.StillReadable;
        RetryAbove(Version.None);
    }

    /// <summary>
    /// Replies with the result of the attempt that the outcome check found committed. That may differ from the attempt
    /// whose recorded reply prompted the check.
    /// </summary>
    private void OnCommitted(byte[] recorded)
    {
        if (TryContinueAfterCommit(recorded, _outcomeCheck.CommittedHolders))
        {
            if (!RuleOf(QuorumLevel).IsMetBy(_outcomeCheck.CommittedHolders))
            {
                RunAfterCheck(); // the commit is only presumed, and another attempt may still take its place
                return;
            }
            _earlier = EarlierOutcome.None;
            RetryAbove(Version.None);
            return;
        }
        Reply.Clear();
        Reply.Write(Request.Attempt.ReplyOf(recorded));
        AppliedRequests.ConvertNullReply(Reply, Request.Protocol);
        if (Reply.Length == 0)
            AnswerResultLost();
        else
            AnswerCommitted();
    }

    /// <summary>
    /// Continues after a check that found no attempt on a quorum. If another node can still commit one, the result
    /// holds only under the check's promise, so the quorum read uses that promise.
    /// </summary>
    private void RunAfterCheck()
    {
        _hasCheckedOutcome = true;
        _outcomeCheck.DiscardLateAnswers();
        _earlier = _outcomeCheck.AreAllAttemptsGone && IsOnlyCoordinator
            ? EarlierOutcome.None
            : EarlierOutcome.NoneBelowCheck;
        AbandonAttempt();
        if (!MayCoordinate)
            OnCannotCoordinate();
        else
            Run(null);
    }

    protected override void OnSending()
    {
        base.OnSending();
        RetractOverriddenAttempt();
        _earlier = EarlierOutcome.Unknown; // this attempt may be committed without this node learning of it
    }

    private void RetractOverriddenAttempt()
    {
        if (!_retractsAttempt)
            return;
        Shard.ReplacedRequests.Retract(RecordKey, Request.RequestId);
        _outcomeCheck.DiscardLateAnswers(); // for the reads that have begun since the check
        _retractsAttempt = false;
    }

    public override void OnSuperseded(Version winner)
    {
        Shard.Emit(new NodeEvent(NodeEventKind.Restamped, Request.Partition, winner));
        RetryAbove(winner);
    }

    protected override void OnAnswering()
    {
        RetractOverriddenAttempt();
        _batch.OnAcknowledged();
        if (_isUnrecorded)
            Shard.InDoubt.AnsweredWithoutWrite(Request, Reply.Written);
        if (_expired != default)
            ChosenVersions.OnExpired(this, _expired);
    }

    /// <summary>No quorum accepted the write, but some replicas may have it, so retry instead of failing.</summary>
    public override void OnWriteFailed(int acknowledged, int required) => Wait();

    private void RetryAbove(Version above)
    {
        VersionLowerBound = Version.Max(VersionLowerBound, above);
        Shard.Clock.Observe(above);
        // Between data centers, an immediate retry always arrives in time to preempt the rival, so neither would ever
        // finish. Yield instead, except on an update's first preemption, which is usually caused by an old promise
        // whose write will never come.
        bool hasRival = !above.IsNone && above.Actor.NodeId != Shard.View.Self;
        if (hasRival && !Request.IsOrderedPerDataCenter && (IsRead || _attempts > 0))
            _yieldsUntilMicros = Shard.Deadline(RivalRoundTrips * Shard.View.SiteRoundTripMs);
        AbandonAttempt();
        if (!MayCoordinate || Router.HandsOver(Shard.View, Request))
            OnCannotCoordinate();
        else if (hasRival && IsStrandedPlainWrite)
            AnswerUnknown("this node is too far from the others to finish a write of a busy key");
        else if (++_attempts % AttemptsAtOnceMax == 0)
            Wait();
        else
            Run(null);
    }

    /// <summary>
    /// Retries after a page has been loaded. Nothing was written, so a last writer may still skip the read.
    /// </summary>
    private void RunAgainWithPage(PageFaultException fault, bool maySkipRead)
    {
        Register();
        AbandonAttempt();
        _maySkipRead = maySkipRead;
        WaitForPage(fault);
    }

    private void Wait()
    {
        Register();
        AbandonAttempt();
        Park(null);
    }

    /// <summary>Abandons the current attempt. Late answers to it no longer find the operation.</summary>
    private void AbandonAttempt()
    {
        Phase = UpdatePhase.Local;
        _maySkipRead = false;
        _retractsAttempt = false;
        _batch.Clear();
        WritePhase.Reset();
        Shard.Operations.AssignNewId(this);
    }

    /// <summary>
    /// Starts with a quorum read even if this node wrote last. Nothing has been written, so no attempt can have been
    /// committed.
    /// </summary>
    protected void RunWithRead()
    {
        _maySkipRead = false;
        _earlier = EarlierOutcome.None;
        Run(null);
    }

    /// <summary>
    /// Resets the per-request state when a subclass, having locked and read the key for a transaction, switches from
    /// the lock request to the transaction's commit request.
    /// </summary>
    protected void OnRequestReplaced()
    {
        _earlier = EarlierOutcome.Unknown;
        _isCounted = false;
        _attempts = 0;
        Shard.InDoubt.AssignId(Request);
    }

    /// <summary>Whether the reply is too long for the row, and is not shared (<see cref="LongReplies"/>).</summary>
    internal bool HasUnsharedReply =>
        Reply.Length > RecordedReplyBytesMax && !Shard.LongReplies.CanShare(Request, Reply.Length);

    /// <summary>Keeps the previous attempt's reply if the row lacks it, because it may be committed.</summary>
    private void KeepLongReply()
    {
        if (!_replyVersion.IsNone && MayBeApplied && Reply.Length > RecordedReplyBytesMax)
            Request.Attempt.KeepReply(_replyVersion, Reply.Written);
        _replyVersion = Version.None;
    }

    private void Run(ColdRead? finished)
    {
        KeepLongReply();
        // Promises expire, which is safe only because no operation continues past its deadline (see Promises).
        bool isLate = IsRegistered && Shard.Now.MonotonicMicros > DeadlineMicros;
        if (isLate || Shard.Locks.Blocks(RecordKey) || Request.NeedsNewerMapThan(Map))
        {
            Park(null); // until the next tick times it out, the write batch is resolved, or the map has arrived
            return;
        }
        if (!WasSent && Shard.DivertedWrites.NeedsFeedTransaction(Request))
        {
            OnCannotCoordinate();
            return;
        }
        if (!IsRead && !Request.MayBeApplied && !MayWrite())
            return;
        if (!Shard.LegacyBatches.IsEmpty && Shard.LegacyBatches.BlocksPromise(DbKeyHash, PromiseRequestId))
        {
            OnCannotCoordinate(); // the request is deferred until the key's write batch has finished
            return;
        }
        if (!TryRead(finished, out RowView row, out _) || TryDelegateExpiry(row) || TryTakeStep(row))
            return;
        if (Shard.Now.MonotonicMicros < _yieldsUntilMicros && row.MaxVersion < VersionLowerBound)
        {
            Park(null); // until the rival's write arrives
            return;
        }
        if (_earlier == EarlierOutcome.NoneBelowCheck && !HoldsCheckedPromise(row))
            _earlier = EarlierOutcome.Unknown;
        if (!IsKnownUncommitted
            && (Shard.ReplacedRequests.TryFind(RecordKey, row, Request.RequestId, out byte[] answer)
                || (WasFlushed && !RowRequestIds.TryFind(row.RequestIds, Request.RequestId, out _))))
        {
            OnAlreadyApplied(answer);
            return;
        }
        if (!IsKnownUncommitted && Replicas.Length > 1 && MayHaveLostAttempt(row))
        {
            CheckOutcome();
            return;
        }
        if (Replicas.Length > 1 && _maySkipRead && IsTooRecentForRetry && !IsRead && !MayBeApplied
            && LevelAllowsSkippingRead && LastWriter.MaySkipRead(this, row) && !MayHaveUnrecordedRetry(row))
        {
            RunAndWrite(row, row.MaxVersion.SecondSuccessor, row.MaxVersion); // a version just above the last
            return;
        }
        _maySkipRead = false;
        if (Replicas.Length == 1)
        {
            OnReady(row, Shard.Clock.Stamp(Shard.Now, Version.Max(VersionLowerBound, row.MaxVersion)));
            return;
        }
        if (Request.Session is null && TryProposeInstead(row))
            return;
        _promise = _earlier == EarlierOutcome.NoneBelowCheck ? _outcomeCheck.Promise : NewBallot(row);
        long appended = Shard.Store.AppendedOffset;
        PromiseOutcome outcome = Shard.Promises.Give(RecordKey, _promise, finished, Shard.Outbox, out ColdRead? cold);
        Check.That(outcome != PromiseOutcome.Preempted);
        if (outcome == PromiseOutcome.Waits)
        {
            Park(cold);
            return;
        }
        bool mayHaveMoved = Shard.Store.AppendedOffset != appended; // an append invalidates the row's view
        if (mayHaveMoved && !TryRead(finished, out row, out _))
            return;
        Phase = UpdatePhase.Reading;
        _lastNumberBeforeRead = Shard.Operations.LastSequenceNumber;
        ReadPhase.Begin(
            row, RuleOf(ReadLevel), _promise, PromiseRequestId, checksFlush: !IsKnownUncommitted && ChecksFlush,
            ReportsRetry);
        if (IsStarving && !IsEnded && Phase == UpdatePhase.Reading)
            ReadPhase.AskRemaining(); // so that all replicas pause their plain writes
    }

    /// <summary>
    /// Continues a long command on the local row, so that its steps do not each cost a quorum read. Returns false once
    /// the handler has finished. That result is discarded, and the real attempt repeats it from the command's progress.
    /// </summary>
    private bool TryTakeStep(in RowView row)
    {
        if (Replicas.Length == 1 || Faults.Steps is not { IsLong: true } || row.Large is null || MayBeApplied)
            return false;
        BeginChange(row, out _);
        TryRunHandler(row, row.MaxVersion.SecondSuccessor, out _);
        if (_fault is null)
            return false;
        RunAgainWithPage(_fault, _maySkipRead);
        return true;
    }

    /// <summary>
    /// Hands a forwarded command to the one-round-trip protocol instead of starting its first quorum read.
    /// </summary>
    private bool TryProposeInstead(in RowView row)
    {
        Request request = Request;
        bool isFirst = !request.Attempt.HasTriedOneRound && _earlier == EarlierOutcome.Unknown && CanBatch;
        request.Attempt.HasTriedOneRound = true;
        if (!isFirst || !Shard.OneRound.CanTakeOver(this, row))
            return false;
        request.Attempt.IsCountedInStatistics = _isCounted;
        Shard.OneRound.Begin(request, EndForSuccessor());
        return true;
    }

    /// <summary>
    /// Whether the sender of a forwarded request may have retried it elsewhere after a broken link, without a trace in
    /// the row. Only a quorum read with this request's ID can then tell whether it was applied.
    /// </summary>
    internal bool MayHaveUnrecordedRetry(in RowView row) =>
        Request.Session is null && RowRequestIds.MayHaveDropped(row, Request.RequestId.Number);

    private Version NewBallot(in RowView row)
    {
        Version ballot = Shard.Clock.Stamp(Shard.Now, Version.Max(VersionLowerBound, NewestHere(row)));
        Shard.TraceStamped(Request, ballot, ballot);
        return ballot;
    }

    private Version NewestHere(in RowView row) =>
        Version.Max(row.MaxVersion, Shard.Promises.MinUpdateVersion(RecordKey));

    /// <summary>
    /// Whether the outcome check's result still holds: nothing has preempted its promise, and this replica, which gave
    /// no promise, has accepted no write since it was counted.
    /// </summary>
    private bool HoldsCheckedPromise(in RowView row) =>
        row.MaxVersion == _outcomeCheck.LocalVersion
        && Version.Max(VersionLowerBound, row.MaxVersion) < _outcomeCheck.Promise
        && NewestHere(row) <= _outcomeCheck.Promise;

    /// <summary>
    /// The version to tag the recorded reply with, so that attempts with equal replies can be told apart. It is none
    /// for a request's first attempt, unless the reply is long.
    /// </summary>
    private Version TagOf(Version stamp) =>
        (MayBeApplied || Request.RequestId.Node == RequestId.ClientSuppliedNode) && Map.Level >= ClusterLevel.AttemptTags
            ? stamp
            : AppliedRequests.TagIfLong(Shard, Reply, stamp);

    /// <summary>Runs the handler on the row, and writes the result.</summary>
    /// <param name="row">The merged row of a quorum, or the row that this node wrote last.</param>
    /// <param name="stamp">The version of the new row.</param>
    /// <param name="last">
    /// The version of this node's last write if the quorum read was skipped, and otherwise none.
    /// </param>
    private void RunAndWrite(in RowView row, Version stamp, Version last)
    {
        Check.That(HoldsKey && !Request.RequestId.IsNone); // the queue orders commands, and the ID makes retries safe
        Check.That(last.IsNone || !MayBeApplied); // only a quorum read can find an earlier attempt
        _batch.Clear(); // left over from an attempt that found the log full
        bool isUnconditionalUpdate = false;
        bool isApplied = BeginChange(row, out ReadOnlySpan<byte> answer);
        if (!isApplied && Request.RequestId.Node == RequestId.ClientSuppliedNode && TryRefuseNewId(row))
            return;
        if (!isApplied && TryEndIfAttemptMayBeForgotten(row))
            return;
        _retractsAttempt = !isApplied && CanRetractCheckedAttempt;
        bool isAgreed = IsSettled(row, hasRead: last.IsNone, isApplied);
        bool changes = !isApplied && TryRunHandler(row, stamp, out isUnconditionalUpdate);
        if (TryHandleAbandonedRun(maySkipRead: !last.IsNone))
            return;
        if (!IsRead && IsResultLost(row, isApplied, answer, changes))
        {
            AnswerResultLost();
            return;
        }
        bool mustRecord = changes || (isApplied ? MustRecordFoundAttempt(row) : MustRecordNoOp);
        // If the reply to a forwarded command is lost, its retry must not run on top of a later command of its client.
        bool mayBeRetried = !isApplied && !IsRead && Request.Session is null;
        // Counters with per-node totals always differ among replicas, and a rewrite would lose concurrent increments.
        if (!mustRecord && (isAgreed || row.HasCounterTotals))
        {
            if (mayBeRetried)
                Shard.InDoubt.AnsweredWithoutWrite(Request, Reply.Written);
            AnswerCommitted();
            return;
        }
        if (!isUnconditionalUpdate && !last.IsNone)
        {
            // Only a quorum can say whether a conditional command has anything to do, so do not skip the read.
            _maySkipRead = false;
            Run(null);
            return;
        }
        _expired = default;
        _replyVersion = isApplied ? Version.None : stamp;
        if (!mustRecord && !isApplied && TryWriteBackExpiry(row, stamp))
            return;
        if (!changes)
            _edit = ChosenVersions.Rewrite(this, Delta, stamp, row, out _expired);
        _row.Clear();
        Version tag = isApplied ? PlainVersion : TagOf(stamp);
        AppliedRequests.Write(Shard, Request, row, mustRecord || mayBeRetried ? Reply : null, _requestIds, tag);
        if (!changes || IsRewriteCommand)
            MarkAsRewrite(row, stamp);
        Shard.Conflicts.WriteLineage(Request, row, stamp, changes, _requestIds);
        RowView newRow;
        if (_edit is not null)
        {
            _edit.AddRequestIds(stamp, _requestIds.Written, out newRow);
        }
        else
        {
            AddRequestIds(stamp);
            DecodeDelta(Request, stamp, _row, out newRow);
            if (changes && CanBatch && Replicas.Length > 1)
                _batch.Take(ref newRow, stamp, skippedRead: !last.IsNone, _row);
        }
        if (Request.Spec.Name == InternalCommands.ReadMetadata) // WATCH needs the version after the rewrite
            ReadOperation.Answer(Shard.ForQuorum, Request, newRow, Reply);
        if (!HasRoom(newRow, row))
            return;
        PreviousWrite previous = LastWriter.Describe(Shard, row, newRow, last, _edit, _difference);
        long author = changes && _batch.Count == 0 ? Request.WriterClientId : 0;
        ApplyResult applied = ApplyHere(newRow, row, author, completesAttempt: isApplied);
        if (applied.Outcome != ApplyOutcome.Applied)
        {
            OnNotApplied(applied, newRow);
            return;
        }
        if (_edit is not null && changes && CanBatch && Replicas.Length > 1)
            _batch.TakeAsEdits(WritePhase, skippedRead: !last.IsNone, ref stamp, ref applied, ref previous);
        _batch.OnSent();
        Send(stamp, _row, applied, previous);
    }

    /// <summary>Whether another attempt of a command that changes nothing could find something to do.</summary>
    private bool MustRecordNoOp =>
        !IsRead && (Request.MayBeApplied || Request.RequestId.Node == RequestId.ClientSuppliedNode);

    /// <summary>
    /// A retraction is necessary if the check has ignored a replica. Otherwise it spares the rest of a batch its own
    /// checks, each of which could wait for a distant replica.
    /// </summary>
    private bool CanRetractCheckedAttempt => _hasCheckedOutcome && IsKnownUncommitted
        && (_outcomeCheck.HasIgnoredReplica || _outcomeCheck.AreAllAttemptsGone);

    /// <summary>Completes the change of a TTL in an active-active database, without rewriting the value.</summary>
    private bool TryWriteBackExpiry(in RowView row, Version stamp)
    {
        if (!ActiveActiveRules.WritesBackOnlyExpiry(Map, Request, row, Shard.Now.EarliestMs))
            return false;
        _row.Clear();
        DecodeDelta(Request, RowWriter.ChangeExpiry(_row, stamp, row, row.ExpiryMs), _row, out RowView newRow);
        if (Request.Spec.Name == InternalCommands.ReadMetadata)
            ReadOperation.Answer(Shard.ForQuorum, Request, newRow, Reply);
        _isUnrecorded = !IsRead && Request.Session is null;
        ApplyResult applied = ApplyHere(newRow, row, author: 0);
        if (applied.Outcome == ApplyOutcome.Applied)
            Send(stamp, _row, applied, last: default);
        else
            OnNotApplied(applied, newRow);
        return true;
    }

    /// <summary>Returns true if the handler lacked a page, or its TTL was refused.</summary>
    private bool TryHandleAbandonedRun(bool maySkipRead)
    {
        if (_fault is not null)
            RunAgainWithPage(_fault, maySkipRead);
        else if (_isTtlRefused && !MayBeApplied)
            Refuse(UnknownTime.ErrorFor(Request)); // unrecorded, so that a retry with the same ID runs again
        else
            return false;
        return true;
    }

    /// <summary>
    /// Whether the command must not run again, although the row does not have its reply: an earlier attempt may have
    /// been applied, or a later write of its connection has overtaken it.
    /// </summary>
    private bool IsResultLost(in RowView row, bool isApplied, ReadOnlySpan<byte> answer, bool changes)
    {
        var earlier = new EarlierAttempt(
            Request.RequestId, MayBeApplied, IsTooRecentForRetry, WasSent ? Stamp.Stamp : Request.RequestId.Number);
        if (earlier.MayBeMergedInto(row))
            return true;
        return isApplied
            ? answer.IsEmpty
            : (!TrustsReplacedRequests && earlier.IsUndecidableFrom(row, changes))
                || Shard.InDoubt.IsOvertaken(Request, RecordKey, row)
                || earlier.MayHaveExpiredFrom(row, Shard, isForwarded: Request.Session is null);
    }

    /// <summary>
    /// Whether a quorum read that reports no earlier attempt proves that none was committed, even if the row has no
    /// request IDs. Each replica of the quorum has then looked in <see cref="ReplacedRequests"/>, and for a flush.
    /// </summary>
    private bool TrustsReplacedRequests =>
        Map.Level >= ClusterLevel.RememberedWrites && Request.Policy == KeyspacePolicy.Lww && Request.RequestId.HasTime;

    /// <summary>
    /// Ends the request if the row may have lost the ID of another attempt, and the replicas that would remember that
    /// attempt (<see cref="ReplacedRequests"/>) have changed or this one has restarted. A first attempt is refused, so
    /// that its sender can repeat it with the current map if it still waits for a reply.
    /// </summary>
    private bool TryEndIfAttemptMayBeForgotten(in RowView row)
    {
        if (IsRead || !Request.RequestId.HasTime || !(MayBeApplied || Request.Session is null))
            return false;
        if (!MayHaveMoved && !(Request.MayBeApplied && Shard.ReplacedRequests.PredatesStart(Request.RequestId)))
            return false;
        // From cluster level 9 on, a retry lacks its first epoch only if no attempt skipped the read or joined a batch.
        bool isRetry = MayBeApplied && Request.Attempt.FirstEpoch is not null;
        if (!Shard.ReplacedRequests.MayBeMissingFromRow(Request.Partition, row, Request.RequestId, isRetry))
            return false;
        if (MayBeApplied)
            AnswerResultLost();
        else
            Refuse("UNAVAILABLE the key moved to other nodes while the command was being forwarded; try again");
        return true;
    }

    /// <summary>
    /// Whether another attempt may have been committed on replicas that this one has not counted. After a single
    /// change, the quorum read still finds a committed attempt, but the outcome check may count it against the wrong
    /// replicas.
    /// </summary>
    private bool MayHaveMoved => Request.Attempt.FirstEpoch is { } first
        ? first < OldestTrustedEpoch
        : MayBeApplied && Shard.MayHaveMovedSince(Request.Partition, Request.RequestId);

    private ulong OldestTrustedEpoch =>
        _hasCheckedOutcome ? Map.EpochOf(Request.Partition) : Shard.OldestOverlappingEpochOf(Request.Partition);

    /// <summary>
    /// Whether a reply may rely on the row without writing it back. In an active-active database, finding an earlier
    /// attempt on a quorum does not prove that it was committed, because it may have arrived in a row from another data
    /// center, which replicas store regardless of their promises.
    /// </summary>
    private bool IsSettled(in RowView row, bool hasRead, bool hasEarlierAttempt) =>
        (Replicas.Length == 1 || (hasRead && (ReadPhase.IsAgreed || ReadPhase.IsRepaired)))
        && Shard.ChosenVersions.MayShow(this, row)
        && !(hasEarlierAttempt && Shard.Conflicts.MayHaveBypassedPromises(Request, row));

    /// <summary>
    /// Clears the previous attempt. Returns true if the row has recorded the request, and takes its reply.
    /// </summary>
    private bool BeginChange(scoped in RowView row, out ReadOnlySpan<byte> answer)
    {
        Delta.Clear();
        Reply.Clear();
        _edit = null;
        _fault = null;
        _isTtlRefused = false;
        _isUnrecorded = false;
        bool isApplied = TryFindAttempt(row, out answer);
        answer = isApplied ? Request.Attempt.ReplyOf(answer) : default;
        Reply.Write(answer);
        AppliedRequests.ConvertNullReply(Reply, Request.Protocol);
        return isApplied;
    }

    /// <summary>Replies with an error if the row has no room for another client-supplied ID.</summary>
    private bool TryRefuseNewId(in RowView row)
    {
        if (!ArchivedRequestIds.IsFull(row.RequestIds, Shard.Now.WallMs, Shard.RecordBytesMax))
            return false;
        if (MayBeApplied)
            AnswerUnknown(ArchivedRequestIds.FullReason);
        else
            Refuse(ArchivedRequestIds.FullError);
        return true;
    }

    private ApplyResult ApplyHere(in RowView newRow, in RowView row, long author, bool completesAttempt = false)
    {
        Shard.Rows.WriterClientId = author;
        // The entire row is rewritten even for a new TTL, which must work when memory is full. So a write that does not
        // grow the value goes through ApplyReplicated, which may use the memory reserve. On a full disk, every write
        // takes space, so only the commands that Redis allows when memory is full go that way. So does the
        // completion of an attempt that is in the row already, because refusing it would leave its outcome unknown.
        bool needsMemory = !completesAttempt && (Request.Spec.Has(CommandFlags.DenyOutOfMemory) || _batch.NeedsMemory);
        ApplyResult applied = needsMemory && (Shard.Store.IsDiskFull || IsLonger(newRow, row))
            ? Shard.Apply(RecordKey, newRow, CompletedRead)
            : Shard.Store.IsThrottling && newRow.HasValue ? ApplyResult.Stalled
            : Shard.ApplyReplicated(RecordKey, newRow, CompletedRead);
        Shard.Rows.WriterClientId = 0;
        return applied;
    }

    protected void AnswerResultLost() =>
        AnswerUnknown("the command was retried or overlapped a FLUSHDB, and its result is no longer known");

    /// <summary>Runs the command's handler, and returns whether it changed the row.</summary>
    private bool TryRunHandler(in RowView row, Version stamp, out bool isUnconditionalUpdate)
    {
        isUnconditionalUpdate = false;
        if (IsRead)
        {
            _fault = ReadOperation.TryAnswer(Shard.ForQuorum, Request, row, Reply, Faults);
            return false;
        }
        var context = new WriteContext(Shard.ForHandlers, Request, WriteMode.FullRow, Shard.Now, Delta, Reply);
        context.MutableRow = row;
        WriteResult result = context.Run(stamp, Faults);
        _fault = result.Fault;
        _isTtlRefused = result.IsTtlRefused;
        if (_fault is not null)
            return false;
        if (!_isCounted)
            result.Statistics.AddTo(Shard.KeyStats);
        _isCounted = true;
        // Decide whether the command may skip the quorum read. In a linearizable database any change may, because no
        // plain write can intervene.
        isUnconditionalUpdate = result.DependsOnOldValue || (result.IsChanged && (Request.IsLinearizable || IsUnconditionalSet));
        _edit = result.Edit;
        Events = result.Events;
        return result.IsChanged;
    }

    /// <summary>Encodes the row in <see cref="MutationOperation.Delta"/> with the request IDs to record.</summary>
    protected void WriteWithRequestIds(in RowView row, Version stamp, bool isNew, ByteWriter to)
    {
        AppliedRequests.Write(Shard, Request, row, isNew ? Reply : null, _requestIds, TagOf(stamp));
        DecodeDelta(Request, stamp, Delta, out RowView newRow);
        RowWriter.WithRequestIds(to, newRow, _requestIds.Written);
    }

    /// <summary>
    /// Like <see cref="WriteWithRequestIds"/>, for a row that this node has just computed and so need not validate.
    /// </summary>
    private void AddRequestIds(Version stamp) =>
        RowWriter.WithRequestIds(_row, RowView.FromValidated(stamp, Delta.Written), _requestIds.Written);

    /// <summary>
    /// Applies this command on top of a row that is about to be written. Returns false if it must wait for its own
    /// turn.
    /// </summary>
    /// <param name="row">The row that the commands ahead have produced.</param>
    /// <param name="stamp">The version of the shared write.</param>
    /// <param name="skippedRead">
    /// The quorum read was skipped, so only an unconditional update, such as INCR, may join.
    /// </param>
    /// <param name="unrecorded">The IDs of the commands just ahead that had nothing to do.</param>
    /// <param name="changed">The new row, or null if the command changes nothing.</param>
    internal bool TryApplyOnTop(in RowView row, Version stamp, bool skippedRead, ByteWriter unrecorded, out ByteWriter? changed)
    {
        changed = null;
        if (!TryRunBatched(row, stamp, skippedRead, unrecorded, out bool changes) || _edit is not null)
            return false;
        if (!changes)
            return true;
        AddRequestIds(stamp);
        changed = _row;
        return true;
    }

    /// <summary>
    /// Like <see cref="TryApplyOnTop"/>, for a large row that this node has just written. The command is applied locally as
    /// an edit of its own, which <paramref name="previous"/> describes for the other replicas.
    /// </summary>
    internal bool TryEditOnTop(
        in RowView row, Version stamp, bool skippedRead, ByteWriter unrecorded, out PreviousWrite previous,
        out ApplyResult applied)
    {
        (previous, applied) = (default, default);
        if (!TryRunBatched(row, stamp, skippedRead, unrecorded, out bool changes))
            return false;
        if (!changes)
            return true;
        if (_edit is null)
            return false;
        _edit.AddRequestIds(stamp, _requestIds.Written, out RowView newRow);
        previous = LastWriter.Describe(Shard, row, newRow, row.MaxVersion, _edit, _difference);
        applied = ApplyHere(newRow, row, author: 0);
        return applied.Outcome == ApplyOutcome.Applied;
    }

    private bool TryRunBatched(in RowView row, Version stamp, bool skippedRead, ByteWriter unrecorded, out bool changes)
    {
        Shard.InDoubt.AssignId(Request);
        Delta.Clear();
        Reply.Clear();
        _row.Clear();
        changes = TryRunHandler(row, stamp, out bool isUnconditionalUpdate);
        // A forwarded command that changes nothing cannot join, because it might go unrecorded and then be retried by
        // its node.
        if (_fault is not null || _isTtlRefused || (skippedRead && !isUnconditionalUpdate)
            || (!changes && Request.Session is null))
            return false;
        _replyVersion = stamp;
        if (changes)
            AppliedRequests.WriteBatched(Shard, Request, row, stamp, unrecorded, Reply, _requestIds);
        else
            AppliedRequests.WriteEntry(
                Shard, Request, Reply, unrecorded, AppliedRequests.TagIfLong(Shard, Reply, stamp));
        return true;
    }
}
