// Finishes a write batch that its coordinator has abandoned, either for a client's retried commit or for a replica that
// still has the batch (PendingBatches).
//
// Recovery takes a hold (a lock at the coordinator) on each key of the batch. A hold reads the row from a quorum, whose
// replicas promise to reject older writes, which stops the old coordinator. The rows then decide the outcome:
//
//   - Some row already has the batch's write. Rows are applied only after the commit, so the batch is committed.
//     All its rows are written, including those that were found, because too few replicas may have them.
//   - All rows are older than the batch. No client has seen either outcome, so recovery commits the batch now.
//   - No row has the batch's write, and a later read-modify-write (such as INCR) has changed one. That needed a
//     quorum's promises, which replicas withhold while they store an unfinished batch for the key. So the batch
//     either finished earlier or never committed, and it is dropped.
//
// A key that a later plain write (such as SET) has overwritten is skipped. A batch's entry may be a patch: a diff from
// a base row. If the quorum returns a different row, left by an uncommitted write, then only a replica that stores the
// batch can finish it, because that replica has kept the base row.

using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

internal sealed class BatchRecovery(ShardForLegacyCommits shard, LegacyBatch batch, Request? client)
    : IRequestOwner, IResumable
{
    /// <summary>The state of a key's current row, relative to the batch.</summary>
    public enum RowState
    {
        /// <summary>The row is older than the batch.</summary>
        Older,

        /// <summary>The row contains the batch's write.</summary>
        Applied,

        /// <summary>A later plain write has replaced the row.</summary>
        Replaced,

        /// <summary>A later read-modify-write has changed the row, or may have deleted it.</summary>
        Superseded,

        /// <summary>The batch's entry is a patch, and this is not the row that it applies to.</summary>
        LacksBase,
    }

    private readonly ulong _holdId = StableHash.Combine(batch.Id.Number, shard.Clock.Stamp(shard.Now, Version.None).Stamp);
    private int _waiting;
    private bool _isCommitting, _isCommitted;

    /// <summary>Reconstructs the batch from the arguments of a retried commit request.</summary>
    public static LegacyBatch BatchOf(Request request)
    {
        var entries = new BatchEntry[CommitBatchCommand.EntryCountOf(request)];
        for (int index = 0; index < entries.Length; index++)
        {
            ReadOnlySpan<byte> key = CommitBatchCommand.KeyOf(request, index, out byte keyspace);
            entries[index] = BatchEntry.Of(
                keyspace, key, CommitBatchCommand.VersionOf(request, index),
                CommitBatchCommand.ValueOf(request, index));
        }
        return new LegacyBatch(request.RequestId, request.Partition, entries);
    }

    /// <summary>Fills in a request to commit the batch, without naming the holds that it was first run under.</summary>
    public static void BuildCommitRequest(Request request, LegacyBatch batch, ShardCore shard)
    {
        foreach (BatchEntry entry in batch.Entries)
            CommitBatchCommand.Add(
                request.Arguments, entry.Keyspace, entry.Key, hold: 0, entry.ValueAt(shard.Now.EarliestMs),
                entry.Stamp);
        (request.RequestId, request.MayBeApplied) = (batch.Id, true);
        request.RouteByKey(1, shard.View.Map!);
    }

    public void Begin()
    {
        _waiting = batch.Entries.Length;
        foreach (BatchEntry entry in batch.Entries)
        {
            Request request = NewRequest(HoldCommands.Hold);
            request.Keyspace = entry.Keyspace;
            request.RequestId = LegacyBatch.RecoveryIdOf(batch.Id);
            request.Arguments.Add(entry.Key);
            NumberArgument.Add(request.Arguments, _holdId);
            request.RouteByKey(1, shard.View.Map!);
            shard.RunHere(request);
        }
    }

    public void OnEnded(Request request, ReadOnlySpan<byte> reply)
    {
        _isCommitted = reply.StartsWith("+OK"u8);
        if (--_waiting == 0)
            shard.Park(this, null); // resume later, because the operation that replied is still on the call stack
    }

    public void Resume(ColdRead? finished)
    {
        if (_isCommitting)
            End(_isCommitted);
        else
            Decide();
    }

    private void Decide()
    {
        HoldOperation?[] held =
            [.. batch.Entries.Select(entry => HoldOperation.Find(shard.ForHolds, entry.DbKeyHash, _holdId))];
        BatchEntry[] entries = [.. batch.Entries.Select((entry, index) =>
            held[index] is { } key && entry.LacksBaseIn(key.Row)
            ? entry.WithFullRowFrom(shard, batch.Partition)
            : entry)];
        RowState[] found = [.. entries.Select((entry, index) =>
            held[index] is { } key ? Classify(entry, key.Row) : RowState.Superseded)];
        bool isObsolete = IsObsolete(found);
        bool isMissingRows = Array.IndexOf(held, null) >= 0 || (!isObsolete && Array.IndexOf(found, RowState.LacksBase) >= 0);
        Request commit = NewRequest(CommitBatchCommand.Name);
        for (int index = 0; index < held.Length; index++)
        {
            BatchEntry entry = entries[index];
            bool isWritten = !isMissingRows && !isObsolete && found[index] is RowState.Older or RowState.Applied;
            if (isWritten)
                CommitBatchCommand.Add(
                    commit.Arguments, entry.Keyspace, entry.Key, _holdId,
                    found[index] == RowState.Applied ? held[index]!.Value : entry.ValueAt(shard.Now.EarliestMs),
                    entry.Stamp);
            else
                held[index]?.Unlock();
        }
        if (isMissingRows)
        {
            End(isDone: false);
        }
        else if (isObsolete || commit.Arguments.Count == 1) // only the command's name, so no key
        {
            Drop();
            End(isDone: !isObsolete);
        }
        else
        {
            _isCommitting = true;
            _waiting = 1;
            commit.RequestId = batch.Id;
            commit.RouteByKey(1, shard.View.Map!);
            CommitBatchOperation.Run(shard, commit);
        }
    }

    /// <summary>
    /// Returns true if the batch finished earlier or never committed, so that none of it may be written.
    /// </summary>
    public static bool IsObsolete(RowState[] found) =>
        Array.IndexOf(found, RowState.Applied) < 0 && Array.IndexOf(found, RowState.Superseded) >= 0;

    /// <summary>
    /// Classifies a row. Without a client, recovery is running on a replica that stores the batch. Such a replica keeps
    /// a patch's base row unless the key is flushed or expires, so a missing base counts as a later write.
    /// </summary>
    private RowState Classify(BatchEntry entry, in RowView row) =>
        Classify(batch.Id, entry, row, shard.GcWatermarks.InEffect(batch.Partition)) is var found
            && found == RowState.LacksBase && client is null ? RowState.Replaced : found;

    public static RowState Classify(RequestId batchId, BatchEntry entry, in RowView row, ulong gcWatermark)
    {
        if (row.MaxVersion == entry.Stamp || RowRequestIds.TryFind(row.RequestIds, batchId, out _))
            return RowState.Applied;
        // The tombstone of a later delete may already have been collected.
        if (row.IsAbsent && entry.Stamp.Stamp <= gcWatermark)
            return RowState.Superseded;
        if (entry.LacksBaseIn(row))
            return RowState.LacksBase;
        if (row.MaxVersion < entry.Stamp)
            return RowState.Older;
        return row.HasRequestIds ? RowState.Superseded : RowState.Replaced; // plain writes record no request IDs
    }

    /// <summary>Discards the batch on all replicas, so that none of them tries to recover it again.</summary>
    private void Drop()
    {
        shard.LegacyBatches.Forget(batch.Key);
        Send(shard, BatchStep.Drop, batch);
        // The request may come from a former replica that still stores the batch, which Send does not reach. Unless it
        // drops the batch too, it requests recovery forever, and each attempt locks the keys again.
        if (client is { Session: null, Owner: null } && !shard.View.Map!.IsMember(batch.Partition, client.OriginNode))
            LegacyBatchMessage.Write(shard.Outbox.Immediate(client.OriginNode), 0, BatchStep.Drop, batch);
    }

    /// <summary>Sends a step to all other replicas, without waiting for their replies.</summary>
    public static void Send(ShardCore shard, BatchStep step, LegacyBatch batch)
    {
        foreach (ushort node in shard.View.Map!.MembersOf(batch.Partition))
        {
            if (node != shard.View.Self && shard.View.IsUp(node))
                LegacyBatchMessage.Write(shard.Outbox.Immediate(node), 0, step, batch);
        }
    }

    private void End(bool isDone)
    {
        shard.LegacyBatches.OnAttemptEnded(batch.Key);
        if (client is null)
            return;
        if (isDone)
            shard.Replies.Send(client, "+OK\r\n"u8, refused: false);
        else
            shard.Replies.Error(
                client,
                "TIMEOUT the outcome is not known: the transaction changed either all or none of its keys in this "
                + "partition; read them before you retry",
                refused: false);
    }

    private Request NewRequest(string command) => NewRequest(shard, command, this);

    public static Request NewRequest(ShardForLegacyCommits shard, string command, IRequestOwner owner)
    {
        CommandSpec spec = shard.Commands.Find(command)!;
        var request = new Request
        {
            Spec = spec,
            Kind = spec.Kind,
            Protocol = RespProtocol.Resp2,
            Owner = owner,
            OriginNode = shard.View.Self
        };
        request.Arguments.Add(spec.NameBytes);
        return request;
    }
}
