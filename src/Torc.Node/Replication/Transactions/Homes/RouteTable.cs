using System.Collections.Concurrent;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// Maps contended keys to the routes that lead to their homes, the shards that run their transactions. Keys are
/// identified by a hash of the database and the key. Shards write the table
/// (<see cref="RouteUpdates"/>), and sessions read it. Routes affect only speed, so a race between two threads is
/// harmless: if a key gets two homes, their commits conflict and are retried.
/// </summary>
internal sealed class RouteTable
{
    /// <summary>A route ends after this time unless its home renews it.</summary>
    public const int LifetimeMs = 1_000;

    private const int KeysMax = 16_384;

    private readonly ConcurrentDictionary<ulong, Entry> _byKey = new();
    private int _count;

    public bool IsEmpty => Count == 0;

    public int Count => Volatile.Read(ref _count);

    public HomeRoute? Find(ulong dbKeyHash) => _byKey.GetValueOrDefault(dbKeyHash)?.Route;

    /// <summary>Whether a third of the lifetime of the key's route has passed.</summary>
    public bool NeedsRenewal(ulong dbKeyHash, Instant now) => _byKey.GetValueOrDefault(dbKeyHash)?.AddedMicros
        < now.MonotonicMicros - (LifetimeMs * Instant.MicrosPerMs / 3);

    /// <summary>Adds or renews a route, unless the key has a better one.</summary>
    public void Add(ulong dbKeyHash, HomeRoute route, Instant now)
    {
        var entry = new Entry(route, now.MonotonicMicros);
        if (_byKey.TryGetValue(dbKeyHash, out Entry? known))
        {
            if (HomeRoute.Better(known.Route, route) == route)
                _byKey.TryUpdate(dbKeyHash, entry, known);
        }
        else if (Count < KeysMax && _byKey.TryAdd(dbKeyHash, entry))
        {
            Interlocked.Increment(ref _count);
        }
    }

    public void RemoveExpired(Instant now)
    {
        if (IsEmpty)
            return;
        long expiredMicros = now.MonotonicMicros - (LifetimeMs * Instant.MicrosPerMs);
        foreach (KeyValuePair<ulong, Entry> entry in _byKey)
        {
            if (entry.Value.AddedMicros < expiredMicros && _byKey.TryRemove(entry))
                Interlocked.Decrement(ref _count);
        }
    }

    private sealed record Entry(HomeRoute Route, long AddedMicros);
}
