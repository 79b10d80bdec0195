using Torc.Core.Maps;
using Torc.Storage.Eviction;

namespace Torc.Node;

/// <summary>
/// One of Redis's <c>maxmemory-policy</c> values, which select the keys to evict when memory is full.
/// <c>ShardEviction</c> carries out the evictions.
/// </summary>
/// <param name="Name">The value of <c>maxmemory-policy</c>.</param>
/// <param name="Order">Which keys are evicted first.</param>
/// <param name="NeedsExpiry">Only keys with a TTL are evicted.</param>
public sealed record EvictionPolicy(string Name, EvictionOrder Order, bool NeedsExpiry)
{
    public static EvictionPolicy None { get; } = new("noeviction", EvictionOrder.Never, NeedsExpiry: false);

    public static IReadOnlyList<EvictionPolicy> All { get; } =
    [
        None,
        new("allkeys-lru", EvictionOrder.Recency, NeedsExpiry: false),
        new("allkeys-lfu", EvictionOrder.Frequency, NeedsExpiry: false),
        new("allkeys-random", EvictionOrder.Any, NeedsExpiry: false),
        new("volatile-lru", EvictionOrder.Recency, NeedsExpiry: true),
        new("volatile-lfu", EvictionOrder.Frequency, NeedsExpiry: true),
        new("volatile-random", EvictionOrder.Any, NeedsExpiry: true),
        new("volatile-ttl", EvictionOrder.Expiry, NeedsExpiry: true),
    ];

    internal EvictionRule Rule => new(Order, NeedsExpiry, KeyspaceSettings.UserKeyspacesMax);
}
