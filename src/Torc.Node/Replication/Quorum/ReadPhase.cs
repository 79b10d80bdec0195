using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.TombstoneGc;
using Torc.Storage;

namespace Torc.Node.Replication.Quorum;

/// <summary>The callbacks through which a <see cref="ReadPhase"/> reports its result.</summary>
internal interface IReadPhaseOwner
{
    /// <summary>The consistency level is met with this row. The view is valid only during the call.</summary>
    void OnRow(in RowView row);

    /// <summary>Too few replicas are left to meet the consistency level.</summary>
    void OnReadFailed(int required);

    /// <summary>The key has a value, but no reachable replica stores it.</summary>
    void OnValueOutOfReach();

    /// <summary>
    /// A replica reports that another attempt applied this request, and that the row has since been replaced.
    /// </summary>
    void OnAlreadyApplied(ReadOnlySpan<byte> answer);

    /// <summary>
    /// A replica has promised, as in Paxos, to reject writes below a newer timestamp (<see cref="Promises"/>), and so
    /// refuses this read's promise request or repair.
    /// </summary>
    void OnPreempted(Version promised);
}

/// <summary>
/// The quorum read of a <see cref="ReadOperation"/> or a <see cref="ReadThenWriteOperation"/>. <see cref="QuorumRead"/>
/// counts the answers and decides. This class sends the requests (to <see cref="ReplicaRequests"/> on each peer),
/// merges the rows, and sends read repairs.
/// </summary>
/// <remarks>
/// The local row is copied when the read starts, so that a newer local write that no other replica has yet cannot slip
/// into the result. For a large row (<see cref="RowView.Large"/>), only the header is copied.
/// <para>
/// A replica may have a string's new expiry time but lack the string (<see cref="RowView.LacksValue"/>). "Not found"
/// would be wrong then, because the expiry was acknowledged for an existing key. So if all replicas that were asked
/// lack the value, every other replica is asked, in all data centers.
/// </para>
/// <para>
/// Repairs go directly to each replica, even across data centers, because few are needed and a relay would add a hop.
/// The read before a read-modify-write also requests promises. It sends no repairs, because the write replaces the rows
/// anyway. The exception is a row that another data center wrote in an active-active database. Rewriting that row under
/// a new timestamp could undo that data center's next write, so it is repaired with its original timestamp. Replicas
/// accept such rows despite their promises.
/// </para>
/// </remarks>
internal sealed class ReadPhase(KeyOperation operation, IReadPhaseOwner owner)
{
    /// <summary>
    /// When a replica is known to be late, the delay before a speculative read is divided by this factor.
    /// </summary>
    public const int EarlySpeculationFactor = 10;

    private readonly QuorumRead _quorum = new();
    private readonly ByteWriter _local = new();
    private readonly ByteWriter _merged = new();
    private readonly ByteWriter _scratch = new();
    private Version _localVersion, _mergedVersion, _promise;
    private RequestId _requestId;
    private bool _checksFlush, _isRetry;
    // How far this replica had collected tombstones when it read the row. Peers compare that with their own progress,
    // so that the merge cannot bring back a deleted row.
    private RequesterWatermarks? _watermarks;
    // Rows list the IDs of the requests applied to them. This is a peer's list, if it contains this request.
    private byte[]? _idsWithRequest;
    private ReplicaSet _fenced; // the replicas that rejected the repair because of an expired promise
    private bool _hasMerged;
    private bool _isActive;
    private bool _asksAll;
    private bool _isHeaderOnly; // only the header of a large local row was copied
    private bool _hasUncovered; // another replica has data that this large row may lack
    private QuorumRule _rule;
    private ReplicaSet _asked, _skipped;
    private long _startedMicros;
    private long _ignoredCount; // PeerContacts.IgnoredCount when the local row was read
    private int _siteRoundTripMs; // to the farthest replica that was asked

    /// <summary>Clears the state of the previous read.</summary>
    public void Reset(int keptBytesMax)
    {
        _local.ClearAndTrim(keptBytesMax);
        _merged.ClearAndTrim(keptBytesMax);
        _scratch.ClearAndTrim(keptBytesMax);
        _hasMerged = _isActive = false;
        _fenced = ReplicaSet.Empty;
    }

    private ShardForQuorum Shard => operation.Shard;

    /// <summary>The read has started, and its operation has not ended.</summary>
    public bool IsActive => _isActive && !operation.IsEnded;

    /// <summary>The result is only the header of a large local row, whose elements may have changed since.</summary>
    public bool LacksElements => _isHeaderOnly;

    /// <summary>Every replica that counted had the same row.</summary>
    public bool IsAgreed { get; private set; }

    /// <summary>The replicas differed, and a quorum has now received the merged row.</summary>
    public bool IsRepaired => _quorum.Decision == ReadDecision.Repaired;

    /// <summary>An expired promise has rejected the repair, and will do so until the row is rewritten.</summary>
    public bool NeedsRewrite => !_fenced.IsEmpty;

    /// <summary>Whether the replicas that have not rejected the repair in this way are too few for the read.</summary>
    public bool CanOnlyRewrite => NeedsRewrite && !_rule.IsMetBy(operation.InSyncReplicas.Except(_fenced));

    /// <summary>
    /// Starts the read with the local row as its first answer. The rule must require more than one replica.
    /// </summary>
    /// <param name="local">The local row.</param>
    /// <param name="rule">The quorum to reach.</param>
    /// <param name="promise">The timestamp that replicas must promise, or none for a plain read.</param>
    /// <param name="requestId">
    /// The ID by which replicas recognize an earlier attempt of the request, or none if there cannot be one.
    /// </param>
    /// <param name="checksFlush">
    /// Whether a replica must report an unknown outcome if a FLUSHDB since the request began may have erased an earlier
    /// attempt.
    /// </param>
    /// <param name="isRetry">Whether promise requests set <see cref="ReadMessage.IsRetry"/>.</param>
    public void Begin(
        in RowView local, in QuorumRule rule, Version promise = default, RequestId requestId = default,
        bool checksFlush = false, bool isRetry = false)
    {
        _promise = promise;
        _requestId = requestId;
        _checksFlush = checksFlush;
        _isRetry = isRetry;
        _idsWithRequest = null;
        _ignoredCount = Shard.PeerContacts.IgnoredCount;
        _local.Clear();
        _isHeaderOnly = local.Large is not null;
        _hasUncovered = false;
        _localVersion = RowWriter.Copy(_local, local.WithoutElements);
        _asksAll = false;
        _watermarks = Shard.ReplicaRequests.GcFence.WatermarksToSend(operation.Map, operation.Request.Partition);
        Begin(rule);
    }

    /// <summary>Starts a read from all reachable replicas, for a row that lacks its value.</summary>
    public void BeginForValue(in RowView row)
    {
        Shard.Operations.AssignNewId(operation); // answers in flight belong to the previous round
        _scratch.Clear();
        _localVersion = RowWriter.Copy(_scratch, row);
        _local.Clear();
        _local.Write(_scratch.Written);
        _asksAll = true;
        _ignoredCount = Shard.PeerContacts.IgnoredCount;
        _watermarks = Shard.ReplicaRequests.GcFence.WatermarksToSend(operation.Map, operation.Request.Partition);
        _isHeaderOnly = false;
        ReplicaSet inSync = operation.InSyncReplicas.With(operation.LocalIndex);
        Begin(QuorumRule.Of(inSync, inSync.Count));
    }

    /// <summary>Also asks the replicas that the quorum does not need. The read does not wait for them.</summary>
    public void AskRemaining()
    {
        while (_isActive && AskAnother())
        {
        }
    }

    private void Begin(in QuorumRule rule)
    {
        ReadOnlySpan<ushort> replicas = operation.Replicas;
        int localIndex = operation.LocalIndex;
        _startedMicros = Shard.Now.MonotonicMicros;
        _isActive = true;
        _siteRoundTripMs = 0;
        IsAgreed = false;
        operation.Register();
        operation.DelayReplyUntilDurable();
        RowView local = View(_localVersion, _local);
        _hasMerged = false;
        _rule = rule;
        _asked = ReplicaSet.Single(localIndex);
        _skipped = _fenced = ReplicaSet.Empty;
        _quorum.Begin(replicas.Length, rule, localIndex);
        for (int i = 0; i < replicas.Length; i++)
        {
            // Do not wait for a replica whose answer cannot count.
            if (i != localIndex && !operation.CanAsk(i))
                _quorum.Fail(i);
        }
        _quorum.Answer(localIndex, local.Digest, local.MaxVersion, inSync: true, hasData: true);
        while (!rule.IsMetBy(_asked) && AskAnother())
        {
        }
        Decide();
    }

    public void OnReply(ushort from, in ReadReply reply)
    {
        int replica = operation.Replicas.IndexOf(from);
        if (!_isActive || replica < 0 || TryRestartIfIgnored(from))
            return;
        // Restart after a refusal too if this node can no longer coordinate, for example because it has just learned
        // that its peers collected tombstones without it.
        if (reply.Status == ReadStatus.Preempted || (reply.Status == ReadStatus.Refused && !operation.MayCoordinate))
        {
            owner.OnPreempted(reply.MaxVersion);
            return;
        }
        if (reply.Status == ReadStatus.AlreadyApplied && !_promise.IsNone)
        {
            owner.OnAlreadyApplied(reply.Answer);
            return;
        }
        if (reply.Status != ReadStatus.Answered)
        {
            Fail(replica);
            return;
        }
        // A requested row can also arrive in the state Waiting, if its sender was briefly considered down. That answer
        // still counts, so the row must be merged.
        if (reply.HasData && _quorum.Decision is ReadDecision.FetchData or ReadDecision.Waiting)
            MergeRow(reply.Row);
        if (AppliedRequests.TryFind(reply.Row.RequestIds, _requestId, out _))
            _idsWithRequest = reply.Row.RequestIds.ToArray();
        bool counts = operation.CountsTowardQuorum(replica, reply.IsInSync, reply.IsLocallyInSync);
        bool mayMatchCurrentRow = _isHeaderOnly || reply.MaxVersion > _localVersion;
        if (counts && mayMatchCurrentRow && _promise.IsNone && TryEndWithCurrentRow(replica, reply.Digest))
            return;
        // an older version would add nothing to a large row
        bool isCovered = _isHeaderOnly && reply.MaxVersion < _localVersion;
        _hasUncovered |= _isHeaderOnly && !isCovered && reply.Digest != View(_localVersion, _local).Digest;
        _quorum.Answer(replica, reply.Digest, reply.MaxVersion, counts, reply.HasData || isCovered);
        if (!counts)
        {
            _skipped = _skipped.With(replica);
            AskAnother();
        }
        Decide();
    }

    /// <summary>
    /// Handles the answer to a repair. A superseded repair counts too, unless the newer version may have been written
    /// without the merged row.
    /// </summary>
    public void OnRepairReply(ushort from, in WriteReply reply)
    {
        int replica = operation.Replicas.IndexOf(from);
        if (!_isActive || replica < 0 || TryRestartIfIgnored(from))
            return;
        if (reply.Status is not (WriteStatus.Applied or WriteStatus.Superseded) && TryEndWithoutRepair())
            return;
        if (reply.Status == WriteStatus.Promised
            && (IsFullAndDispensable(replica) || (reply.IsPromiseExpired && TryDoWithoutFenced(replica))))
        {
            Fail(replica);
            return;
        }
        // The repair lost to a newer promise, or to a newer update that was built without the repaired row.
        if (reply.Status is WriteStatus.Promised or WriteStatus.MissedByLaterUpdate
            || (reply.Status == WriteStatus.Superseded && MayLackMergedRow(reply.Winner)))
        {
            owner.OnPreempted(reply.Winner);
            return;
        }
        if (reply.Status == WriteStatus.Refused)
        {
            Fail(replica);
            return;
        }
        if (reply.Status == WriteStatus.Superseded && TryRestartAfterRace(reply.Winner))
            return;
        _quorum.RepairAcknowledged(replica, operation.CountsTowardQuorum(replica, reply.IsInSync, reply.IsLocallyInSync));
        Decide();
    }

    /// <summary>
    /// Restarts the read if an <see cref="OutcomeCheck"/> has relied on a replica's silence since it began. The
    /// replica's answer could confirm an attempt whose request has run again.
    /// </summary>
    private bool TryRestartIfIgnored(ushort node)
    {
        if (!Shard.PeerContacts.WasIgnoredSince(node, operation.DbKeyHash, _ignoredCount))
            return false;
        owner.OnPreempted(Version.None);
        return true;
    }

    /// <summary>
    /// Makes this replica report the merged row's requests to an <see cref="OutcomeCheck"/>, which learns only from
    /// holders that a quorum has been read. Returns false if a check may have been answered already.
    /// </summary>
    private bool TryBecomeHolder(in RowView merged)
    {
        int local = operation.LocalIndex;
        if (_quorum.Holders.Contains(local) || !_promise.IsNone || operation.Request.Policy != KeyspacePolicy.Lww
            || !IsCommitted)
            return true;
        RecordKey key = operation.RecordKey;
        Shard.Rows.Read(key, operation.CompletedRead, Shard.Outbox, out RowView row, out _);
        if (row.MaxVersion >= _mergedVersion)
            return row.MaxVersion == _mergedVersion;
        if (!Shard.Promises.Of(key).IsNone && !IsFullAndDispensable(local))
            return false;
        // Local storage has refused the repair.
        if (merged.HasRequestIds)
            Shard.ReplacedRequests.Add(key, merged.RequestIds);
        else
            Shard.ReplacedWrites.Add(key, merged.BaseVersion);
        return true;
    }

    /// <summary>
    /// Ends the read of a read-modify-write although its repair has failed, because that operation can write the merged
    /// row itself. Returns false for a plain read.
    /// </summary>
    private bool TryEndWithoutRepair()
    {
        if (_promise.IsNone || _quorum.Decision != ReadDecision.Repair)
            return false;
        End(View(_mergedVersion, _merged));
        return true;
    }

    /// <summary>Whether the row was written in another data center of an active-active database.</summary>
    private bool IsRemote(Version version, ByteWriter row) =>
        Shard.Conflicts.IsRemoteTo(operation.Request, View(version, row));

    /// <summary>
    /// Returns whether a replica has a full disk and the others can form a quorum without it. A repair that a promise
    /// rejects normally makes the read rewrite the row, but a full disk would refuse that rewrite, so such a replica is
    /// skipped instead.
    /// </summary>
    private bool IsFullAndDispensable(int replica)
    {
        ushort node = operation.Replicas[replica];
        bool isFull = node == Shard.View.Self ? Shard.Store.IsDiskFull : Shard.View.PeerOf(node)?.HasFullDisk == true;
        return isFull && Shard.IsPersistent && IsDispensable(replica);
    }

    private bool IsDispensable(int replica) =>
        _rule.IsMetBy(operation.InSyncReplicas.Except(_skipped).Without(replica));

    /// <summary>
    /// Returns whether the others can form a quorum without a replica whose <see cref="ExpiredPromiseFence"/> rejects
    /// the repair. They usually have the row already, which saves rewriting it. If they fail, the read is preempted.
    /// </summary>
    private bool TryDoWithoutFenced(int replica)
    {
        _fenced = _fenced.With(replica);
        return IsDispensable(replica);
    }

    /// <summary>Whether a quorum of all data centers has the merged row, so that every later update sees it.</summary>
    private bool IsCommitted => operation.RuleOf(ConsistencyLevel.Quorum).IsMetBy(_quorum.Holders);

    /// <summary>
    /// Whether the version that superseded a repair may have been built without the merged row. If that row came from a
    /// read-modify-write, it may then never have been committed, and the read must not return it.
    /// Follow-up updates by the same coordinator always include the row. They are recognized by having the same
    /// timestamp, and an actor (writer ID) that is at most 65,535 higher.
    /// </summary>
    private bool MayLackMergedRow(Version newer) =>
        View(_mergedVersion, _merged).HasRequestIds && !IsRemote(_mergedVersion, _merged) && !WasCollected(newer)
        && (newer.Stamp != _mergedVersion.Stamp || newer.ActorValue - _mergedVersion.ActorValue > ushort.MaxValue);

    /// <summary>
    /// Whether the merged row is a tombstone, and its repair was superseded only by the replica's GC watermark. That is
    /// no race, because the watermark stands in for the tombstone. It does not in a cache: a new eviction can lie below
    /// the watermark, and a replica that is catching up could still fetch the value from a peer that has missed it.
    /// </summary>
    private bool WasCollected(Version winner) =>
        GcWatermarks.IsImplicitDelete(winner) && LocalRows.IsTombstone(View(_mergedVersion, _merged))
        && GcWatermarks.FollowsArrivals(operation.Map, Shard.Options);

    /// <summary>
    /// Restarts the read, and returns true, if its merged row is a SET that a replica has never stored, and now cannot.
    /// Unless a quorum has stored the SET, its coordinator applies it again, so the read must not return it yet.
    /// </summary>
    private bool TryRestartAfterRace(Version winner)
    {
        if (_quorum.Decision != ReadDecision.Repair || owner is not ReadOperation { CanRestart: true } reader
            || !ReplicaRequests.MayBePlainWrite(View(_mergedVersion, _merged)) || IsRemote(_mergedVersion, _merged)
            || WasCollected(winner))
            return false;
        reader.Restart(winner);
        return true;
    }

    /// <summary>
    /// Ends the read if the local replica has received the peer's row since the read began, and the two form a quorum.
    /// Without this, nearly every read of a key that changes constantly would need a fetch and a repair.
    /// </summary>
    private bool TryEndWithCurrentRow(int replica, ulong digest)
    {
        bool isQuorum = _rule.IsMetBy(ReplicaSet.Single(replica).With(operation.LocalIndex));
        if (!isQuorum || owner is not ReadOperation || digest == View(_localVersion, _local).Digest)
            return false;
        FindOutcome found =
            Shard.Rows.Read(operation.RecordKey, operation.CompletedRead, Shard.Outbox, out RowView row, out _);
        if (found != FindOutcome.Found || row.Digest != digest)
            return false;
        if (row.Large is null)
        {
            // Replying can start a write, so the reads that share this one must not get a view into the store.
            _local.Clear();
            _localVersion = RowWriter.Copy(_local, row);
            row = View(_localVersion, _local);
        }
        End(row);
        return true;
    }

    public void OnPeerDown(ushort node)
    {
        int replica = operation.Replicas.IndexOf(node);
        if (!_isActive || replica < 0)
            return;
        Fail(replica);
    }

    /// <summary>Sends a speculative read to one more replica when the others are slow.</summary>
    public void OnTick()
    {
        if (_isActive && _quorum.Decision == ReadDecision.FetchData && FetchesFromStalledReplica())
        {
            owner.OnPreempted(Version.None); // starts again, with other replicas
            return;
        }
        long waited = Shard.Now.MonotonicMicros - _startedMicros - (_siteRoundTripMs * Instant.MicrosPerMs);
        long speculationDelayMicros = Shard.Options.SpeculativeReadMs * Instant.MicrosPerMs;
        if (!_isActive || !MayAskAnother || waited < speculationDelayMicros / EarlySpeculationFactor)
            return;
        if (waited < speculationDelayMicros && !HasFasterReplica())
            return;
        _startedMicros = Shard.Now.MonotonicMicros;
        if (AskAnother())
            Shard.Emit(new NodeEvent(NodeEventKind.SpeculativeRead, operation.Request.Partition));
        else if (NeedsRewrite)
            owner.OnPreempted(Version.None);
    }

    /// <summary>
    /// Whether a plain read waits for a late replica (one whose answer is a few milliseconds overdue) while an equally
    /// near replica is not late. Load alone rarely causes this: a busy peer that keeps answering is not late, and after
    /// a pause of this node all peers are late. Returns false while any replica has a slow disk, because the others
    /// then take over its work, and are often late although they are healthy.
    /// </summary>
    private bool HasFasterReplica()
    {
        if (!_promise.IsNone || _quorum.Decision != ReadDecision.Waiting || _asked.Count > _rule.Required)
            return false;
        foreach (ushort node in operation.Replicas)
        {
            if (Shard.View.HasSlowDisk(node))
                return false;
        }
        int lateDistance = -1, promptDistance = int.MaxValue;
        foreach (int replica in _rule.Members.Without(operation.LocalIndex))
        {
            if (!operation.CanAsk(replica))
                continue;
            ushort node = operation.Replicas[replica];
            int distance = Shard.View.PeerOf(node)!.Distance;
            bool isLate = Shard.Stalls.IsLate(node, Shard.Now);
            if (isLate && _asked.Contains(replica))
                lateDistance = Math.Max(lateDistance, distance);
            else if (!isLate && !_asked.Contains(replica) && Shard.View.RoutingPenaltyOf(node) == 0)
                promptDistance = Math.Min(promptDistance, distance);
        }
        return promptDistance < int.MaxValue && promptDistance <= lateDistance;
    }

    /// <summary>Whether a replica has stalled after it sent its digest, and the others could do without it.</summary>
    private bool FetchesFromStalledReplica()
    {
        ReplicaSet stalled = ReplicaSet.Empty;
        foreach (int replica in _quorum.DataNeeded())
        {
            Shard.Stalls.Watch(operation.Replicas[replica]);
            if (Shard.View.IsStalled(operation.Replicas[replica]))
                stalled = stalled.With(replica);
        }
        return !stalled.IsEmpty && _rule.IsMetBy(operation.InSyncReplicas.Except(_skipped).Except(stalled));
    }

    public int Answered => _isActive ? _quorum.Answered : 0;

    public int Required => _quorum.Required;

    /// <summary>The replicas that this read has given up on. Some of them may be up again by now.</summary>
    public ReplicaSet Unusable => _quorum.Unusable;

    /// <summary>
    /// Whether another replica could help, because the read still needs an answer or an acknowledged repair.
    /// </summary>
    private bool MayAskAnother => _quorum.Decision is ReadDecision.Waiting or ReadDecision.Repair;

    private void Fail(int replica)
    {
        Skip(replica);
        Decide();
    }

    private void Skip(int replica)
    {
        _quorum.Fail(replica);
        _skipped = _skipped.With(replica);
        if (MayAskAnother)
            AskAnother();
    }

    /// <summary>
    /// Asks the nearest in-sync replica that has not been asked, preferring sets that are short of their quorum. Among
    /// equally near nodes, it prefers those that this node talks to most. All reads in one turn (batch of inputs) break
    /// ties in the same way so that they share a network frame, and that choice varies from turn to turn.
    /// </summary>
    private bool AskAnother()
    {
        ReplicaSet lacking = _rule.StillUseful(_asked.Except(_skipped)).Except(_asked);
        return AskOneOf(lacking) || AskOneOf(_rule.Members.Except(_asked).Except(lacking));
    }

    private bool AskOneOf(ReplicaSet candidates)
    {
        int best = -1, bestDistance = 0;
        ulong bestRank = 0;
        // Blocked clients (BLPOP) read through lock requests. Within a partition these all ask the same peer, so that
        // the answers arrive in the order in which the clients were woken.
        ulong turn = operation.Request.Kind == CommandKind.Lock ? operation.Request.Partition : Shard.Turn;
        foreach (int replica in candidates)
        {
            if (!operation.CanAsk(replica))
                continue;
            ushort node = operation.Replicas[replica];
            int distance = Shard.View.PeerOf(node)!.Distance;
            bool isLate = operation.Request.Kind != CommandKind.Lock && Shard.Stalls.IsLate(node, Shard.Now);
            ulong rank = isLate ? ulong.MaxValue : Shard.Affinities.RankOf(Shard.View, node, turn);
            if (best >= 0 && (distance > bestDistance || (distance == bestDistance && rank >= bestRank)))
                continue;
            best = replica;
            bestDistance = distance;
            bestRank = rank;
        }
        if (best < 0)
            return false;
        _asked = _asked.With(best);
        if (Shard.View.SiteRoundTripMs > _siteRoundTripMs)
        {
            int roundTripMs = Shard.View.PeerOf(operation.Replicas[best])!.SiteRoundTripMs;
            _siteRoundTripMs = Math.Clamp(roundTripMs, _siteRoundTripMs, Shard.View.SiteRoundTripMs);
        }
        Ask(operation.Replicas[best], wantsData: false);
        if (owner is ReadOperation)
            Shard.HeldGrants.Ask(operation.Replicas[best], operation.Request);
        return true;
    }

    private void Ask(ushort node, bool wantsData)
    {
        // The local promise counts toward the quorum, so it must survive a restart before any write relies on it.
        bool waits = !_promise.IsNone && !Shard.IsLogDurableUpTo(Shard.Promises.EndOffset);
        if (waits)
            Shard.Outbox.RequireDurable(Shard.Promises.EndOffset);
        PeerBuffer to = waits ? Shard.Outbox.WhenDurable(node) : Shard.Outbox.Immediate(node);
        Request request = operation.Request;
        if (_promise.IsNone)
            ReadMessage.Write(to, request.Partition, operation.Id, request.Keyspace, wantsData, request.Key, _watermarks);
        else
            PromiseMessage.Write(
                to, request.Partition, operation.Id, request.Keyspace, wantsData, request.Key, _promise, _requestId,
                _checksFlush, _watermarks, _isRetry, isStarving: operation.IsStarving);
    }

    private void Decide()
    {
        while (!operation.IsEnded)
        {
            switch (_quorum.Decision)
            {
                case ReadDecision.Waiting:
                    return;
                case ReadDecision.Agreed:
                    IsAgreed = true;
                    End(View(_localVersion, _local));
                    return;
                case ReadDecision.FetchData or ReadDecision.Merge
                    when _isHeaderOnly && owner is ReadOperation reader && reader.TryReread(_localVersion):
                    return;
                case ReadDecision.FetchData:
                    foreach (int replica in _quorum.TakeDataNeeded())
                        Ask(operation.Replicas[replica], wantsData: true);
                    return;
                case ReadDecision.Merge when _isHeaderOnly && !_hasUncovered && !_promise.IsNone
                    && !IsRemote(_localVersion, _local):
                    End(View(_localVersion, _local)); // the others are stale, so the write builds on the local row
                    return;
                case ReadDecision.Merge:
                    if (!TryTakeElements())
                        return;
                    MergeRow(View(_localVersion, _local));
                    if (!_promise.IsNone && !IsRemote(_mergedVersion, _merged))
                    {
                        End(View(_mergedVersion, _merged));
                        return;
                    }
                    _quorum.Merged(View(_mergedVersion, _merged).Digest);
                    break;
                case ReadDecision.Repair:
                    if (!SendRepairs())
                        return;
                    break;
                case ReadDecision.Repaired:
                    SendRepairs();
                    if (_fenced.Contains(operation.LocalIndex) && IsCommitted)
                        RepairHere(View(_mergedVersion, _merged));
                    if (TryBecomeHolder(View(_mergedVersion, _merged)))
                        End(View(_mergedVersion, _merged));
                    else
                        owner.OnPreempted(Version.None);
                    return;
                default:
                    if (NeedsRewrite)
                        owner.OnPreempted(Version.None);
                    else if (_asksAll)
                        owner.OnValueOutOfReach();
                    else
                        owner.OnReadFailed(_quorum.Required);
                    return;
            }
        }
    }

    /// <summary>
    /// Copies the entire large row, because it must be merged. Returns false, and restarts the read, if the row has
    /// changed.
    /// </summary>
    private bool TryTakeElements()
    {
        if (!_isHeaderOnly)
            return true;
        Shard.Rows.Read(operation.RecordKey, operation.CompletedRead, Shard.Outbox, out RowView row, out _);
        if (row.MaxVersion != _localVersion)
        {
            owner.OnPreempted(Version.Max(_localVersion, row.MaxVersion));
            return false;
        }
        _local.Clear();
        RowWriter.Copy(_local, row);
        _isHeaderOnly = false;
        return true;
    }

    private void End(in RowView row)
    {
        if (!_requestId.IsNone && !IsAgreed && TryFindReplaced(row, out ReadOnlySpan<byte> recorded))
            owner.OnAlreadyApplied(recorded);
        else if (!row.LacksValue)
            owner.OnRow(row);
        else if (!_asksAll)
            BeginForValue(row);
        else if (_rule.Members.Count == operation.Replicas.Length)
            owner.OnRow(row); // no replica has the value, so it was lost
        else
            owner.OnValueOutOfReach();
    }

    /// <summary>
    /// Finds the recorded reply of an earlier attempt of this request, if a plain write has since overwritten that
    /// attempt. The merged row then lacks the request's ID, but the older row of a peer or of this replica still has
    /// it.
    /// </summary>
    private bool TryFindReplaced(scoped in RowView merged, out ReadOnlySpan<byte> recorded)
    {
        ReadOnlySpan<byte> older = _idsWithRequest is null ? View(_localVersion, _local).RequestIds : _idsWithRequest;
        return Shard.ReplacedRequests.TryFindOverwritten(older, merged, _requestId, out recorded);
    }

    /// <summary>
    /// Sends the merged row to the stale replicas. Returns true if the local replica was among them, because its
    /// immediate result may have changed the decision.
    /// </summary>
    private bool SendRepairs()
    {
        RowView merged = View(_mergedVersion, _merged);
        bool localChanged = false;
        int sent = 0;
        foreach (int replica in _quorum.TakeRepairsNeeded())
        {
            ushort node = operation.Replicas[replica];
            sent++;
            if (node != Shard.View.Self)
            {
                WriteMessage.Write(
                    Shard.Outbox.Immediate(node), operation.Request.Partition, operation.Id, operation.Request.Keyspace,
                    operation.Request.Key, _mergedVersion, _merged.Written);
                continue;
            }
            localChanged = true;
            ExpiredPromiseFence fence = Shard.ReplicaRequests.PromiseFence;
            if (!IsCommitted && fence.Rejects(operation.RecordKey, merged, operation.CompletedRead, out Version bound))
            {
                if (_quorum.Decision == ReadDecision.Repair && !TryDoWithoutFenced(replica))
                {
                    owner.OnPreempted(bound);
                    return false;
                }
                Skip(replica);
                continue;
            }
            ApplyResult applied = RepairHere(merged);
            if (applied.Outcome != ApplyOutcome.Applied && TryEndWithoutRepair())
                return false;
            WriteStatus? ofOlder = applied is { Outcome: ApplyOutcome.Applied, IncludesWrite: false }
                ? Shard.ReplicaRequests.StatusOfOlder(operation.RecordKey, merged, operation.CompletedRead)
                : null;
            bool isSuperseded = ofOlder == WriteStatus.Superseded;
            bool isPreempted = (applied.Outcome == ApplyOutcome.RejectedByPromise && !IsFullAndDispensable(replica))
                || ofOlder == WriteStatus.MissedByLaterUpdate || (isSuperseded && MayLackMergedRow(applied.Winner));
            // Wait if a transaction has locked the key here: the lock is brief, and the peer that would be asked
            // instead may be down. In an active-active database, also wait while a large value's chunks arrive from
            // another data center, because the other replicas in this one may lack them too.
            bool mustWait = applied.Outcome == ApplyOutcome.Stalled
                && (Shard.Locks.Blocks(operation.RecordKey) || operation.Request.IsOrderedPerDataCenter);
            if ((isPreempted || mustWait) && _quorum.Decision == ReadDecision.Repair)
            {
                owner.OnPreempted(applied.Winner);
                return false;
            }
            if (isSuperseded && TryRestartAfterRace(applied.Winner))
                return false;
            if (applied.Outcome == ApplyOutcome.Applied)
                _quorum.RepairAcknowledged(replica, operation.IsSelfInSync);
            else
                Skip(replica);
        }
        if (sent > 0)
            Shard.Emit(new NodeEvent(NodeEventKind.ReadRepaired, operation.Request.Partition, Count: sent));
        return localChanged;
    }

    private ApplyResult RepairHere(in RowView merged)
    {
        Shard.Clock.Observe(_mergedVersion);
        ApplyResult applied = Shard.ApplyReplicated(operation.RecordKey, merged, operation.CompletedRead);
        operation.DelayReplyUntilDurable();
        return applied;
    }

    private void MergeRow(in RowView row)
    {
        if (!_hasMerged)
        {
            _merged.Clear();
            _mergedVersion = RowWriter.Copy(_merged, row);
            _hasMerged = true;
            return;
        }
        if (!_promise.IsNone && operation.Request.IsOrderedPerDataCenter)
            Shard.Conflicts.CompareAnswers(operation.RecordKey, View(_mergedVersion, _merged), row);
        _scratch.Clear();
        MergeOutcome outcome = RowMerge.Merge(View(_mergedVersion, _merged), row, _scratch, out Version max);
        if (outcome == MergeOutcome.KeptLeft)
            return;
        _merged.Clear();
        if (outcome == MergeOutcome.TookRight)
            RowWriter.Copy(_merged, row);
        else
            _merged.Write(_scratch.Written);
        _mergedVersion = max;
    }

    private static RowView View(Version version, ByteWriter bytes)
    {
        if (version.IsNone)
            return RowView.Absent;
        if (!RowView.TryDecode(version, bytes.Written, out RowView row))
            throw new InvariantException("a row kept by a read does not decode");
        return row;
    }
}
