using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Paxos;

/// <summary>The result of an <see cref="OutcomeCheck"/>.</summary>
internal enum CheckedOutcome
{
    Waiting,
    Committed,
    NotCommitted,

    /// <summary>Unreachable replicas may have applied the request.</summary>
    Unknown,
}

/// <summary>
/// Finds out whether an earlier attempt of a request was committed, after a plain write has replaced the row that
/// recorded it. It asks all replicas. Each answers from <see cref="Paxos.ReplacedRequests"/>, or from its row if the
/// plain write has not reached it. A plain write, such as SET, does not read the old row, and so drops the request IDs
/// in it.
/// </summary>
/// <remarks>
/// The attempt was committed only if a quorum had it. One replica is not enough, because the others may have refused
/// that attempt and accepted another request instead. Replicas that have different attempts do not add up, because each
/// attempt ran on another value. So the replicas are counted by their <see cref="RecordedReply"/>.
/// <para>
/// A replica that this node has seen as down since before the request cannot have formed a quorum with this node. It
/// may still be running behind a network partition, and may have formed a quorum with other replicas.
/// </para>
/// <para>
/// If the request is itself a SET, it also counts as committed once a quorum has newer SETs, as if they had overwritten
/// it at once. That holds only if its version was chosen after a quorum read. Otherwise those SETs may have been
/// acknowledged before the request began, and the request would have to overwrite them.
/// </para>
/// </remarks>
internal sealed class OutcomeCheck(ReadModifyWriteOperation operation)
{
    private readonly List<Attempt> _attempts = [];
    private QuorumRule _rule;
    private RequestId _requestId;
    private Version _plainAttempt;
    // _unreachable: down since before the request. _overwritten: has a newer plain write.
    private ReplicaSet _applied, _notApplied, _failed, _unreachable, _overwritten;
    private bool _isInSomeRow; // some replica's current row still has an attempt

    private readonly record struct Attempt(byte[] Recorded, ReplicaSet Holders);

    /// <summary>The Paxos ballot of the check: the replicas were asked to promise to reject older versions.</summary>
    public Version Promise { get; private set; }

    /// <summary>The version of the local row when it was last counted.</summary>
    public Version LocalVersion { get; private set; }

    /// <summary>The record of the attempt that a quorum had, or null.</summary>
    public byte[]? CommittedAttempt
    {
        get
        {
            foreach (Attempt attempt in _attempts)
            {
                if (_rule.IsMetBy(attempt.Holders))
                    return attempt.Recorded;
            }
            return null;
        }
    }

    /// <summary>
    /// All replicas have answered, and none has an attempt in its current row, from where it could still spread to a
    /// quorum.
    /// </summary>
    public bool AreAllAttemptsGone => !_isInSomeRow && _applied.Or(_notApplied).Count == operation.Replicas.Length;

    /// <summary>Asks all replicas.</summary>
    /// <param name="rule">The quorum that commits an attempt.</param>
    /// <param name="requestId">The request ID.</param>
    /// <param name="stamp">The version that the replicas promise.</param>
    /// <param name="checksFlush">
    /// Whether a replica that was flushed after the request began must report that it cannot know the outcome.
    /// </param>
    /// <param name="plainAttempt">
    /// If the request is itself a plain write, the version of its attempt that followed a quorum read; otherwise none.
    /// </param>
    public CheckedOutcome Begin(
        in QuorumRule rule, RequestId requestId, Version stamp, bool checksFlush, Version plainAttempt)
    {
        int local = operation.LocalIndex;
        (_rule, _requestId) = (rule, requestId);
        _plainAttempt = plainAttempt;
        _applied = _notApplied = _failed = _unreachable = _overwritten = ReplicaSet.Empty;
        _attempts.Clear();
        _isInSomeRow = false;
        Promise = stamp;
        for (int replica = 0; replica < operation.Replicas.Length; replica++)
        {
            if (replica == local)
                continue;
            ushort node = operation.Replicas[replica];
            if (!rule.Members.Contains(replica))
                _notApplied = _notApplied.With(replica); // replicas in other data centers do not count toward a local write
            else if (operation.Shard.View.IsUp(node))
                PromiseMessage.Write(
                    operation.Shard.Outbox.Immediate(node), operation.Request.Partition, operation.Id,
                    operation.Request.Keyspace, wantsData: true,
                    operation.Request.Key, stamp, requestId, checksFlush, isRetry: operation.ReportsRetry);
            else if (requestId.HasTime && operation.Shard.Hints.IsDownSince(node, BeganMicros(requestId)))
                _unreachable = _unreachable.With(replica);
            else
                _failed = _failed.With(replica);
        }
        return Decide();
    }

    /// <summary>
    /// Returns a lower bound on the start of any attempt. If there may be other attempts, only the timestamp in the
    /// request ID is known, and it may come from a clock that is ahead.
    /// </summary>
    private long BeganMicros(RequestId requestId)
    {
        (Instant now, NodeOptions options) = (operation.Shard.Now, operation.Shard.Options);
        if (operation.Request is { Session: not null, MayBeApplied: false })
            return operation.DeadlineMicros - (options.OperationTimeoutMs * Instant.MicrosPerMs);
        return now.MonotonicMicros
            - ((now.WallMs - (long)(requestId.Number >> Version.CounterBits) + options.ClockSkewMsMax)
            * Instant.MicrosPerMs);
    }

    public CheckedOutcome OnReply(ushort from, in ReadReply reply)
    {
        int replica = operation.Replicas.IndexOf(from);
        if (replica >= 0)
            Count(replica, reply.Answer, reply.Status == ReadStatus.Answered, reply.Row);
        if (replica >= 0 && reply is { Status: ReadStatus.Answered, IsInSync: true } && IsNewerPlainWrite(reply.Row))
            _overwritten = _overwritten.With(replica);
        return Decide();
    }

    /// <summary>Recounts the local replica, which has given no promise and may have accepted writes since.</summary>
    private void CountLocal()
    {
        (ShardForPaxos shard, int local) = (operation.Shard, operation.LocalIndex);
        FindOutcome found =
            shard.Rows.Read(operation.RecordKey, operation.CompletedRead, shard.Outbox, out RowView row, out _);
        LocalVersion = row.MaxVersion;
        _applied = _applied.Without(local);
        _notApplied = _notApplied.Without(local);
        _failed = _failed.Without(local);
        for (int i = 0; i < _attempts.Count; i++)
            _attempts[i] = _attempts[i] with { Holders = _attempts[i].Holders.Without(local) };
        if (!shard.ReplacedRequests.TryFind(operation.RecordKey, row, _requestId, out byte[] remembered))
            Count(local, remembered: default, found is FindOutcome.Found or FindOutcome.NotFound, row);
        else if (remembered.Length == 0 && ArchivedRequestIds.IsClientRequest(_requestId))
            _failed = _failed.With(local); // the ID was archived before its row was replaced
        else
            AddHolder(local, remembered);
        if (found == FindOutcome.Found && operation.MayCoordinate && IsNewerPlainWrite(row))
            _overwritten = _overwritten.With(local);
    }

    /// <summary>
    /// Whether the row comes from a SET that is newer than this request's attempt. A tombstone does not count, because
    /// it may be the expired result of a command such as INCR, which did read the old value.
    /// </summary>
    private bool IsNewerPlainWrite(in RowView row) => !_plainAttempt.IsNone && row.MaxVersion > _plainAttempt
        && row.IsSingleVersion && OverlookedWrites.IsPlainSet(row);

    private bool IsOverwritten =>
        _rule.IsMetBy(_overwritten) && operation.RuleOf(operation.Request.WriteLevel).IsMetBy(_overwritten);

    /// <summary>A replica that has only an archived ID counts as failed, because it may have had any attempt.</summary>
    private void Count(int replica, ReadOnlySpan<byte> remembered, bool isRead, in RowView row)
    {
        bool isInRow = RowRequestIds.TryFind(row.RequestIds, _requestId, out ReadOnlySpan<byte> recorded);
        _isInSomeRow |= isInRow || RequestId.OfWrite(row.BaseVersion) == _requestId;
        if (isInRow || !remembered.IsEmpty)
            AddHolder(replica, isInRow ? recorded : remembered);
        else if (isRead && !ArchivedRequestIds.Contains(row.RequestIds, _requestId))
            _notApplied = _notApplied.With(replica);
        else
            _failed = _failed.With(replica);
    }

    private void AddHolder(int replica, ReadOnlySpan<byte> recorded)
    {
        _applied = _applied.With(replica);
        for (int i = 0; i < _attempts.Count; i++)
        {
            if (!recorded.SequenceEqual(_attempts[i].Recorded))
                continue;
            _attempts[i] = _attempts[i] with { Holders = _attempts[i].Holders.With(replica) };
            return;
        }
        _attempts.Add(new Attempt(recorded.ToArray(), ReplicaSet.Single(replica)));
    }

    public CheckedOutcome OnPeerDown(ushort node)
    {
        int replica = operation.Replicas.IndexOf(node);
        if (replica >= 0 && !_applied.Contains(replica) && !_notApplied.Contains(replica))
            _failed = _failed.With(replica);
        return Decide();
    }

    public CheckedOutcome Decide()
    {
        CountLocal();
        if (CommittedAttempt is not null || IsOverwritten)
            return CheckedOutcome.Committed;
        ReplicaSet undecided = ReplicaSet.FirstN(operation.Replicas.Length).Except(_applied).Except(_notApplied);
        bool mayBeCommitted = MayBeCommitted(ReplicaSet.Empty, undecided); // an attempt that nobody has reported
        foreach (Attempt attempt in _attempts)
            mayBeCommitted |= MayBeCommitted(attempt.Holders, undecided);
        return !mayBeCommitted ? CheckedOutcome.NotCommitted
            : undecided.Except(_failed).Except(_unreachable).IsEmpty ? CheckedOutcome.Unknown
            : CheckedOutcome.Waiting;
    }

    private bool MayBeCommitted(ReplicaSet holders, ReplicaSet undecided) =>
        MayBeQuorum(holders.Or(undecided.Except(_unreachable))) && !IsOnlyHereAndOnStalled(holders, undecided);

    /// <summary>
    /// Whether an attempt could have reached a quorum only on this node together with replicas that stopped responding
    /// (stalled) before the request began. They have not communicated since, so no such attempt was committed.
    /// </summary>
    private bool IsOnlyHereAndOnStalled(ReplicaSet holders, ReplicaSet undecided)
    {
        ReplicaSet stalled = ReplicaSet.Empty;
        foreach (int replica in undecided)
        {
            if (operation.Shard.PeerContacts.HasStalledSinceBefore(operation.Replicas[replica], operation.Request))
                stalled = stalled.With(replica);
        }
        bool isOnlyHere = holders.Or(undecided).Except(stalled).Without(operation.LocalIndex).IsEmpty;
        return isOnlyHere && !_rule.IsMetBy(stalled);
    }

    private bool MayBeQuorum(ReplicaSet holders) =>
        holders.Without(operation.LocalIndex).IsEmpty
            ? _rule.IsMetBy(holders) || _rule.IsMetBy(_unreachable)
            : _rule.IsMetBy(holders.Or(_unreachable));
}
