// Finishes a write batch that its coordinator has abandoned, either for a client's retried commit or for a replica that
// still has the batch (PendingBatches).
//
// Recovery takes a hold (a lock at the coordinator) on each key of the batch. A hold reads the row from a quorum, whose
// replicas promise to reject older writes, which stops the old coordinator. The rows then decide the outcome:
//
//   - A row records the batch. A quorum stored it, so it is committed. Missing rows are written, and existing ones
//     are written again, because too few replicas may have them.
//   - All rows are as they were before. The outcome is open, and no command has relied on it, so it is written now.
//   - A row has another read-modify-write. The batch finished earlier or never committed, because a quorum that
//     stores a batch gives no promises for its keys until it has finished. The batch is dropped.
//
// A later plain write replaces the batch's row for its key. A patch needs the row that it applies to, but a quorum may
// show a newer row from an uncommitted write. Then only a replica that stores the batch can finish it, because it has
// preserved that row.

using Torc.Core.Cells;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Operations;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Replication.LegacyCommits;

internal sealed class BatchRecovery(Shard shard, WriteBatch set, Request? client) : IRequestOwner, IResumable
{
    /// <summary>The state of a key's current row, relative to the batch.</summary>
    public enum Found
    {
        /// <summary>The row is older than the batch.</summary>
        Before,

        /// <summary>The row contains the batch's write.</summary>
        Made,

        /// <summary>A later plain write has replaced the row.</summary>
        Replaced,

        /// <summary>A later read-modify-write has changed the row, or may have deleted it.</summary>
        Passed,

        /// <summary>The batch's entry is a patch, and this is not the row that it applies to.</summary>
        WithoutBase,
    }

    private readonly ulong _lockId = StableHash.Combine(set.Name.Number, shard.Clock.Stamp(shard.Now, Version.None).Stamp);
    private int _waiting;
    private bool _isCommitting, _isCommitted;

    /// <summary>Reconstructs the batch from the arguments of a retried commit request.</summary>
    public static WriteBatch BatchOf(Request request)
    {
        var parts = new BatchEntry[CommitBatchCommand.EntryCountOf(request)];
        for (int part = 0; part < parts.Length; part++)
        {
            ReadOnlySpan<byte> key = CommitBatchCommand.KeyOf(request, part, out byte keyspace);
            parts[part] = BatchEntry.Of(keyspace, key, CommitBatchCommand.VersionOf(request, part), CommitBatchCommand.ValueOf(request, part));
        }
        return new WriteBatch(request.RequestId, request.Partition, parts);
    }

    /// <summary>Fills in a request to commit the batch, without naming the holds that it was first run under.</summary>
    public static void Ask(Request request, WriteBatch set, Shard shard)
    {
        foreach (BatchEntry part in set.Entries)
            CommitBatchCommand.Add(request.Arguments, part.Keyspace, part.Key, hold: 0, part.ValueAt(shard.Now.WallMs), part.Stamp);
        (request.RequestId, request.MayBeApplied) = (set.Name, true);
        request.RouteByKey(1, shard.View.Map!);
    }

    public void Begin()
    {
        _waiting = set.Entries.Length;
        foreach (BatchEntry part in set.Entries)
        {
            Request request = NewRequest(LockCommands.Lock);
            request.Keyspace = part.Keyspace;
            request.RequestId = WriteBatch.FinisherOf(set.Name);
            request.Arguments.Add(part.Key);
            NumberArgument.Add(request.Arguments, _lockId);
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
        LockOperation?[] held = [.. set.Entries.Select(part => LockOperation.Find(shard, part.GateKey, _lockId))];
        BatchEntry[] parts = [.. set.Entries.Select((part, index) =>
            held[index] is { } key && part.LacksBaseIn(key.Row)
            ? part.WithFullRowFrom(shard, set.Partition)
            : part)];
        Found[] found = [.. parts.Select((part, index) => held[index] is { } key ? Look(part, key.Row) : Found.Passed)];
        bool isOver = IsOver(found);
        bool isLacking = Array.IndexOf(held, null) >= 0 || (!isOver && Array.IndexOf(found, Found.WithoutBase) >= 0);
        Request keep = NewRequest(CommitBatchCommand.Name);
        for (int index = 0; index < held.Length; index++)
        {
            BatchEntry part = parts[index];
            bool isWritten = !isLacking && !isOver && found[index] is Found.Before or Found.Made;
            if (isWritten)
                CommitBatchCommand.Add(
                    keep.Arguments, part.Keyspace, part.Key, _lockId,
                    found[index] == Found.Made ? held[index]!.Value : part.ValueAt(shard.Now.WallMs), part.Stamp);
            else
                held[index]?.Unlock();
        }
        if (isLacking)
        {
            End(isDone: false);
        }
        else if (isOver || keep.Arguments.Count == 1)
        {
            Drop();
            End(isDone: !isOver);
        }
        else
        {
            _isCommitting = true;
            _waiting = 1;
            keep.RequestId = set.Name;
            keep.RouteByKey(1, shard.View.Map!);
            CommitBatchOperation.Run(shard, keep);
        }
    }

    /// <summary>
    /// Returns true if the batch finished earlier or never committed, so that none of it may be written.
    /// </summary>
    public static bool IsOver(Found[] found) => Array.IndexOf(found, Found.Made) < 0 && Array.IndexOf(found, Found.Passed) >= 0;

    /// <summary>
    /// Classifies a row. A replica that stores the batch can lose a patch's base row only to a flush or to expiry, so
    /// on such a replica a missing base counts as replaced.
    /// </summary>
    private Found Look(BatchEntry part, in RowView row) =>
        Look(set.Name, part, row, shard.GcWatermarks.InEffect(set.Partition)) is var found
            && found == Found.WithoutBase && client is null ? Found.Replaced : found;

    public static Found Look(RequestId name, BatchEntry part, in RowView row, ulong garbageFloor)
    {
        if (row.MaxVersion == part.Stamp || RowChanges.TryFind(row.Changes, name, out _))
            return Found.Made;
        // The tombstone of a later delete may already have been collected.
        if (row.IsAbsent && part.Stamp.Stamp <= garbageFloor)
            return Found.Passed;
        if (part.LacksBaseIn(row))
            return Found.WithoutBase;
        if (row.MaxVersion < part.Stamp)
            return Found.Before;
        return row.NamesChanges ? Found.Passed : Found.Replaced;
    }

    /// <summary>Discards the batch on all replicas, so that none of them tries to recover it again.</summary>
    private void Drop()
    {
        shard.Batches.Forget(set.Name);
        Send(shard, BatchStep.Drop, set);
        // A former replica that handed the batch over is not covered by Send. Unless it is notified too, it retries
        // forever and keeps renewing the promises.
        if (client is { Session: null, Owner: null } && !shard.View.Map!.IsMember(set.Partition, client.OriginNode))
            WriteBatchMessage.Write(shard.Outbox.Immediate(client.OriginNode), 0, BatchStep.Drop, set);
    }

    /// <summary>Sends a step to all other replicas, without waiting for their replies.</summary>
    public static void Send(Shard shard, BatchStep step, WriteBatch set)
    {
        foreach (ushort node in shard.View.Map!.MembersOf(set.Partition))
        {
            if (node != shard.View.Self && shard.View.IsUp(node))
                WriteBatchMessage.Write(shard.Outbox.Immediate(node), 0, step, set);
        }
    }

    private void End(bool isDone)
    {
        shard.Batches.Tried(set.Name);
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

    public static Request NewRequest(Shard shard, string command, IRequestOwner owner)
    {
        CommandSpec spec = shard.Commands.Find(command)!;
        var request = new Request { Spec = spec, Kind = spec.Kind, Protocol = RespProtocol.Resp2, Owner = owner, OriginNode = shard.View.Self };
        request.Arguments.Add(spec.NameBytes);
        return request;
    }
}
