using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos;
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
/// its outcome. The same applies if a later write has already ended, because other replicas answered it first.
/// </remarks>
internal sealed class WriteOperation(ShardForQuorum shard) : MutationOperation(shard)
{
    private MergedWrites? _merged; // created on first use
    private LaterOutcome _later;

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

    /// <summary>Hints count in a database with sloppy quorums, unless the level or the request forbids it.</summary>
    public override bool HintsCountTowardQuorum =>
        Request.WriteLevel != ConsistencyLevel.All && !Request.NeedsStrictQuorum && Map.IsSloppy(Request.Keyspace);

    protected override WriteRoute Route => WriteRoute.Plain; // for statistics

    /// <summary>
    /// Whether this write came after the other one and overwrites it, so that the other's outcome does not matter.
    /// </summary>
    public bool Replaces(WriteOperation other) =>
        !IsEnded && !other.IsEnded // the request of an ended write may have been reused
        && DbKeyHash == other.DbKeyHash && Stamp > other.Stamp && Request.Kind == CommandKind.Write
        && !SiblingRules.IsPut(Request) && Request.Keyspace == other.Request.Keyspace
        && Request.WriteLevel == other.Request.WriteLevel && Request.Key.SequenceEqual(other.Request.Key)
        && !(other.Request.NeedsStrictQuorum && HintsCountTowardQuorum && WritePhase.HasHints);

    protected override void Reset()
    {
        base.Reset();
        _later = LaterOutcome.None;
    }

    protected override void OnSending()
    {
        if (!WasSent)
            Shard.OverlappingWrites.Add(this);
    }

    protected override bool TryJoinLater()
    {
        if (!IsRegistered || !WasSent || Request.Kind != CommandKind.Write || SiblingRules.IsPut(Request))
            return false;
        if (_later != LaterOutcome.Acknowledged && Shard.OverlappingWrites.FindLastOverwriteOf(this) is { } later)
            Join(later);
        else if (_later != LaterOutcome.None)
            OnLaterWriteEnded(acknowledged: _later == LaterOutcome.Acknowledged);
        else
            return false;
        return true;
    }

    private void Join(WriteOperation later)
    {
        later.Request.NeedsStrictQuorum |= Request.NeedsStrictQuorum;
        (later._merged ??= new MergedWrites(Shard.Operations, Shard.Pool)).Add(this);
    }

    protected override void OnEnded()
    {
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
    /// Retries through Paxos, as a <see cref="SupersededWriteOperation"/>, where possible. The newer version may come
    /// from a command such as INCR that has already read this write. Simply repeating the write with a higher timestamp
    /// would undo that command.
    /// </summary>
    protected override void Retry()
    {
        if (Request.Kind != CommandKind.Write || !MayCoordinate || !RequestRouting.SupportsAtomicUpdate(Map, Request))
        {
            base.Retry();
            return;
        }
        Request request = Request;
        if (WasSent)
        {
            request.Attempt.SupersededVersion = Stamp;
            request.Attempt.IsSupersededLocally = VersionLowerBound.Actor == Shard.Clock.Actor;
            request.Attempt.SupersededReply = Reply.Written.ToArray();
            request.RequestId = RequestId.OfWrite(Stamp);
            request.MayBeApplied = true;
        }
        // Go to the front of the key's queue, because its operations arrived after this write. Other superseded writes
        // may be older, so do not overtake those.
        bool isNext = Shard.KeyGate.WaitersOf(DbKeyHash).First?.Value is not SupersededWriteOperation;
        var update = new SupersededWriteOperation(
            Shard.ForPaxos, WasSent ? Stamp : Shard.Clock.Stamp(Shard.Now, VersionLowerBound), _merged);
        _merged = null;
        Shard.OverlappingWrites.Remove(this); // first, because the retry may answer the request at once
        update.Begin(request, isNext);
        End();
    }

    protected override void OnStart() => Run(null);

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
            default:
                if (WasSent && IsReplacedBy(row))
                    AnswerUnknown(ReplacedReason);
                else
                    RunLocalUpdate(row, record.Location);
                break;
        }
    }

    /// <summary>
    /// Returns whether the row has a later write whose writer (actor) is this node. Such a write can finish before this
    /// one if different replicas acknowledge it.
    /// </summary>
    private bool IsReplacedBy(in RowView row) =>
        Request.Kind == CommandKind.Write && row.Kind == RowKind.String && row.BaseVersion > Stamp
        && row.BaseVersion.Actor == Shard.Clock.Actor;
}
