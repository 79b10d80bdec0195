using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// The Paxos proposer of a commit record (<see cref="CommitRecords"/>), which decides whether a write batch commits.
/// The acceptors are the replicas of the record's partition. The coordinator uses this class to commit a batch, and any
/// shard that has waited too long for a batch uses it to find out the outcome, or to abort the batch. It retries until
/// an outcome is chosen, and then calls <see cref="ShardCommits.OnDecided"/>.
/// </summary>
internal sealed class CommitDecision(ShardForCommits shard, BatchId batch)
{
    private const int BackoffShiftMax = 6;

    private ClusterMap _map = null!;
    private BallotMessage _request;
    private Phase _phase;
    private ReplicaSet _granted, _counted, _failed; // _counted: the grants that count toward a majority
    private ulong _highest, _accepted; // the highest ballot seen, and the highest proposal that was accepted
    private long _sentMicros, _retryMicros;
    private int _rounds;
    private bool _mayCommit; // every key is known to be prepared; if not, an undecided batch is aborted

    private enum Phase
    {
        BackingOff,
        Voting,
        Decided,
    }

    private ReadOnlySpan<ushort> Members => _map.MembersOf(batch.RecordPartition);

    /// <summary>Proposes the commit at ballot 0. A quorum must have prepared every key.</summary>
    /// <param name="map">The map by which the batch was prepared.</param>
    /// <param name="acceptors">The peers that already accepted the commit when they prepared their keys.</param>
    public void Commit(ClusterMap map, ReadOnlySpan<ushort> acceptors)
    {
        _mayCommit = true;
        BeginRound(map, isAccept: true, Proposals.CommitAtBallotZero);
        foreach (ushort peer in acceptors)
            _counted = _granted = _granted.With(Members.IndexOf(peer));
        if (IsQuorum(_granted, _counted))
        {
            // The outcome is chosen. This replica records it only so that repair finds no difference.
            shard.Commits.Records.TryCommit(batch, _request.Epoch);
            OnGranted();
        }
        else if (acceptors.IsEmpty || !shard.IsInSync(batch.RecordPartition))
        {
            SendToAll();
        }
        else
        {
            // Only this replica's acceptance is still needed, so the remaining peers are not asked and count as failed.
            _failed = ReplicaSet.FirstN(Members.Length).Except(_granted).Without(Members.IndexOf(shard.View.Self));
            Send(shard.View.Self);
        }
    }

    /// <summary>
    /// Like <see cref="Commit"/>, for a commit across data centers (<see cref="SiteCommit"/>). Replicas may have
    /// accepted at any time since the batch began, so the round counts as having begun then.
    /// </summary>
    /// <param name="map">The map by which the batch was prepared.</param>
    /// <param name="beganMicros">When the batch began.</param>
    /// <param name="lost">The nodes that have gone down or may have lost their logs since then.</param>
    /// <param name="replies">The answers that have already arrived.</param>
    public void CommitAcrossSites(
        ClusterMap map, long beganMicros, IEnumerable<ushort> lost, List<(ushort From, BallotReply Reply)> replies)
    {
        _mayCommit = true;
        BeginRound(map, isAccept: true, Proposals.CommitAtBallotZero);
        _sentMicros = beganMicros;
        foreach (ushort node in lost.Where(node => Members.Contains(node)))
            _failed = _failed.With(Members.IndexOf(node));
        SendToAll();
        for (int index = 0; index < replies.Count && _phase != Phase.Decided; index++)
            OnReply(replies[index].From, replies[index].Reply);
    }

    /// <summary>
    /// Starts a full Paxos round with a higher ballot, which blocks earlier proposals and adopts any outcome that may
    /// already have been chosen.
    /// </summary>
    public void Recover()
    {
        _accepted = 0;
        _highest = Proposals.Above(_highest, (uint)shard.Commits.Random.Next());
        BeginRound(shard.View.Map!, isAccept: false, _highest);
        SendToAll();
    }

    public void OnReply(ushort from, in BallotReply reply)
    {
        // A Version is only used as a pair here: Stamp is a batch's sequence number, and ActorValue is a proposal (a
        // ballot and an outcome).
        Version highest = Version.Max(reply.Promised, reply.Accepted);
        ulong accepted = reply.Accepted.Stamp == batch.Sequence ? reply.Accepted.ActorValue : 0;
        // Stop if the outcome was announced as final, or if a later batch has reused the record. Reuse means that this
        // batch was aborted or that a quorum has applied it, so discarding the local writes is safe in both cases.
        if (highest.Stamp > batch.Sequence || accepted >= Proposals.Chosen)
        {
            if (accepted < Proposals.Chosen)
                shard.Commits.Parts.OnOutcomeLost(batch);
            End(accepted >= Proposals.Chosen && Proposals.Commits(accepted));
            return;
        }
        if (highest.Stamp == batch.Sequence)
            _highest = Math.Max(_highest, highest.ActorValue);
        int member = Members.IndexOf(from);
        if (_phase != Phase.Voting || reply.Request != _request || member < 0 || IsDue)
            return;
        // A node that began to catch up during this round may have lost its answer along with its log.
        foreach (ServedCatchUp served in reply.CatchUps)
        {
            if (shard.Commits.ServedCatchUps.Invalidates(served, _sentMicros))
                Fail(served.Node);
        }
        _accepted = Math.Max(_accepted, accepted);
        if (reply.IsGranted)
            _granted = _granted.With(member);
        else
            Fail(from);
        if (reply.IsGranted && JointRules.CountsTowardQuorum(_map, batch.RecordPartition, from, reply.IsInSync))
            _counted = _counted.With(member);
        Count();
    }

    public void OnPeerDown(ushort node)
    {
        if (_phase != Phase.Voting)
            return;
        Fail(node);
        Count();
    }

    public void OnTick()
    {
        if (_phase != Phase.Decided && IsDue)
            Recover();
    }

    private bool IsDue => shard.Now.MonotonicMicros >= _retryMicros;

    private void BeginRound(ClusterMap map, bool isAccept, ulong proposal)
    {
        _map = map;
        _request = new BallotMessage(batch, (ushort)shard.Index, isAccept, map.EpochOf(batch.RecordPartition), proposal);
        _phase = Phase.Voting;
        _granted = _counted = _failed = ReplicaSet.Empty;
        _sentMicros = shard.Now.MonotonicMicros;
        _retryMicros = shard.Deadline(shard.Options.OperationTimeoutMs);
    }

    private void SendToAll()
    {
        foreach (ushort node in Members)
        {
            if (shard.View.IsUp(node))
                Send(node);
            else
                _failed = _failed.With(Members.IndexOf(node));
        }
        if (_phase == Phase.Voting)
            Count();
    }

    private void Send(ushort node)
    {
        _request.Write(shard.Commits.Links.BeginRequest(node, PeerMessageKind.Ballot, batch.RecordPartition));
        shard.Commits.Links.End();
    }

    /// <summary>
    /// Counts a node as failed, and schedules an earlier retry, because the round now depends on members that have not
    /// answered and may be unresponsive.
    /// </summary>
    private void Fail(ushort node)
    {
        if (Members.IndexOf(node) is not (>= 0 and int member))
            return;
        _failed = _failed.With(member);
        _retryMicros = Math.Min(_retryMicros, NextAttemptMicros());
    }

    private void Count()
    {
        ReplicaSet silent = ReplicaSet.FirstN(Members.Length).Except(_granted);
        if (IsQuorum(_granted.Except(_failed), _counted.Except(_failed)))
        {
            OnGranted();
        }
        else if (!IsQuorum(_granted.Or(silent).Except(_failed), _counted.Or(silent).Except(_failed)))
        {
            _phase = Phase.BackingOff;
            _retryMicros = Math.Min(_retryMicros, NextAttemptMicros());
        }
    }

    /// <summary>A random delay that grows, so that competing proposers stop preempting each other.</summary>
    private long NextAttemptMicros()
    {
        long roundMicros =
            Math.Max(shard.Now.MonotonicMicros - _sentMicros, shard.View.SiteRoundTripMs * Instant.MicrosPerMs);
        int delayMsMax = shard.Options.TickIntervalMs << Math.Min(_rounds++ / 2, BackoffShiftMax);
        int delayMs = 1 + shard.Commits.Random.Below(shard.View.AddWanRoundTrips(delayMsMax, 2));
        return shard.Deadline(delayMs) + (2 * roundMicros);
    }

    private void OnGranted()
    {
        if (!_request.IsAccept)
        {
            bool commits = _accepted == 0 ? _mayCommit : Proposals.Commits(_accepted);
            BeginRound(_map, isAccept: true, Proposals.Of(_request.Proposal, commits));
            SendToAll();
            return;
        }
        bool isCommitted = Proposals.Commits(_request.Proposal);
        _phase = Phase.Decided;
        if (_request.Proposal != Proposals.CommitAtBallotZero)
        {
            // Announce the chosen outcome, so that other recoveries can stop.
            _request = _request with { Proposal = Proposals.Of(Proposals.Chosen, isCommitted) };
            SendToAll();
        }
        End(isCommitted);
    }

    private void End(bool isCommitted)
    {
        _phase = Phase.Decided;
        shard.Commits.OnDecided(batch, isCommitted);
    }

    private bool IsQuorum(ReplicaSet granted, ReplicaSet counted) =>
        !granted.IsEmpty && IsQuorumOf(_map.ReplicasOf(batch.RecordPartition), granted, counted)
        && IsQuorumOf(_map.MoveTargetsOf(batch.RecordPartition), granted, counted);

    /// <summary>
    /// Whether the grants come from an in-sync majority, or from all replicas that still exist, in sync or not. A
    /// replica cannot get back in sync while its peers hold locks for undecided batches, so without the second case a
    /// restart of all nodes would deadlock.
    /// </summary>
    private bool IsQuorumOf(ReadOnlySpan<ushort> set, ReplicaSet granted, ReplicaSet counted)
    {
        int inSync = 0;
        bool isEveryone = true;
        foreach (ushort node in set)
        {
            int member = Members.IndexOf(node);
            inSync += counted.Contains(member) ? 1 : 0;
            isEveryone &= granted.Contains(member) || _map.NodeOf(node)!.State == NodeState.Gone;
        }
        return isEveryone || 2 * inSync > set.Length;
    }
}
