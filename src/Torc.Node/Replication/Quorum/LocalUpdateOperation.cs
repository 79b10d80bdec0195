using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.ActiveActive;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The weaker read-modify-write that <see cref="RequestDispatcher"/> uses when <see cref="ReadModifyWriteOperation"/>
/// does not apply, chiefly at the consistency levels of one data center and in clusters whose nodes are too old for
/// atomic updates. It holds the key, reads at quorum, runs the handler and writes, all without Paxos promises.
/// </summary>
/// <remarks>
/// It is atomic only among the commands that one coordinator runs (<see cref="Router"/>). Hints (writes that other
/// nodes keep for down replicas) never count toward its level, because the next update's read quorum must overlap this
/// write, and reads do not see hints.
/// </remarks>
internal sealed class LocalUpdateOperation(ShardForQuorum shard) : ReadThenWriteOperation(shard)
{
    // As of the read of the local row, because a later watermark may cover writes that the row lacks.
    private ulong _completeUpTo, _provenUpTo;

    /// <summary>
    /// The read needs a quorum, which is limited to this data center only if the write's level is also local.
    /// </summary>
    protected override ConsistencyLevel ReadLevel => Levels.AtLeastQuorum(Request.WriteLevel);

    protected override WriteRoute Route => WriteRoute.LocalUpdate; // for statistics

    /// <summary>
    /// The lowest timestamp at which INCR may create a mergeable counter, which keeps one total per coordinator so that
    /// concurrent increments add up. It is just above the cutoff of tombstone garbage collection, or 0 if such counters
    /// are not used. A timestamp that is only closed would not do: the replica may still lack the totals that another
    /// data center started before it, and a higher base would discard them.
    /// </summary>
    protected override ulong CounterStampMin => Map.Level >= ClusterLevel.CounterTotals && Replicas.Length > 1
        ? _provenUpTo + 1
        : 0;

    protected override ulong ArchiveStampMax => Map.Level >= ClusterLevel.ArchivedTotals ? _completeUpTo : 0;

    protected override void OnStart()
    {
        Shard.KeyGate.Acquire(this);
        Run(null);
    }

    protected override void OnMoved()
    {
        if (Phase != UpdatePhase.Reading)
        {
            base.OnMoved();
            return;
        }
        EndReading();
        if (MayCoordinate)
            Run(null);
        else
            OnCannotCoordinate();
    }

    protected override void OnResume(ColdRead? finished) => Run(finished);

    protected override void OnRead(in RowView row)
    {
        if (!TryUpgrade(row))
            RunUpdate(row);
    }

    /// <summary>Checks that a change of a TTL in an active-active database can do without Paxos.</summary>
    protected override bool TryEndBeforeWrite(in WriteResult result)
    {
        if (!ActiveActiveRules.MustMergeExpiry(Map, Request))
            return false;
        if (!result.IsChanged && Request.MayBeApplied)
        {
            AnswerUnknown("the command was retried, and its first attempt may have changed the expiry time");
            return true;
        }
        if (!result.IsChanged || !result.Delta.IsSingleVersion)
            return false;
        ReturnToPaxos(); // a delete or a new value has to record which writes it replaces
        return true;
    }

    private void ReturnToPaxos()
    {
        Request.Attempt.WritesWholeRow = true;
        Shard.Pool.TakeReadModifyWrite().Begin(Request, isNext: true);
        End();
    }

    /// <summary>
    /// Upgrades the update of a chunked row (a large value stored in pieces) to an atomic read-modify-write. Concurrent
    /// updates of such a row cannot be merged, so they need one order across all data centers, unless the database is
    /// active-active. There, the change of a TTL needs that order only to record a client's request ID. Returns true if
    /// this operation has ended.
    /// </summary>
    private bool TryUpgrade(in RowView row)
    {
        bool isExpiry = ActiveActiveRules.MustMergeExpiry(Map, Request);
        bool needsId = isExpiry && Request.RequestId.Node == RequestId.ClientSuppliedNode;
        if (!(row.IsChunked || needsId) || Replicas.Length == 1 || Request.Owner is not null)
            return false;
        if (isExpiry && !needsId && !WasSent)
            ReturnToPaxos();
        else
            Upgrade();
        return true;
    }

    private void Upgrade()
    {
        if (WasSent)
        {
            OnReadLost(RuleOf(Request.WriteLevel).Required);
            return;
        }
        Request.WriteLevel = Levels.AtLeastGlobalQuorum(Request.WriteLevel);
        Request.Attempt.IsUpgradedToGlobalQuorum = true;
        Shard.Pool.TakeReadModifyWrite().Begin(Request, isNext: true);
        End();
    }

    /// <summary>The read failed, but an earlier attempt may have been applied, so the outcome is unknown.</summary>
    protected override void OnReadLost(int required) => AnswerTimeout("write", 0, required);

    public override void OnAlreadyApplied(ReadOnlySpan<byte> answer) =>
        throw new InvariantException("an update without a request ID was reported as applied");

    /// <summary>
    /// Restarts on the next tick, because another update of the key has preempted this one. If the row has to be
    /// rewritten through Paxos instead, this operation must release the key.
    /// </summary>
    public override void OnPreempted(Version promised)
    {
        bool needsRewrite = ReadPhase.NeedsRewrite;
        EndReading();
        Shard.Clock.Observe(promised);
        if (!needsRewrite)
        {
            Park(null);
        }
        else if (Request.Owner is null)
        {
            Upgrade();
        }
        else
        {
            // The delete of an expired key keeps the row's version, so it cannot be upgraded. It is tried again later.
            Shard.RepairByReading(RecordKey);
            Refuse("TRYAGAIN the key is being repaired");
        }
    }

    private void EndReading()
    {
        Phase = UpdatePhase.Local;
        ReadPhase.Reset(RetainedBytesMax);
        Shard.Operations.AssignNewId(this);
    }

    private void Run(ColdRead? finished)
    {
        if (!MayWrite())
            return;
        if (!TryRead(finished, out RowView row, out RecordView record) || TryUpgrade(row))
            return;
        _completeUpTo = Shard.CompleteUpTo(Request.Partition);
        _provenUpTo = Shard.GcWatermarks.Of(Request.Partition).ProvenLiveUpTo;
        QuorumRule rule = RuleOf(ReadLevel);
        if (rule.Required == 1 && !row.LacksValue)
        {
            RunLocalUpdate(row, record.Location);
            return;
        }
        Phase = UpdatePhase.Reading;
        if (rule.Required == 1)
            ReadPhase.BeginForValue(row);
        else
            ReadPhase.Begin(row, rule);
    }
}
