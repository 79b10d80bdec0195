using Torc.Core.Rows;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// Continues a superseded <see cref="WriteOperation"/> (one that lost to a newer version) as a read-modify-write.
/// Simply repeating the write is unsafe: the command that superseded it, such as an INCR, may have been built on it,
/// and would be undone.
/// </summary>
/// <remarks>
/// Of several writes from one client, a later one may be retried and committed first. The earlier one then counts as
/// applied just before it, and is not written again (<see cref="SupersededWrites"/>).
/// </remarks>
/// <param name="shard">The coordinator's shard.</param>
/// <param name="order">A timestamp of this node that orders the write among earlier and later writes.</param>
/// <param name="joined">Earlier writes that share this write's outcome.</param>
internal sealed class SupersededWriteOperation(ShardForPaxos shard, Version order, MergedWrites? joined)
    : ReadModifyWriteOperation(shard)
{
    protected override bool HasStartedHere => Request.MayBeApplied; // its first attempt was applied locally

    protected override WriteRoute Route => WriteRoute.Superseded; // for statistics

    protected override void OnStart()
    {
        if (!Shard.InDoubt.Superseded.IsReplaced(Request))
        {
            base.OnStart();
            return;
        }
        Reply.Write(Request.Attempt.SupersededReply);
        AnswerCommitted();
    }

    protected override void OnAnswering()
    {
        base.OnAnswering();
        Shard.InDoubt.Superseded.OnCommitted(Request, order, Shard.Now);
    }

    protected override void OnEnded() => joined?.OnLaterWriteEnded(IsAcknowledged);

    /// <summary>
    /// Returns whether a later write from this node has overwritten this one, which must then not be repeated. Either
    /// the first attempt lost to such a write, or the row is newer and has this node as its writer (actor).
    /// </summary>
    protected override bool IsReplacedBy(in RowView row) => Request.Attempt.IsSupersededLocally
        ? !RowRequestIds.TryFind(row.RequestIds, Request.RequestId, out _)
        : Request.Attempt.SupersededVersion is { IsNone: false } superseded && !row.HasRequestIds
            && row.BaseVersion > superseded && row.BaseVersion.Actor == Shard.Clock.Actor;
}
