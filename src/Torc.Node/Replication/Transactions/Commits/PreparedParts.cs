using Torc.Node.Cluster.Messages;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// The unresolved parts of write batches on this replica (<see cref="PreparedPart"/>). It starts the recovery of a
/// batch whose coordinator has failed or is too slow. Recovery is always safe, so it can start early. A part is the
/// share of a batch that goes to one shard, and a commit record is the replicated row that decides the batch's outcome.
/// </summary>
internal sealed class PreparedParts(ShardForCommits shard)
{
    /// <summary>A commit takes two round trips and two syncs, and one more of each is allowed for variance.</summary>
    private const int RoundsAllowed = 3;

    /// <summary>
    /// A confirmation notifies the coordinator that a part was applied. This is how long it waits to share a log sync
    /// with a vote, which needs a sync anyway.
    /// </summary>
    private const int ConfirmationDelayMs = 80;

    private readonly Dictionary<(BatchId Batch, ushort Part), PreparedPart> _parts = [];
    private readonly List<ResolveMessage> _confirmations = [];
    private readonly Queue<PreparedPart> _committed = new();
    private readonly List<(BatchId Batch, ushort Part)> _restored = []; // constant once the shard is open
    private long _unconfirmedSinceMicros;
    private bool _isResumingAfterLocks;

    public PreparedLog Log { get; } = new(shard.Store, shard.IsPersistent);

    public bool IsEmpty => _parts.Count == 0;

    /// <summary>Restores the locks from before a restart. Returns false if some of them are unreadable.</summary>
    public bool TryLoad(IDisk disk)
    {
        List<(int Slot, PrepareMessage? Part)> logged = PreparedLog.Read(shard.Store, disk);
        foreach ((int slot, PrepareMessage? message) in logged)
        {
            if (message is null)
                continue;
            Log.Occupy(slot);
            var part = new PreparedPart(shard, message);
            _parts[(message.Batch, message.Part)] = part;
            _restored.Add((message.Batch, message.Part));
            part.Restore(slot);
        }
        return logged.TrueForAll(static entry => entry.Part is not null);
    }

    /// <summary>
    /// Locks the keys of unapplied writes that were committed without a commit record, because this is their only
    /// replica. The writes are applied on the next tick, because during startup the shard has no cluster map yet.
    /// </summary>
    public PreparedPart AddCommitted(BatchKey[] keys)
    {
        BatchId batch = shard.Commits.Ids.Next(keys[0].Partition, needsRecord: false);
        var message = new PrepareMessage(
            batch, Part: 0, PrepareMode.Lock, Attempt: 0, RecoveryDelayMs: 0, RecordEpoch: 0, Priority: Version.None, keys);
        var part = new PreparedPart(shard, message);
        _parts.Add((batch, message.Part), part);
        part.Restore(PreparedLog.NoSlot);
        _committed.Enqueue(part);
        return part;
    }

    public void Prepare(PrepareMessage message)
    {
        if (shard.Commits.Ended.Contains(message.Batch))
            return; // no coordinator waits for the vote, and the commit record may be gone
        var part = new PreparedPart(shard, message);
        if (message.Mode == PrepareMode.Validate || _parts.TryAdd((message.Batch, message.Part), part))
            part.Resume(null);
    }

    public void Resolve(in ResolveMessage message)
    {
        if (_parts.TryGetValue((message.Batch, message.Part), out PreparedPart? part))
            part.Resolve(message.IsCommitted, message.IsCommitted ? message : null);
        else if (message.IsCommitted)
            Confirm(message);
    }

    /// <summary>Resolves the parts of a batch whose outcome a recovery has found.</summary>
    public void OnDecided(BatchId batch, bool isCommitted)
    {
        foreach (PreparedPart part in _parts.Values.Where(part => part.Batch == batch).ToArray())
            part.Resolve(isCommitted, confirmation: null);
    }

    /// <summary>
    /// Called before the parts of a batch are discarded because its commit record has been reused. The batch may have
    /// committed, in which case the other replicas have its writes.
    /// </summary>
    public void OnOutcomeLost(BatchId batch)
    {
        foreach (PreparedPart part in _parts.Values.Where(part => part.Batch == batch && part.IsUndecided))
            part.ScheduleRepair();
    }

    public bool IsWaitingFor(BatchId batch) => _parts.Values.Any(part => part.Batch == batch && part.IsUndecided);

    public bool HasPartOf(RecordSeries series) => _parts.Keys.Any(part => part.Batch.Series == series);

    /// <summary>Whether any locked key matches.</summary>
    public bool HasLock(Func<BatchKey, bool> matches) => _parts.Values.Any(part => part.LockedKeys.Any(matches));

    public void Remove(PreparedPart part, ResolveMessage? confirmation)
    {
        _parts.Remove((part.Batch, part.Message.Part));
        if (confirmation is { } message)
            Confirm(message);
    }

    public void Send(VoteMessage vote)
    {
        SendConfirmations();
        vote.Write(shard.Commits.Links.BeginReply(vote.Batch.Node, PeerMessageKind.Vote, vote.Batch.Shard));
        shard.Commits.Links.End();
    }

    /// <summary>
    /// Whether work that scans many keys has to call <see cref="WaitForLocks"/> first, because a committed batch may
    /// not have been applied here yet.
    /// </summary>
    /// <param name="partition">The partition to scan, or null for all.</param>
    public bool MustWaitForLocks(ushort? partition) => !IsEmpty && !_isResumingAfterLocks && Holders(partition).Any();

    /// <summary>Resumes the waiter when the current locks are released. Later locks do not extend the wait.</summary>
    public void WaitForLocks(ushort? partition, IBatchWaiter waiter)
    {
        var holders = new Queue<PreparedPart>(Holders(partition));
        foreach (PreparedPart holder in holders)
            holder.IsContended = true;
        new LockBarrier(this, holders, waiter).Resume(null);
    }

    public void OnTick()
    {
        if (_unconfirmedSinceMicros < shard.Deadline(shard.WaitsForSync ? -ConfirmationDelayMs : 1))
            SendConfirmations();
        while (_committed.TryDequeue(out PreparedPart? committed))
            committed.Resolve(isCommitted: true, confirmation: null);
        if (IsEmpty)
            return;
        foreach (PreparedPart part in _parts.Values.ToArray())
        {
            part.ExpireWaiters(shard.Deadline(-shard.Options.OperationTimeoutMs));
            if (part is { IsUndecided: true, IsContended: true })
                shard.Stalls.Watch(part.Batch.Node); // checks that the coordinator still responds
            if (part.IsUndecided && IsOverdue(part) && !shard.Commits.Coordinates(part.Batch))
                shard.Commits.TryAddDecision(part.Batch)?.Recover();
        }
    }

    /// <summary>The parts that have locks in the partition, or in any partition if it is null.</summary>
    public IEnumerable<PreparedPart> Holders(ushort? partition) =>
        _parts.Values.Where(part => part.LockedKeys.Any(key => partition is null || key.Partition == partition));

    private bool IsOverdue(PreparedPart part)
    {
        ushort coordinator = part.Batch.Node;
        if (!shard.View.IsUp(coordinator) || part.SinceMicros == 0) // 0: restored from the log at startup
            return true;
        bool isUrgent = part.IsContended && coordinator != shard.View.Self;
        bool isLate = shard.View.IsSilent(coordinator) || shard.View.IsDistant(coordinator);
        long delayMs = part.Message.RecoveryDelayMsFor(isLate)
            + (isUrgent ? 0 : shard.Options.OperationTimeoutMs);
        long roundMicros = shard.SyncTime.MeanMicros + (shard.View.SiteRoundTripMs * Instant.MicrosPerMs);
        long ageMicros = shard.Now.MonotonicMicros - part.SinceMicros;
        return ageMicros > (delayMs * Instant.MicrosPerMs) + (RoundsAllowed * roundMicros);
    }

    private HashSet<(BatchId Batch, ushort Part)> RestoredByOtherShards => field ??=
        [.. shard.PartsOfOtherShards.SelectMany(static parts => parts._restored)];

    private void Confirm(ResolveMessage message)
    {
        // After a restart with a different shard count, another shard may have some keys of this part, and may still
        // need the commit record to learn the outcome. Do not confirm, because the coordinator could then reuse that
        // record.
        if (RestoredByOtherShards.Contains((message.Batch, message.Part)))
            return;
        if (_confirmations.Count == 0)
            _unconfirmedSinceMicros = shard.Now.MonotonicMicros;
        _confirmations.Add(message);
    }

    /// <summary>No client waits for confirmations, so they travel with the next vote, or else on a tick.</summary>
    private void SendConfirmations()
    {
        foreach (ResolveMessage done in _confirmations)
        {
            done.Write(shard.Commits.Links.BeginReply(done.Batch.Node, PeerMessageKind.Resolved, done.Batch.Shard));
            shard.Commits.Links.End();
        }
        _confirmations.Clear();
    }

    private sealed class LockBarrier(PreparedParts parts, Queue<PreparedPart> holders, IBatchWaiter waiter)
        : IBatchWaiter
    {
        public void GiveUp() => waiter.GiveUp();

        public void Resume(ColdRead? finished)
        {
            while (holders.TryDequeue(out PreparedPart? holder))
            {
                if (!holder.HoldsLocks)
                    continue;
                holder.AddWaiter(this);
                return;
            }
            parts._isResumingAfterLocks = true;
            waiter.Resume(null);
            parts._isResumingAfterLocks = false;
        }
    }
}
