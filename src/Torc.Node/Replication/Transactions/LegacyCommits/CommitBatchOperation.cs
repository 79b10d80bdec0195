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
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

internal sealed class CommitBatchOperation : BatchOperation, IResumable
{
    private readonly Request _request;
    private readonly HoldOperation[] _keys;
    private readonly long _clientId;
    private long _storedOffset;
    private bool _isCommitted; // a quorum has stored the batch
    private bool _hasEnded;

    private CommitBatchOperation(ShardForLegacyCommits shard, Request request, HoldOperation[] keys)
        : base(shard, BuildBatch(request, keys), request.WriteLevel)
    {
        _request = request;
        _keys = keys;
        _clientId = request.Session?.Id ?? 0; // saved now, because the request is recycled after its reply
    }

    protected override BatchStep Step => _isCommitted ? BatchStep.Apply : BatchStep.Store;

    /// <summary>Returns the hold on each key of the batch, with null for a hold that has been lost.</summary>
    public static HoldOperation?[] HoldsOf(ShardForLegacyCommits shard, Request request)
    {
        var keys = new HoldOperation?[CommitBatchCommand.EntryCountOf(request)];
        for (int index = 0; index < keys.Length; index++)
        {
            ulong keyHash = StableHash.Hash64(CommitBatchCommand.KeyOf(request, index, out byte keyspace)),
                dbKeyHash = Request.DbKeyHashOf(keyspace, keyHash);
            keys[index] = HoldOperation.Find(shard.ForHolds, dbKeyHash, CommitBatchCommand.HoldIdOf(request, index));
        }
        return keys;
    }

    public static void Run(ShardForLegacyCommits shard, Request request)
    {
        shard.InDoubt.AssignId(request);
        HoldOperation?[] keys = HoldsOf(shard, request);
        if (Array.IndexOf(keys, null) < 0)
        {
            Begin(shard, request, keys!);
            return;
        }
        foreach (HoldOperation? held in keys)
            held?.Unlock();
        if (request.MayBeApplied)
            new BatchRecovery(shard, BatchRecovery.BatchOf(request), request).Begin();
        else
            // Other writers may have changed the rows that the transaction read.
            shard.Replies.Send(request, "$-1\r\n"u8, refused: false);
    }

    private static LegacyBatch BuildBatch(Request request, HoldOperation[] keys)
    {
        var entries = new BatchEntry[keys.Length];
        for (int index = 0; index < entries.Length; index++)
            entries[index] = keys[index].Join(request, CommitBatchCommand.ValueOf(request, index));
        return new LegacyBatch(request.RequestId, request.Partition, entries);
    }

    private static void Begin(ShardForLegacyCommits shard, Request request, HoldOperation[] keys)
    {
        if (keys[0].RefusalOf(request) is { } refusal)
        {
            foreach (HoldOperation held in keys)
                held.Unlock();
            shard.Replies.Error(request, refusal, refused: true);
            return;
        }
        var operation = new CommitBatchOperation(shard, request, keys);
        shard.Operations.Add(operation, shard.Deadline(shard.Options.OperationTimeoutMs));
        operation.StoreBatch(null);
    }

    public void Resume(ColdRead? finished)
    {
        if (_hasEnded)
            return;
        if (_isCommitted)
            ApplyRows(finished);
        else
            StoreBatch(finished);
    }

    private void StoreBatch(ColdRead? finished)
    {
        ApplyResult stored = Shard.LegacyBatches.Accept(Batch, Self, isLocal: true, finished);
        switch (stored.Outcome)
        {
            case ApplyOutcome.Applied:
                DelayReplyUntilDurable(); // the reply must wait until the batch is durable in the local log
                _storedOffset = Shard.Outbox.RequiredLogOffset;
                Send();
                break;
            case ApplyOutcome.Cold or ApplyOutcome.Stalled:
                Shard.Park(this, stored.Cold);
                break;
            case ApplyOutcome.RejectedByPromise or ApplyOutcome.LacksBase:
                End();
                if (_request is { MayBeApplied: true, Owner: null })
                    Shard.Route(_request);
                else
                    Shard.Replies.Send(_request, "$-1\r\n"u8, refused: false); // another coordinator holds the keys
                break;
            default:
                End();
                Shard.Replies.Error(_request, HoldOperation.ErrorOf(stored.Outcome, Shard), refused: true);
                break;
        }
    }

    public override void OnMapChanged(ClusterMap previous, ClusterMap map)
    {
        bool hasMoved = map.EpochOf(Batch.Partition) != Map.EpochOf(Batch.Partition);
        Map = map;
        if (!hasMoved || !IsSent)
            return;
        Shard.Operations.AssignNewId(this);
        if (map.IsReplica(Batch.Partition, Self))
            Send();
        else
            GiveUp();
    }

    public override void OnTimeout() => GiveUp();

    protected override void OnDecided(bool isAcknowledged)
    {
        if (isAcknowledged && _isCommitted)
            EndBatch();
        else if (isAcknowledged)
            OnCommitted();
        else if (!TryAbort())
            GiveUp();
    }

    private void OnCommitted()
    {
        _isCommitted = true;
        Shard.Operations.AssignNewId(this); // a new operation ID discards late replies to the previous step
        Shard.Outbox.RequireDurable(_storedOffset);
        Shard.Replies.Send(_request, "+OK\r\n"u8, refused: false);
        ApplyRows(null);
    }

    private void ApplyRows(ColdRead? finished)
    {
        Shard.Rows.WriterClientId = _clientId;
        ApplyResult applied = Shard.LegacyBatches.Apply(Batch, finished);
        Shard.Rows.WriterClientId = 0;
        if (applied.Outcome == ApplyOutcome.Applied)
            Send();
        else
            Shard.Park(this, applied.Cold);
    }

    /// <summary>Finishes the batch once a quorum has applied all of its rows.</summary>
    private void EndBatch()
    {
        BatchRecovery.Send(Shard, BatchStep.End, Batch);
        Shard.LegacyBatches.Forget(Batch.Key);
        End();
    }

    /// <summary>
    /// Drops a batch that only this node can have stored, so that the transaction runs again. Recovery would commit it,
    /// although the coordinator that preempted it may have changed a key that the transaction only read.
    /// </summary>
    private bool TryAbort()
    {
        bool isOnlyCopy = IsPreemptedEverywhere && _request is { MayBeApplied: false, Owner: null }
            && ReferenceEquals(Shard.LegacyBatches.Find(Batch.Key), Batch); // or a recovery has replaced it
        if (!isOnlyCopy || !Shard.LegacyBatches.Forget(Batch.Key))
            return false;
        End();
        Shard.Outbox.RequireDurable(Shard.Store.AppendedOffset); // otherwise a restart could recover the batch
        Shard.Replies.Send(_request, "$-1\r\n"u8, refused: false);
        return true;
    }

    /// <summary>
    /// Leaves the batch to recovery, on this node or another, which asks a quorum whether it was committed.
    /// </summary>
    private void GiveUp()
    {
        Shard.LegacyBatches.Abandon(Batch.Key);
        End();
        if (_isCommitted)
            return;
        _request.MayBeApplied = true;
        // A request without an owner comes from a client, and routing it again starts a BatchRecovery. Otherwise a
        // recovery sent the request, and only needs to learn that this attempt failed.
        if (_request.Owner is null)
            Shard.Route(_request);
        else
            Shard.Replies.Error(_request, "TIMEOUT too few replicas accepted the write batch", refused: false);
    }

    private void End()
    {
        _hasEnded = true;
        IsSent = false;
        Unregister();
        foreach (HoldOperation held in _keys)
            held.EndBatch();
    }
}
