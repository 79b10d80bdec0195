// This folder is the commit protocol below cluster level 7 (the feature version that all nodes support), which is
// atomic only within a partition. It exists for rolling upgrades, and for logs and backups written before them. To drop
// it, delete the folder and these hooks:
//
//   - Clients/Transactions/LegacyCommit, the client's side, and its use in HeldRun
//   - HoldOperation's states Committing and InBatch, with TryCommit, IsLockedFor, RefusalOf, Join and EndBatch
//   - Shard.LegacyBatches and the checks that use it, and PeerMessageKind.ChangeSet in ReplicaRequests and PeerInputs
//   - WaitReason.LegacyBatch
//   - the tests for CommitKeyCommand and CommitBatchCommand in routing and dispatch, and their two command specs
//   - SavedLog.LegacyBatchesOf, SavedPartition.RecoverLegacyBatch and the legacy batches in LocalState
//
// This class tracks the write batches that this replica has stored and does not know to be finished. A promise, as in
// Paxos, is a replica's commitment to reject older writes of a key. A batch has three states:
//
//   1. Stored: it is in the log. This replica has promised nothing newer for its keys, and will not until it finishes.
//   2. Applied: a quorum has stored it, so it is committed, and its rows are in place here.
//   3. Finished: a quorum has applied it, and it is forgotten.
//
// Until then, requests and promises for its keys wait. So a reader sees all of a batch or none of it, whichever quorum
// answers. If the coordinator dies between the steps, a replica that has the batch finishes it (BatchRecovery). A
// DbKeyHash is a hash of the database and the key. A ColdRead is a disk read, after which the caller tries again.
//
// In the log, a batch is a record in the node's private keyspace, with the key "set" followed by its slot number:
//
//   record  | format u8 | partition u16 | LegacyBatch |

using System.Buffers.Binary;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

internal sealed class PendingBatches(ShardForLegacyCommits shard)
{
    private const byte FormatVersion = 1;

    /// <summary>The maximum number of unfinished batches per shard.</summary>
    private const int SlotsMax = 1024;

    /// <summary>
    /// The delays before recovery starts: if the sender is up, if it is down, and extra for each position in the
    /// replica list. The total doubles with each attempt, at most AttemptsShiftMax times.
    /// </summary>
    private const int FinishAfterMs = 1_000, FinishAfterDownMs = 100, StaggerMs = 300, AttemptsShiftMax = 4;

    private readonly Dictionary<LegacyBatchKey, PendingBatch> _batches = [];
    private readonly Dictionary<ulong, PendingBatch> _byKey = [];
    private readonly Stack<int> _free = new(Enumerable.Range(0, SlotsMax).Reverse());
    private readonly List<int> _toForget = []; // slots still to be deleted, because the log refused the delete
    private readonly ByteWriter _record = new();

    public bool IsEmpty => _batches.Count == 0;

    /// <summary>Loads the batches left by the previous run. It reads the disk synchronously, during startup.</summary>
    public void Load(IDisk disk)
    {
        foreach (PendingBatch pending in Read(shard.Store, disk).OrderBy(static pending => pending.Batch.Newest))
            Track(pending);
        RebuildFreeSlots();
    }

    /// <summary>Returns the unfinished batches in a log. Reads the disk synchronously.</summary>
    public static List<PendingBatch> Read(ShardStore store, IDisk disk)
    {
        var found = new List<PendingBatch>();
        if (store.Counts(KeyspaceSettings.LocalId, 0).Records == 0)
            return found;
        for (int slot = 0; slot < SlotsMax; slot++)
        {
            if (ShardRecovery.Find(store, disk, KeyOf(slot), out RecordView record, out _) != FindOutcome.Found)
                continue;
            var reader = new ByteReader(record.Row);
            if (reader.ReadByte() != FormatVersion || LegacyBatch.Read(ref reader, reader.ReadUInt16()) is not { } batch)
                continue;
            found.Add(new PendingBatch(batch, slot));
        }
        return found;
    }

    public static void Write(LogBuilder log, List<LegacyBatch> batches)
    {
        if (batches.Count > SlotsMax)
            throw new CopyRefusedException($"one shard would have {batches.Count} unfinished transactions");
        using var record = new ByteWriter();
        for (int slot = 0; slot < batches.Count; slot++)
        {
            Encode(batches[slot], record);
            log.AddMetadata(KeyOf(slot), record.Written);
        }
    }

    /// <summary>
    /// Returns whether a request for a promise must wait for the key's unfinished batch. The batch's own recovery does
    /// not wait.
    /// </summary>
    public bool BlocksPromise(ulong dbKeyHash, RequestId requester) =>
        _byKey.TryGetValue(dbKeyHash, out PendingBatch? pending) && requester != LegacyBatch.RecoveryIdOf(pending.Batch.Id);

    /// <summary>
    /// Returns whether an unfinished batch of the partition writes at or below the timestamp. Writes up to the GC
    /// watermark (the limit of tombstone collection) are rejected, so raising it that far would reject the batch's
    /// rows.
    /// </summary>
    public bool HasWritesUpTo(ushort partition, ulong stamp) =>
        !IsEmpty && _batches.Values.Any(pending => pending.Batch.Partition == partition
            && Array.Exists(pending.Batch.Entries, entry => entry.Stamp.Stamp <= stamp));

    /// <summary>Whether an unfinished write batch has a key in the database.</summary>
    public bool HasAnyIn(byte keyspace) =>
        _batches.Values.Any(pending => Array.Exists(pending.Batch.Entries, entry => entry.Keyspace == keyspace));

    /// <summary>Returns whether a plain read of the key must wait, because its batch is not yet applied.</summary>
    public bool BlocksRead(ulong dbKeyHash) => _byKey.TryGetValue(dbKeyHash, out PendingBatch? pending) && !pending.IsApplied;

    /// <summary>
    /// Queues the request if its key is in a batch that another node coordinates. Returns false if the request can run
    /// now.
    /// </summary>
    public bool TryDefer(Request request)
    {
        if (!_byKey.TryGetValue(request.DbKeyHash, out PendingBatch? pending) || pending.IsLocal
            || request.RequestId == LegacyBatch.RecoveryIdOf(pending.Batch.Id))
            return false;
        shard.Queues.Add(request, WaitReason.LegacyBatch);
        return true;
    }

    /// <summary>
    /// Queues a peer's message for which <see cref="BlocksPromise"/> or <see cref="BlocksRead"/> returned true.
    /// </summary>
    public void Defer(ulong dbKeyHash, IBatchWaiter message) => _byKey[dbKeyHash].Add(message, shard.Now.MonotonicMicros);

    /// <summary>Validates and stores a batch. It is accepted or refused as a whole.</summary>
    public ApplyResult Accept(LegacyBatch batch, ushort from, bool isLocal, ColdRead? finished)
    {
        ForgetOlder(batch);
        ApplyResult admitted = Admit(batch, isLocal, finished);
        return admitted.Outcome == ApplyOutcome.Applied ? Store(batch, from, isLocal, finished) : admitted;
    }

    /// <summary>Makes every check that could refuse a batch. Nothing is written.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="isLocal">Whether this node coordinates the batch, and so has already promised its versions.</param>
    /// <param name="finished">The disk read that the caller waited for.</param>
    private ApplyResult Admit(LegacyBatch batch, bool isLocal, ColdRead? finished)
    {
        SpaceNeed needs = default;
        long recordBytes = 2 * SpaceNeed.RecordBytes;
        foreach (BatchEntry entry in batch.Entries)
        {
            RecordKey key = entry.KeyIn(batch.Partition);
            // The GC fence rejects writes that could undo a delete whose tombstone has been collected.
            Version promised = Version.Max(
                shard.Promises.MinUpdateVersion(key), shard.ReplicaRequests.GcFence.Of(batch.Partition));
            if (_byKey.TryGetValue(entry.DbKeyHash, out PendingBatch? other) && other.Batch.Key != batch.Key)
                promised = Version.Max(promised, StampOf(other, entry.DbKeyHash));
            if (promised <= entry.Stamp)
            {
                if (shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out ColdRead? cold) == FindOutcome.Cold)
                    return new ApplyResult(ApplyOutcome.Cold, false, Version.None, false, cold);
                // Only a newer read-modify-write conflicts with the batch, and only those store request IDs in a row. A
                // newer plain write, such as SET, has read nothing, so it simply overwrites the batch's value.
                promised = row.HasRequestIds ? row.MaxVersion : Version.None;
                ApplyOutcome outcome = entry.Prepare(shard.ForCommits, batch.Partition, row, out SpaceNeed need);
                if (outcome != ApplyOutcome.Applied)
                    return ResultOf(outcome);
                bool isLogged = shard.IsPersistent && batch.Entries.Length > 1;
                int loggedBytes = isLogged ? EntryList.BytesOfEntry(entry.Key.Length, entry.Row.Length) : 0;
                recordBytes += loggedBytes;
                if (row.MaxVersion < entry.Stamp)
                    needs += need with { Bytes = need.Bytes + loggedBytes };
            }
            if (promised > entry.Stamp)
                return new ApplyResult(ApplyOutcome.RejectedByPromise, false, promised, false, null);
        }
        if (recordBytes > shard.RecordBytesMax)
            return ResultOf(ApplyOutcome.TooLarge);
        ApplyOutcome room =
            ApplyOutcomes.Of(shard.Store.ReservedSpace.Admit(
                needs.Bytes, needs.Grows, needs.AddsKey, needs.Shrinks, needs.Delivers));
        if (room != ApplyOutcome.Applied)
            return ResultOf(room);
        foreach (BatchEntry entry in batch.Entries)
        {
            if (!isLocal
                && shard.Promises.Give(entry.KeyIn(batch.Partition), entry.Stamp, finished, shard.Outbox, out ColdRead? cold)
                == PromiseOutcome.Waits)
                return WaitResult(cold);
        }
        return new ApplyResult(ApplyOutcome.Applied, true, Version.None, false, null);
    }

    /// <summary>
    /// Applies the rows of a committed batch. If the outcome is Cold (a disk read is needed) or Stalled, call it again
    /// later to continue.
    /// </summary>
    /// <param name="batch">
    /// The batch. It need not be stored here, because this replica may have refused it, or another replica may have
    /// finished it.
    /// </param>
    public ApplyResult Apply(LegacyBatch batch, ColdRead? finished)
    {
        PendingBatch pending = _batches.GetValueOrDefault(batch.Key) ?? new PendingBatch(batch, slot: -1);
        while (pending.Next is { } entry)
        {
            shard.Store.ReservedSpace.IsUsingReservation = true;
            ApplyResult applied = entry.Apply(shard.ForCommits, pending.Batch.Partition, finished);
            shard.Store.ReservedSpace.IsUsingReservation = false;
            if (applied.Outcome is ApplyOutcome.Cold or ApplyOutcome.LacksBase)
                return applied;
            if (applied.Outcome is ApplyOutcome.Stalled or ApplyOutcome.DiskFull or ApplyOutcome.MemoryFull)
                return WaitResult(null);
            // Skip the entry even if a newer promise rejected it. The coordinator that obtained that promise is
            // recovering the batch, and writes the row itself.
            pending.Advance();
        }
        return new ApplyResult(ApplyOutcome.Applied, true, Version.None, false, null);
    }

    public LegacyBatch? Find(LegacyBatchKey id) => _batches.GetValueOrDefault(id)?.Batch;

    /// <summary>Records that the local coordinator has given up, so that recovery may finish the batch.</summary>
    public void Abandon(LegacyBatchKey id)
    {
        if (!_batches.TryGetValue(id, out PendingBatch? pending))
            return;
        pending.IsLocal = false;
        pending.SinceMicros = shard.Now.MonotonicMicros;
    }

    /// <summary>Removes a batch that has finished or never committed, and resumes its waiters.</summary>
    /// <returns>False if the log has refused the delete, which is then retried.</returns>
    public bool Forget(LegacyBatchKey id)
    {
        if (!_batches.Remove(id, out PendingBatch? pending))
            return true;
        Unlink(pending);
        bool isLogged = TryForget(pending.Slot);
        if (!isLogged)
            _toForget.Add(pending.Slot);
        foreach (BatchEntry entry in pending.Batch.Entries)
            shard.Queues.Resume(entry.DbKeyHash, WaitReason.LegacyBatch);
        foreach (IResumable waiter in pending.TakeWaiting())
            waiter.Resume(null);
        return isLogged;
    }

    /// <summary>Records the end of an attempt to finish a batch.</summary>
    public void OnAttemptEnded(LegacyBatchKey id)
    {
        if (!_batches.TryGetValue(id, out PendingBatch? pending))
            return;
        pending.IsBeingFinished = false;
        pending.Attempts++;
        pending.SinceMicros = shard.Now.MonotonicMicros;
    }

    /// <summary>Starts the recovery of abandoned batches, and fails the waiters that have timed out.</summary>
    public void OnTick()
    {
        _toForget.RemoveAll(TryForget);
        if (IsEmpty)
            return;
        long lateMicros = shard.Now.MonotonicMicros - shard.Options.OperationTimeoutMs * Instant.MicrosPerMs;
        foreach (PendingBatch pending in _batches.Values.ToArray())
        {
            foreach (IBatchWaiter waiter in pending.TakeWaiting(lateMicros))
                waiter.GiveUp();
            if (pending.IsLocal || pending.IsBeingFinished || !IsDue(pending))
                continue;
            pending.IsBeingFinished = true;
            if (pending.Attempts > 0)
                // Resending the batch makes a replica drop any older batch that still blocks one of its keys.
                BatchRecovery.Send(shard, BatchStep.Store, pending.Batch);
            if (shard.View.Map!.IsReplica(pending.Batch.Partition, shard.View.Self) && shard.IsInSync(pending.Batch.Partition))
                new BatchRecovery(shard, pending.Batch, client: null).Begin();
            else
                new BatchHandoff(shard, pending.Batch).Begin();
        }
    }

    /// <summary>
    /// Returns whether recovery should start. The replicas' delays are staggered so that they do not preempt each
    /// other.
    /// </summary>
    private bool IsDue(PendingBatch pending)
    {
        int afterMs = shard.View.IsUp(pending.From) ? FinishAfterMs : FinishAfterDownMs;
        afterMs += StaggerMs * Math.Max(shard.View.Map!.ReplicasOf(pending.Batch.Partition).IndexOf(shard.View.Self), 0);
        return shard.Now.MonotonicMicros - pending.SinceMicros
            >= ((long)afterMs << Math.Min(pending.Attempts, AttemptsShiftMax)) * Instant.MicrosPerMs;
    }

    private ApplyResult Store(LegacyBatch batch, ushort from, bool isLocal, ColdRead? finished)
    {
        _batches.TryGetValue(batch.Key, out PendingBatch? pending);
        if (pending is null && _free.Count == 0)
            return WaitResult(null);
        int slot = pending?.Slot ?? _free.Peek();
        if (shard.IsPersistent)
        {
            Encode(batch, _record);
            // The store requires a Find of the key before a Put.
            if (shard.Store.Find(KeyOf(slot), finished, out _, out ColdRead? cold) == FindOutcome.Cold)
                return new ApplyResult(ApplyOutcome.Cold, false, Version.None, false, cold);
            shard.Store.ReservedSpace.IsUsingReservation = true;
            PutOutcome put = shard.Store.Put(KeyOf(slot), RecordFlags.None, Unsigned128.One, _record.Written);
            shard.Store.ReservedSpace.IsUsingReservation = false;
            if (put != PutOutcome.Done)
                return ResultOf(ApplyOutcomes.Of(put));
            shard.Outbox.RequireDurable(shard.Store.AppendedOffset);
        }
        if (pending is null)
        {
            _free.Pop();
            pending = new PendingBatch(batch, slot);
        }
        else
        {
            Unlink(pending);
            pending.Replace(batch);
        }
        pending.From = from;
        pending.IsLocal = isLocal;
        Track(pending);
        return new ApplyResult(ApplyOutcome.Applied, true, Version.None, false, null);
    }

    private void Track(PendingBatch pending)
    {
        pending.SinceMicros = shard.Now.MonotonicMicros;
        _batches[pending.Batch.Key] = pending;
        ForgetOlder(pending.Batch);
        foreach (BatchEntry entry in pending.Batch.Entries)
        {
            _byKey[entry.DbKeyHash] = pending;
            if (entry.IsPatch)
                // A patch is a diff from a base row, which no other write may change before the patch is applied.
                shard.Promises.Pin(entry.DbKeyHash, entry.Stamp);
        }
    }

    /// <summary>
    /// Drops older batches that share a key with this one. The newer batch needed a quorum's promises for the key,
    /// which an unfinished committed batch would have blocked. So the older ones have finished or never committed, and
    /// this replica has missed the outcome, for example in a crash. Waiting for their recovery instead could deadlock:
    /// it waits for the newer batch, which may need this replica for its quorum.
    /// </summary>
    private void ForgetOlder(LegacyBatch batch)
    {
        foreach (BatchEntry entry in batch.Entries)
        {
            if (_byKey.TryGetValue(entry.DbKeyHash, out PendingBatch? other) && other.Batch.Key != batch.Key
                && StampOf(other, entry.DbKeyHash) <= entry.Stamp)
                Forget(other.Batch.Key);
        }
    }

    private void Unlink(PendingBatch pending)
    {
        foreach (BatchEntry entry in pending.Batch.Entries)
        {
            _byKey.Remove(entry.DbKeyHash);
            shard.Promises.Unpin(entry.DbKeyHash);
        }
    }

    private bool TryForget(int slot)
    {
        if (shard.IsPersistent && shard.Store.Forget(KeyOf(slot)) != PutOutcome.Done)
            return false;
        _free.Push(slot);
        return true;
    }

    /// <summary>Rebuilds the stack of free slots after the batches have been loaded.</summary>
    private void RebuildFreeSlots()
    {
        HashSet<int> taken = [.. _batches.Values.Select(static pending => pending.Slot)];
        _free.Clear();
        for (int slot = SlotsMax - 1; slot >= 0; slot--)
        {
            if (!taken.Contains(slot))
                _free.Push(slot);
        }
    }

    private static Version StampOf(PendingBatch pending, ulong dbKeyHash) =>
        pending.Batch.Entries.First(entry => entry.DbKeyHash == dbKeyHash).Stamp;

    private static ApplyResult ResultOf(ApplyOutcome outcome) => new(outcome, false, Version.None, false, null);

    private static ApplyResult WaitResult(ColdRead? cold) =>
        new(cold is null ? ApplyOutcome.Stalled : ApplyOutcome.Cold, false, Version.None, false, cold);

    private static void Encode(LegacyBatch batch, ByteWriter record)
    {
        record.Clear();
        record.WriteByte(FormatVersion);
        record.WriteUInt16(batch.Partition);
        batch.Write(record);
    }

    private static RecordKey KeyOf(int slot)
    {
        byte[] name = "set\0\0"u8.ToArray();
        BinaryPrimitives.WriteUInt16LittleEndian(name.AsSpan(3), (ushort)slot);
        return new RecordKey(KeyspaceSettings.LocalId, 0, name);
    }
}
