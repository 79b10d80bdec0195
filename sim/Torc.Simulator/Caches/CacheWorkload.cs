using Torc.Base;
using Torc.Node;
using Torc.Simulator.Counters;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Caches;

/// <summary>The settings of the clients that fill the nodes with evictable keys.</summary>
public sealed record CacheWorkload
{
    public static CacheWorkload None { get; } = new() { Clients = 0 };

    public int Clients { get; init; } = 3;

    /// <summary>The memory limit of each shard, or 0 to use the limit in the shard's options.</summary>
    public long ShardBytes { get; init; }

    public int ValueBytes { get; init; } = 400;

    /// <summary>Mean pause of a client between two pipelines, in microseconds.</summary>
    public long PauseMeanMicros { get; init; } = 40_000;

    /// <summary>
    /// Adds the cache workload to a run. The nodes evict only keys with a TTL, and only the cache clients write such
    /// keys. The other checkers therefore verify that no other key is evicted, and that no other guarantee breaks when
    /// a cache collects tombstones without waiting for every node.
    /// </summary>
    public static RunSettings Into(RunSettings settings, SeededRandom random)
    {
        EvictionPolicy[] policies = [.. EvictionPolicy.All.Where(static policy => policy.OnlyKeysWithTtl)];
        return settings with
        {
            Cache = new CacheWorkload
            {
                ShardBytes = random.Between(32 << 10, 96 << 10),
                ValueBytes = (int)random.Between(100, 600),
                PauseMeanMicros = random.Between(30_000, 150_000)
            },
            Node = settings.Node with { Eviction = policies[random.Below(policies.Length)] },
            Workload = settings.Workload with { Families = settings.Workload.Families.Replace('e', 'p') },
            Counts = CountWorkload.None,
            Paging = settings.Paging.IsAny ? settings.Paging with { SetsTtls = false } : settings.Paging,
        };
    }
}
