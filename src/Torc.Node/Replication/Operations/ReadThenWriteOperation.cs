using Torc.Core.Cells;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Operations.Stalls;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Operations;

/// <summary>
/// The base class for writes that depend on the old value:
/// <see cref="Operations.ReadModifyWrite.ReadModifyWriteOperation"/> and <see cref="LocalUpdateOperation"/>. It adds a
/// <see cref="ReadPhase"/> before the write path of <see cref="MutationOperation"/>, and passes each peer answer to the
/// current <see cref="UpdatePhase"/>.
/// </summary>
internal abstract class ReadThenWriteOperation : MutationOperation, IReadPhaseOwner
{
    protected ReadThenWriteOperation(Shard shard)
        : base(shard) => Reading = new ReadPhase(this, this);

    protected ReadPhase Reading { get; }

    internal UpdatePhase Phase { get; set; }

    /// <summary>
    /// A majority at least, and no fewer than the change is to be on. A majority need not have heard of what one data
    /// centre deleted alone: an APPEND at ALL would bring that back, or be lost with it.
    /// </summary>
    protected abstract ConsistencyLevel ReadLevel { get; }

    protected override bool HasLocalQuorums => Levels.IsLocal(ReadLevel) && Levels.IsLocal(EffectiveWriteLevel);

    /// <summary>No failure proves that nothing was applied.</summary>
    protected virtual bool MayBeApplied => WasSent;

    /// <summary>
    /// No other node can have run it and been answered: then its name might be gone from this row, and only others
    /// would know.
    /// </summary>
    internal bool IsFresh => Request.RequestId.HasTime
        && Shard.Now.WallMs - (long)(Request.RequestId.Number >> Version.CounterBits) < Shard.Options.ForwardTimeoutMs / 4
        && !MayHaveSeenHedge;

    /// <summary>The rows of this shard may come after a hedge of the request that another coordinator ran.</summary>
    private bool MayHaveSeenHedge => Request.Session is null && Map.Level >= ClusterLevel.StallDetection
        && Shard.Clock.Latest >= HedgedWrites.MinVersionOf(Request.RequestId).Stamp;

    /// <summary>
    /// A FLUSHDB came since the request: another run may have made the change before, and nothing is left that says so.
    /// </summary>
    internal bool WasFlushed => ChecksFlush && Shard.FlushWatermarks.IsAbove(Request.Keyspace, Request.Partition, Request.RequestId);

    /// <summary>Other copies are asked about that, too: this one may have missed the FLUSHDB.</summary>
    internal bool ChecksFlush => (Request.Session is null || !IsFresh) && Request.RequestId.HasTime;

    protected override void Reset()
    {
        base.Reset();
        Phase = UpdatePhase.Local;
        Reading.Reset(RetainedBytesMax);
    }

    protected override void OnSending()
    {
        Phase = UpdatePhase.Writing;
        if (Request.IsUnwrittenHedge)
            Request.Attempt.IsUnwrittenHedge = false;
    }

    public override void OnReadReply(ushort from, in ReadReply reply)
    {
        if (Phase == UpdatePhase.Reading)
            Reading.OnReply(from, reply);
    }

    public override void OnWriteReply(ushort from, in WriteReply reply)
    {
        if (Phase == UpdatePhase.Reading)
            Reading.OnRepairReply(from, reply);
        else
            base.OnWriteReply(from, reply);
    }

    public override void OnPeerDown(ushort node)
    {
        if (Phase == UpdatePhase.Reading)
            Reading.OnPeerDown(node);
        else
            base.OnPeerDown(node);
    }

    public override void OnTick()
    {
        if (Phase == UpdatePhase.Reading)
            Reading.OnTick();
    }

    public override void OnTimeout()
    {
        // Nothing of this command was sent while it still reads for the first time.
        if (Phase == UpdatePhase.Reading && !WasSent)
            AnswerTimeout(ReadPhaseNoun, Reading.Answered, Reading.Required);
        else
            base.OnTimeout();
    }

    public void OnRow(in RowView row)
    {
        Phase = UpdatePhase.Local;
        Shard.Operations.Renew(this);
        if (row.IsChunked && Shard.Rows.Read(RecordKey, CompletedRead, Shard.Outbox, out RowView here, out _) == Torc.Storage.FindOutcome.Found && here.Digest == row.Digest)
            OnRead(here);
        else if (!Reading.LacksElements)
            OnRead(row);
        else if (TryRead(CompletedRead, out RowView large, out _) && large.MaxVersion == row.MaxVersion)
            OnRead(large);
        else if (!IsEnded && !IsParked)
            OnPreempted(large.MaxVersion);
    }

    /// <summary>The row that the change is to be made on. The view is valid during the call.</summary>
    protected abstract void OnRead(in RowView row);

    public virtual void OnReadFailed(int required)
    {
        if (MayBeApplied)
            OnReadLost(required);
        else
            Refuse(QuorumError($"the {ReadPhaseNoun}", ReadLevel, Reading.Unusable));
    }

    protected override ConsistencyLevel LowestLevel =>
        AlwaysNeedsQuorum ? ConsistencyLevel.Quorum : ConsistencyLevel.LocalQuorum;

    /// <summary>Without a majority it is the read that cannot run, so no write level would help.</summary>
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

    /// <summary>Some attempt may have been made, and what became of it cannot be read now.</summary>
    protected abstract void OnReadLost(int required);

    public abstract void OnAlreadyApplied(ReadOnlySpan<byte> answer);

    public abstract void OnPreempted(Version promised);
}
