using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.LegacyCommits;

/// <summary>
/// Asks another node to finish an abandoned <see cref="WriteBatch"/>, because this node is not an in-sync replica of
/// the partition.
/// </summary>
internal sealed class BatchHandoff(Shard shard, WriteBatch set) : IRequestOwner
{
    public void Begin()
    {
        Request request = BatchRecovery.NewRequest(shard, CommitBatchCommand.Name, this);
        BatchRecovery.Ask(request, set.WithFullRowsFrom(shard), shard);
        shard.Route(request);
    }

    public void OnEnded(Request request, ReadOnlySpan<byte> reply)
    {
        if (reply.StartsWith("+OK"u8))
            shard.Batches.Forget(set.Name);
        else
            shard.Batches.Tried(set.Name);
    }
}
