using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// Asks another node to finish an abandoned <see cref="LegacyBatch"/> (a transaction's writes to one partition, in the
/// older commit protocol), because this node is not an in-sync replica of the partition.
/// </summary>
internal sealed class BatchHandoff(ShardForLegacyCommits shard, LegacyBatch batch) : IRequestOwner
{
    public void Begin()
    {
        Request request = BatchRecovery.NewRequest(shard, CommitBatchCommand.Name, this);
        // The batch may contain diffs. Send full rows where possible, because the other node may lack their base rows.
        BatchRecovery.BuildCommitRequest(request, batch.WithFullRowsFrom(shard), shard);
        shard.Route(request);
    }

    public void OnEnded(Request request, ReadOnlySpan<byte> reply)
    {
        if (reply.StartsWith("+OK"u8))
            shard.LegacyBatches.Forget(batch.Key);
        else
            shard.LegacyBatches.OnAttemptEnded(batch.Key);
    }
}
