using System.Text;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// A hold: the lock that a transaction or script, running elsewhere, takes on one key at the key's coordinator
/// (<see cref="HoldCommands"/>). It is a <see cref="ReadModifyWriteOperation"/> that pauses in the middle: it reads the
/// row from a quorum, whose replicas promise to reject older writes, and returns it. The transaction's commit is the
/// write. Until then, this coordinator lets nothing else read or write the key. A write through another coordinator
/// preempts the promise. Under contention the hold also claims the key, which makes newer work on other replicas wait.
/// The key gate is the shard's queue of operations per key, indexed by a hash of the database and the key.
/// </summary>
/// <remarks>
/// From cluster level 9 on, a transaction that only checks, deletes or replaces a key gets just the header of its
/// value, unless the quorum did not agree on the row, which may then have to be written again. A shard limits its holds
/// separately from its other requests, so that a large transaction does not make other clients get BUSY.
/// </remarks>
internal sealed class HoldOperation(ShardForHolds shard) : ReadModifyWriteOperation(shard.ForPaxos)
{
    /// <summary>How often a long-held lock renews its promise on the replicas outside its quorum.</summary>
    private const int RenewAllMs = 4_000;

    private static readonly byte[] KeyLockedReply = Encoding.ASCII.GetBytes($"-{ErrorKinds.KeyLocked}\r\n");

    private readonly ByteWriter _row = new();
    private readonly HoldClaim _claim = new(shard);
    private Version _version, _stamp; // of the row that was read, and of the transaction's write
    private AwaitedRow _awaited;
    private long _renewsAllMicros;
    private long _sinceMicros; // when the hold was requested, and later when it was granted or extended
    private ushort _origin;
    private State _state;
    private bool _isFromPeer, _isAwaiting;
    private bool _isWokenEarly; // a blocked client has been woken, but has not had the key since
    private bool _isLarge; // the row is large and stored locally, so only its header is copied
    private FeedHold _feed; // extra state for a key that a change feed covers
    private RecordSplit _split;
    private Request? _confirming; // the pending request to confirm that the hold is still valid

    public new ShardForHolds Shard { get; } = shard;

    internal override bool CanBatch => false;

    private enum State
    {
        /// <summary>The operation is queued for the key, or is reading the row.</summary>
        Acquiring,

        /// <summary>A blocked client (BLPOP, for example) waits for the key to receive data.</summary>
        Waiting,

        /// <summary>The key is held, and its row has been sent to the transaction.</summary>
        Locked,

        /// <summary>The transaction's write of this key is being committed.</summary>
        Committing,

        /// <summary>
        /// The key is being committed in a write batch with other keys. <see cref="CommitBatchOperation"/> ends the
        /// hold.
        /// </summary>
        InBatch,
    }

    /// <summary>The ID by which the transaction refers to this hold.</summary>
    public ulong HoldId { get; private set; }

    /// <summary>Whether a queued hold is that of a blocked client whose key has received data.</summary>
    public bool WasWoken => _isAwaiting;

    public RowKind AwaitedKind => _awaited.Kind;

    public AwaitedRow Awaited => _awaited;

    public override bool BlocksReaders => true;

    /// <summary>
    /// Whether the transaction may still be waiting for another key. Once it is committing, the hold ends without
    /// further waits.
    /// </summary>
    public bool MayWaitForOthers => _state is not (State.Committing or State.InBatch);

    protected override bool IsUnstarted => _state == State.Acquiring;

    /// <summary>
    /// The request ID to send with the quorum read. If the transaction must detect a retry, it is the client's ID,
    /// which the replicas look up. Otherwise it is the hold request's own ID. Replicas delay reads of keys in an
    /// unfinished write batch, unless that ID shows that the hold is recovering the batch.
    /// </summary>
    protected override RequestId PromiseRequestId => _feed.NeedsRetryCheck ? _feed.RequestIdToCheck : Request.RequestId;

    /// <summary>
    /// The row that was read, without its elements if it is large or the transaction needs no value. The view is valid
    /// until the hold ends.
    /// </summary>
    public RowView Row
    {
        get
        {
            DecodeDelta(Request, _version, _row, out RowView row);
            return row;
        }
    }

    /// <summary>The key's value, in the form that is sent to the transaction.</summary>
    public TransactionValue Value => _isLarge ? TransactionValue.Unchanged(Row, Shard.Now.EarliestMs)
        : TransactionValue.Of(Row, Shard.Now.EarliestMs);

    /// <summary>
    /// Commits a write to a held key. Returns false if the hold is lost and an earlier attempt may have been applied,
    /// in which case the caller must run the request as an ordinary read-modify-write.
    /// </summary>
    public static bool TryCommit(ShardForHolds shard, Request request)
    {
        if (Find(shard, request) is { } held)
        {
            held.Commit(request);
            shard.Pool.Return(held);
            return true;
        }
        if (request.MayBeApplied)
            return false;
        // Other writers may have changed the row that the transaction read.
        shard.Replies.Send(request, "$-1\r\n"u8, refused: false);
        return true;
    }

    /// <summary>Returns whether the request commits a key that this shard holds for it.</summary>
    public static bool IsLockedFor(ShardForHolds shard, Request request) =>
        CommitKeyCommand.Is(request.Spec) && Find(shard, request) is not null;

    public static void Extend(ShardForHolds shard, Request request)
    {
        if (Find(shard, request) is { } held)
            held.Confirm(request);
        else
            shard.Replies.Send(request, "$-1\r\n"u8, refused: false);
    }

    /// <summary>Runs one of the transaction's commands on the held row. See <see cref="RemoteRunCommand"/>.</summary>
    public static void RunRemote(ShardForHolds shard, Request request) =>
        RunRemote(shard, request, PageFaults.Resuming(RemoteRunCommand.ResumeSteps(shard, request)));

    private static void RunRemote(ShardForHolds shard, Request request, PageFaults faults)
    {
        ByteWriter reply = shard.Replies.Begin(request);
        bool isFinished = false;
        if (Find(shard, request) is not { } held || !held.TryReadLocked(out RowView row))
        {
            reply.Write("$-1\r\n"u8);
        }
        else if (!row.IsLoaded && RemoteRunCommand.NeedsContent(shard, request, row))
        {
            shard.Chunks.Load(held.RecordKey);
            shard.Park(new RemoteRunRetry(shard, request, faults), null);
            return;
        }
        else if (held._split.DelaysRun(shard, request, held.RecordKey, row))
        {
            shard.Park(new RemoteRunRetry(shard, request, faults), null);
            return;
        }
        else if (RemoteRunCommand.Answer(shard, request, row, reply, faults) is { } fault)
        {
            bool isLong = faults.Add(fault, shard.Now) && faults.Steps!.IsLong;
            if (!isLong || held.DeadlineMicros > shard.Deadline(shard.Options.OperationTimeoutMs / 2))
            {
                shard.Park(new RemoteRunRetry(shard, request, faults), shard.Paging.Load(held.RecordKey, fault));
                return;
            }
            // The transaction takes its locks again before they time out.
            reply.Error(faults.Steps!.HasBeenRelocked ? PausedRequests.Error : PausedRequests.FirstPauseError);
        }
        else
        {
            isFinished = true;
        }
        RemoteRunCommand.KeepSteps(shard, request, faults.Steps!, isFinished);
        shard.Replies.End(request);
    }

    public static void Release(ShardForHolds shard, Request request)
    {
        HoldOperation? held = Find(shard, request) ?? shard.BlockedClients.Find(request.DbKeyHash, HoldCommands.HoldIdOf(request));
        if (held is not null)
        {
            held.GiveUp();
            shard.Pool.Return(held);
        }
        else
        {
            shard.BlockedClients.Cancel(request.DbKeyHash, HoldCommands.HoldIdOf(request));
        }
        shard.Replies.Send(request, "+OK\r\n"u8, refused: false);
    }

    /// <summary>Returns the hold with the given ID if it currently holds the key, otherwise null.</summary>
    public static HoldOperation? Find(ShardForHolds shard, ulong dbKeyHash, ulong holdId) =>
        shard.KeyGate.HolderOf(dbKeyHash) is HoldOperation { _state: State.Locked } held && held.HoldId == holdId ? held : null;

    /// <summary>Returns the error if the replicas cannot accept a write batch now, otherwise null.</summary>
    public string? RefusalOf(Request commit)
    {
        Request.WriteLevel = commit.WriteLevel;
        if (!RuleOf(commit.WriteLevel).IsMetBy(InSyncReplicas))
            return QuorumError("the write", commit.WriteLevel);
        bool isFull = Shard.View.HasFullPeer && !CanBeStored();
        return isFull ? ErrorOf(Shard.IsPersistent ? ApplyOutcome.DiskFull : ApplyOutcome.MemoryFull, Shard) : null;
    }

    /// <summary>Builds this key's entry for a write batch, and transfers the hold to that batch.</summary>
    /// <param name="commit">The request that commits the batch.</param>
    /// <param name="value">The new value. A value of kind None deletes the key.</param>
    public BatchEntry Join(Request commit, in TransactionValue value)
    {
        _state = State.InBatch;
        DeadlineMicros = long.MaxValue;
        (Request.RequestId, Request.Session, Request.OriginNode) = (commit.RequestId, commit.Session, commit.OriginNode);
        // The sending node's oldest unfinished update of the key. The row must keep the request IDs from that update
        // on, to detect retries.
        Request.Attempt.FirstUnsettled = commit.Attempt.FirstUnsettled;
        Delta.Clear();
        value.WriteRow(Delta, _stamp);
        Reply.Clear();
        Reply.Ok();
        var row = new ByteWriter(Delta.Length + 64);
        WriteWithRequestIds(Row, _stamp, isNew: true, row);
        var entry = new BatchEntry(Request.Keyspace, Request.Key.ToArray(), _stamp, row.Written.ToArray(), value.Base);
        // Expand a patch of a small row into the full row, because the version that it patches may have been read from
        // other replicas and be missing here.
        return _isLarge ? entry : entry.WithFullRow(Row);
    }

    /// <summary>Ends the hold after its write batch has finished or has been left to recovery.</summary>
    public void EndBatch()
    {
        End();
        Shard.Pool.Return(this);
    }

    /// <summary>Ends the hold without a write.</summary>
    public void Unlock()
    {
        GiveUp();
        Shard.Pool.Return(this);
    }

    /// <summary>Returns whether this blocked client began to wait before another client on the same key.</summary>
    public bool CameBefore(HoldOperation other) => _awaited.SinceMs < other._awaited.SinceMs;

    /// <summary>Wakes a blocked client because its key may now have data.</summary>
    public void Wake(KeyGate.Entry entry)
    {
        _state = State.Acquiring;
        DeadlineMicros = Shard.Deadline(Shard.Options.OperationTimeoutMs);
        _isWokenEarly = entry != KeyGate.Entry.Entered;
        _claim.ClaimOrRenew(Request); // otherwise a newer client could take the element on another replica
        if (entry == KeyGate.Entry.Entered)
            Start();
    }

    public override void TrimBuffers()
    {
        base.TrimBuffers();
        _row.ClearAndTrim(RetainedBytesMax);
    }

    protected override void Reset()
    {
        base.Reset();
        _state = State.Acquiring;
        _sinceMicros = Shard.Now.MonotonicMicros;
        _stamp = Version.None;
        _isAwaiting = _isWokenEarly = false;
        _feed.EarlierReply = null;
        _split = default;
    }

    protected override void OnStart()
    {
        if (!Shard.KeyGate.Acquire(this))
            return;
        // A timeout would cost the client its place, so its wait for the previous client does not count.
        if (_isWokenEarly)
            DeadlineMicros = Shard.Deadline(Shard.Options.OperationTimeoutMs);
        _isWokenEarly = false;
        HoldId = HoldCommands.HoldIdOf(Request);
        _isFromPeer = Request.Session is null;
        _origin = Request.OriginNode;
        _feed.RequestIdToCheck = HoldCommands.RequestIdToCheckOf(Request);
        _awaited = AwaitedRow.Of(Request.Arguments);
        if (!_isAwaiting && _awaited.Kind != RowKind.None)
        {
            _isAwaiting = true;
            Shard.AwaitedKeys.Add(DbKeyHash); // register before reading, so that no later write is missed
            Shard.BlockedClients.OnRenewed(this);
        }
        if (_claim.MustYield(Request, HoldId))
            Park(null);
        else
            RunWithRead();
    }

    protected override void OnResume(ColdRead? finished)
    {
        if (_state == State.Acquiring && finished is null)
            OnStart();
        else
            base.OnResume(finished);
    }

    protected override bool WaitsForChunks(in RowView row, in RecordView record) =>
        (HoldId & HoldClaim.MayMoveValue) != 0 && Request.Policy != KeyspacePolicy.Siblings
        && _split.DelaysHold(Shard, RecordKey, row, record);

    public override void OnAlreadyApplied(ReadOnlySpan<byte> answer)
    {
        if (_feed.RequestIdToCheck.IsNone)
        {
            base.OnAlreadyApplied(answer);
            return;
        }
        _feed.EarlierReply = answer.ToArray();
        base.OnPreempted(Version.None); // repeats the quorum read, this time without looking up the request ID
    }

    protected override void ClaimKey() => _claim.ClaimOrRenew(Request);

    protected override void OnReady(in RowView row, Version stamp)
    {
        if (_state == State.Committing)
            base.OnReady(row, stamp);
        else if (Shard.BlockedClients.IsCancelled(DbKeyHash, HoldId))
            GiveUp();
        else if (!_awaited.IsMetBy(row, row.IsLive(Shard.Now.EarliestMs)) || WouldOvertake())
            Wait();
        else if (Shard.BlockedClients.HasEarlierClient(this, row))
            LetEarlierClientGo();
        else
            Grant(row, stamp);
    }

    private void LetEarlierClientGo()
    {
        Shard.AwaitedKeys.MarkReady(DbKeyHash, AwaitedKind);
        Wait();
    }

    /// <summary>
    /// Whether data arrived during this blocked client's read, and woke a client that has waited longer. That client
    /// wakes the next one when it is done. A stream's reader might not, because the entries may be old to it.
    /// </summary>
    private bool WouldOvertake() => _awaited.TakesData
        && Shard.KeyGate.WaitersOf(DbKeyHash).First?.Value is HoldOperation { WasWoken: true } woken
        && woken.AwaitedKind == AwaitedKind && woken.CameBefore(this);

    private void Grant(in RowView row, Version stamp)
    {
        Check.That(HoldsKey && !WasSent);
        Request holdRequest = Request;
        _stamp = stamp;
        _sinceMicros = Shard.Now.MonotonicMicros;
        _renewsAllMicros = Shard.Deadline(RenewAllMs);
        // A recovery does not load the row first, so it may have a peer's manifest, on which no local patch can build.
        bool keepsManifest = holdRequest.Owner is BatchRecovery && !row.IsLoaded;
        _isLarge = row.Large is not null && !keepsManifest && !FeedHold.NeedsFullRow(holdRequest);
        _state = State.Locked;
        Shard.WriteCounts.CountHold();
        Register();
        DeadlineMicros = Shard.Deadline(Shard.Options.OperationTimeoutMs);
        Request = new Request
        {
            Spec = holdRequest.Spec,
            Kind = holdRequest.Kind,
            Keyspace = holdRequest.Keyspace,
            WriteLevel = holdRequest.WriteLevel
        };
        Request.Arguments.Add(holdRequest.Arguments[0]);
        Request.Arguments.Add(holdRequest.Key);
        Request.RouteByKey(1, Map);
        Request.ApplyPolicy(Map);
        // Whether the row is safe to reveal without first writing it back to a quorum.
        bool isAgreed = (Replicas.Length == 1 || ReadPhase.IsAgreed || row.HasCounterTotals)
            && Shard.ChosenVersions.MayShowToTransaction(this, row);
        // If the replicas disagree, the row may have to be written back, which requires its value.
        bool omitsValue = HoldCommands.IsNoValue(holdRequest) && isAgreed && Request.Policy == KeyspacePolicy.Lww
            && TransactionValue.HasUsableHeader(row, Shard.Now.EarliestMs) && !FeedHold.MayReportExpiry(this, row);
        _version = omitsValue
            ? TransactionValue.HeaderOf(row).WriteRow(_row, row.MaxVersion)
            : RowWriter.Copy(_row, _isLarge ? row.WithoutElements : row);
        TransactionValue value = FeedHold.ValueToSend(this, row, out byte[]? expired);
        if (value.Kind == RowKind.None && Map.Level >= ClusterLevel.MissingKeyVersions)
        {
            byte[] absence = Shard.AbsenceOf(Request.Keyspace, Request.Partition, row).Encode();
            value = new TransactionValue(RowKind.None, absence, value.DeadlineMs);
        }
        Version promised = Replicas.Length > 1 ? stamp : Version.None;
        byte[]? rowBase = Map.Level >= ClusterLevel.AtomicCommits
            ? RowReadState.Encode(Shard.ForExecution, RecordKey, row, promised)
            : null;
        if (!_feed.RequestIdToCheck.IsNone)
            rowBase = [.. rowBase!, .. _feed.EncodeEarlierAttempt(this, row)];
        HoldCommands.WriteReply(Shard.Replies.Begin(holdRequest), row, value, stamp, isAgreed, rowBase, expired);
        Shard.Replies.End(holdRequest);
        DelayReplyUntilDurable();
    }

    /// <summary>Releases the key and blocks until it receives data.</summary>
    private void Wait()
    {
        _state = State.Waiting;
        _claim.Withdraw();
        Register();
        Shard.Operations.AssignNewId(this);
        DeadlineMicros = Shard.Deadline(_awaited.TimeoutMs);
        Shard.BlockedClients.Add(this);
        Shard.KeyGate.Release(this);
    }

    protected override void OnMoved()
    {
        if (_state is State.Waiting or State.Locked)
            GiveUp();
        else if (_state != State.InBatch)
            base.OnMoved();
    }

    protected override void OnCannotCoordinate()
    {
        if (_state is State.Waiting or State.Locked)
            GiveUp();
        else
            base.OnCannotCoordinate();
    }

    public override void OnPeerDown(ushort node)
    {
        bool isFromNode = _state is State.Acquiring or State.Waiting
            ? Request.Session is null && Request.OriginNode == node
            : _isFromPeer && _origin == node;
        if (isFromNode && _state is not (State.Committing or State.InBatch))
            GiveUp();
        else if (_state is State.Acquiring or State.Committing || _confirming is not null)
            base.OnPeerDown(node);
    }

    public override void OnTick()
    {
        if (_isFromPeer && (Shard.View.IsSilent(_origin) || Shard.View.IsDistant(_origin)))
            _claim.Withdraw();
        else if (HoldsKey)
            _claim.ClaimOrRenew(Request);
        if (_state == State.Locked && _isFromPeer)
            Shard.Stalls.Watch(_origin);
        if (Shard.View.HasStalledPeer && BlocksOthersForStalledNode())
            GiveUp();
        else if (MayBeDeadlocked())
            // sent as a normal reply, because after a refusal the client's node would ask another replica
            Answer(KeyLockedReply);
        else if (_state is State.Acquiring or State.Committing || _confirming is not null)
            base.OnTick();
    }

    /// <summary>
    /// Returns whether this request may be in a deadlock that lock ordering does not prevent. A woken blocked client
    /// can take the key ahead of a no-wait request, which then waits after all. Two transactions can also get the keys
    /// of one partition in opposite orders when their requests are rerouted, and nodes of earlier releases use another
    /// order altogether. The timeout varies with the hold ID, so that one side of a deadlock gives up before the other.
    /// </summary>
    private bool MayBeDeadlocked()
    {
        if (!IsQueued || Shard.KeyGate.HolderOf(DbKeyHash) is not HoldOperation { _state: State.Locked } holder)
            return false;
        ulong holdId = HoldCommands.HoldIdOf(Request);
        long timeoutMicros = Shard.Options.OperationTimeoutMs * Instant.MicrosPerMs;
        long waitMicrosMax = (timeoutMicros / 4) + (long)(holdId % (ulong)(timeoutMicros / 8));
        long waitedMicros = Shard.Now.MonotonicMicros - Math.Max(_sinceMicros, holder._sinceMicros);
        return HoldCommands.IsNoWait(Request)
            || ((holdId & (HoldClaim.HoldsOtherKeys | HoldClaim.RequestsOtherKeys)) != 0 && waitedMicros > waitMicrosMax);
    }

    /// <summary>
    /// Returns whether the hold should end because its client's node has stalled. A granted hold without waiters stays,
    /// because that node may only be busy with a long script. A distant node keeps a granted hold until a client of
    /// another node wants the key.
    /// </summary>
    private bool BlocksOthersForStalledNode() => _state switch
    {
        State.Acquiring or State.Waiting => Request.Session is null && Shard.View.IsSilent(Request.OriginNode),
        State.Locked when _isFromPeer && Shard.View.IsSilent(_origin) =>
            Shard.KeyGate.WaitersOf(DbKeyHash).Count > 0 || Shard.AwaitedKeys.Has(DbKeyHash),
        State.Locked when _isFromPeer && Shard.View.IsDistant(_origin) =>
            Shard.KeyGate.WaitersOf(DbKeyHash).Concat(Shard.BlockedClients.On(DbKeyHash))
                .Any(waiter => waiter.Request.Session is not null || waiter.Request.OriginNode != _origin),
        _ => false,
    };

    public override void OnTimeout()
    {
        if (_state == State.Waiting && _awaited is { TakesData: true, TimeoutMs: AwaitedRow.TimeoutMsMax })
            Shard.BlockedClients.KeepPlace(this);
        if (_state is State.Waiting or State.Locked)
            GiveUp(); // if the key is held, the client's node is unreachable or the transaction is too slow
        else if (_state == State.Committing)
            base.OnTimeout();
        else
            Refuse($"{ErrorKinds.KeyLocked}, or its replicas do not respond; try again later");
    }

    protected override void OnEnded()
    {
        base.OnEnded();
        AbandonConfirming();
        _claim.Withdraw();
        if (_isAwaiting)
            Shard.AwaitedKeys.Remove(DbKeyHash);
    }

    /// <summary>Ends the hold without a write, and lets the next blocked client check the key for data.</summary>
    private void GiveUp()
    {
        _claim.Withdraw();
        if (_state == State.Waiting)
            Shard.BlockedClients.Remove(this);
        else if (_awaited.Kind != RowKind.None)
            Shard.AwaitedKeys.MarkReady(DbKeyHash, _awaited.Kind);
        if (_state != State.Locked)
            Shard.Replies.Send(Request, HoldCommands.WaitTimedOutReply, refused: false);
        AbandonConfirming();
        End();
    }

    /// <summary>
    /// Extends the hold, and confirms with a quorum that it is still valid. While this node is coming up or going down,
    /// another node may act as the coordinator and write the key. That needs a newer promise from a quorum, so a quorum
    /// read detects it.
    /// </summary>
    private void Confirm(Request request)
    {
        AbandonConfirming();
        DeadlineMicros = Shard.Deadline(Shard.Options.OperationTimeoutMs);
        _sinceMicros = Shard.Now.MonotonicMicros;
        _confirming = request;

        // The read renews the promise on the other replicas. The local one must not lapse during a long script.
        bool isPromised = Replicas.Length == 1
            ? Shard.Locks.HolderOf(DbKeyHash) is null
            : Shard.Promises.Give(RecordKey, _stamp, CompletedRead, Shard.Outbox, out _) == PromiseOutcome.Given;
        bool isValidLocally = Shard.Rows.Read(RecordKey, CompletedRead, Shard.Outbox, out RowView row, out _)
            is FindOutcome.Found or FindOutcome.NotFound
            && row.MaxVersion <= _version && isPromised && !Shard.LegacyBatches.BlocksPromise(DbKeyHash, RequestId.None);
        if (!isValidLocally || Replicas.Length == 1)
        {
            EndConfirming(isValidLocally);
            return;
        }
        Phase = UpdatePhase.Reading;
        Shard.Operations.AssignNewId(this); // a late answer to an earlier read confirms nothing
        ReadPhase.Begin(row, RuleOf(ConsistencyLevel.Quorum), _stamp);
        if (Shard.Now.MonotonicMicros < _renewsAllMicros)
            return;
        _renewsAllMicros = Shard.Deadline(RenewAllMs);
        ReadPhase.AskRemaining(); // a replica whose promise has lapsed would vote against the commit
    }

    /// <summary>Answers a request for confirmation that its sender has not waited for.</summary>
    private void AbandonConfirming()
    {
        if (_confirming is not null)
            EndConfirming(isHeld: false);
    }

    private void EndConfirming(bool isHeld)
    {
        Request request = _confirming!;
        _confirming = null;
        Phase = UpdatePhase.Local;
        Shard.Replies.Send(request, isHeld ? "+OK\r\n"u8 : "$-1\r\n"u8, refused: false);
    }

    protected override void OnRead(in RowView row)
    {
        if (_confirming is null)
            base.OnRead(row);
        else
            EndConfirming(isHeld: row.MaxVersion <= _version);
    }

    public override void OnPreempted(Version promised)
    {
        if (_confirming is null)
            base.OnPreempted(promised);
        else
            EndConfirming(isHeld: false);
    }

    public override void OnReadFailed(int required)
    {
        if (_confirming is null)
            base.OnReadFailed(required);
        else
            EndConfirming(isHeld: false);
    }

    public override void OnValueOutOfReach() // no reachable replica stores the key's value
    {
        if (_confirming is null)
            base.OnValueOutOfReach();
        else
            EndConfirming(isHeld: false);
    }

    private static HoldOperation? Find(ShardForHolds shard, Request request) =>
        Find(shard, request.DbKeyHash, HoldCommands.HoldIdOf(request));

    private void Commit(Request request)
    {
        AbandonConfirming();
        _state = State.Committing;
        Request = request;
        DeadlineMicros = Shard.Deadline(Shard.Options.OperationTimeoutMs);
        if (Replicas.Length == 1 && TryApply(Shard.ForQuorum, request))
        {
            End();
            return;
        }
        OnRequestReplaced();
        if (TryReadLocked(out RowView row))
            base.OnReady(row, _stamp);
        else
            base.OnPreempted(_stamp);
    }

    /// <summary>
    /// Gets the full row that the hold read. Returns false if it is a large row that has since changed or left memory.
    /// </summary>
    private bool TryReadLocked(out RowView row)
    {
        row = Row;
        return !_isLarge
            || (Shard.Rows.Read(RecordKey, CompletedRead, Shard.Outbox, out row, out _) == FindOutcome.Found
            && row.Digest == Row.Digest);
    }

    private sealed class RemoteRunRetry(ShardForHolds shard, Request request, PageFaults faults) : IResumable
    {
        public void Resume(ColdRead? finished) => RunRemote(shard, request, faults);
    }
}
