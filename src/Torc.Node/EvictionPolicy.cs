using Torc.Core.Maps;
using Torc.Storage.Eviction;

namespace Torc.Node;

/// <summary>
/// One of Redis's <c>maxmemory-policy</c> values, which select the keys to evict when memory is full.
/// <c>ShardEviction</c> carries out the evictions.
/// </summary>
/// <param name="Name">The value of <c>maxmemory-policy</c>.</param>
/// <param name="Order">Which keys are evicted first.</param>
/// <param name="OnlyKeysWithTtl">Only keys with a TTL are evicted.</param>
public sealed record EvictionPolicy(string Name, EvictionOrder Order, bool OnlyKeysWithTtl)
{
    public static EvictionPolicy None { get; } = new("noeviction", EvictionOrder.Never, OnlyKeysWithTtl: false);

    public static IReadOnlyList<EvictionPolicy> All { get; } =
    [
        None,
        new("allkeys-lru", EvictionOrder.Recency, OnlyKeysWithTtl: false),
        new("allkeys-lfu", EvictionOrder.Frequency, OnlyKeysWithTtl: false),
        new("allkeys-random", EvictionOrder.Any, OnlyKeysWithTtl: false),
        new("volatile-lru", EvictionOrder.Recency, OnlyKeysWithTtl: true),
        new("volatile-lfu", EvictionOrder.Frequency, OnlyKeysWithTtl: true),
        new("volatile-random", EvictionOrder.Any, OnlyKeysWithTtl: true),
        new("volatile-ttl", EvictionOrder.Expiry, OnlyKeysWithTtl: true),
    ];

    // The policy in the storage engine's form. It covers only the clients' databases, not the internal keyspaces.
    internal EvictionRule Rule => new(Order, OnlyKeysWithTtl, KeyspaceSettings.UserKeyspacesMax);
}
