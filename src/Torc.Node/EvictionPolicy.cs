using Torc.Core.Maps;
using Torc.Storage.Eviction;

namespace Torc.Node;

/// <summary>Which keys go when memory is full, by Redis's name.</summary>
/// <param name="Name">As <c>maxmemory-policy</c> takes it.</param>
/// <param name="Order">Which go first.</param>
/// <param name="NeedsDeadline">Only keys with a time to live go.</param>
public sealed record EvictionPolicy(string Name, EvictionOrder Order, bool NeedsDeadline)
{
    public static EvictionPolicy None { get; } = new("noeviction", EvictionOrder.Never, NeedsDeadline: false);

    public static IReadOnlyList<EvictionPolicy> All { get; } =
    [
        None,
        new("allkeys-lru", EvictionOrder.Recency, NeedsDeadline: false),
        new("allkeys-lfu", EvictionOrder.Frequency, NeedsDeadline: false),
        new("allkeys-random", EvictionOrder.Any, NeedsDeadline: false),
        new("volatile-lru", EvictionOrder.Recency, NeedsDeadline: true),
        new("volatile-lfu", EvictionOrder.Frequency, NeedsDeadline: true),
        new("volatile-random", EvictionOrder.Any, NeedsDeadline: true),
        new("volatile-ttl", EvictionOrder.Deadline, NeedsDeadline: true),
    ];

    internal EvictionRule Rule => new(Order, NeedsDeadline, KeyspaceSettings.UserKeyspacesMax);
}
