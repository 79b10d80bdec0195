using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// A read of one key, such as GET or TTL, at the request's consistency level. <see cref="RequestDispatcher"/> starts
/// it. It reads the row from <see cref="LocalRows"/>, confirms it with other replicas through <see cref="ReadPhase"/>,
/// and runs the command's handler (<see cref="ReadContext"/>). A read that cannot safely return or repair the row
/// continues as a <see cref="ReadModifyWriteOperation"/>.
/// </summary>
/// <remarks>
/// Reads of one key that start in the same turn (one batch of the shard's inputs) and find the same local row share one
/// quorum read. That is safe because the first read's messages are sent only after the turn, when all of the reads have
/// started.
/// </remarks>
internal sealed class ReadOperation : KeyOperation, IReadPhaseOwner
{
    private const int PreemptionsMax = 4;
    private const int RestartsMax = 8;

    /// <summary>How often a read retries while a large row keeps changing.</summary>
    private const int RereadsMax = 50;

    private readonly ReadPhase _read;
    private readonly List<(ReadOperation Operation, ulong Id)> _followers = []; // the reads that share this one
    private readonly ByteWriter _earlyReply = new(0); // the reply, built early because a large row may change
    private ulong _rowDigest;
    private bool _earlyReplyIsLive, // the key existed when the early reply was built
        _lackedChunks; // no early reply was built, because the value's chunks were not in memory
    private int _followersEnded;
    private bool _isFollowing;
    private int _preemptions, _rereads, _restarts;
    private Version _seen; // the local version at the previous try
    private long _asksAllUntilMicros; // when a linearizable read stops waiting for all replicas, or 0

    public ReadOperation(ShardForQuorum shard)
        : base(shard) => _read = new ReadPhase(this, this);

    public override void TrimBuffers()
    {
        _read.Reset(RetainedBytesMax);
        _earlyReply.ClearAndTrim(RetainedBytesMax);
    }

    protected override void Reset()
    {
        _followers.Clear();
        _followersEnded = 0;
        _isFollowing = _lackedChunks = false;
        _preemptions = _rereads = _restarts = 0;
        _seen = Version.None;
        _asksAllUntilMicros = 0;
    }

    protected override void OnMoved()
    {
        if (!_read.IsActive && !_isFollowing)
            return;
        TrimBuffers();
        Reset();
        Shard.Operations.AssignNewId(this);
        if (MayCoordinate)
            Run(null);
        else
            Reroute();
    }

    /// <summary>
    /// The fast path: answers without an operation if the read needs no other replica and no disk read. Returns false
    /// otherwise. The caller ensures that no earlier operation is queued for the key.
    /// </summary>
    public static bool TryAnswer(ShardForQuorum shard, Request request)
    {
        bool isEnough = Levels.Required(request.ReadLevel, shard.View.Map!.ReplicasPerPartition) == 1;
        ulong granted = 0;
        if (!(isEnough || shard.HeldGrants.TryGetDigest(request, out granted))
            || shard.View.Map!.IsMoving(request.Partition))
            return false;
        var key = new RecordKey(request.Keyspace, request.Partition, request.KeyHash, request.Key);
        var context = new ReadContext(shard.ForHandlers, request, shard.Replies.Begin(request));
        FindOutcome outcome = shard.Rows.Read(key, null, shard.Outbox, out context.MutableRow, out RecordView record, out _);
        if (outcome is not (FindOutcome.Found or FindOutcome.NotFound) || context.Row.LacksValue || !context.Row.IsLoaded)
            return false;
        if (request.Owner is QuorumDeletes || (!isEnough && context.Row.Digest != granted)
            || (request.IsLinearizable && Expirations.HasExpiredData(context.Row, shard.Now.EarliestMs)))
            return false;
        context.EvaluateLiveness();
        if (KeyAccessTracker.IsAccess(request))
            shard.Store.RecordAccess(record.Location, shard.Accesses.NowSeconds);
        else
            (context.UnusedSeconds, context.AccessFrequency) = (
                shard.Accesses.SecondsSince(shard.Store.LastAccessTime(record.Location)),
                KeyAccessTracker.FrequencyOf(shard, request));
        // Runs the command's handler. A non-null result means that part of the value must first be read from disk.
        if (ChunkedGetPlan.Read(shard, context, default) is not null)
            return false;
        CountHitOrMiss(shard, request, context.IsLive);
        if (!isEnough)
            shard.KeyStats.CountLocalRead();
        shard.Replies.End(request, isReady: shard.MayAnswerReadAtOnce);
        return true;
    }

    /// <summary>Builds the reply from a row, for a read that another operation is running and cannot suspend.</summary>
    public static void Answer(ShardForQuorum shard, Request request, in RowView row, ByteWriter reply)
    {
        if (TryAnswer(shard, request, row, reply, PageFaults.Blocking) is not null)
            PageFaults.WriteRetryError(reply);
    }

    /// <summary>Like <see cref="ReadContext.Run"/>, for a read that another operation is running.</summary>
    public static PageFaultException? TryAnswer(
        ShardForQuorum shard, Request request, in RowView row, ByteWriter reply, in PageFaults faults)
    {
        reply.Clear();
        var context = new ReadContext(shard.ForHandlers, request, reply);
        context.MutableRow = row;
        context.EvaluateLiveness();
        return ChunkedGetPlan.Read(shard, context, faults);
    }

    /// <summary>Counts a hit or a miss. The internal reads of commands such as RENAME and COPY do not count.</summary>
    public static void CountHitOrMiss(ShardForQuorum shard, Request request, bool found)
    {
        if (request.Spec.Has(CommandFlags.Internal))
            return;
        shard.KeyStats.CountLookup(found);
        if (!found && shard.WantedEvents != KeyEventKinds.None)
            shard.Notify(request, KeyEvents.Missed);
    }

    /// <summary>A read reveals only its own row, so it does not wait for the turn's other inputs.</summary>
    protected override long SeenLogOffset => Shard.Outbox.InputLogOffset;

    protected override void OnStart() => Run(null);

    protected override void OnResume(ColdRead? finished)
    {
        if (_preemptions > 0 && !MayCoordinate)
            ReadAsReadModifyWrite();
        else
            Run(finished);
    }

    public override void OnReadReply(ushort from, in ReadReply reply) => _read.OnReply(from, reply);

    public override void OnWriteReply(ushort from, in WriteReply reply) => _read.OnRepairReply(from, reply);

    public override void OnPeerDown(ushort node) => _read.OnPeerDown(node);

    public override void OnTick()
    {
        if (_read.IsActive && _asksAllUntilMicros > 0 && Shard.Now.MonotonicMicros > _asksAllUntilMicros)
            ReadAsReadModifyWrite();
        else
            _read.OnTick();
    }

    public override void OnTimeout() => AnswerTimeout("read", _read.Answered, _read.Required);

    public void OnRow(in RowView row) => Reply(row, isConfirmed: true);

    /// <summary>
    /// Sends the reply. If no quorum has confirmed the row, the reply carries the row's digest, so that the node that
    /// forwarded the read can compare it with other replicas.
    /// </summary>
    private void Reply(in RowView row, bool isConfirmed)
    {
        // A linearizable read may return only a version that Paxos has chosen (committed). If the read has asked all
        // replicas, their agreement proves that.
        if (_asksAllUntilMicros > 0)
            Shard.ChosenVersions.OnChosen(DbKeyHash, row.MaxVersion);
        if (!Shard.ChosenVersions.MayShow(this, row))
        {
            ReadAsReadModifyWrite();
            return;
        }
        bool usesEarlyReply = _earlyReply.Length > 0 && row.Digest == _rowDigest;
        if (!usesEarlyReply && (_lackedChunks || Shard.Chunks.NeedsLoad(Request, row)))
        {
            _isFollowing = _lackedChunks = false;
            OnPreempted(row.MaxVersion); // retry, because chunks can be loaded only for a locally stored row
            return;
        }
        ByteWriter reply = Shard.Replies.Begin(Request);
        bool isLive = _earlyReplyIsLive;
        if (usesEarlyReply)
            reply.Write(_earlyReply.Written);
        else if (Answer(row, reply, PageFaults.Blocking.Finishing(Faults.Steps), out isLive) is not null)
            PageFaults.WriteRetryError(reply);
        if (isConfirmed)
            CountHitOrMiss(Shard, Request, isLive);
        RequireSeenRecords(); // also for the followers, which get the same row
        Shard.Replies.End(
            Request, isReady: Shard.MayAnswerReadAtOnce, unconfirmed: isConfirmed ? null : new(row.Digest, isLive));
        while (NextFollower() is { } follower)
        {
            follower.OnRow(row);
            Shard.Pool.Return(follower);
        }
        End();
    }

    /// <summary>Runs the command's handler: see <see cref="ReadContext.Run"/>.</summary>
    private PageFaultException? Answer(in RowView row, ByteWriter reply, in PageFaults faults, out bool isLive)
    {
        var context = new ReadContext(Shard.ForHandlers, Request, reply);
        context.MutableRow = row;
        context.EvaluateLiveness();
        if (Request.Spec.Has(CommandFlags.NoTouch)
            && Shard.Store.Find(RecordKey, CompletedRead, out RecordView record, out _) == FindOutcome.Found)
            (context.UnusedSeconds, context.AccessFrequency) = (
                Shard.Accesses.SecondsSince(Shard.Store.LastAccessTime(record.Location)),
                KeyAccessTracker.FrequencyOf(Shard, Request));
        isLive = context.IsLive;
        return ChunkedGetPlan.Read(Shard, context, faults);
    }

    /// <summary>
    /// Builds the reply for a large row before the other replicas are asked. Such a row is too large to copy, and may
    /// have changed by the time they confirm its digest. Also rebuilds the replies of the reads that share this one.
    /// </summary>
    private PageFaultException? BuildEarlyReply(in RowView row, in PageFaults faults)
    {
        _rowDigest = row.Digest;
        _earlyReply.Clear();
        _lackedChunks = Shard.Chunks.NeedsLoad(Request, row);
        if (row.Large is not null && !_lackedChunks && Answer(row, _earlyReply, faults, out _earlyReplyIsLive) is { } fault)
            return fault;
        for (int next = _followersEnded; next < _followers.Count; next++)
        {
            (ReadOperation follower, ulong id) = _followers[next];
            if (Shard.Operations.Find(id) == follower
                && follower.BuildEarlyReply(row, faults.Finishing(follower.Faults.Steps)) is { } missed)
                return missed;
        }
        return null;
    }

    public void OnReadFailed(int required)
    {
        if (_asksAllUntilMicros > 0)
            ReadAsReadModifyWrite();
        else
            RefuseAll(QuorumError("the read", Request.ReadLevel, _read.Unusable));
    }

    public void OnValueOutOfReach() => RefuseAll(ValueOutOfReachError);

    public void OnAlreadyApplied(ReadOnlySpan<byte> answer) =>
        throw new InvariantException("a plain read was reported as an applied write");

    /// <summary>
    /// Called when the read cannot finish now, usually because a replica has given a Paxos promise to a
    /// read-modify-write. That write normally ends by the next tick, so the read waits and retries. After several tries
    /// it assumes that the write was abandoned, and rewrites the row through Paxos itself.
    /// </summary>
    /// <remarks>
    /// A linearizable read rewrites at once: it queues behind the writes that this node coordinates, and so does not
    /// disturb them. So does a read that expired promises keep from a quorum, because every retry would end the same
    /// way. A read of siblings (concurrent values of a key) only retries, because a rewrite would keep just one value.
    /// </remarks>
    public void OnPreempted(Version promised)
    {
        Shard.Clock.Observe(promised);
        _preemptions++;
        bool retries = _preemptions < PreemptionsMax && !Request.IsLinearizable && !_read.CanOnlyRewrite;
        if (Request.Policy == KeyspacePolicy.Siblings ? MayCoordinate : retries)
        {
            AbandonAttempt();
            Park(null);
            return;
        }
        ReadAsReadModifyWrite();
    }

    /// <summary>Whether Paxos is available, which a read falls back on after too many restarts.</summary>
    public bool CanRestart => RequestRouting.SupportsAtomicUpdate(Map, Request);

    /// <summary>
    /// Reads again at once, because the row that was found has been superseded. If that keeps happening, the read
    /// counts as preempted.
    /// </summary>
    public void Restart(Version winner)
    {
        if (++_restarts > RestartsMax || !MayCoordinate)
        {
            OnPreempted(winner);
            return;
        }
        AbandonAttempt();
        Run(null);
    }

    /// <summary>
    /// Retries on the next tick when another replica has a different version of a large row. Usually a write is in
    /// flight, and waiting is faster than fetching the entire row. Returns false if the local row has not changed since
    /// the last try, which means that one of the replicas really is stale.
    /// </summary>
    public bool TryReread(Version localVersion)
    {
        if (localVersion == _seen || ++_rereads > RereadsMax)
            return false;
        _seen = localVersion;
        AbandonAttempt();
        Park(null);
        return true;
    }

    /// <summary>Discards the replies so far, and takes a new operation ID so that late replies are ignored.</summary>
    private void AbandonAttempt()
    {
        _read.Reset(RetainedBytesMax);
        Shard.Operations.AssignNewId(this);
    }

    private void ReadAsReadModifyWrite()
    {
        while (NextFollower() is { } follower)
        {
            follower.ReadAsReadModifyWrite();
            Shard.Pool.Return(follower);
        }
        Request request = Request;
        bool isStillHere = MayCoordinate;
        if (isStillHere && HoldsKey)
        {
            Shard.Pool.TakeReadModifyWrite().Begin(request, isNext: true); // ahead of the writes that wait for the key
            End();
            return;
        }
        End();
        if (isStillHere)
            Shard.RunReadModifyWrite(request);
        else
            Shard.Route(request);
    }

    private void RefuseAll(string error)
    {
        while (NextFollower() is { } follower)
        {
            follower.RefuseAll(error);
            Shard.Pool.Return(follower);
        }
        Refuse(error);
    }

    private void Run(ColdRead? finished)
    {
        if (!TryRead(finished, out RowView row, out RecordView record))
            return;
        if (KeyAccessTracker.IsAccess(Request))
            Shard.Store.RecordAccess(record.Location, Shard.Accesses.NowSeconds);
        QuorumRule rule = RuleOf(Request.ReadLevel);
        if (rule.Required > 1 && TryWaitForMove(rule))
            return;
        if ((rule.Required > 1 || row.Large is LargeRow) && BuildEarlyReply(row, Faults) is { } fault)
        {
            WaitForPage(fault);
            return;
        }
        if (rule.Required == 1)
        {
            if (row.LacksValue)
                _read.BeginForValue(row);
            else
                OnRow(row);
            return;
        }
        if (Shard.HeldGrants.TryGetDigest(Request, out ulong granted) && granted == row.Digest && !row.LacksValue)
        {
            Shard.KeyStats.CountLocalRead();
            OnRow(row);
            return;
        }
        if (Request.DirectReadEpoch != 0 && CanSenderConfirm(row))
        {
            Reply(row, isConfirmed: false);
            return;
        }
        if (Shard.ReadsThisTurn.TryGetValue(DbKeyHash, out ReadOperation? first) && first.TryAdd(this))
            return;
        Shard.ReadsThisTurn[DbKeyHash] = this;
        long waitMicros = Request.IsLinearizable && !Shard.ChosenVersions.IsChosen(this, row)
            ? ChosenVersions.WaitForAllMicros(this)
            : 0;
        _asksAllUntilMicros = waitMicros == 0 ? 0 : Shard.Now.MonotonicMicros + waitMicros;
        _read.Begin(row, waitMicros == 0 ? rule : RuleOf(ConsistencyLevel.All));
    }

    /// <summary>
    /// Whether this replica may reply from its own row, and let the forwarding node confirm that row with a quorum
    /// (<see cref="DirectRead"/>). It may not if key-miss notifications are enabled, because a notification could not
    /// be taken back if the row turned out to be stale.
    /// </summary>
    private bool CanSenderConfirm(in RowView row) =>
        Request.DirectReadEpoch == Map.EpochOf(Request.Partition) && MayCoordinate && _followers.Count == 0
        && !row.LacksValue && !Request.IsLinearizable && (Shard.WantedEvents & KeyEventKinds.Missed) == 0
        && Shard.PeerContacts.TryVouch(Request.OriginNode, RecordKey, row);

    /// <summary>The next sharing read that is still waiting. The caller ends it and returns it to the pool.</summary>
    private ReadOperation? NextFollower()
    {
        while (_followersEnded < _followers.Count)
        {
            (ReadOperation follower, ulong id) = _followers[_followersEnded++];
            if (Shard.Operations.Find(id) == follower)
                return follower;
        }
        return null;
    }

    /// <summary>Lets another read of the same turn share this quorum read.</summary>
    private bool TryAdd(ReadOperation follower)
    {
        bool shares = !IsEnded && Request.ReadLevel == follower.Request.ReadLevel && _rowDigest == follower._rowDigest
            && Request.Keyspace == follower.Request.Keyspace && Request.Key.SequenceEqual(follower.Request.Key);
        // If this read had to wait, it would queue behind a follower that holds the key, and neither would finish.
        if (!shares || follower.HoldsKey)
            return false;
        (follower._isFollowing, follower._asksAllUntilMicros) = (true, 0);
        follower.Register();
        follower.DelayReplyUntilDurable();
        _followers.Add((follower, follower.Id));
        return true;
    }
}
