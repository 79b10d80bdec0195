using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Hints;

namespace Torc.Node.Replication.Quorum;

/// <summary>The callbacks through which a <see cref="WritePhase"/> reports its result.</summary>
internal interface IWritePhaseOwner
{
    void OnAcknowledged();

    /// <summary>A replica has a newer version. Retry with a timestamp above <paramref name="winner"/>.</summary>
    void OnSuperseded(Version winner);

    void OnWriteFailed(int acknowledged, int required);
}

/// <summary>
/// The previous write that a new write builds on (see <see cref="Paxos.LastWriter"/>). The default
/// value means that the new write is unconditional.
/// </summary>
/// <param name="Version">
/// The previous write's version. A replica accepts the new write only if it has nothing newer. A
/// <see cref="FollowMessage"/> is a write with this condition.
/// </param>
/// <param name="Difference">
/// The difference from the previous row (<see cref="EditMessage"/>), or null to send the entire row.
/// </param>
/// <param name="Checksum">The checksum of the previous row.</param>
/// <param name="IsLarge">
/// The row is a <see cref="Torc.Core.Rows.Large.LargeRow"/>, and only the difference has been encoded.
/// </param>
/// <param name="IsPromised">
/// Replicas have given a Paxos promise for the new version, during a quorum read that preceded this write.
/// </param>
internal readonly record struct PreviousWrite(
    Version Version, ByteWriter? Difference = null, uint Checksum = 0, bool IsLarge = false, bool IsPromised = false);

/// <summary>
/// The quorum write of a <see cref="MutationOperation"/>. It sends the delta to all replicas at once (to
/// <see cref="Rows.ReplicaRequests"/> on each peer), and <see cref="QuorumWrite"/> counts the answers. Remote data
/// centers are reached through <see cref="Relays"/>, and a replica that is down gets a hint (<see cref="Fallbacks"/>).
/// The delta is the write, encoded as a partial row, and a fallback is the node that stores a hint.
/// </summary>
/// <remarks>
/// The delta has already been applied to <see cref="Rows.LocalRows"/>. The local acknowledgment counts immediately,
/// without waiting for the disk, because the operation remembers how far the log must be durable before its reply may
/// leave.
/// </remarks>
internal sealed class WritePhase(KeyOperation operation, IWritePhaseOwner owner)
{
    /// <summary>
    /// The bytes to prefetch into the CPU cache: this object and its QuorumWrite, which is allocated right after it.
    /// </summary>
    public const int PrefetchBytes = 192;

    private readonly QuorumWrite _quorum = new();
    private ushort[] _fallbacks = []; // by replica; allocated when a write first finds a replica down
    private ByteWriter _delta = null!;
    private long _beganMicros;
    private Version _version;
    private PreviousWrite _last;
    private bool _isActive;
    private bool _hasHints;

    public void Reset() => _isActive = false;

    private ShardForQuorum Shard => operation.Shard;

    /// <summary>The delta has been sent, and the outcome is not decided yet.</summary>
    public bool IsActive => _isActive;

    /// <summary>A replica was down, so the delta may have gone to a fallback.</summary>
    public bool HasHints => _hasHints;

    public int Acknowledged => _isActive ? _quorum.Acknowledged : 0;

    public int Required => _quorum.Required;

    /// <summary>The greatest version that an answer reported.</summary>
    public Version Winner => _quorum.Winner;

    /// <summary>Sends the delta and starts counting.</summary>
    /// <param name="version">The delta's version.</param>
    /// <param name="delta">The encoded write, which must not change until the operation ends or restarts.</param>
    /// <param name="localWinner">The greatest version of the local row, which includes the delta.</param>
    /// <param name="rule">The quorum to reach.</param>
    /// <param name="last">The previous write that the delta builds on, if any.</param>
    public void Begin(Version version, ByteWriter delta, Version localWinner, in QuorumRule rule, in PreviousWrite last)
    {
        ReadOnlySpan<ushort> replicas = operation.Replicas;
        bool relays = Shard.Relays.IsUsed(operation.Map) && !last.IsLarge; // relays forward only entire rows
        ReplicaSet remote = ReplicaSet.Empty;
        (_isActive, _beganMicros) = (true, Shard.Now.MonotonicMicros);
        _hasHints = false;
        _version = version;
        _last = last;
        _delta = delta;
        operation.DelayReplyUntilDurable();
        if (replicas.Length > 1)
            operation.Register();
        _quorum.Begin(replicas.Length, rule, outlastsRefusals: operation is WriteOperation { IsPlainWrite: true });
        for (int i = 0; i < replicas.Length; i++)
        {
            ushort node = replicas[i];
            if (node == Shard.View.Self)
                _quorum.Acknowledge(i, reflected: true, localWinner, operation.CountsTowardQuorum(i, operation.IsSelfInSync));
            else if (!Shard.View.IsUp(node))
                FailOver(i);
            else if (relays && Shard.IsRemote(operation.Map, node))
                remote = remote.With(i);
            else
                Send(node);
        }
        if (!remote.IsEmpty)
            SendToRemoteDataCenters(remote);
        Decide();
    }

    private void SendToRemoteDataCenters(ReplicaSet remote)
    {
        Shard.Relays.Send(operation, remote, _version, _delta.Written);
        foreach (int replica in remote)
            Shard.RemoteWrites.Sent(
                operation.Id, operation.Replicas[replica], operation.Request.Partition, Shard.Now.MonotonicMicros);
    }

    private void Send(ushort node, bool sendFullRow = false)
    {
        PeerBuffer to = Shard.Outbox.Immediate(node);
        Request request = operation.Request;
        if (_last.Version.IsNone)
            WriteMessage.Write(to, request.Partition, operation.Id, request.Keyspace, request.Key, _version, _delta.Written);
        else if (_last.Difference is not null && !sendFullRow && (_last.IsLarge || !Shard.LaggingReplicas.Has(node, Shard.Now)))
            SendDifference(to, operation.Id, _version, _last);
        else if (_last.IsPromised)
            WriteMessage.Write(to, request.Partition, operation.Id, request.Keyspace, request.Key, _version, _delta.Written);
        else
            FollowMessage.WriteTo(
                to, request.Partition, operation.Id, request.Keyspace, request.Key, _version, _delta.Written,
                _last.Version);
        if (Shard.IsRemote(operation.Map, node))
            Shard.RemoteWrites.Sent(operation.Id, node, operation.Request.Partition, Shard.Now.MonotonicMicros);
    }

    private void SendDifference(PeerBuffer to, ulong id, Version version, in PreviousWrite last)
    {
        Request request = operation.Request;
        EditMessage.WriteTo(
            to, request.Partition, id, request.Keyspace, request.Key, version, last.Difference!.Written,
            last.Version, last.Checksum, last.IsLarge, last.IsPromised);
    }

    /// <summary>
    /// Sends an intermediate diff of the row, when several updates are replicated together. <see cref="Begin"/> sends
    /// the last diff. A replica can apply that one only after all earlier ones, so they need no answers.
    /// </summary>
    public void SendAhead(Version version, in PreviousWrite last)
    {
        foreach (ushort node in operation.Replicas)
        {
            if (node != Shard.View.Self && Shard.View.IsUp(node))
                SendDifference(Shard.Outbox.Immediate(node), HintMessage.NoReplyWanted, version, last);
        }
    }

    public void OnReply(ushort from, in WriteReply reply)
    {
        int replica = operation.Replicas.IndexOf(from);
        if (!_isActive || replica < 0)
            return;
        if (reply.Status == WriteStatus.NeedsFullRow)
        {
            if (TryEncodeFullRow(out Version newer))
            {
                Send(from, sendFullRow: true);
                return;
            }
            _quorum.Acknowledge(replica, reflected: false, newer, Counts(replica, reply));
            Decide();
            return;
        }
        // A write is reflected if the replica's row includes it. A FLUSHDB always is, because a newer flush that
        // supersedes it deletes everything that it would have deleted.
        bool isReflected = reply.Status == WriteStatus.Applied || operation.Request.Kind == CommandKind.PartitionFlush;
        bool isRemoteConflict = !isReflected && operation.Request.IsOrderedPerDataCenter && Shard.IsRemote(operation.Map, from);
        if (reply.Status == WriteStatus.Refused && Counts(replica, reply))
            _quorum.Refuse(replica);
        else if (reply.Status == WriteStatus.Refused || isRemoteConflict)
            _quorum.Fail(replica);
        else
            _quorum.Acknowledge(replica, isReflected, reply.Winner, Counts(replica, reply));
        Decide();
    }

    /// <summary>
    /// Encodes the entire new row if necessary. A large row is read again for the rare replica that lacks its previous
    /// version. Returns false if the local row has changed since.
    /// </summary>
    private bool TryEncodeFullRow(out Version newer)
    {
        newer = _version;
        if (_delta.Length > 0)
            return true;
        Shard.Rows.Read(operation.RecordKey, null, Shard.Outbox, out RowView row, out _);
        newer = Version.Max(_version, row.MaxVersion);
        if (row.MaxVersion != _version)
            return false;
        RowWriter.Copy(_delta, row);
        return true;
    }

    public void OnHintReply(ushort from, in HintReply reply)
    {
        int replica = operation.Replicas.IndexOf(reply.Target);
        if (!_isActive || !_hasHints || replica < 0 || _fallbacks[replica] != from)
            return;
        if (reply.Status == WriteStatus.Refused)
            TryNextFallback(replica);
        else
            _quorum.AcknowledgeHint(replica, reply.Status == WriteStatus.Applied, reply.Winner);
        Decide();
    }

    public void OnPeerDown(ushort node)
    {
        if (!_isActive)
            return;
        int replica = operation.Replicas.IndexOf(node);
        int hintTarget = _hasHints ? Array.IndexOf(_fallbacks, node) : -1;
        if (replica >= 0 && _quorum.Outstanding.Contains(replica))
            FailOver(replica);
        else if (hintTarget >= 0 && !_quorum.HasHintFor(hintTarget))
            TryNextFallback(hintTarget);
        Decide();
    }

    /// <summary>
    /// Hands the write for a down replica to a fallback, if there is one. The operation decides whether the hint
    /// counts.
    /// </summary>
    private void FailOver(int replica)
    {
        if (Shard.IsRemote(operation.Map, operation.Replicas[replica]))
            Shard.RemoteWrites.Missed(operation.Replicas[replica], Shard.Now.MonotonicMicros);
        SendHint(replica);
        _quorum.Fail(replica);
    }

    private void TryNextFallback(int replica)
    {
        if (!SendHint(replica))
            _quorum.FailHint(replica);
    }

    private bool SendHint(int replica)
    {
        // A hint would have to hold the entire row, so a large row is left to background repair. Linearizable keys get
        // no hints, because they accept data only from their coordinator or from another replica.
        if (_last.IsLarge || operation.Request.IsLinearizable || ChunkManifest.IsManifest(_delta.Written))
            return false;
        if (!_hasHints)
        {
            if (_fallbacks.Length == 0)
                _fallbacks = new ushort[ReplicaSet.ReplicasMax];
            Array.Fill(_fallbacks, Fallbacks.NoNode);
            _hasHints = true;
        }
        ushort target = operation.Replicas[replica];
        ushort partition = operation.Request.Partition;
        // A replica that tombstone collection has left out will catch up anyway, so its hints would only pile up.
        bool isUseless = Shard.Tombstones.Participant.HasStayedAway(partition, target) && !MayNeedHint();
        int fallback = isUseless
            ? Fallbacks.None
            : Shard.Fallbacks.Choose(operation.Map, partition, target, _fallbacks);
        _fallbacks[replica] = fallback == Fallbacks.None ? Fallbacks.NoNode : (ushort)fallback;
        if (fallback == Fallbacks.None)
            return false;
        bool counts = operation.HintsCountTowardQuorum && Fallbacks.CountsTowardQuorum(operation.Map, (ushort)fallback, target)
            && !Shard.Hints.IsConnectingTo(target);
        HintMessage.Write(
            Shard.Outbox.Immediate((ushort)fallback), partition, counts ? operation.Id : HintMessage.NoReplyWanted, target,
            operation.Request.Keyspace, operation.Request.Key, _version, _delta.Written);
        if (counts)
            _quorum.AwaitHint(replica);
        return true;
    }

    /// <summary>Returns whether hints count toward the level, and the replicas that are up cannot meet it.</summary>
    private bool MayNeedHint()
    {
        ReplicaSet up = ReplicaSet.Empty;
        for (int replica = 0; replica < operation.Replicas.Length; replica++)
            up = Shard.View.IsUp(operation.Replicas[replica]) ? up.With(replica) : up;
        return operation.HintsCountTowardQuorum && !_quorum.IsMetBy(up);
    }

    public void OnTick()
    {
        if (_isActive && _quorum.IsContested)
            Decide();
    }

    /// <summary>After a refusal, a retry is faster than waiting for a replica that is unhealthy or late.</summary>
    private void SkipSlowReplicas()
    {
        bool isLate = _beganMicros < Shard.Deadline(-Shard.View.AddWanRoundTrips(Shard.Options.SpeculativeReadMs, 1));
        foreach (int replica in _quorum.Outstanding)
        {
            if (isLate || Shard.View.RoutingPenaltyOf(operation.Replicas[replica]) > 0)
                _quorum.Fail(replica);
        }
    }

    private void Decide()
    {
        if (_quorum.IsContested)
            SkipSlowReplicas();
        switch (_quorum.Decision)
        {
            case WriteDecision.Waiting:
                return;
            case WriteDecision.Acknowledged:
                _isActive = false;
                Shard.TraceLevelMet(
                    operation.Request, operation.Map, _version, _quorum.Counted, _quorum.Required,
                    _quorum.Hinted, Shard.Now.MonotonicMicros - _beganMicros);
                owner.OnAcknowledged();
                return;
            case WriteDecision.Superseded:
                _isActive = false;
                owner.OnSuperseded(_quorum.Winner);
                return;
            default:
                _isActive = false;
                owner.OnWriteFailed(_quorum.Acknowledged, _quorum.Required);
                return;
        }
    }

    private bool Counts(int replica, in WriteReply reply) =>
        operation.CountsTowardQuorum(replica, reply.IsInSync, reply.IsLocallyInSync);
}
