using Torc.Base;

namespace Torc.Storage.Eviction;

/// <summary>Which keys go first when memory is short.</summary>
public enum EvictionOrder
{
    /// <summary>None goes.</summary>
    Never,

    /// <summary>Those that were used only once, then those whose last use is longest ago.</summary>
    Recency,

    /// <summary>Those that were used least often; old uses count less.</summary>
    Frequency,

    /// <summary>Any: those that lie first in the log.</summary>
    Any,

    /// <summary>Those whose deadline is nearest.</summary>
    Deadline,
}

/// <summary>What a store may evict.</summary>
/// <param name="Order">Which keys go first.</param>
/// <param name="NeedsDeadline">Only keys with a deadline go.</param>
/// <param name="Keyspaces">Only keys of the keyspaces below this number go.</param>
/// <param name="Spared">A bit for each of those whose keys stay all the same.</param>
public readonly record struct EvictionRule(EvictionOrder Order, bool NeedsDeadline, int Keyspaces, uint Spared = 0);

/// <summary>Knows what is in rows, and who else has to hear that one goes.</summary>
public interface IKeyOwner
{
    /// <summary>Milliseconds until the key of a record ends, 0 when it has; <see cref="long.MaxValue"/> when the key as a whole has no deadline. Must not call the store.</summary>
    long MsToLive(Unsigned128 version, ReadOnlySpan<byte> row);

    /// <summary>Whether a key is never evicted, whatever the rule says. Must not call the store.</summary>
    bool IsExempt(byte keyspace, ReadOnlySpan<byte> key) => false;

    /// <summary>Forgets a key, or puts a delete in its place. False: it has to stay for now.</summary>
    bool TryEvict(in RecordKey key);
}
