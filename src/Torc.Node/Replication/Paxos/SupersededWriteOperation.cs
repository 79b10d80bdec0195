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
// Earlier writes of the key from this node that are superseded too share this write's outcome (MergedWrites), so only
// the last one is ever retried, and they cannot change their order.

using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Paxos;

/// <summary>The first attempt of a plain write. The default value means that none has left its coordinator.</summary>
/// <param name="Version">Its version.</param>
/// <param name="Epoch">The partition's epoch when it was sent.</param>
/// <param name="Events">The keyspace notifications to publish if it turns out to be committed.</param>
internal readonly record struct PlainAttempt(Version Version, ulong Epoch, KeyEventList Events);

internal sealed class SupersededWriteOperation(ShardForPaxos shard, PlainAttempt first, MergedWrites merged)
    : ReadModifyWriteOperation(shard)
{
    private byte[]? _committed; // the record of the attempt that the outcome check has found committed

    /// <summary>The earlier writes that share this write's outcome.</summary>
    public MergedWrites Merged => merged;

    internal override Version PlainVersion => first.Version;

    protected override WriteRoute Route => WriteRoute.Superseded; // for statistics

    /// <summary>Older releases do not remember the plain writes that they have replaced.</summary>
    private bool CanFindFirstAttempt => Map.Level >= ClusterLevel.RememberedWrites;

    protected override void Reset()
    {
        base.Reset();
        Events = first.Events;
    }

    protected override void OnEnded() => merged.OnLaterWriteEnded(IsAcknowledged);

    /// <summary>Another coordinator would run the request as a new plain write.</summary>
    protected override void OnCannotCoordinate()
    {
        if (MayBeApplied && CanFindFirstAttempt)
            AnswerUnknown("a concurrent write superseded this write, and this node can no longer coordinate its key");
        else
            base.OnCannotCoordinate();
    }

    protected override bool TryFindAttempt(scoped in RowView row, out ReadOnlySpan<byte> recorded)
    {
        recorded = _committed ?? (IsFirstAttempt(row) ? AppliedRequests.RecordOfPlainWrite(first.Version) : null);
        return !recorded.IsEmpty || base.TryFindAttempt(row, out recorded);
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
    protected override bool TryContinueAfterCommit(byte[] recorded, bool isLevelMet)
    {
        _committed = recorded;
        return !isLevelMet;
    }

    private bool IsFirstAttempt(in RowView row) => !first.Version.IsNone && row.BaseVersion == first.Version;
}
