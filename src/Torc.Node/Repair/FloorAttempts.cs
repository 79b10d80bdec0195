using Torc.Core.Maps;
using Torc.Node.Shards;
using Torc.Storage;

namespace Torc.Node.Repair;

/// <summary>
/// Decides when this node attempts to raise the floor of one of its partitions: when it holds enough tombstones there, the floor could rise by a good part of the age, and every node of the map is up.
/// One attempt at a time in each shard. The first replica begins; the others only when it has not, later by one such part each. A shard that evicts makes more (<see cref="CacheFloors"/>).
/// </summary>
/// <remarks>The age keeps floors from rising for a handful of tombstones, and away from writes under way; no safety hangs on it.</remarks>
internal sealed class FloorAttempts(Shard shard)
{
    /// <summary>A floor rises by at least this part of the age.</summary>
    private const int StepsPerAge = 4;

    private const int PartitionsPerTickMax = 32;

    /// <summary>
    /// Finding tombstones reads every record of a partition. With few records that is always worth it (<see cref="RecordsAlwaysMax"/>). With more it is when one in
    /// <see cref="RecordsPerTombstoneMax"/> is a tombstone, or after <see cref="StepsMax"/> steps.
    /// </summary>
    private const int RecordsAlwaysMax = 16_384;
    private const int RecordsPerTombstoneMax = 64;
    private const int StepsMax = 16;

    /// <summary>Another's attempt asks again much sooner while it lasts; two that ran against each other would both come to nothing.</summary>
    private const int YieldMs = 1_000;

    /// <summary>Without memory for writes tombstones go as soon as no write of their time can be under way: then they are most of what can be freed.</summary>
    private const long AgeWhenFullMs = 10_000;

    /// <summary>An attempt of a cache that cannot go on makes way for those of other partitions.</summary>
    private const int CacheTimeoutMs = 5_000;

    private readonly HashSet<ushort> _underWay = [];
    private readonly CacheFloors _cache = new(shard);
    private long[] _notBeforeMicros = [];
    private int _next;

    public int UnderWay => _underWay.Count;

    /// <summary>A node can take part in raising the floor of a partition.</summary>
    /// <remarks>By a map of before, a node may still listen to one that was removed since, which nobody asks.</remarks>
    public static bool IsReady(Shard shard, ClusterMap map, ushort partition, ushort node) =>
        shard.View.PeerOf(node) is { IsUp: true } peer && peer.MapEpoch == map.Epoch && (!map.IsReplica(partition, node) || peer.IsComplete(partition));

    public bool MayBegin(ClusterMap map, ushort partition) =>
        shard.Now.MonotonicMicros >= _notBeforeMicros[partition] && shard.Owns(partition) && shard.IsComplete(partition) && !map.IsPending(partition) && !_underWay.Contains(partition);

    /// <summary>The stamp is each replica's own: two that make an attempt in the same millisecond have different ones.</summary>
    public void Begin(ClusterMap map, ushort partition, long ageMs, ushort[] leftOut, bool isOfCache)
    {
        ulong stamp = (ulong)(shard.Now.WallMs - ageMs) << Version.CounterBits | (uint)map.ReplicasOf(partition).IndexOf(shard.View.Self);
        var operation = new FloorOperation(shard, partition, stamp, map, leftOut, isOfCache);
        _underWay.Add(partition);
        shard.Operations.Add(operation, shard.Deadline(isOfCache ? Math.Min(CacheTimeoutMs, shard.Options.FloorTimeoutMs) : shard.Options.FloorTimeoutMs));
        operation.Begin();
    }

    public void OnEnded(ushort partition, bool isOfCache, bool wasRaised)
    {
        _underWay.Remove(partition);
        Wait(partition, isOfCache ? _cache.OnEnded(wasRaised) : shard.Store.Cache.Evicts ? YieldMs : StepMs);
    }

    /// <summary>Another replica attempts it.</summary>
    public void OnAsked(ushort partition) => Wait(partition, YieldMs);

    /// <summary>Called each tick.</summary>
    public void Run()
    {
        ClusterMap map = shard.View.Map!;
        if (map.Level < ClusterLevel.GarbageFloors || shard.Options.TombstoneAgeMs <= 0 || !shard.View.ClockIsTrusted)
            return;
        if (_notBeforeMicros.Length == 0)
            _notBeforeMicros = new long[map.PartitionCount];
        _cache.Run(this, map);
        for (int looked = 0; _underWay.Count == 0 && looked < Math.Min(PartitionsPerTickMax, map.PartitionCount); looked++)
        {
            _next = (_next + 1) % map.PartitionCount;
            var partition = (ushort)_next;
            if (!IsDue(map, partition) || !AreAllUp(map, partition))
                continue;
            Begin(map, partition, AgeMs, leftOut: [], isOfCache: false);
            return;
        }
    }

    private void Wait(ushort partition, long milliseconds)
    {
        if (partition < _notBeforeMicros.Length)
            _notBeforeMicros[partition] = Math.Max(_notBeforeMicros[partition], shard.Now.MonotonicMicros + milliseconds * Instant.MicrosPerMs);
    }

    private long AgeMs => shard.Store.IsMemoryFull ? Math.Min(shard.Options.TombstoneAgeMs, AgeWhenFullMs) : shard.Options.TombstoneAgeMs;

    private long StepMs => Math.Max(1, AgeMs / StepsPerAge);

    private bool IsDue(ClusterMap map, ushort partition)
    {
        if (!MayBegin(map, partition))
            return false;
        int place = map.ReplicasOf(partition).IndexOf(shard.View.Self);
        long floorMs = (long)(shard.Garbage.Of(partition).Floor >> Version.CounterBits);
        long risesByMs = shard.Now.WallMs - AgeMs - floorMs;
        return risesByMs >= StepMs * (place + 1) && IsWorthReading(partition, risesByMs >= StepMs * StepsMax);
    }

    private bool IsWorthReading(ushort partition, bool isLongAgo)
    {
        for (int keyspace = 0; keyspace < KeyspaceSettings.UserKeyspacesMax; keyspace++)
        {
            PartitionCounts counts = shard.Store.Counts((byte)keyspace, partition);
            long tombstones = counts.Records - counts.Live;
            if (tombstones > 0 && (isLongAgo || counts.Records <= RecordsAlwaysMax || counts.Records / tombstones <= RecordsPerTombstoneMax))
                return true;
        }
        return false;
    }

    private bool AreAllUp(ClusterMap map, ushort partition)
    {
        foreach (NodeInfo node in map.Nodes)
        {
            if (node.Id != shard.View.Self && !IsReady(shard, map, partition, node.Id))
                return false;
        }
        return true;
    }
}
