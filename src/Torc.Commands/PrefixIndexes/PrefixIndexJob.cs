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
    private PrefixIndex _roster = null!;
    private int _waits;
    private long _beganMicros;

    public override bool HasDigests => _digests.Count == Partitions.Length;

    public override ulong DigestOf(ushort partition) => _digests[partition];

    public override void TryDigest()
    {
        foreach (ushort partition in Partitions)
            TryLookAt(partition);
    }

    public override IEnumerable<PendingIoWait> List(KeyListing keys)
    {
        foreach (ushort partition in Partitions)
        {
            PrefixIndexPartition? part;
            while ((part = TryLookAt(partition)) is null)
                yield return ForBuild();
            foreach ((byte[] key, PrefixIndexEntry entry) in part.Present.OrderBy(static entry => entry.Value.Mark))
                keys.Add(partition, key, entry.Mark);
        }
    }

    /// <summary>
    /// Gets or creates the index, from <see cref="ShardJob.Open"/>. Fails the task if there are too many indexes.
    /// </summary>
    protected bool TryUse(PrefixIndexScope subject)
    {
        _beganMicros = Shard.Now.MonotonicMicros;
        if (Shard.Rosters.Use(Keyspace, subject) is { } roster)
            _roster = roster;
        else
            Fail($"ERR more than {ShardPrefixIndexes.RostersMax} prefixes were watched within a minute; have clients "
                + "watch a shared prefix");
        return Error is null;
    }

    protected PendingIoWait ForBuild() => _waits++ < EagerWaitsMax ? PendingIoWait.ForOthers : PendingIoWait.Later;

    /// <summary>
    /// Returns a partition's index as of the query's time, and records its digest. Returns null if the index is not
    /// ready or the task has failed.
    /// </summary>
    protected PrefixIndexPartition? TryLookAt(ushort partition)
    {
        if (_roster.GivenUp is { } why)
        {
            Fail(why);
            return null;
        }
        PrefixIndexPartition part = _roster[partition];
        if (!part.IsReady)
        {
            if (part.Failure is { } failure && failure.Micros >= _beganMicros)
                Fail(failure.Error);
            _roster.Build();
            return null;
        }
        part.MoveTo(WallMs);
        _digests[partition] = part.Digest;
        return part;
    }
}
