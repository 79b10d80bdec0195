using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// A write that does not depend on the old value, such as a plain SET, or the marker that FLUSHDB writes to each
/// partition. <see cref="RequestDispatcher"/> starts it. It reads the local row only to choose a timestamp above it,
/// and then follows the write path of <see cref="MutationOperation"/>.
/// </summary>
/// <remarks>
/// Writes of one key overlap, but must take effect in arrival order. A superseded write (one that lost to a newer
/// version) needs a new timestamp, which would move it behind later writes. So if later writes are in progress, it
/// joins the last of them instead (<see cref="MergedWrites"/>): it counts as applied just before that write, and shares
/// its outcome. The same applies if a later write is being retried, or has already ended because other replicas
/// answered it first.
/// <para>
/// A forwarded SET that brings its version (<see cref="ForwardedSets"/>) neither joins nor absorbs other writes,
/// because a hedge may have applied it at another time.
/// </para>
/// </remarks>
internal sealed class WriteOperation(ShardForQuorum shard) : MutationOperation(shard)
{
    private MergedWrites? _merged; // created on first use
    private SupersededWriteOperation? _laterRetry; // of the last later write that was superseded
    private LaterOutcome _later;
    private ulong _firstEpoch; // of the partition, when the write was sent
    private bool _awaitsRetry; // the write is superseded, and waits in its key's queue
    private bool _isPaused; // see StarvedKeys

    /// <summary>The best outcome among the later writes of the key that have ended.</summary>
    private enum LaterOutcome
    {
        None,
        Unknown,
        Acknowledged,
    }

    // The links of the list in OverlappingWrites.
    public WriteOperation? Previous { get; set; }

    public WriteOperation? Next { get; set; }

    public bool IsListed { get; set; }

    /// <summary>The request ID that a retry of the sent write would have.</summary>
    public RequestId PlainId => RequestId.OfWrite(Stamp);

    /// <summary>Hints count in a database with sloppy quorums, unless the level or the request forbids it.</summary>
    public override bool HintsCountTowardQuorum =>
        Request.WriteLevel != ConsistencyLevel.All && !Request.NeedsStrictQuorum && Map.IsSloppy(Request.Keyspace);

    protected override WriteRoute Route => WriteRoute.Plain; // for statistics

    /// <summary>Whether the write replaces its key's value, unlike a FLUSHDB marker or a sibling.</summary>
    public bool IsPlainWrite => Request.Kind == CommandKind.Write && !SiblingRules.IsPut(Request);

    /// <summary>
    /// Whether this write came after the other one and overwrites it, so that the other's outcome does not matter.
    /// </summary>
    public bool Replaces(WriteOperation other) =>
        !IsEnded && !other.IsEnded // the request of an ended write may have been reused
        && DbKeyHash == other.DbKeyHash && (Stamp > other.Stamp || !WasSent) && IsPlainWrite
        && Request.Keyspace == other.Request.Keyspace
        && Request.WriteLevel == other.Request.WriteLevel && Request.Key.SequenceEqual(other.Request.Key)
        && !(other.Request.NeedsStrictQuorum && HintsCountTowardQuorum && WasSent && WritePhase.HasHints)
        && Request.SenderVersion.IsNone && other.Request.SenderVersion.IsNone;

    public override bool BlocksReaders => base.BlocksReaders && !_isPaused;

    public override void OnTick() => WritePhase.OnTick();

    protected override void Reset()
    {
        base.Reset();
        _later = LaterOutcome.None;
        _awaitsRetry = false;
        _isPaused = false;
    }

    protected override void OnSending()
    {
        if (WasSent)
            return;
        _firstEpoch = Map.EpochOf(Request.Partition);
        Shard.OverlappingWrites.Add(this);
    }

    protected override bool TryJoinLater()
    {
        if (!IsRegistered || !WasSent || !IsPlainWrite)
            return false;
        if (_later == LaterOutcome.Acknowledged || _laterRetry is { IsAcknowledged: true })
            OnLaterWriteEnded(acknowledged: true);
        else if (Shard.OverlappingWrites.FindLastOverwriteOf(this) is { } later)
            Join(later);
        else if (_laterRetry is { IsEnded: false })
            _laterRetry.Merged.Add(this);
        else if (_later == LaterOutcome.Unknown || _laterRetry is not null)
            OnLaterWriteEnded(acknowledged: false);
        else
            return false;
        return true;
    }

    private MergedWrites Merged => _merged ??= new MergedWrites(Shard.Operations, Shard.Pool);

    private void Join(WriteOperation later)
    {
        later.Request.NeedsStrictQuorum |= Request.NeedsStrictQuorum;
        later.Merged.Add(this);
    }

    protected override void OnEnded()
    {
        _laterRetry = null;
        Shard.OverlappingWrites.Remove(this);
        _merged?.OnLaterWriteEnded(IsAcknowledged);
    }

    protected override void OnAnswering() => InformEarlierWrites(LaterOutcome.Acknowledged);

    protected override void OnOutcomeUnknown() => InformEarlierWrites(LaterOutcome.Unknown);

    private void InformEarlierWrites(LaterOutcome outcome)
    {
        for (WriteOperation? earlier = Previous; earlier is not null; earlier = earlier.Previous)
        {
            if (!Replaces(earlier))
                continue;
            if (earlier._later >= outcome)
                return; // the writes before that one have been informed too
            earlier._later = outcome;
        }
    }

    public void OnLaterWriteEnded(bool acknowledged)
    {
        if (acknowledged)
            AnswerCommitted();
        else
            AnswerUnknown("this write was superseded and merged with a later write, which was not acknowledged");
    }

    /// <summary>
    /// Retries through Paxos where possible, because the first attempt may have taken effect. The write goes to the
    /// front of its key's queue, whose operations arrived after it.
    /// </summary>
    protected override void Retry()
    {
        if (!IsPlainWrite || !RequestRouting.SupportsAtomicUpdate(Map, Request) || (!MayCoordinate && !WasSent))
            Run(null);
        else if (!MayCoordinate)
            OnCannotCoordinate();
        else if (WasSent && !HoldsKey && Shard.KeyGate.EnterFirst(this) == KeyGate.Entry.Queued)
            _awaitsRetry = true; // the key's holder may be a later write
        else
            ContinueAsUpdate();
    }

    private PlainAttempt FirstAttempt => Request.SenderVersion is { IsNone: false } version
        ? new PlainAttempt(version, Request.Attempt.FirstEpoch ?? 0, Events, IsFromElsewhere: !WasSent)
        : WasSent ? new PlainAttempt(Stamp, _firstEpoch, Events) : default;

    private void ContinueAsUpdate()
    {
        Request request = Request;
        if (!request.SenderVersion.IsNone && !WasSent && !request.MayBeApplied)
        {
            request.Attempt.IsOutdated = true;
            Refuse(ForwardedSets.OutdatedError);
            return;
        }
        PlainAttempt first = FirstAttempt;
        if (!first.Version.IsNone)
            request.RequestId = RequestId.OfWrite(first.Version);
        if (WasSent && request.SenderVersion.IsNone)
            request.Attempt.KeepReply(Stamp, Reply.Written);
        if (WasSent)
            request.MayBeApplied = true;
        var update = new SupersededWriteOperation(Shard.ForPaxos, first, Merged);
        _merged = null;
        Shard.OverlappingWrites.Remove(this); // first, because the retry may answer the request at once
        WriteOperation? last = Shard.OverlappingWrites.LastOf(DbKeyHash);
        for (WriteOperation? other = last; other is not null; other = other.Previous)
        {
            if (Replaces(other))
                other._laterRetry = update;
        }
        update.Begin(request, isNext: true);
        if (IsRegistered && !update.IsEnded)
            update.DeadlineMicros = DeadlineMicros; // the client waits for one timeout in all
        End();
    }

    protected override void OnStart()
    {
        if (!_awaitsRetry)
            Run(null);
        else if (!TryJoinLater())
            ContinueAsUpdate();
    }

    protected override void OnResume(ColdRead? finished) => Run(finished);

    /// <summary>
    /// Delays or refuses a write that lacks a quorum while this node, having just started, is still connecting to a
    /// replica. During that time, a hint for that replica does not count toward a sloppy quorum. A forwarded write is
    /// refused, so that its sender tries another coordinator.
    /// </summary>
    private bool TryWaitForLinks()
    {
        bool isConnecting = false;
        foreach (ushort node in Replicas)
            isConnecting |= Shard.Hints.IsConnectingTo(node);
        if (!isConnecting || WasSent || !HintsCountTowardQuorum || Map.Nodes.Count <= Map.ReplicasPerPartition
            || RuleOf(Request.WriteLevel).IsMetBy(InSyncReplicas))
            return false;
        if (Request is { Session: null, Owner: null }) // forwarded by another node
            Refuse("UNAVAILABLE the coordinator is still starting; try again");
        else
            Park(null);
        return true;
    }

    private void Run(ColdRead? finished)
    {
        if ((Shard.Hints.IsConnecting && TryWaitForLinks()) || !MayWrite())
            return;
        _isPaused = Shard.StarvedKeys.MustPause(DbKeyHash) && !WasSent && !Request.HasLocalLevel
            && Request.WriteLevel != ConsistencyLevel.One;
        if (_isPaused)
        {
            Park(null);
            return;
        }
        if (SiblingRules.IsPut(Request))
            VersionLowerBound = Version.Max(VersionLowerBound, SiblingRules.NewestSeenBy(Request, Shard.Now.WallMs));
        FindOutcome outcome = Shard.Rows.Read(
            RecordKey, finished, Shard.Outbox, out RowView row, out RecordView record, out ColdRead? cold);
        switch (outcome)
        {
            case FindOutcome.Cold:
                Park(cold);
                break;
            case FindOutcome.Damaged when Replicas.Length > 1 && !WasSent:
                Shard.OnDamagedRecord(Request.Partition);
                Reroute();
                break;
            case FindOutcome.Damaged:
                // The old row is unreadable, so replace it. The new timestamp is still higher, because at startup the
                // clock was advanced past every version in the log.
                RunLocalUpdate(RowView.Absent, record.Location);
                break;
            case var _ when !Request.SenderVersion.IsNone && !CanUseSenderVersion(row):
                if (MayCoordinate)
                    ContinueAsUpdate();
                else
                    OnCannotCoordinate();
                break;
            default:
                if (WasSent && IsReplacedBy(row))
                    AnswerUnknown("a concurrent write superseded this write, and a later one replaced both");
                else
                    RunLocalUpdate(row, record.Location);
                break;
        }
    }

    protected override Version NewVersion(in RowView row)
    {
        if (Request.SenderVersion.IsNone)
            return base.NewVersion(row);
        Shard.Clock.Observe(Request.SenderVersion);
        return Request.SenderVersion;
    }

    /// <summary>
    /// Whether this is the first attempt, and its version is as good as a new one: tombstone collection has not closed
    /// it, and no search index with SKIPINITIALSCAN would ignore it.
    /// </summary>
    private bool CanUseSenderVersion(in RowView row)
    {
        Version version = Request.SenderVersion;
        return !WasSent && !Request.MayBeApplied && version.Actor.NodeId == Shard.View.Self && MayCoordinate
            && version > Version.Max(VersionLowerBound, row.MaxVersion) && !Request.NeedsNewerMapThan(Map)
            && version.Stamp > Shard.GcWatermarks.Of(Request.Partition).ClosedUpTo
            && !Shard.Rows.Observers.Ignores(RecordKey, version.WallMs);
    }

    /// <summary>
    /// Returns whether the row has a later write whose writer (actor) is this node. Such a write can finish before this
    /// one if different replicas acknowledge it.
    /// </summary>
    private bool IsReplacedBy(in RowView row) =>
        Request.Kind == CommandKind.Write && row.Kind == RowKind.String && row.BaseVersion > Stamp
        && row.BaseVersion.Actor == Shard.Clock.Actor;
}
