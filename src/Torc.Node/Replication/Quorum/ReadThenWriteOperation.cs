using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The base class for writes that depend on the old value:
/// <see cref="Paxos.ReadModifyWriteOperation"/> and <see cref="LocalUpdateOperation"/>. It adds a
/// <see cref="ReadPhase"/> before the write path of <see cref="MutationOperation"/>, and passes each peer answer to the
/// current <see cref="UpdatePhase"/>.
/// </summary>
internal abstract class ReadThenWriteOperation : MutationOperation, IReadPhaseOwner
{
    protected ReadThenWriteOperation(ShardForQuorum shard)
        : base(shard) => ReadPhase = new ReadPhase(this, this);

    protected ReadPhase ReadPhase { get; }

    internal UpdatePhase Phase { get; set; }

    /// <summary>
    /// The level of the read: at least a quorum, and no lower than the write level. For example, an APPEND at ALL that
    /// read only a quorum could miss a DEL that was acknowledged at LOCAL_QUORUM, and would build on the deleted value.
    /// </summary>
    protected abstract ConsistencyLevel ReadLevel { get; }

    protected override bool HasLocalQuorums => Levels.IsLocal(ReadLevel) && Levels.IsLocal(EffectiveWriteLevel);

    /// <summary>Whether an attempt may have been applied, so that a failure cannot be reported as a refusal.</summary>
    protected virtual bool MayBeApplied => WasSent;

    /// <summary>
    /// Whether the request is too recent to have been retried because of a timeout or a stall. Rows record the IDs of
    /// applied requests, but an older request's ID may already be gone from the local row, so the other replicas must
    /// be asked whether it was applied.
    /// </summary>
    internal bool IsTooRecentForRetry => Request.RequestId.HasTime
        && Shard.Now.WallMs - (long)(Request.RequestId.Number >> Version.CounterBits) < Shard.Options.RecentRequestMs
        && !MayHaveSeenHedge;

    /// <summary>
    /// Whether this shard may have seen a hedge of the request (a duplicate that was sent to another coordinator), or a
    /// write that overwrote the hedge. A hedge has a minimum timestamp that follows from the request ID, and the hybrid
    /// clock advances past every timestamp that it sees. So a clock below that minimum rules out both.
    /// </summary>
    private bool MayHaveSeenHedge => Request.Session is null && Map.Level >= ClusterLevel.StallDetection
        && Shard.Clock.Latest >= HedgedWrites.MinVersionOf(Request.RequestId).Stamp;

    /// <summary>
    /// Whether a FLUSHDB has run since the request began. The flush would have erased all evidence of an earlier
    /// attempt.
    /// </summary>
    internal bool WasFlushed =>
        ChecksFlush && Shard.FlushWatermarks.WasFlushedSince(Request.Keyspace, Request.Partition, Request.RequestId);

    /// <summary>
    /// Whether to check for such a flush. The other replicas check too, because this replica may have missed it.
    /// </summary>
    internal bool ChecksFlush => Request.RequestId.HasTime
        && (Request.Session is null || !IsTooRecentForRetry || (MayBeApplied && Request.Kind != CommandKind.Read));

    protected override void Reset()
    {
        base.Reset();
        Phase = UpdatePhase.Local;
    }

    public override void TrimBuffers()
    {
        base.TrimBuffers();
        ReadPhase.Reset(RetainedBytesMax);
    }

    protected override void OnSending()
    {
        Phase = UpdatePhase.Writing;
        if (Request.IsUnwrittenHedge)
            Request.Attempt.Purpose = ForwardPurpose.Ordinary;
    }

    public override void OnReadReply(ushort from, in ReadReply reply)
    {
        if (Phase == UpdatePhase.Reading)
            ReadPhase.OnReply(from, reply);
    }

    public override void OnWriteReply(ushort from, in WriteReply reply)
    {
        if (Phase == UpdatePhase.Reading)
            ReadPhase.OnRepairReply(from, reply);
        else
            base.OnWriteReply(from, reply);
    }

    public override void OnPeerDown(ushort node)
    {
        if (Phase == UpdatePhase.Reading)
            ReadPhase.OnPeerDown(node);
        else
            base.OnPeerDown(node);
    }

    public override void OnTick()
    {
        if (Phase == UpdatePhase.Reading)
            ReadPhase.OnTick();
    }

    public override void OnTimeout()
    {
        // During the first read, no write has been sent yet.
        if (Phase == UpdatePhase.Reading && !WasSent)
            AnswerTimeout(ReadPhaseNoun, ReadPhase.Answered, ReadPhase.Required);
        else
            base.OnTimeout();
    }

    public void OnRow(in RowView row)
    {
        Phase = UpdatePhase.Local;
        Shard.Operations.AssignNewId(this);
        // A large row is read again from the store, because the read phase has no copy of its elements or chunks.
        if (row.IsChunked
            && Shard.Rows.Read(RecordKey, CompletedRead, Shard.Outbox, out RowView local, out _)
            == Torc.Storage.FindOutcome.Found
            && local.Digest == row.Digest)
            OnRead(local);
        else if (!ReadPhase.LacksElements)
            OnRead(row);
        else if (TryRead(CompletedRead, out RowView large, out _) && large.MaxVersion == row.MaxVersion)
            OnRead(large);
        else if (!IsEnded && !IsParked)
            OnPreempted(large.MaxVersion);
    }

    /// <summary>Called with the row that the update applies to. The view is valid only during the call.</summary>
    protected abstract void OnRead(in RowView row);

    public virtual void OnReadFailed(int required)
    {
        if (MayBeApplied)
            OnReadLost(required);
        else
            Refuse(QuorumError($"the {ReadPhaseNoun}", ReadLevel, ReadPhase.Unusable));
    }

    protected override ConsistencyLevel LowestLevel =>
        AlwaysNeedsQuorum ? ConsistencyLevel.Quorum : ConsistencyLevel.LocalQuorum;

    /// <summary>
    /// Names the quorum read in the error if no majority is available, because a lower write level would not help then.
    /// </summary>
    protected override string UnavailableError() => RuleOf(LowestLevel).IsMetBy(InSyncReplicas)
        ? base.UnavailableError()
        : QuorumError($"the {ReadPhaseNoun}", ReadLevel);

    private string ReadPhaseNoun => Request.Spec.IsWrite ? "quorum read before the write" : RequestNoun;

    public virtual void OnValueOutOfReach()
    {
        if (MayBeApplied)
            OnReadLost(RuleOf(Request.WriteLevel).Required);
        else
            Refuse(ValueOutOfReachError);
    }

    /// <summary>Called when the read fails although an earlier attempt may have been applied.</summary>
    protected abstract void OnReadLost(int required);

    public abstract void OnAlreadyApplied(ReadOnlySpan<byte> answer);

    public abstract void OnPreempted(Version promised);
}
