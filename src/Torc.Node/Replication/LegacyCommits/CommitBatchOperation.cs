// Commits a transaction's writes to several keys of one partition atomically.
//
//   1. Each key is held, that is, locked at its coordinator (HoldOperation), and a quorum has promised to accept
//      nothing older than its new row.
//   2. The batch is sent to all replicas (PendingBatches). A replica that has since given a newer promise refuses
//      all of it. When a quorum has logged the batch, it is committed, and the client is answered.
//   3. The replicas apply the rows. When a quorum has done so, the batch is finished, and the holds are released.
//
// If the operation cannot continue, the batch stays on the replicas that have it, and BatchRecovery finishes it.

using Torc.Core.Maps;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Operations;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.LegacyCommits;

internal sealed class CommitBatchOperation : BatchOperation, IResumable
{
    private readonly Request _request;
    private readonly LockOperation[] _keys;
    private readonly long _author;
    private long _takenOffset;
    private bool _isCommitted; // a quorum has stored the batch
    private bool _hasEnded;

    private CommitBatchOperation(Shard shard, Request request, LockOperation[] keys)
        : base(shard, Join(request, keys), request.WriteLevel)
    {
        _request = request;
        _keys = keys;
        _author = request.Session?.Id ?? 0; // saved now, because the request is recycled after its reply
    }

    protected override BatchStep Step => _isCommitted ? BatchStep.Apply : BatchStep.Store;

    /// <summary>Returns the hold on each key of the batch, with null for a hold that has been lost.</summary>
    public static LockOperation?[] LocksOf(Shard shard, Request request)
    {
        var keys = new LockOperation?[CommitBatchCommand.EntryCountOf(request)];
        for (int part = 0; part < keys.Length; part++)
        {
            ulong keyHash = StableHash.Hash64(CommitBatchCommand.KeyOf(request, part, out byte keyspace)), gateKey = Request.GateKeyOf(keyspace, keyHash);
            keys[part] = LockOperation.Find(shard, gateKey, CommitBatchCommand.LockIdOf(request, part));
        }
        return keys;
    }

    public static void Run(Shard shard, Request request)
    {
        shard.InDoubt.AssignId(request);
        LockOperation?[] keys = LocksOf(shard, request);
        if (Array.IndexOf(keys, null) < 0)
        {
            Begin(shard, request, keys!);
            return;
        }
        foreach (LockOperation? held in keys)
            held?.Unlock();
        if (request.MayBeApplied)
            new BatchRecovery(shard, BatchRecovery.BatchOf(request), request).Begin();
        else
            // Other writers may have changed the rows that the transaction read.
            shard.Replies.Send(request, "$-1\r\n"u8, refused: false);
    }

    private static WriteBatch Join(Request request, LockOperation[] keys)
    {
        var parts = new BatchEntry[keys.Length];
        for (int part = 0; part < parts.Length; part++)
            parts[part] = keys[part].Join(request, CommitBatchCommand.ValueOf(request, part));
        return new WriteBatch(request.RequestId, request.Partition, parts);
    }

    private static void Begin(Shard shard, Request request, LockOperation[] keys)
    {
        if (keys[0].RefusalOf(request) is { } refusal)
        {
            foreach (LockOperation held in keys)
                held.Unlock();
            shard.Replies.Error(request, refusal, refused: true);
            return;
        }
        var operation = new CommitBatchOperation(shard, request, keys);
        shard.Operations.Add(operation, shard.Deadline(shard.Options.OperationTimeoutMs));
        operation.Take(null);
    }

    public void Resume(ColdRead? finished)
    {
        if (_hasEnded)
            return;
        if (_isCommitted)
            ApplyRows(finished);
        else
            Take(finished);
    }

    private void Take(ColdRead? finished)
    {
        ApplyResult taken = Shard.Batches.Take(Batch, Self, isHere: true, finished);
        switch (taken.Outcome)
        {
            case ApplyOutcome.Applied:
                RememberObserved();
                _takenOffset = Shard.Outbox.Barrier;
                Send();
                break;
            case ApplyOutcome.Cold or ApplyOutcome.Stalled:
                Shard.Park(this, taken.Cold);
                break;
            case ApplyOutcome.Promised or ApplyOutcome.LacksBase:
                End();
                if (_request is { MayBeApplied: true, Owner: null })
                    Shard.Route(_request);
                else
                    Shard.Replies.Send(_request, "$-1\r\n"u8, refused: false); // another coordinator holds the keys
                break;
            default:
                End();
                Shard.Replies.Error(_request, LockOperation.ErrorOf(taken.Outcome, Shard), refused: true);
                break;
        }
    }

    public override void OnMapChanged(ClusterMap previous, ClusterMap map)
    {
        bool hasMoved = map.EpochOf(Batch.Partition) != Map.EpochOf(Batch.Partition);
        Map = map;
        if (!hasMoved || !IsSent)
            return;
        Shard.Operations.Renew(this);
        if (map.IsReplica(Batch.Partition, Self))
            Send();
        else
            GiveUp();
    }

    public override void OnTimeout() => GiveUp();

    protected override void OnDecided(bool isAcknowledged)
    {
        if (!isAcknowledged)
            GiveUp();
        else if (_isCommitted)
            EndBatch();
        else
            OnCommitted();
    }

    private void OnCommitted()
    {
        _isCommitted = true;
        Shard.Operations.Renew(this); // a new operation ID discards late replies to the previous step
        Shard.Outbox.Observe(_takenOffset);
        Shard.Replies.Send(_request, "+OK\r\n"u8, refused: false);
        ApplyRows(null);
    }

    private void ApplyRows(ColdRead? finished)
    {
        Shard.Rows.Author = _author;
        ApplyResult made = Shard.Batches.Apply(Batch, finished);
        Shard.Rows.Author = 0;
        if (made.Outcome == ApplyOutcome.Applied)
            Send();
        else
            Shard.Park(this, made.Cold);
    }

    /// <summary>Finishes the batch once a quorum has applied all of its rows.</summary>
    private void EndBatch()
    {
        BatchRecovery.Send(Shard, BatchStep.End, Batch);
        Shard.Batches.Forget(Batch.Name);
        End();
    }

    /// <summary>
    /// Leaves the batch to recovery, on this node or another, which asks a quorum whether it was committed.
    /// </summary>
    private void GiveUp()
    {
        Shard.Batches.Leave(Batch.Name);
        End();
        if (_isCommitted)
            return;
        _request.MayBeApplied = true;
        if (_request.Owner is null)
            Shard.Route(_request);
        else
            Shard.Replies.Error(_request, "TIMEOUT too few replicas accepted the write batch", refused: false);
    }

    private void End()
    {
        _hasEnded = true;
        IsSent = false;
        Leave();
        foreach (LockOperation held in _keys)
            held.EndBatch();
    }
}
