using Torc.Core.Maps;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Issues write batch IDs, and reuses their commit records so that batches leave no rows behind. After a restart the
/// node uses new records, because it cannot know whether replicas still need the old ones, and
/// <see cref="RecordSweep"/> deletes those. A commit record is the replicated row that decides whether a batch commits.
/// </summary>
internal sealed class BatchIds(ShardForCommits shard)
{
    /// <summary>After this many abandoned records, the shard begins a new series, so that they get deleted.</summary>
    public const int AbandonedMax = 64;

    /// <summary>The position of the random seed in an actor ID.</summary>
    private const int SeedShift = 16;

    private readonly List<BatchId> _free = [];
    private ulong _sequence;
    private ulong? _actor; // null during the first series
    private uint _records, _laterSeries;
    private int _abandoned;

    public RecordSeries Series => new(_actor ?? shard.Clock.Actor.Value, (ushort)shard.Index);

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
        return new BatchId(Series.Actor, record, partition, _sequence);
    }

    public void Release(BatchId batch)
    {
        if (batch.Series == Series)
            _free.Add(batch);
    }

    /// <summary>Gives up a record that replicas may still need, because they have not confirmed its batch.</summary>
    public void Abandon(BatchId batch)
    {
        if (batch.Series == Series && ++_abandoned == AbandonedMax)
            BeginSeries(shard.Clock.Actor.Value ^ ((ulong)++_laterSeries << SeedShift));
    }

    /// <summary>Stops using the present records. The actor must be one that this shard has never used.</summary>
    public void BeginSeries(ulong actor)
    {
        _actor = actor;
        _free.Clear();
        _records = 0;
        _abandoned = 0;
    }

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
