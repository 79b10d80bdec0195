// Removes expired keys and hash fields, in the order of the store's DeadlineQueue. docs/internals/expiry.md explains
// the design.
//
// Invariant: every row with a TTL has one entry in the queue, at its earliest deadline. LocalRows changes the entry in
// the step that changes the row, so this class does not remove the entry of a key that it deletes. DeadlineLoader
// establishes the invariant after a start, and DeadlinePurge restores it after a flush or a move.
//
// Usually each replica replaces a due row with a tombstone of exactly that row's versions, and sends no message. If
// ExpiryRules forbids that, the key's first healthy replica deletes the key through a quorum (QuorumDeletes). It also
// removes the expired fields of a large hash, in steps (FieldSteps). An entry that cannot be handled at once moves to
// another lane of the queue, so that it never delays the entries behind it.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Deadlines;

namespace Torc.Node.Replication.Expiry;

/// <summary>Removes a shard's expired keys.</summary>
public sealed class ShardExpiry
{
    /// <summary>A turn examines this many entries for each one that it has added, or whose wait has ended.</summary>
    private const int EntriesPerCredit = 2;

    private const int DiskReadsMax = 32;

    /// <summary>A delete between data centers takes far longer, so this many times as many run at once.</summary>
    internal const int CrossSiteMultiplier = 32;

    /// <summary>At most one in this many retries of a tick's budget may leave its entry in the queue.</summary>
    private const int RetryDivisor = 8;

    /// <summary>
    /// Removing the fields of a packed hash reads or rewrites all of it, so a turn handles only this many bytes of such
    /// hashes, plus some for each entry that it has added. A write through a quorum counts as a fixed size on top.
    /// </summary>
    private const int HashBytesPerTurn = 64 << 10, QuorumWriteBytes = 2 << 10;

    private readonly ShardForExpiry _shard;
    private readonly DeadlineQueue _queue;
    private readonly AbsentSites _absentSites;
    private readonly ExpiryRules _rules;
    private readonly QuorumDeletes _deletes;
    private readonly FieldSteps _fieldSteps;
    private readonly Reconnection _reconnection;
    private readonly ExpiryBackpressure _backpressure;
    private readonly DeadlineLoader _loader;
    private readonly DuePrefetcher _prefetcher;
    private readonly RetryCursor _deferred, _blocked;
    private readonly ByteWriter _key = new(), _tombstone = new();
    private (ulong Epoch, int NodesUp, bool IsWaitOver) _cluster;
    private long _creditedTotal; // the queue's added entries at the last Advance
    private int _endedInTurn, _credits; // waits that ended, before and after the turn's end began
    private int _diskReads;
    private long _hashBytesLeft = HashBytesPerTurn;
    private bool _isContinuing; // a turn has been requested, because the previous one ran out of bytes
    private bool _isLogFull; // the store has refused a tombstone since the last tick
    private long _lagMs, _queueLength;

    internal ShardExpiry(ShardForExpiry shard)
    {
        _shard = shard;
        _queue = shard.Store.Deadlines;
        _absentSites = new AbsentSites(shard);
        _rules = new ExpiryRules(shard, _absentSites);
        _deletes = new QuorumDeletes(shard, () => _endedInTurn++);
        _fieldSteps = new FieldSteps(shard);
        _reconnection = new Reconnection(shard);
        _backpressure = new ExpiryBackpressure(shard, _reconnection);
        _loader = new DeadlineLoader(shard);
        _prefetcher = new DuePrefetcher(shard);
        _deferred = new RetryCursor(shard, DeadlineLane.Deferred);
        _blocked = new RetryCursor(shard, DeadlineLane.Blocked);
        Purge = new DeadlinePurge(shard);
    }

    /// <summary>How long the oldest expired key had been waiting for removal at the last tick. Thread-safe.</summary>
    public long LagMs => Volatile.Read(ref _lagMs);

    /// <summary>The number of keys with a TTL that were queued at the last tick. Thread-safe.</summary>
    public long QueueLength => Volatile.Read(ref _queueLength);

    internal DeadlinePurge Purge { get; }

    private int DeletesMax => _shard.Options.ExpiriesOutstandingMax
        * (_shard.View.Map!.DataCenterCount > 1 ? CrossSiteMultiplier : 1);

    private bool HasRoom => _deletes.Count < DeletesMax && _diskReads < DiskReadsMax;

    private bool MayExamine => !_isLogFull && _hashBytesLeft > 0;

    internal void OnTick()
    {
        _isLogFull = false;
        if (_shard.View.IsFormed)
        {
            _loader.OnTick();
            Purge.OnTick();
        }
        if (MayRun())
        {
            _absentSites.OnTick();
            HurryIfClusterChanged();
            RunAllLanes();
        }
        _backpressure.OnTick();
        PublishStatistics();
    }

    /// <summary>
    /// Gives credit for the waits that have ended. Those that end later in the turn count toward the next turn, because
    /// deletes on a single node end at once, and could keep a turn going until all expired keys are gone.
    /// </summary>
    internal void OnTurnEnding()
    {
        _credits = _endedInTurn;
        _endedInTurn = 0;
        long added = _queue.Totals.Added - _creditedTotal;
        _hashBytesLeft = HashBytesPerTurn + (EntriesPerCredit * QuorumWriteBytes * added);
        _fieldSteps.OnTurnEnding();
    }

    /// <summary>
    /// Examines entries in proportion to those that the turn has added, so that writers cannot outrun expiry. Call it
    /// when no code holds a view of a row. Returns false if there was nothing to do.
    /// </summary>
    internal bool Advance()
    {
        if (_fieldSteps.TryTakeWaiting(out QueuedDeadline waiting))
        {
            if (MayRun())
                Examine(waiting, null);
            return true;
        }
        long added = _queue.Totals.Added - _creditedTotal;
        int ended = _credits;
        if (added + ended == 0)
            return false;
        _creditedTotal = _queue.Totals.Added;
        _credits = 0;
        return MayRun() && (Run(EntriesPerCredit * (added + ended)) | (ended > 0 && Retry(_blocked, ended)));
    }

    private bool MayRun()
    {
        if (_shard.View is not { NotMemberError: null, IsFormed: true })
            return false;
        _reconnection.Refresh();
        return _shard.DeletesExpired && !_reconnection.AwaitsAnnouncements;
    }

    private void RunAllLanes()
    {
        Run(_shard.Options.ExpiryRecordsPerTickMax);
        Retry(_deferred, _shard.Options.ExpiryRecordsPerTickMax);
        Retry(_blocked, _shard.Options.ExpiryRecordsPerTickMax);
    }

    private void ChargeForHash(int bytes)
    {
        _hashBytesLeft -= bytes;
        if (_hashBytesLeft > 0 || _isContinuing)
            return;
        _isContinuing = true;
        _shard.Park(new Continuation(this), PendingIoWait.Yield.DiskRead);
    }

    private void Continue()
    {
        _isContinuing = false;
        _hashBytesLeft = HashBytesPerTurn;
        if (MayRun())
            RunAllLanes();
    }

    private bool Run(long budget)
    {
        long examined = 0;
        QueuedDeadline entry;
        for (; examined < budget && MayExamine && HasRoom && TryPeekDue(DeadlineLane.Backlog, out entry); examined++)
            Examine(entry, null);
        for (int prefetched = 0; budget > 0 && MayExamine && TryPeekDue(DeadlineLane.Scheduled, out entry); budget--)
        {
            if (prefetched == 0)
                prefetched = _prefetcher.Prefetch(entry, budget);
            Examine(entry, null);
            prefetched--;
            examined++;
        }
        return examined > 0;
    }

    private bool TryPeekDue(DeadlineLane lane, out QueuedDeadline entry) =>
        _queue.TryPeek(lane, out entry) && entry.DeadlineMs <= _shard.Now.EarliestMs;

    /// <summary>Retries use only half of the room for deletes and disk reads, because they may fail again.</summary>
    private bool Retry(RetryCursor cursor, int budget)
    {
        int examined = 0, keptMax = Math.Max(Math.Min(budget, DiskReadsMax), budget / RetryDivisor);
        long countBefore = _queue.Count;
        while (examined < budget && examined - (countBefore - _queue.Count) < keptMax && MayExamine
            && 2 * _deletes.Count < DeletesMax && 2 * _diskReads < DiskReadsMax && cursor.TryTake(out var entry))
        {
            Examine(entry, null);
            examined++;
        }
        return examined > 0;
    }

    private void HurryIfClusterChanged()
    {
        int nodesUp = 0;
        foreach (PeerState peer in _shard.View.Peers)
            nodesUp += peer.IsUp ? 1 : 0;
        if (_cluster == (_shard.View.Map!.Epoch, nodesUp, _absentSites.IsWaitOver))
            return;
        _cluster = (_shard.View.Map.Epoch, nodesUp, _absentSites.IsWaitOver);
        _deferred.Hurry();
        _blocked.Hurry();
    }

    /// <summary>Removes a due entry's data, starts to do so, or moves the entry to a lane to wait.</summary>
    private void Examine(in QueuedDeadline entry, ColdRead? finished)
    {
        if (_deletes.IsRunning(entry.Keyspace, entry.Hash) || _fieldSteps.TryFollow(entry))
        {
            _queue.Move(entry, DeadlineLane.Blocked);
            return;
        }
        if (entry.Lane == DeadlineLane.Scheduled && _rules.NeedsQuorum(entry.Keyspace)
            && TryPostpone(entry, ConsistencyLevel.Quorum))
            return;
        ColdRead? cold = null;
        FindOutcome found = _shard.Store.FindKey(
            entry.Keyspace, entry.Partition, entry.Hash, finished, ref cold, out ReadOnlySpan<byte> name);
        if (found == FindOutcome.Found)
        {
            _key.Clear();
            _key.Write(name); // the record may be overwritten in place
            var key = new RecordKey(entry.Keyspace, entry.Partition, entry.Hash, _key.Written);
            found = _shard.Rows.FindValue(key, finished, _shard.Outbox, out RowView row, out RecordLocation place);
            if (found == FindOutcome.Found && entry.IsFor(Expirations.EarliestMs(row)))
            {
                Expire(entry, key, row, place);
                return;
            }
        }
        if (cold is not null)
            ReadFromDisk(entry, cold);
        else if (found is FindOutcome.Found or FindOutcome.NotFound)
            _queue.Remove(entry); // the key was flushed or has moved
        else
            _queue.Move(entry, DeadlineLane.Blocked);
    }

    private void Expire(in QueuedDeadline entry, in RecordKey key, in RowView row, in RecordLocation place)
    {
        ExpiredParts parts = Expirations.Find(row, _shard.Now.EarliestMs);
        if (row is { HasFieldExpiries: true, Large: null })
            ChargeForHash(row.Length + (parts.IsWholeKey ? 0 : QuorumWriteBytes));
        if (parts.IsNone) // the cluster's time has gone back
        {
            _queue.Move(entry, entry.Lane == DeadlineLane.Scheduled ? DeadlineLane.Deferred : DeadlineLane.Scheduled);
        }
        else if (!_rules.NeedsQuorum(key, row))
        {
            RemoveLocally(entry, key, row, place);
        }
        else if (_rules.LevelOf(key, row) is var level && !TryPostpone(entry, level))
        {
            _queue.Move(entry, DeadlineLane.Blocked); // where it stays if the delete fails
            if (!parts.IsWholeKey && HashHeader.Of(row).IsIndexed)
                _fieldSteps.Start(entry, key);
            else
                _deletes.Start(key, parts, level);
        }
    }

    /// <summary>Moves an entry to another lane if this shard cannot start a delete through a quorum now.</summary>
    private bool TryPostpone(in QueuedDeadline entry, ConsistencyLevel level)
    {
        DeadlineLane? lane = !_rules.CanMeet(level, entry.Keyspace, entry.Partition) ? DeadlineLane.Blocked
            : !_rules.IsCoordinator(entry.Partition) ? DeadlineLane.Deferred
            : _deletes.Count >= DeletesMax ? DeadlineLane.Backlog
            : null;
        if (lane is not null)
            _queue.Move(entry, lane.Value);
        return lane is not null;
    }

    private void RemoveLocally(in QueuedDeadline entry, in RecordKey key, in RowView row, in RecordLocation place)
    {
        ulong dbKeyHash = Promises.DbKeyHashOf(key);
        if (!_rules.MayRemoveLocally(key.Keyspace, key.Partition))
        {
            _queue.Move(entry, DeadlineLane.Blocked);
            return;
        }
        // A pinned key is the base of a logged patch. Other promises need no wait, because a replica that lacks the
        // base of an edit asks for the entire row. But in a cache, TryEvict refuses the rows that promises protect.
        if (_shard.KeyGate.HolderOf(dbKeyHash) is not null || _shard.Locks.HolderOf(dbKeyHash) is not null
            || _shard.Promises.IsPinned(dbKeyHash) || _shard.Promises.ProtectsValueOf(key))
        {
            _queue.Move(entry, DeadlineLane.Deferred);
            return;
        }
        _tombstone.Clear();
        Version version = RowWriter.ExpiredTombstone(_tombstone, row);
        if (!RowView.TryDecode(version, _tombstone.Written, out RowView tombstone))
            throw new InvariantException("the tombstone of an expired row does not decode");
        // A single node needs no tombstone, unless replaying its last transaction could bring the key back.
        bool isAlone = _shard.View.Map is { ReplicasPerPartition: 1, Nodes.Count: 1 }
            && !_shard.TurnLog.Contains(dbKeyHash);
        if (!_shard.Rows.TryEvict(key, row, place, tombstone, isAlone, _shard.Outbox))
        {
            _isLogFull = true;
            _queue.Move(entry, DeadlineLane.Deferred);
            return;
        }
        if (entry.Lane == DeadlineLane.Scheduled)
            _backpressure.OnRemovedOnTime();
        if (_rules.IsCoordinator(key.Partition)) // so that the nodes' counts add up to the cluster's
        {
            _shard.KeyStats.CountExpiry(new ExpiredParts(Fields: 0, IsWholeKey: true), isBySweep: true);
            _shard.Emit(new NodeEvent(NodeEventKind.Expired, key.Partition));
        }
    }

    private void ReadFromDisk(in QueuedDeadline entry, ColdRead cold)
    {
        bool mayStart = _diskReads < DiskReadsMax;
        _queue.Move(entry, mayStart ? DeadlineLane.Blocked : DeadlineLane.Backlog);
        if (!mayStart)
            return;
        _diskReads++;
        _shard.Park(new DiskRead(this, entry with { Lane = DeadlineLane.Blocked }), cold);
    }

    private void OnDiskRead(in QueuedDeadline entry, ColdRead? finished)
    {
        _diskReads--;
        _endedInTurn++;
        if (MayRun())
            Examine(entry, finished);
    }

    private void PublishStatistics()
    {
        long lagMs = 0;
        for (DeadlineLane lane = 0; lane <= DeadlineLane.Scheduled; lane++)
        {
            if (TryPeekDue(lane, out QueuedDeadline oldest))
                lagMs = Math.Max(lagMs, _shard.Now.EarliestMs - oldest.DeadlineMs);
        }
        Volatile.Write(ref _lagMs, lagMs);
        Volatile.Write(ref _queueLength, _queue.Count);
        for (byte keyspace = 0; keyspace < KeyspaceSettings.UserKeyspacesMax; keyspace++)
            _shard.KeyStats.SetMeanTtl(keyspace, _queue.MeanDeadlineMs(keyspace) - _shard.Now.WallMs ?? 0);
    }

    private sealed class Continuation(ShardExpiry owner) : IResumable
    {
        public void Resume(ColdRead? finished) => owner.Continue();
    }

    private sealed class DiskRead(ShardExpiry owner, QueuedDeadline entry) : IResumable
    {
        public void Resume(ColdRead? finished) => owner.OnDiskRead(entry, finished);
    }
}
