using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// The replica's side of the older commit protocol. It stores, applies or discards a write batch (a transaction's
/// writes to one partition), as each <see cref="LegacyBatchMessage"/> requests.
/// </summary>
internal sealed class BatchRequests(ShardForLegacyCommits shard)
{
    /// <summary>Performs the step that a message requests. Returns false if the message is malformed.</summary>
    public bool TryHandle(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!LegacyBatchMessage.TryRead(message, out LegacyBatchMessage step))
            return false;
        PendingBatches batches = shard.LegacyBatches;
        var key = new LegacyBatchKey(message.Partition, step.BatchId);
        switch (step.Step)
        {
            case BatchStep.Store:
                foreach (BatchEntry entry in step.Batch!.Entries)
                    shard.Clock.Observe(entry.Stamp);
                Answer(from, message, step, batches.Accept(step.Batch, from, isLocal: false, finished));
                break;
            case BatchStep.Apply or BatchStep.ApplyFull:
                if ((step.Batch ?? batches.Find(key)) is { } batch)
                    Answer(from, message, step, batches.Apply(batch, finished));
                else
                    // Ask the sender for the entire batch.
                    Answer(from, message, step.Operation, WriteStatus.NeedsFullRow, Version.None);
                break;
            case BatchStep.End when batches.Find(key) is { } ended:
                ApplyResult applied = batches.Apply(ended, finished);
                if (applied.Outcome == ApplyOutcome.Applied)
                    batches.Forget(key);
                else
                    // Queue the message to be handled again. If that is refused, the batch stays stored, and
                    // BatchRecovery applies it after a timeout.
                    shard.ReplicaRequests.TryPark(from, message, applied.Cold);
                break;
            case BatchStep.Drop:
                batches.Forget(key);
                break;
        }
        return true;
    }

    private void Answer(ushort from, in PeerMessage message, in LegacyBatchMessage step, in ApplyResult result)
    {
        bool waits = result.Outcome is ApplyOutcome.Cold or ApplyOutcome.Stalled; // for a disk read or log space
        if (waits && shard.ReplicaRequests.TryPark(from, message, result.Cold))
            return;
        WriteStatus status = result.Outcome switch
        {
            ApplyOutcome.Applied => WriteStatus.Applied,
            ApplyOutcome.RejectedByPromise => WriteStatus.Promised, // blocked by a newer Paxos promise
            ApplyOutcome.LacksBase when step.Batch is { HasPatches: true } => WriteStatus.NeedsFullRow,
            _ => WriteStatus.Refused,
        };
        Answer(from, message, step.Operation, status, result.Winner); // Winner: the version that blocked the batch
    }

    private void Answer(ushort from, in PeerMessage message, ulong operation, WriteStatus status, Version winner) =>
        new WriteReply(operation, status, shard.IsInSync(message.Partition), winner)
            .Write(shard.Outbox.WhenDurable(from), message.Partition);
}
