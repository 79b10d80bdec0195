// A replica's part of one write batch, from the prepare request until it has been applied or discarded.
//
// A key that passes validation is locked at once, so its row cannot change while later keys wait for the disk. Before
// the replica votes, it reserves the space for the new rows and logs the locked keys, so that nothing can keep it from
// applying them later. Refused keys stay in memory: if the other replicas commit the batch, they are applied like a
// repair, which keeps this replica from falling behind.

using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

internal sealed class PreparedPart(ShardForCommits shard, PrepareMessage prepare) : IBatchWaiter
{
    /// <summary>
    /// How long a part waits for a lock held by another batch from the same remote data center. That batch has probably
    /// been decided there already, and the message that releases its locks is still on the way.
    /// </summary>
    private const int OvertakenWaitMs = 20;

    private readonly KeyVote[] _votes = new KeyVote[prepare.Keys.Length];
    private readonly List<(IBatchWaiter Waiter, long SinceMicros)> _waiters = [];
    private Phase _phase;
    private Version _newest; // the newest version that made this replica refuse a key
    private SpaceNeed _need;
    private ResolveMessage? _confirmation;
    private ColdRead? _read;
    private long _reservedBytes;
    private int _validated, _next, _slot = PreparedLog.NoSlot;
    private bool _isCommitted, _hasWaited, _isWaiting;

    private enum Phase
    {
        Validating,
        Logging,
        Prepared,
        Applying,
        Unlocking,
        Repairing,
        Ended,
    }

    public PrepareMessage Message => prepare;

    public BatchId Batch => prepare.Batch;

    /// <summary>Null unless some key gets the chunks of another key.</summary>
    public PreparedMoves? Moves { get; } = PreparedMoves.Of(shard, prepare.Keys);

    /// <summary>When the request arrived, and later when the replica voted.</summary>
    public long SinceMicros { get; private set; } = shard.Now.MonotonicMicros;

    /// <summary>Other work has run into one of the locks.</summary>
    public bool IsContended { get; set; }

    public bool IsUndecided => _phase <= Phase.Prepared;

    public bool HoldsLocks => _phase <= Phase.Unlocking && prepare.Mode != PrepareMode.Validate;

    public IEnumerable<BatchKey> LockedKeys => prepare.Keys.Where((_, index) => IsLocked(index));

    /// <summary>Takes the locks of a part that was logged before a restart.</summary>
    public void Restore(int slot)
    {
        _slot = slot;
        _phase = Phase.Prepared;
        _validated = prepare.Keys.Length;
        foreach (BatchKey key in prepare.Keys)
        {
            shard.Clock.Observe(key.Entry.Stamp);
            shard.Locks.Add(key, this);
        }
        Moves?.Restore();
    }

    /// <summary>Resumes the waiter when the locks are released.</summary>
    public void AddWaiter(IBatchWaiter waiter)
    {
        IsContended = true;
        _waiters.Add((waiter, shard.Now.MonotonicMicros));
    }

    /// <summary>Applies or discards the part.</summary>
    /// <param name="isCommitted">The outcome of the batch.</param>
    /// <param name="confirmation">What to send to the coordinator once the part is applied, if anything.</param>
    public void Resolve(bool isCommitted, ResolveMessage? confirmation)
    {
        _confirmation ??= confirmation;
        if (!IsUndecided)
            return;
        _isCommitted = isCommitted;
        if (_phase != Phase.Prepared)
            Refuse(KeyVote.Conflict); // no space is reserved yet
        _phase = isCommitted ? Phase.Applying : Phase.Unlocking;
        Advance();
    }

    public void Resume(ColdRead? finished)
    {
        _isWaiting = false;
        _read = finished ?? _read;
        Advance();
    }

    /// <summary>Stops waiting to apply the refused keys, one of which another batch keeps locked.</summary>
    public void GiveUp()
    {
        _phase = Phase.Ended;
        ScheduleRepair();
    }

    /// <summary>Schedules a repair from the other replicas for the writes that this part has not stored.</summary>
    public void ScheduleRepair()
    {
        for (int index = _next; index < prepare.Keys.Length; index++)
        {
            bool isApplied = _isCommitted && IsLocked(index);
            if (prepare.Keys[index].IsWrite && !isApplied)
                shard.OnWriteDropped(prepare.Keys[index].Partition);
        }
    }

    public void ExpireWaiters(long beforeMicros)
    {
        int count = 0;
        while (count < _waiters.Count && _waiters[count].SinceMicros < beforeMicros)
            _waiters[count++].Waiter.GiveUp();
        _waiters.RemoveRange(0, count);
    }

    private bool IsLocked(int index) => index < _validated && _votes[index] <= KeyVote.NotInSync;

    private bool IsLate => SinceMicros
        < shard.Deadline(-shard.Options.OperationTimeoutMs - (int)prepare.RecoveryDelayMsFor(isCoordinatorStalled: false));

    private void Advance()
    {
        if (_phase == Phase.Validating && TryValidate() && TryPrepareMoves())
            _phase = Phase.Logging;
        if (_phase == Phase.Logging && TryLog())
            Vote();
        if (_phase == Phase.Applying && TryApply())
            _phase = Phase.Unlocking;
        if (_phase == Phase.Unlocking)
            Unlock();
        if (_phase == Phase.Repairing && TryRepair())
            _phase = Phase.Ended;
    }

    private bool TryValidate()
    {
        for (; _validated < prepare.Keys.Length; _validated++)
        {
            shard.Prefetcher.Prefetch(prepare.Keys, _validated);
            ref readonly BatchKey key = ref prepare.Keys[_validated];
            shard.Clock.Observe(key.Entry.Stamp);
            if (Validate(key, out ColdRead? cold) is not { } vote)
                return Wait(cold);
            bool counts = vote == KeyVote.Prepared
                && JointRules.CountsTowardQuorum(shard.View.Map!, key.Partition, shard.View.Self, shard.IsInSync(key.Partition));
            _votes[_validated] = vote == KeyVote.Prepared && !counts ? KeyVote.NotInSync : vote;
            if (vote != KeyVote.Prepared || !HoldsLocks)
                continue;
            shard.Locks.Add(key, this);
            if (key.IsWrite) // clients are answered before the row is stored
                shard.IssuedGrants.Revoke(key.Partition, key.DbKeyHash);
        }
        return true;
    }

    /// <summary>Returns null if the key has to wait.</summary>
    private KeyVote? Validate(in BatchKey key, out ColdRead? cold)
    {
        cold = null;
        if (shard.View.IsMultiSite && SinceMicros > shard.Deadline(-OvertakenWaitMs)
            && shard.Locks.FindConflict(prepare, key) is { } holder
            && shard.View.ShareRemoteSite(holder.Batch.Node, Batch.Node))
        {
            shard.Locks.HasParkedWaiters = true;
            return null;
        }
        KeyValidation validation = shard.Commits.Validation;
        KeyVote vote = _hasWaited && IsLate ? KeyVote.Conflict : validation.CheckAccess(prepare, key, ref _newest);
        if (vote != KeyVote.Prepared)
            return vote;
        FindOutcome found = shard.Rows.Read(
            key.RecordKey, _read, shard.Outbox, out RowView row, out RecordView record, out cold, key.Entry.IsPatch);
        if (found == FindOutcome.Cold)
            return null;
        if (found == FindOutcome.Damaged)
        {
            shard.OnDamagedRecord(key.Partition);
            return KeyVote.Conflict;
        }
        if (key.CountsAsAccess && row.HasValue)
            validation.CountAccess(prepare, key, record.Location);
        vote = validation.CheckRow(prepare, key, row);
        if (vote != KeyVote.Prepared || !key.IsWrite)
            return vote;
        ApplyOutcome outcome = key.Entry.Prepare(shard, key.Partition, row, out SpaceNeed need);
        if (outcome == ApplyOutcome.Applied)
            _need += need;
        return KeyValidation.VoteOf(outcome);
    }

    private bool TryPrepareMoves()
    {
        if (Moves is null)
            return true;
        if (Moves.Prepare(_votes, _read, out ColdRead? cold) is not { } vote)
            return Wait(cold);
        _need += Moves.Need;
        if (vote != KeyVote.Prepared)
            Refuse(vote);
        return true;
    }

    private bool TryLog()
    {
        int locked = 0;
        for (int index = 0; index < _votes.Length; index++)
            locked += IsLocked(index) ? 1 : 0;
        if (!HoldsLocks || locked == 0)
            return true;
        // One of several replicas would only be left behind, so their batches wait before they start instead.
        if (shard.Store.IsThrottling && shard.View.Map!.ReplicasPerPartition == 1 && !IsLate)
            return Wait(null);
        PrepareMessage logged = locked == _votes.Length ? prepare : prepare with { Keys = [.. LockedKeys] };
        if (Moves is not null)
            logged = logged with { Keys = Array.ConvertAll(logged.Keys, Moves.ToLog) };
        ApplyOutcome outcome = shard.Commits.Parts.Log.Add(logged, _need, _read, out _slot, out ColdRead? cold);
        KeyVote? vote = KeyValidation.VoteOf(outcome);
        if (vote is null && !IsLate)
            return Wait(cold);
        if (vote != KeyVote.Prepared)
        {
            Refuse(vote ?? KeyVote.Conflict);
            return true;
        }
        _reservedBytes = _need.Bytes;
        shard.Store.ReservedSpace.Reserve(_reservedBytes);
        return true;
    }

    /// <summary>Gives up the keys that were locked but not logged.</summary>
    private void Refuse(KeyVote vote)
    {
        RemoveLocks();
        for (int index = 0; index < _votes.Length; index++)
            _votes[index] = IsLocked(index) ? vote : _votes[index];
    }

    private void Vote()
    {
        // A part is logged before the vote, and keys that were only read are locked too.
        Check.That(!HoldsLocks || _slot != PreparedLog.NoSlot || !shard.IsPersistent || !LockedKeys.Any());
        Check.Deep(!HoldsLocks || LockedKeys.All(key => shard.Locks.HolderOf(key.DbKeyHash) is not null));
        _phase = Phase.Prepared;
        SinceMicros = shard.Now.MonotonicMicros;
        ServedCatchUps catchUps = shard.Commits.ServedCatchUps;
        var vote = new VoteMessage(
            Batch, prepare.Part, HasCommitted: false, (ushort)shard.ShardCount, _newest, _votes,
            catchUps.IsEmpty ? [] : catchUps.Of(prepare.Keys.Select(static key => key.Partition).Append(Batch.RecordPartition)));
        // In LockAndCommit mode, this vote and the coordinator's form a majority, so this replica can accept the commit
        // now. It must not if the coordinator recently began to catch up from this replica, because the coordinator may
        // have lost its log, and its vote with it.
        bool mayCommit = prepare.Mode == PrepareMode.LockAndCommit && BatchVotes.IsInFavor(vote)
            && !Array.Exists(vote.CatchUps, served => served.Node == Batch.Node);
        if (mayCommit && shard.Commits.Records.TryCommit(Batch, prepare.RecordEpoch))
            vote = vote with { HasCommitted = true };
        shard.Commits.Parts.Send(vote);
        if (prepare.Mode == PrepareMode.LockAndReport && SiteVotes.IsReported(vote))
            shard.Commits.SiteVotes.Report(prepare); // lets this data center accept the commit once it has voted
    }

    private bool TryApply()
    {
        Check.That(_isCommitted);
        if (Moves is not null && !Moves.TryHandOver(_read, out ColdRead? cold))
            return Wait(cold);
        for (; _next < prepare.Keys.Length; _next++)
        {
            shard.Prefetcher.Prefetch(prepare.Keys, _next);
            if (!IsLocked(_next) || !IsToBeStored(prepare.Keys[_next]))
                continue;
            shard.Locks.IsBypassed = shard.Store.ReservedSpace.IsUsingReservation = true;
            ApplyResult applied = Store(prepare.Keys[_next]);
            shard.Locks.IsBypassed = shard.Store.ReservedSpace.IsUsingReservation = false;
            if (applied.Outcome is ApplyOutcome.LacksBase or ApplyOutcome.TooLarge)
                // pieces of the large value were lost after the vote
                shard.OnDamagedRecord(prepare.Keys[_next].Partition);
            else if (applied.Outcome is not (ApplyOutcome.Applied or ApplyOutcome.RejectedByPromise))
                return Wait(applied.Cold);
        }
        return true;
    }

    private void Unlock()
    {
        Check.That(!_isCommitted || _next == prepare.Keys.Length); // no reader may see only some of a batch
        if (!shard.Commits.Parts.Log.TryRemove(_slot, _read, out ColdRead? cold))
        {
            Wait(cold);
            return;
        }
        _phase = _isCommitted ? Phase.Repairing : Phase.Ended;
        _next = 0;
        shard.Store.ReservedSpace.Release(_reservedBytes);
        RemoveLocks();
        shard.Commits.Parts.Remove(this, _confirmation);
        ResumeReads();
        foreach ((IBatchWaiter waiter, _) in _waiters)
            waiter.Resume(null);
        _waiters.Clear();
    }

    /// <summary>
    /// Resumes waiting reads immediately, because the next batch may lock a contended key again before they would
    /// otherwise run.
    /// </summary>
    private void ResumeReads()
    {
        for (int index = 0; index < prepare.Keys.Length && !shard.Queues.IsEmpty; index++)
        {
            ulong dbKeyHash = prepare.Keys[index].DbKeyHash;
            if (shard.Locks.HolderOf(dbKeyHash, onlyWrites: true) is null)
                shard.Queues.Resume(dbKeyHash, WaitReason.Lock);
        }
    }

    private bool TryRepair()
    {
        for (; _next < prepare.Keys.Length; _next++)
        {
            ref readonly BatchKey key = ref prepare.Keys[_next];
            if (IsLocked(_next) || !IsToBeStored(key) || key.Entry.Stamp <= shard.ReplicaRequests.GcFence.Of(key.Partition))
                continue;
            if (shard.Locks.HolderOf(key.DbKeyHash) is { } holder)
            {
                holder.AddWaiter(this);
                return false;
            }
            if (Store(key) is { Outcome: ApplyOutcome.Cold or ApplyOutcome.Stalled } waiting && !IsLate)
                return Wait(waiting.Cold);
        }
        return true;
    }

    private bool IsToBeStored(in BatchKey key) => key.IsWrite && shard.IsMemberOf(key.Partition);

    private ApplyResult Store(in BatchKey key)
    {
        shard.Rows.WriterClientId = _confirmation?.WriterClientId ?? 0;
        ApplyResult applied = Moves?.Apply(key, _read) ?? key.Entry.Apply(shard, key.Partition, _read);
        shard.Rows.WriterClientId = 0;
        if (applied.Outcome is ApplyOutcome.RejectedByPromise or ApplyOutcome.LacksBase)
            shard.OnWriteRefused(key.RecordKey, key.Entry.Stamp);
        // A linearizable read must write a row back to a quorum unless its version is known to be final (chosen). A
        // committed row is final, so record that.
        if (shard.View.Map!.PolicyAt(key.Entry.Keyspace) == KeyspacePolicy.Linearizable)
            shard.ChosenVersions.OnChosen(key.DbKeyHash, key.Entry.Stamp);
        return applied;
    }

    private void RemoveLocks()
    {
        Moves?.End();
        for (int index = 0; index < _votes.Length; index++)
        {
            if (IsLocked(index))
                shard.Locks.Remove(prepare.Keys[index].DbKeyHash, this);
        }
    }

    /// <summary>Parks the part, and returns false for the caller to pass on.</summary>
    private bool Wait(ColdRead? cold)
    {
        if (!_isWaiting || cold is not null)
            shard.Park(this, cold);
        _hasWaited = _isWaiting = true;
        return false;
    }
}
