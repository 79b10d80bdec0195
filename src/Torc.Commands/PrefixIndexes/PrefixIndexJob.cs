using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;

namespace Torc.Commands.PrefixIndexes;

/// <summary>
/// A shard's task in a scatter-gather query that is answered from a prefix index. Replicas are compared by the index's
/// digests, so writes to other keys do not affect the query.
/// </summary>
internal abstract class PrefixIndexJob : ShardJob
{
    /// <summary>
    /// How many times the task polls the index before it starts to wait for timer ticks, because scanning a small store
    /// takes less than one tick.
    /// </summary>
    private const int EagerWaitsMax = 1_024;

    private readonly Dictionary<ushort, ulong> _digests = [];
    private int _waits;
    private long _beganMicros;

    public override bool HasDigests => _digests.Count == Partitions.Length;

    protected PrefixIndex Index { get; private set; } = null!;

    public override ulong DigestOf(ushort partition) => _digests[partition];

    public override void TryDigest()
    {
        foreach (ushort partition in Partitions)
            TryGetPartition(partition);
    }

    public override IEnumerable<PendingIoWait> List(KeyListing keys)
    {
        foreach (ushort partition in Partitions)
        {
            PrefixIndexPartition? partitionIndex;
            while ((partitionIndex = TryGetPartition(partition)) is null)
                yield return WaitForBuild();
            foreach ((byte[] key, PrefixIndexEntry entry) in partitionIndex.LiveEntries.OrderBy(static entry => entry.Value.Fingerprint))
                keys.Add(partition, key, entry.Fingerprint);
        }
    }

    /// <summary>
    /// Gets or creates the index, from <see cref="ShardJob.Open"/>. Fails the task if there are too many indexes.
    /// </summary>
    protected bool TryOpenIndex(PrefixIndexScope scope)
    {
        _beganMicros = Shard.Now.MonotonicMicros;
        if (Shard.PrefixIndexes.GetOrCreate(Keyspace, scope) is { } index)
            Index = index;
        else
            Fail($"ERR more than {ShardPrefixIndexes.IndexesMax} prefixes were watched within a minute; have clients "
                + "watch a shared prefix");
        return Error is null;
    }

    protected PendingIoWait WaitForBuild() => _waits++ < EagerWaitsMax ? PendingIoWait.Yield : PendingIoWait.NextTickOrLogWrite;

    /// <summary>
    /// Returns a partition's index as of the query's time, and records its digest. Returns null if the index is not
    /// ready or the task has failed.
    /// </summary>
    protected PrefixIndexPartition? TryGetPartition(ushort partition)
    {
        if (Index.AbandonReason is { } reason)
        {
            Fail(reason);
            return null;
        }
        PrefixIndexPartition partitionIndex = Index[partition];
        if (!partitionIndex.IsReady)
        {
            if (partitionIndex.Failure is { } failure && failure.Micros >= _beganMicros)
                Fail(failure.Error);
            Index.Build();
            return null;
        }
        partitionIndex.EvaluateExpiryAt(WallMs);
        _digests[partition] = partitionIndex.Digest;
        return partitionIndex;
    }
}
