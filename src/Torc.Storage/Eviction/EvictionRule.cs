using Torc.Base;

namespace Torc.Storage.Eviction;

/// <summary>The order in which keys are evicted when memory is low.</summary>
public enum EvictionOrder
{
    /// <summary>No keys are evicted.</summary>
    Never,

    /// <summary>Keys that were used only once, and then the least recently used keys.</summary>
    Recency,

    /// <summary>The least frequently used keys. Older accesses count less.</summary>
    Frequency,

    /// <summary>Any keys, in log order.</summary>
    Any,

    /// <summary>The keys that expire soonest.</summary>
    Expiry,
}

/// <summary>Specifies which keys a store may evict.</summary>
/// <param name="Order">The order in which keys are evicted.</param>
/// <param name="RequiresExpiry">Whether only keys with an expiry time may be evicted.</param>
/// <param name="EvictableKeyspaceCount">Only keyspaces with a number below this value are subject to eviction.</param>
/// <param name="ExemptKeyspaces">A bit mask of further keyspaces that are exempt from eviction.</param>
public readonly record struct EvictionRule(EvictionOrder Order, bool RequiresExpiry, int EvictableKeyspaceCount, uint ExemptKeyspaces = 0);

/// <summary>
/// Eviction callbacks into the layer above the store, which can decode rows and notify other replicas.
/// </summary>
public interface IKeyOwner
{
    /// <summary>
    /// Returns the key's remaining TTL in milliseconds, 0 if it has expired, or <see cref="long.MaxValue"/> if the key
    /// itself has no expiry time. Must not call the store.
    /// </summary>
    long MsToLive(Unsigned128 version, ReadOnlySpan<byte> row);

    /// <summary>Whether a key is never evicted, regardless of the rule. Must not call the store.</summary>
    bool IsExempt(byte keyspace, ReadOnlySpan<byte> key) => false;

    /// <summary>Removes a key or replaces it with a tombstone. Returns false if it cannot be evicted now.</summary>
    bool TryEvict(in RecordKey key);
}
