using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;

namespace Torc.Commands.PrefixIndexes;

/// <summary>
/// A job that is answered from a prefix index. Replicas are compared by the index's digests, so writes to other keys do
/// not affect it.
/// </summary>
internal abstract class PrefixIndexJob : ShardJob
{
    /// <summary>So often it looks again at once: a small store is walked sooner than the next tick comes.</summary>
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

    /// <summary>For <see cref="ShardJob.Open"/>.</summary>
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

    /// <summary>A partition at the job's time, whose digest is noted. Null: the job has to wait for it, or has failed.</summary>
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
