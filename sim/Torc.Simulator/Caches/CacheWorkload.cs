using Torc.Base;
using Torc.Node;
using Torc.Simulator.Counts;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Caches;

/// <summary>What clients do that fill nodes with keys which may be evicted.</summary>
public sealed record CacheWorkload
{
    public static CacheWorkload None { get; } = new() { Clients = 0 };

    public int Clients { get; init; } = 3;

    /// <summary>Memory of each shard; 0: that of its options.</summary>
    public long ShardBytes { get; init; }

    public int ValueBytes { get; init; } = 400;

    /// <summary>Mean pause of a client between two pipelines, in microseconds.</summary>
    public long PauseMeanMicros { get; init; } = 40_000;

    /// <summary>
    /// Makes the nodes of a run caches that evict keys with a deadline, and gives only these clients such keys. So all other checkers show that nothing else is evicted, and
    /// that floors which leave nodes out break no other promise.
    /// </summary>
    public static RunSettings Into(RunSettings settings, SeededRandom random)
    {
        EvictionPolicy[] policies = [.. EvictionPolicy.All.Where(static policy => policy.NeedsDeadline)];
        return settings with
        {
            Cache = new CacheWorkload { ShardBytes = random.Between(32 << 10, 96 << 10), ValueBytes = (int)random.Between(100, 600), PauseMeanMicros = random.Between(30_000, 150_000) },
            Node = settings.Node with { Eviction = policies[random.Below(policies.Length)] },
            Workload = settings.Workload with { Families = settings.Workload.Families.Replace('e', 'p') },
            Counts = CountWorkload.None,
        };
    }
}
