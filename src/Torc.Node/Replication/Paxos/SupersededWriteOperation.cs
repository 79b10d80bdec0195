// Continues a plain write, such as SET, that no quorum has accepted because replicas had a newer version or promise.
// Simply writing it again would be wrong, because the first attempt may have taken effect nevertheless: a read repair
// may have spread it to a quorum, or an update such as INCR may have been built on it.
//
// So the write is retried as an update, with a request ID derived from the first attempt's version, and reads a quorum:
//
//   the row is the first attempt, or lists its ID    The write has taken effect, or will once the row is written back.
//   only older plain writes lie under the row        The updates since would have found a committed attempt. Apply it.
//   a newer plain write lies under the row           It may have erased the attempt. Ask all replicas (OutcomeCheck).
//
// If a quorum has stored the attempt, the newer write was concurrent, unless it was made below QUORUM. It may then have
// been acknowledged before this write began, so a write above QUORUM is applied again.
//
// Earlier writes of the key from this node that are superseded too share this write's outcome (MergedWrites), so only
// the last one is ever retried, and they cannot change their order.
//
// A forwarded SET has its version from the start (ForwardedSets), so several nodes can run this operation for it: its
// coordinator, and those that receive a hedge.

using Torc.Core.Clocks;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Paxos;

/// <summary>The first attempt of a plain write. The default value means that none has left its coordinator.</summary>
/// <param name="Version">Its version.</param>
/// <param name="Epoch">The partition's epoch when it got that version.</param>
/// <param name="Events">The keyspace notifications to publish if it turns out to be committed.</param>
/// <param name="IsFromElsewhere">The request is a hedge, and its first coordinator may have sent the attempt.</param>
internal readonly record struct PlainAttempt(
    Version Version, ulong Epoch, KeyEventList Events, bool IsFromElsewhere = false);

internal sealed class SupersededWriteOperation(ShardForPaxos shard, PlainAttempt first, MergedWrites merged)
    : ReadModifyWriteOperation(shard)
{
    private byte[]? _committed; // the record of the attempt that the outcome check has found committed
    private bool _isPresumed; // that result counts the first coordinator, which has not answered

    /// <summary>
    /// A write below QUORUM with a lower timestamp may have ended before this one began. It is 0 unless a quorum has
    /// stored the first attempt, and the level needs more.
    /// </summary>
    private ulong _repeatsBelowStamp;

    /// <summary>The earlier writes that share this write's outcome.</summary>
    public MergedWrites Merged => merged;

    internal override Version PlainVersion => first.Version;

    internal override bool HasSentPlainWrite => !first.Version.IsNone && !first.IsFromElsewhere;

    internal override int PlainWriter =>
        first.IsFromElsewhere && first.Epoch == Map.EpochOf(Request.Partition)
            ? Replicas.IndexOf(first.Version.Actor.NodeId)
            : -1;

    protected override WriteRoute Route => WriteRoute.Superseded; // for statistics

    /// <summary>Older releases do not remember the plain writes that they have replaced.</summary>
    private bool CanFindFirstAttempt => Map.Level >= ClusterLevel.RememberedWrites;

    protected override void Reset()
    {
        base.Reset();
        Events = first.Events;
        VersionLowerBound = first.Version;
    }

    protected override void OnEnded()
    {
        base.OnEnded();
        merged.OnLaterWriteEnded(IsAcknowledged);
    }

    /// <summary>Unless the request has a version, another coordinator would run it as a new plain write.</summary>
    protected override void OnCannotCoordinate()
    {
        if (MayBeApplied && CanFindFirstAttempt && Request.SenderVersion.IsNone)
            AnswerUnknown("a concurrent write superseded this write, and this node can no longer coordinate its key");
        else
            base.OnCannotCoordinate();
    }

    /// <summary>
    /// A presumed commit is safe only if the quorum has the write, or a plain write that replaced it. Otherwise the
    /// first coordinator has crashed before its sync, and an update may have missed the write.
    /// </summary>
    protected override void OnReady(in RowView row, Version stamp)
    {
        bool isReplaced = row.HasRequestIds
            ? RowRequestIds.MayHaveDropped(row, first.Version.Stamp + 1)
            : row.BaseVersion > first.Version;
        if (_isPresumed && !isReplaced && !IsRecordedIn(row))
        {
            AnswerResultLost();
            return;
        }
        // The row is from all replicas that the level needs, so writes that it lacks are concurrent.
        _repeatsBelowStamp = Math.Min(_repeatsBelowStamp, stamp.Stamp);
        base.OnReady(row, stamp);
    }

    /// <summary>The first coordinator may be unable to reach the write's holder, and apply it again.</summary>
    protected override bool MustRecordFoundAttempt(in RowView row) => _isPresumed && !IsRecordedIn(row);

    protected override bool TryFindAttempt(scoped in RowView row, out ReadOnlySpan<byte> recorded)
    {
        byte[]? committed = (_isPresumed && !HoldsCheckedCommit) || MayHaveLostToEarlierWrite(row) ? null : _committed;
        recorded = committed ?? (IsFirstAttempt(row) ? AppliedRequests.RecordOfPlainWrite(first.Version) : null);
        if (recorded.IsEmpty && !base.TryFindAttempt(row, out recorded))
            return false;
        LeaveEventsToHedge(recorded);
        return true;
    }

    /// <summary>Whether the row is, or is built on, a write that the first attempt may have missed.</summary>
    private bool MayHaveLostToEarlierWrite(scoped in RowView row)
    {
        if (_repeatsBelowStamp == 0)
            return false;
        for (ReadOnlySpan<byte> ids = row.RequestIds; RowRequestIds.TryRead(ref ids, out RowRequestEntry entry);)
        {
            if (entry.Id.Node == RequestId.PlainWriteNode && MayBeEarlier(RecordedReply.StampOf(entry.Reply) ?? 0))
                return true;
        }
        return MayBeEarlier(row.BaseVersion.Stamp) || MayBeEarlier(row.MaxVersion.Stamp);
    }

    private bool MayBeEarlier(ulong stamp) =>
        HybridClock.IsBelowQuorum(stamp) && stamp > first.Version.Stamp && stamp < _repeatsBelowStamp;

    /// <summary>If a hedge has applied the SET, its coordinator publishes the keyspace notifications.</summary>
    private void LeaveEventsToHedge(ReadOnlySpan<byte> recorded)
    {
        if (!WasSent && !RecordedReply.IsOf(recorded, first.Version) && !Request.SenderVersion.IsNone)
            Events = default;
    }

    protected override bool MayHaveLostAttempt(in RowView row) =>
        !first.Version.IsNone && CanFindFirstAttempt && !TryFindAttempt(row, out _)
        && (row.MaxVersion < first.Version || RowRequestIds.MayHaveDropped(row, first.Version.Stamp)
            || Shard.FlushWatermarks.Of(Request.Keyspace, Request.Partition).Version > first.Version);

    /// <summary>
    /// After one change of the replicas, their quorums still overlap the earlier ones, but the check counts by the new
    /// rule. It can then exclude only an attempt that no other replica has had.
    /// </summary>
    protected override bool MayHaveMissedQuorum(bool hasOtherHolders) => !first.Version.IsNone && first.Epoch
        < (hasOtherHolders ? Map.EpochOf(Request.Partition) : Shard.OldestOverlappingEpochOf(Request.Partition));

    /// <summary>A level above QUORUM also needs the other replicas to have the write, or a later one.</summary>
    protected override bool TryContinueAfterCommit(byte[] recorded, ReplicaSet holders)
    {
        _committed = recorded;
        LeaveEventsToHedge(recorded);
        _isPresumed = !RuleOf(ConsistencyLevel.Quorum).IsMetBy(holders) && first.IsFromElsewhere;
        if (RuleOf(Request.WriteLevel).IsMetBy(holders))
            return false;
        if (_repeatsBelowStamp == 0 && IsAboveQuorum)
            _repeatsBelowStamp = ulong.MaxValue;
        return true;
    }

    private bool IsRecordedIn(in RowView row) => IsFirstAttempt(row) || base.TryFindAttempt(row, out _);

    private bool IsFirstAttempt(in RowView row) => !first.Version.IsNone && row.BaseVersion == first.Version;
}
