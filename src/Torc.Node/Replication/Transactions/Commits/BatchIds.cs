using Torc.Core.Maps;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Issues write batch IDs, and reuses their commit records so that batches leave no rows behind. After a restart the
/// node uses new records, because it cannot know whether replicas still need the old ones. A commit record is the
/// replicated row that decides whether a batch commits.
/// </summary>
internal sealed class BatchIds(ShardForCommits shard)
{
    private readonly List<BatchId> _free = [];
    private ulong _sequence;
    private uint _records;

    /// <summary>
    /// Returns a new batch ID. The partition of its commit record has the same replicas as the given partition, so the
    /// record is available whenever that partition is.
    /// </summary>
    public BatchId Next(ushort partition, bool needsRecord)
    {
        _sequence++;
        for (int index = _free.Count - 1; needsRecord && index >= 0; index--)
        {
            BatchId free = _free[index];
            if (!AreColocated(free.RecordPartition, partition))
                continue;
            _free.RemoveAt(index);
            return free with { Sequence = _sequence };
        }
        uint number = needsRecord ? ++_records : 0;
        Check.That(number >> BatchId.ShardShift == 0);
        uint record = ((uint)shard.Index << BatchId.ShardShift) | number;
        return new BatchId(shard.Clock.Actor.Value, record, partition, _sequence);
    }

    public void Release(BatchId batch) => _free.Add(batch);

    private bool AreColocated(ushort recordPartition, ushort partition)
    {
        ClusterMap map = shard.View.Map!;
        ReadOnlySpan<ushort> recordNodes = map.MembersOf(recordPartition), keyNodes = map.MembersOf(partition);
        // Require the same shard too. A replica can then vote on the keys and update the commit record in one step,
        // which saves a round trip.
        return recordPartition == partition || (shard.ShardOf(recordPartition) == shard.ShardOf(partition)
            && recordNodes.Length == keyNodes.Length && !recordNodes.ContainsAnyExcept(keyNodes)
            && !map.IsMoving(recordPartition) && !map.IsMoving(partition));
    }
}
