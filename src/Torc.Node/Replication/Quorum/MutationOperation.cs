using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Core.Rows.Counters;
using Torc.Core.Rows.Large;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The write path that plain writes (<see cref="WriteOperation"/>) and read-modify-writes
/// (<see cref="ReadThenWriteOperation"/>) share. It chooses a timestamp above the current row, runs the command's
/// handler (<see cref="WriteContext"/>), applies the delta to <see cref="LocalRows"/>, and replicates it with
/// <see cref="WritePhase"/>. If a replica reports a newer version, it retries with a higher timestamp.
/// </summary>
/// <remarks>
/// Until the delta is sent, a failure is a refusal, which guarantees that nothing was applied. After that, a failure is
/// a TIMEOUT, because a write cannot be taken back. So every check that can refuse a write comes first.
/// </remarks>
internal abstract class MutationOperation : KeyOperation, IWritePhaseOwner
{
    private const string DiskFullError =
        "DISKFULL this node or too many replicas have no disk space left, so the write was not applied; free space or "
        + "add nodes";

    private readonly WritePhase _write;
    private readonly ByteWriter _delta = new();
    private readonly ByteWriter _reply = new();
    private ByteWriter? _earlierReply; // created by the first retry
    private Version _stamp, _localWinner; // _localWinner: the local row's newest version after the write
    private bool _dependedOnOldValue, _changedOnlyExpiry;
    private int _restamps; // retries with a higher timestamp
    private bool _wasSent, _hasFinishedFirstRound;

    protected MutationOperation(ShardForQuorum shard)
        : base(shard) => _write = new WritePhase(this, this);

    /// <summary>
    /// The fast path for a key whose only replica is this node: applies the write without an operation if it needs no
    /// disk read. Returns false if nothing was done, and an operation must run or refuse the request. The caller
    /// ensures that no earlier operation is queued for the key.
    /// </summary>
    public static bool TryApply(ShardForQuorum shard, Request request)
    {
        if (request.Policy != KeyspacePolicy.Lww || shard.View.Map!.ReplicasPerPartition > 1
            || shard.View.Map!.IsMoving(request.Partition) || !shard.IsInSync(request.Partition)
            || !shard.View.MayAssignTimestamps || shard.Store.IsThrottling)
            return false;
        var key = new RecordKey(request.Keyspace, request.Partition, request.KeyHash, request.Key);
        ByteWriter reply = shard.Replies.Begin(request);
        int replyStart = reply.Length;
        var context =
            new WriteContext(shard.ForHandlers, request, WriteMode.OnlyReplica, shard.Now, shard.ScratchRow, reply);
        FindOutcome found = shard.Rows.Read(
            key, null, shard.Outbox, out context.MutableRow, out RecordView record, out _,
            request.Spec.Has(CommandFlags.UpdatesRange));
        if (found is not (FindOutcome.Found or FindOutcome.NotFound) || context.Row.LacksValue || !context.Row.IsLoaded)
            return false;
        Version stamp = shard.Clock.Stamp(shard.Now, context.Row.MaxVersion);
        shard.ScratchRow.Clear();
        WriteResult result = context.Run(stamp);
        if (result.Fault is not null)
            return false;
        if (result.IsChanged)
        {
            shard.Rows.WriterClientId = request.WriterClientId;
            // Commands that Redis allows when memory is full may use the reserve of memory or disk space.
            ApplyResult applied = request.Spec.Has(CommandFlags.DenyOutOfMemory)
                ? shard.Rows.Apply(key, result.Delta, context.Row, record.Location, shard.Outbox)
                : shard.Rows.ApplyReplicated(key, result.Delta, context.Row, record.Location, shard.Outbox);
            shard.Rows.WriterClientId = 0;
            if (applied.Outcome != ApplyOutcome.Applied || !applied.IncludesWrite)
            {
                reply.Truncate(replyStart);
                return false;
            }
            shard.Notify(request, result.Events);
            shard.TraceStamped(request, stamp, result.Version);
            shard.TraceLevelMet(request, shard.View.Map!, result.Version, ReplicaSet.FirstN(1), required: 1);
        }
        result.Statistics.AddTo(shard.KeyStats);
        shard.WriteCounts.Count(WriteRoute.OnlyReplica, request);
        shard.Replies.End(request);
        return true;
    }

    public override void Prefetch()
    {
        base.Prefetch();
        CpuCache.Prefetch(_write, WritePhase.PrefetchBytes);
    }

    public override void TrimBuffers()
    {
        _delta.ClearAndTrim(RetainedBytesMax);
        _reply.ClearAndTrim(RetainedBytesMax);
        _earlierReply?.ClearAndTrim(RetainedBytesMax);
    }

    protected override void Reset()
    {
        _write.Reset();
        _stamp = VersionLowerBound = Version.None;
        _restamps = 0;
        Events = default;
        _dependedOnOldValue = _changedOnlyExpiry = _wasSent = _hasFinishedFirstRound = IsAcknowledged = false;
    }

    /// <summary>The keyspace notifications to publish when the write is acknowledged.</summary>
    protected KeyEventList Events { get; set; }

    /// <summary>The next timestamp must be above this version, as well as above the row's.</summary>
    protected Version VersionLowerBound { get; set; }

    /// <summary>An attempt may have reached other replicas, so no failure can prove that nothing was applied.</summary>
    protected bool WasSent => _wasSent;

    protected override bool IsUnstarted => !_wasSent && base.IsUnstarted;

    /// <summary>The version of the latest attempt.</summary>
    protected Version Stamp => _stamp;

    protected WritePhase WritePhase => _write;

    /// <summary>The encoded change that the handler has written.</summary>
    protected ByteWriter Delta => _delta;

    protected ByteWriter Reply => _reply;

    public bool IsAcknowledged { get; private set; }

    /// <summary>Resends the write to the current replicas, under a new ID so that no replica counts twice.</summary>
    protected override void OnMoved()
    {
        if (!_write.IsActive)
            return;
        Shard.Operations.AssignNewId(this);
        _write.Begin(_stamp, _delta, _localWinner, RuleOf(Request.WriteLevel), last: default);
    }

    protected override void OnCannotCoordinate()
    {
        if (WasSent)
            AnswerTimeout(RequestNoun, 0, RuleOf(Request.WriteLevel).Required);
        else
            Reroute();
    }

    public override void OnWriteReply(ushort from, in WriteReply reply) => _write.OnReply(from, reply);

    public override void OnHintReply(ushort from, in HintReply reply) => _write.OnHintReply(from, reply);

    public override void OnPeerDown(ushort node) => _write.OnPeerDown(node);

    public override void OnTimeout() =>
        AnswerTimeout(RequestNoun, _write.Acknowledged, RuleOf(EffectiveWriteLevel).Required);

    /// <summary>
    /// Sends the reply, unless a FLUSHDB needs a second round. A flush deletes the rows older than its own timestamp,
    /// but a node with a faster clock may have given an earlier write a higher timestamp. So if the replicas report
    /// newer rows, the flush is repeated once, with a timestamp above them. Any row that is newer still was written
    /// concurrently, and may survive.
    /// </summary>
    public void OnAcknowledged()
    {
        if (Request.IsLinearizable)
            Shard.ChosenVersions.OnChosen(DbKeyHash, _stamp);
        bool mayMissRows = Request.Kind == CommandKind.PartitionFlush && !_hasFinishedFirstRound;
        _hasFinishedFirstRound = true;
        if (mayMissRows && _write.Winner > _stamp)
            OnSuperseded(_write.Winner);
        else
            AnswerCommitted();
    }

    protected void AnswerCommitted() => AnswerCommitted(_reply.Written);

    private void AnswerCommitted(ReadOnlySpan<byte> reply)
    {
        IsAcknowledged = true;
        CountRoute();
        OnAnswering();
        Shard.Notify(Request, Events);
        Answer(reply);
    }

    /// <summary>The protocol under which statistics count the write if its key has several replicas.</summary>
    protected abstract WriteRoute Route { get; }

    private void CountRoute() =>
        Shard.WriteCounts.Count(Replicas.Length == 1 ? WriteRoute.OnlyReplica : Route, Request);

    /// <summary>Called when the write is committed, just before the reply.</summary>
    protected virtual void OnAnswering()
    {
    }

    /// <summary>Tries to let this superseded write share the outcome of a later write of the same key.</summary>
    protected virtual bool TryJoinLater() => false;

    public virtual void OnSuperseded(Version winner)
    {
        VersionLowerBound = winner;
        Shard.Clock.Observe(winner);
        Shard.Operations.AssignNewId(this);
        if (TryJoinLater())
            return;
        if (++_restamps > Shard.Options.RestampsMax)
        {
            AnswerUnknown($"concurrent writes superseded this write {_restamps} times");
            return;
        }
        if (!Map.IsReplica(Request.Partition, Shard.View.Self))
        {
            // The partition has moved away, so the superseding version cannot be read here.
            AnswerUnknown("a concurrent write superseded this write while the key was moving to other nodes");
            return;
        }
        Shard.Emit(new NodeEvent(NodeEventKind.Restamped, Request.Partition, winner));
        Retry();
    }

    /// <summary>Retries a superseded write with a higher timestamp.</summary>
    protected virtual void Retry() => OnStart();

    public virtual void OnWriteFailed(int acknowledged, int required) =>
        AnswerTimeout(RequestNoun, acknowledged, required);

    /// <summary>
    /// Refuses or delays the request, and returns false, if its level cannot be met or this node's clock is wrong.
    /// </summary>
    protected bool MayWrite()
    {
        if (WasSent)
            return true;
        QuorumRule rule = RuleOf(Request.WriteLevel);
        if (!rule.IsMetBy(InSyncReplicas) && !CanBeHinted(rule))
        {
            if (!TryWaitForMove(rule))
                Refuse(UnavailableError());
            return false;
        }
        if (!Shard.View.MayAssignTimestamps)
        {
            Refuse("UNAVAILABLE this node's clock is too far from the other nodes' clocks (the limit is "
                + $"{Shard.Options.ClockSkewMsMax} ms); synchronize the machine's clock, or use another node");
            return false;
        }
        return true;
    }

    protected virtual string UnavailableError() => QuorumError($"the {RequestNoun}", Request.WriteLevel);

    private bool CanBeHinted(in QuorumRule rule) =>
        HintsCountTowardQuorum && rule.IsMetBy(InSyncReplicas.Or(Shard.Fallbacks.Hintable(Map, Request.Partition)));

    /// <summary>
    /// Runs the handler on the row that a quorum read returned, and replicates its change. The view is invalid after
    /// this call.
    /// </summary>
    protected void RunUpdate(in RowView row) => RunUpdate(row, isLocal: false, default);

    /// <summary>Runs the handler on the local row, which was just read from the given position in the store.</summary>
    protected void RunLocalUpdate(in RowView row, in RecordLocation place) => RunUpdate(row, isLocal: true, place);

    private void RunUpdate(in RowView row, bool isLocal, in RecordLocation place)
    {
        if ((_dependedOnOldValue && TryEndWithoutRerun(row)) || TryLeaveForFeed())
            return;
        SaveEarlierReply();
        Version stamp = NewVersion(row);
        _delta.Clear();
        _reply.Clear();
        WriteMode mode = isLocal && Replicas.Length == 1 ? WriteMode.OnlyReplica : WriteMode.Delta;
        var context = new WriteContext(Shard.ForHandlers, Request, mode, Shard.Now, _delta, _reply)
        {
            CounterStampMin = CounterStampMin,
            ArchiveStampMax = ArchiveStampMax,
        };
        context.MutableRow = row;
        WriteResult result = context.Run(stamp, Faults);
        if (result.Fault is { } fault)
        {
            WaitForPage(fault);
            return;
        }
        if (!_wasSent && TryEndBeforeWrite(result))
            return;
        if (!_wasSent)
            result.Statistics.AddTo(Shard.KeyStats);
        if (!result.IsChanged)
        {
            // On a retry, DEL finds the key gone and SET NX finds it present, because the first attempt took effect
            // before the superseding write. So the first reply stands. That does not hold for a change of the TTL: the
            // key may have expired under its old TTL, which looks the same as a delete.
            if (_wasSent && _changedOnlyExpiry)
                AnswerUnknown("the key expired or was deleted while its expiry time was being changed");
            else if (_wasSent)
                AnswerCommitted(_earlierReply!.Written);
            else
                AnswerUnchanged();
            return;
        }
        ref readonly RowView delta = ref result.Delta;
        if (Request.Policy == KeyspacePolicy.Siblings && delta.HasExpiry)
        {
            Refuse(SiblingRules.ExpiryError);
            return;
        }
        Events = result.Events;
        if (!HasRoom(delta, row))
            return;
        Shard.Rows.WriterClientId = Request.WriterClientId;
        ApplyResult applied = (isLocal, Request.Spec.Has(CommandFlags.DenyOutOfMemory)) switch
        {
            (true, true) => Shard.Rows.Apply(RecordKey, delta, row, place, Shard.Outbox),
            // A delta that has only a TTL must wait too, because the entire merged row is logged.
            (_, false) when Shard.Store.IsThrottling && delta.Kind != RowKind.None => ApplyResult.Stalled,
            (true, false) => Shard.Rows.ApplyReplicated(RecordKey, delta, row, place, Shard.Outbox),
            (false, true) => Shard.Apply(RecordKey, delta, CompletedRead),
            (false, false) => Shard.ApplyReplicated(RecordKey, delta, CompletedRead),
        };
        Shard.Rows.WriterClientId = 0;
        if (applied.Outcome != ApplyOutcome.Applied)
        {
            OnNotApplied(applied, delta);
            return;
        }
        if (Request.SenderVersion.IsNone) // otherwise the sender has issued it
            Shard.TraceStamped(Request, stamp, result.Version);
        _dependedOnOldValue = result.DependsOnOldValue;
        _changedOnlyExpiry = delta.BaseVersion != delta.MaxVersion && delta.ExpiryVersion == delta.MaxVersion;
        Send(result.Version, _delta, applied, last: default);
    }

    /// <summary>Chooses the version of a write on top of the row.</summary>
    protected virtual Version NewVersion(in RowView row)
    {
        Version above = Version.Max(VersionLowerBound, row.MaxVersion);
        return MayBeMissedByQuorum
            ? Shard.Clock.StampBelowQuorum(Shard.Now, above)
            : Shard.Clock.Stamp(Shard.Now, above);
    }

    /// <summary>During a move, the rule counts a replica twice if it is in both the old and the new set.</summary>
    private bool MayBeMissedByQuorum =>
        Request.WriteLevel is not (ConsistencyLevel.Quorum or ConsistencyLevel.All or ConsistencyLevel.EachQuorum)
        && (Map.IsMoving(Request.Partition)
            || RuleOf(Request.WriteLevel).Required <= Levels.LeftOutByQuorum(Replicas.Length));

    /// <summary>Called with the handler's first result. Returns true if the operation has ended instead.</summary>
    protected virtual bool TryEndBeforeWrite(in WriteResult result) => false;

    /// <summary>
    /// Ends the operation if a change feed has begun to cover its key. The write must then run as a transaction, which
    /// also writes the feed entry.
    /// </summary>
    private bool TryLeaveForFeed()
    {
        if (!Shard.DivertedWrites.NeedsFeedTransaction(Request))
            return false;
        if (_wasSent)
            AnswerUnknown(DivertedWrites.Reason);
        else
            Reroute();
        return true;
    }

    private void AnswerUnchanged()
    {
        CountRoute();
        Answer(_reply.Written);
    }

    protected static void DecodeDelta(Request request, Version version, ByteWriter delta, out RowView row)
    {
        if (!RowView.TryDecode(version, delta.Written, out row))
            throw new InvariantException($"the delta of {request.Spec.Name} does not decode");
    }

    /// <summary>
    /// Ends a superseded INCR or APPEND if the newer row may already include its effect, so that a retry could apply it
    /// twice. A retry is safe only after a plain SET or DEL has replaced the value
    /// (<see cref="RowView.MayBeBuiltOn"/>).
    /// </summary>
    private bool TryEndWithoutRerun(in RowView row)
    {
        if (!row.MayBeBuiltOn(_stamp))
            return false;
        if (row.ValueVersion == _stamp || Totals.IncludesIncrement(row, _stamp))
            AnswerCommitted();
        else
            AnswerUnknown("another node updated the key at the same time");
        return true;
    }

    private void SaveEarlierReply()
    {
        if (!_wasSent)
            return;
        _earlierReply ??= new ByteWriter();
        _earlierReply.Clear();
        _earlierReply.Write(_reply.Written);
    }

    protected void OnNotApplied(in ApplyResult applied, in RowView delta)
    {
        if (applied.Outcome == ApplyOutcome.Stalled && delta.Large is LargeEdit edit)
        {
            ParkWhileThrottled(Shard.Chunks.MustWaitForMemory(edit));
            return;
        }
        if (applied.Outcome == ApplyOutcome.RejectedByPromise)
        {
            OnSuperseded(applied.Winner);
            return;
        }
        if (applied.Outcome is ApplyOutcome.Cold or ApplyOutcome.Stalled)
        {
            Park(applied.Cold);
            return;
        }
        if (WasSent)
        {
            AnswerTimeout(RequestNoun, 0, RuleOf(Request.WriteLevel).Required);
            return;
        }
        Refuse(ErrorOf(applied.Outcome, Shard));
    }

    /// <summary>The client's error for a write that storage has rejected.</summary>
    public static string ErrorOf(ApplyOutcome outcome, ShardCore shard) => outcome switch
    {
        ApplyOutcome.DiskFull => DiskFullError,
        ApplyOutcome.MemoryFull => CommandErrors.MemoryFull,
        ApplyOutcome.LacksBase =>
            "UNAVAILABLE no replica that is up has all chunks of this value; try again, or wait for nodes to come back",
        _ => $"{ErrorKinds.ValueTooLarge}: the limit for a key and its value or elements is "
            + $"{shard.Rows.Chunks.BytesMaxOf(default)} bytes ({shard.RecordBytesMax} with a very long key, or field "
            + $"TTLs from before cluster level 10), and one command can write {shard.RecordBytesMax} bytes "
            + "or add half of that; send less at a time, or split the value over several keys",
    };

    /// <summary>Refuses the request, and returns false, if too many replicas are full.</summary>
    protected bool HasRoom(in RowView delta, in RowView row)
    {
        if (_wasSent || !Shard.View.HasFullPeer || !NeedsRoom(delta, row) || CanBeStored())
            return true;
        Refuse(Shard.IsPersistent ? DiskFullError : CommandErrors.MemoryFull);
        return false;
    }

    /// <summary>Replicates a write that has been applied locally.</summary>
    /// <param name="version">The delta's version.</param>
    /// <param name="delta">The bytes to send to the replicas.</param>
    /// <param name="applied">The result of applying the delta locally.</param>
    /// <param name="last">The previous write that the delta builds on, if any.</param>
    protected void Send(Version version, ByteWriter delta, in ApplyResult applied, in PreviousWrite last)
    {
        // Scans and tombstone collection assume that a coordinator stores each write before any other node gets it.
        Check.That(applied.Outcome == ApplyOutcome.Applied);
        OnSending();
        _wasSent = true;
        _stamp = version;
        if (!applied.IncludesWrite)
        {
            OnSuperseded(applied.Winner);
            return;
        }
        _localWinner = applied.Winner;
        _write.Begin(version, delta, applied.Winner, RuleOf(EffectiveWriteLevel), last);
    }

    protected virtual void OnSending()
    {
    }

    /// <summary>
    /// Nonzero if other coordinators may increment the key concurrently, so that a counter stores this node's
    /// increments instead of the sum. See <see cref="WriteContext.CounterStampMin"/>.
    /// </summary>
    protected virtual ulong CounterStampMin => 0;

    /// <summary>See <see cref="WriteContext.ArchiveStampMax"/>.</summary>
    protected virtual ulong ArchiveStampMax => 0;

    /// <summary>The consistency level that the write phase must meet.</summary>
    protected virtual ConsistencyLevel EffectiveWriteLevel => Request.WriteLevel;

    private bool NeedsRoom(in RowView delta, in RowView row) =>
        Request.Spec.Has(CommandFlags.DenyOutOfMemory) && (Shard.IsPersistent || IsLonger(delta, row));

    /// <summary>
    /// Whether the new value is larger than the old one. The request IDs that a row keeps to detect retries are
    /// temporary, and do not count.
    /// </summary>
    public static bool IsLonger(in RowView delta, in RowView row) => !row.HasValue
        || (delta.Large is LargeEdit { Row.IsPaged: true } edit ? edit.Grows : delta.ValueLength > row.ValueLength);

    /// <summary>
    /// Whether the level can be met without the replicas that report being full. Otherwise a growing write would be
    /// applied on only some replicas, and would end with TIMEOUT instead of a clear refusal.
    /// </summary>
    protected bool CanBeStored()
    {
        ReplicaSet writable = InSyncReplicas;
        for (int replica = 0; replica < Replicas.Length; replica++)
        {
            if (Replicas[replica] != Shard.View.Self && Shard.View.PeerOf(Replicas[replica]) is { HasFullDisk: true })
                writable = writable.Without(replica);
        }
        QuorumRule rule = RuleOf(Request.WriteLevel);
        ReplicaSet missing = rule.StillUseful(InSyncReplicas); // hints count only where too few replicas are up
        if (HintsCountTowardQuorum)
            writable = writable.Or(Shard.Fallbacks.Hintable(Map, Request.Partition).And(missing));
        return rule.IsMetBy(writable);
    }
}
