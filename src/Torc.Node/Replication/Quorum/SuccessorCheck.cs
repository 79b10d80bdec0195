using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The last round of a read whose result is a SET that the same coordinator has since overwritten on some replica. The
/// SET counts as applied just before that later write (its successor), but only once a quorum has the successor. Until
/// then, the next read could return another node's write that was acknowledged before the SET began.
/// </summary>
/// <remarks>
/// Restarting the read would also be correct, but could repeat for as long as the key keeps changing.
/// </remarks>
internal sealed class SuccessorCheck(KeyOperation operation, QuorumRule rule, Version successor)
{
    private ReplicaSet _holders;
    private ReplicaSet _candidates; // the holders, and the replicas that have yet to answer

    public bool IsConfirmed => rule.IsMetBy(_holders);

    public bool HasFailed => !rule.IsMetBy(_candidates);

    /// <summary>Of three replicas, the successor's coordinator and one other are already a majority.</summary>
    public static bool IsNeededFor(in QuorumRule rule) => rule.Members.Count > 3;

    /// <summary>Asks the other replicas for their rows. The check fails at once if this one lags.</summary>
    public void Begin()
    {
        ShardForQuorum shard = operation.Shard;
        FindOutcome found =
            shard.Rows.Read(operation.RecordKey, operation.CompletedRead, shard.Outbox, out RowView row, out _);
        if (found != FindOutcome.Found || !Confirms(row))
            return;
        operation.DelayReplyUntilDurable();
        shard.Operations.AssignNewId(operation); // answers in flight belong to the previous round
        _candidates = _holders = ReplicaSet.Single(operation.LocalIndex);
        foreach (int replica in rule.Members.Without(operation.LocalIndex))
        {
            if (!operation.CanAsk(replica))
                continue;
            _candidates = _candidates.With(replica);
            ReadMessage.Write(
                shard.Outbox.Immediate(operation.Replicas[replica]), operation.Request.Partition, operation.Id,
                operation.Request.Keyspace, wantsData: true, operation.Request.Key, null);
        }
    }

    public void OnReply(int replica, in ReadReply reply)
    {
        if (reply.Status == ReadStatus.Answered && Confirms(reply.Row)
            && operation.CountsTowardQuorum(replica, reply.IsInSync, reply.IsLocallyInSync))
            _holders = _holders.With(replica);
        else
            Skip(replica);
    }

    public void Skip(int replica) => _candidates = _candidates.Without(replica);

    public void SkipStalledReplicas()
    {
        foreach (int replica in _candidates.Except(_holders))
        {
            operation.Shard.Stalls.Watch(operation.Replicas[replica]);
            if (operation.Shard.View.IsStalled(operation.Replicas[replica]))
                Skip(replica);
        }
    }

    /// <summary>A newer read-modify-write does not count, because it may be built on neither SET.</summary>
    private bool Confirms(in RowView row) =>
        row.MaxVersion >= successor && row.MaxVersion.Actor == successor.Actor && OverlookedWrites.IsPlainSet(row);
}
