// This folder is the commit protocol below cluster level 7, which is atomic only within a partition. It exists for
// rolling upgrades, and for logs and backups written before them. To drop it, delete the folder and these hooks:
//
//   - Clients/Transactions/TransactionCommit, the client's side, and its use in HeldRun
//   - HoldOperation's states Committing and InBatch, with TryCommit, IsLockedFor, RefusalOf, Join and EndBatch
//   - Shard.LegacyBatches and the checks that use it, and PeerMessageKind.ChangeSet in ReplicaRequests and PeerInputs
//   - WaitReason.LegacyBatch
//   - the tests for CommitKeyCommand and CommitBatchCommand in routing and dispatch, and their two command specs
//   - SavedLog.SetsOf, SavedPartition.Finish and the legacy batches in LocalState
//
// This class tracks the write batches that this replica has stored and does not know to be finished. A promise, as in
// Paxos, is a replica's commitment to reject older writes of a key. A batch has three states:
//
//   1. Stored: it is in the log. This replica has promised nothing newer for its keys, and will not until it finishes.
//   2. Applied: a quorum has stored it, so it is committed, and its rows are in place here.
//   3. Finished: a quorum has applied it, and it is forgotten.
//
// Until then, requests and promises for its keys wait. So a reader sees all of a batch or none of it, whichever quorum
// answers. If the coordinator dies between the steps, a replica that has the batch finishes it (BatchRecovery).
//
// In the log, a batch is a record of the local keyspace, named "set" followed by a number:
//
//   record  | format u8 | partition u16 | LegacyBatch |

using System.Buffers.Binary;
using Torc.Core.Cells;
using Torc.Core.Maps;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Operations;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.LegacyCommits;

internal sealed class PendingBatches(Shard shard)
{
    private const byte FormatVersion = 1;

    /// <summary>The maximum number of unfinished batches per shard.</summary>
    private const int SlotsMax = 1024;

    private const int FinishAfterMs = 1_000, FinishAfterDownMs = 100, StaggerMs = 300, AttemptsShiftMax = 4;

    private readonly Dictionary<RequestId, PendingBatch> _batches = [];
    private readonly Dictionary<ulong, PendingBatch> _byKey = [];
    private readonly Stack<int> _free = new(Enumerable.Range(0, SlotsMax).Reverse());
    private readonly List<int> _toForget = []; // slots still to be deleted, because the log refused the delete
    private readonly ByteWriter _record = new();

    public bool IsEmpty => _batches.Count == 0;

    /// <summary>Loads the batches left by the previous run. It reads the disk synchronously, during startup.</summary>
    public void Load(IDisk disk)
    {
        foreach (PendingBatch kept in Read(shard.Store, disk).OrderBy(static kept => kept.Batch.Newest))
            Track(kept);
        RenewFree();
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
            if (reader.ReadByte() != FormatVersion || WriteBatch.Read(ref reader, reader.ReadUInt16()) is not { } set)
                continue;
            found.Add(new PendingBatch(set, slot));
        }
        return found;
    }

    public static void Write(LogBuilder log, List<WriteBatch> batches)
    {
        if (batches.Count > SlotsMax)
            throw new CopyRefusedException($"one shard would have {batches.Count} unfinished transactions");
        using var record = new ByteWriter();
        for (int slot = 0; slot < batches.Count; slot++)
        {
            Encode(batches[slot], record);
            log.AddOwn(KeyOf(slot), record.Written);
        }
    }

    /// <summary>
    /// Returns whether a request for a promise must wait for the key's unfinished batch. The batch's own recovery does
    /// not wait.
    /// </summary>
    public bool BlocksPromise(ulong gateKey, RequestId asker) =>
        _byKey.TryGetValue(gateKey, out PendingBatch? kept) && asker != WriteBatch.FinisherOf(kept.Batch.Name);

    /// <summary>
    /// Returns whether an unfinished batch of the partition writes at or below the timestamp. Raising the GC watermark
    /// that far would cause the batch's rows to be rejected.
    /// </summary>
    public bool HasUpTo(ushort partition, ulong stamp) =>
        !IsEmpty && _batches.Values.Any(kept => kept.Batch.Partition == partition && Array.Exists(kept.Batch.Entries, part => part.Stamp.Stamp <= stamp));

    /// <summary>Whether an unfinished write batch has a key in the database.</summary>
    public bool HasAnyIn(byte keyspace) =>
        _batches.Values.Any(kept => Array.Exists(kept.Batch.Entries, part => part.Keyspace == keyspace));

    /// <summary>Returns whether a plain read of the key must wait, because its batch is not yet applied.</summary>
    public bool Hides(ulong gateKey) => _byKey.TryGetValue(gateKey, out PendingBatch? kept) && !kept.IsApplied;

    /// <summary>
    /// Queues the request if its key is in a batch that another node coordinates. Returns false if the request can run
    /// now.
    /// </summary>
    public bool TryDefer(Request request)
    {
        if (!_byKey.TryGetValue(request.GateKey, out PendingBatch? kept) || kept.IsHere || request.RequestId == WriteBatch.FinisherOf(kept.Batch.Name))
            return false;
        shard.Queues.Add(request, WaitReason.LegacyBatch);
        return true;
    }

    /// <summary>
    /// Queues a peer's message for which <see cref="BlocksPromise"/> or <see cref="Hides"/> returned true.
    /// </summary>
    public void Defer(ulong gateKey, IBatchWaiter message) => _byKey[gateKey].Add(message, shard.Now.MonotonicMicros);

    /// <summary>Validates and stores a batch. It is accepted or refused as a whole.</summary>
    public ApplyResult Take(WriteBatch set, ushort from, bool isHere, ColdRead? finished)
    {
        ForgetOlder(set);
        ApplyResult admitted = Admit(set, isHere, finished);
        return admitted.Outcome == ApplyOutcome.Applied ? Store(set, from, isHere, finished) : admitted;
    }

    /// <summary>Makes every check that could refuse a batch. Nothing is written.</summary>
    /// <param name="set">The batch.</param>
    /// <param name="isHere">Whether this node coordinates the batch, and so has already promised its versions.</param>
    /// <param name="finished">The disk read that the caller waited for.</param>
    private ApplyResult Admit(WriteBatch set, bool isHere, ColdRead? finished)
    {
        SpaceNeed needs = default;
        long recordBytes = 2 * SpaceNeed.RecordBytes;
        foreach (BatchEntry part in set.Entries)
        {
            RecordKey key = part.KeyIn(set.Partition);
            Version promised = Version.Max(shard.Promises.MinUpdateVersion(key), shard.Replicas.Fence.Of(set.Partition));
            if (_byKey.TryGetValue(part.GateKey, out PendingBatch? other) && other.Batch.Name != set.Name)
                promised = Version.Max(promised, StampOf(other, part.GateKey));
            if (promised <= part.Stamp)
            {
                if (shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out ColdRead? cold) == FindOutcome.Cold)
                    return new ApplyResult(ApplyOutcome.Cold, false, Version.None, false, cold);
                // A newer plain write is no conflict, because it is ordered after the batch.
                promised = row.NamesChanges ? row.MaxVersion : Version.None;
                ApplyOutcome outcome = part.Prepare(shard, set.Partition, row, out SpaceNeed need);
                if (outcome != ApplyOutcome.Applied)
                    return ResultOf(outcome);
                bool isLogged = shard.IsPersistent && set.Entries.Length > 1;
                int loggedBytes = isLogged ? EntryList.BytesOfEntry(part.Key.Length, part.Row.Length) : 0;
                recordBytes += loggedBytes;
                if (row.MaxVersion < part.Stamp)
                    needs += need with { Bytes = need.Bytes + loggedBytes };
            }
            if (promised > part.Stamp)
                return new ApplyResult(ApplyOutcome.Promised, false, promised, false, null);
        }
        if (recordBytes > shard.RecordBytesMax)
            return ResultOf(ApplyOutcome.TooLarge);
        ApplyOutcome room = ApplyOutcomes.Of(shard.Store.Space.Admit(needs.Bytes, needs.Grows, needs.AddsKey));
        if (room != ApplyOutcome.Applied)
            return ResultOf(room);
        foreach (BatchEntry part in set.Entries)
        {
            if (!isHere && shard.Promises.Give(part.KeyIn(set.Partition), part.Stamp, finished, shard.Outbox, out ColdRead? cold) == PromiseOutcome.Waits)
                return Waits(cold);
        }
        return new ApplyResult(ApplyOutcome.Applied, true, Version.None, false, null);
    }

    /// <summary>
    /// Applies the rows of a committed batch. If the outcome is Cold (a disk read is needed) or Stalled, call it again
    /// later to continue.
    /// </summary>
    /// <param name="set">
    /// The batch. It need not be stored here, because this replica may have refused it, or another replica may have
    /// finished it.
    /// </param>
    public ApplyResult Apply(WriteBatch set, ColdRead? finished)
    {
        PendingBatch kept = _batches.GetValueOrDefault(set.Name) ?? new PendingBatch(set, slot: -1);
        while (kept.Next is { } part)
        {
            shard.Store.Space.IsSpending = true;
            ApplyResult applied = part.Apply(shard, kept.Batch.Partition, finished);
            shard.Store.Space.IsSpending = false;
            if (applied.Outcome is ApplyOutcome.Cold or ApplyOutcome.LacksBase)
                return applied;
            if (applied.Outcome is ApplyOutcome.Stalled or ApplyOutcome.DiskFull or ApplyOutcome.MemoryFull)
                return Waits(null);
            kept.Written(); // if a newer promise rejected the row, another coordinator finishes the batch
        }
        return new ApplyResult(ApplyOutcome.Applied, true, Version.None, false, null);
    }

    public WriteBatch? Find(RequestId name) => _batches.GetValueOrDefault(name)?.Batch;

    /// <summary>Records that the local coordinator has given up, so that recovery may finish the batch.</summary>
    public void Leave(RequestId name)
    {
        if (!_batches.TryGetValue(name, out PendingBatch? kept))
            return;
        kept.IsHere = false;
        kept.SinceMicros = shard.Now.MonotonicMicros;
    }

    /// <summary>Removes a batch that has finished or never committed, and resumes its waiters.</summary>
    public void Forget(RequestId name)
    {
        if (!_batches.Remove(name, out PendingBatch? kept))
            return;
        Unlink(kept);
        if (!TryForget(kept.Slot))
            _toForget.Add(kept.Slot);
        foreach (BatchEntry entry in kept.Batch.Entries)
            shard.Queues.Resume(entry.GateKey, WaitReason.LegacyBatch);
        foreach (IResumable waiter in kept.TakeWaiting())
            waiter.Resume(null);
    }

    /// <summary>Records the end of an attempt to finish a batch.</summary>
    public void Tried(RequestId name)
    {
        if (!_batches.TryGetValue(name, out PendingBatch? kept))
            return;
        kept.IsBeingFinished = false;
        kept.Attempts++;
        kept.SinceMicros = shard.Now.MonotonicMicros;
    }

    /// <summary>Starts the recovery of abandoned batches, and fails the waiters that have timed out.</summary>
    public void OnTick()
    {
        _toForget.RemoveAll(TryForget);
        if (IsEmpty)
            return;
        long lateMicros = shard.Now.MonotonicMicros - shard.Options.OperationTimeoutMs * Instant.MicrosPerMs;
        foreach (PendingBatch kept in _batches.Values.ToArray())
        {
            foreach (IBatchWaiter waiter in kept.TakeWaiting(lateMicros))
                waiter.GiveUp();
            if (kept.IsHere || kept.IsBeingFinished || !IsDue(kept))
                continue;
            kept.IsBeingFinished = true;
            if (kept.Attempts > 0)
                // Resending the batch makes a replica drop any older batch that still blocks one of its keys.
                BatchRecovery.Send(shard, BatchStep.Store, kept.Batch);
            if (shard.View.Map!.IsReplica(kept.Batch.Partition, shard.View.Self) && shard.IsInSync(kept.Batch.Partition))
                new BatchRecovery(shard, kept.Batch, client: null).Begin();
            else
                new BatchHandoff(shard, kept.Batch).Begin();
        }
    }

    /// <summary>
    /// Returns whether recovery should start. The replicas' delays are staggered so that they do not preempt each
    /// other.
    /// </summary>
    private bool IsDue(PendingBatch kept)
    {
        int afterMs = shard.View.IsUp(kept.From) ? FinishAfterMs : FinishAfterDownMs;
        afterMs += StaggerMs * Math.Max(shard.View.Map!.ReplicasOf(kept.Batch.Partition).IndexOf(shard.View.Self), 0);
        return shard.Now.MonotonicMicros - kept.SinceMicros >= ((long)afterMs << Math.Min(kept.Attempts, AttemptsShiftMax)) * Instant.MicrosPerMs;
    }

    private ApplyResult Store(WriteBatch set, ushort from, bool isHere, ColdRead? finished)
    {
        _batches.TryGetValue(set.Name, out PendingBatch? kept);
        if (kept is null && _free.Count == 0)
            return Waits(null);
        int slot = kept?.Slot ?? _free.Peek();
        if (shard.IsPersistent)
        {
            Encode(set, _record);
            // The store requires a Find of the key before a Put.
            if (shard.Store.Find(KeyOf(slot), finished, out _, out ColdRead? cold) == FindOutcome.Cold)
                return new ApplyResult(ApplyOutcome.Cold, false, Version.None, false, cold);
            shard.Store.Space.IsSpending = true;
            PutOutcome put = shard.Store.Put(KeyOf(slot), RecordFlags.None, Unsigned128.One, _record.Written);
            shard.Store.Space.IsSpending = false;
            if (put != PutOutcome.Done)
                return ResultOf(ApplyOutcomes.Of(put));
            shard.Outbox.Observe(shard.Store.AppendedOffset);
        }
        if (kept is null)
        {
            _free.Pop();
            kept = new PendingBatch(set, slot);
        }
        else
        {
            Unlink(kept);
            kept.Replace(set);
        }
        kept.From = from;
        kept.IsHere = isHere;
        Track(kept);
        return new ApplyResult(ApplyOutcome.Applied, true, Version.None, false, null);
    }

    private void Track(PendingBatch kept)
    {
        kept.SinceMicros = shard.Now.MonotonicMicros;
        _batches[kept.Batch.Name] = kept;
        ForgetOlder(kept.Batch);
        foreach (BatchEntry part in kept.Batch.Entries)
        {
            _byKey[part.GateKey] = kept;
            if (part.IsPatch)
                // No other write may change the base row before the patch is applied.
                shard.Promises.Pin(part.GateKey, part.Stamp);
        }
    }

    /// <summary>
    /// Drops older batches that share a key with this one. A newer batch proves that they finished or never committed,
    /// because a quorum has voted on the key since. This replica may be the last to have an older batch, if it crashed
    /// before it learned the outcome. Waiting for that batch could deadlock, because the newer batch may need this
    /// replica.
    /// </summary>
    private void ForgetOlder(WriteBatch set)
    {
        foreach (BatchEntry part in set.Entries)
        {
            if (_byKey.TryGetValue(part.GateKey, out PendingBatch? other) && other.Batch.Name != set.Name && StampOf(other, part.GateKey) <= part.Stamp)
                Forget(other.Batch.Name);
        }
    }

    private void Unlink(PendingBatch kept)
    {
        foreach (BatchEntry part in kept.Batch.Entries)
        {
            _byKey.Remove(part.GateKey);
            shard.Promises.Unpin(part.GateKey);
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
    private void RenewFree()
    {
        HashSet<int> taken = [.. _batches.Values.Select(static kept => kept.Slot)];
        _free.Clear();
        for (int slot = SlotsMax - 1; slot >= 0; slot--)
        {
            if (!taken.Contains(slot))
                _free.Push(slot);
        }
    }

    private static Version StampOf(PendingBatch kept, ulong gateKey) => kept.Batch.Entries.First(part => part.GateKey == gateKey).Stamp;

    private static ApplyResult ResultOf(ApplyOutcome outcome) => new(outcome, false, Version.None, false, null);

    private static ApplyResult Waits(ColdRead? cold) => new(cold is null ? ApplyOutcome.Stalled : ApplyOutcome.Cold, false, Version.None, false, cold);

    private static void Encode(WriteBatch batch, ByteWriter record)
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
