using System.Collections.Concurrent;
using Torc.Node.Replication.Contracts;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Remembers the newest write that this node's replicas have received for each key that one of its clients watches with
/// WATCH. The stored rows do not always show that a key was written, because a flush, tombstone collection or a delete
/// on a single node leaves no record. Sessions add and remove keys while shards report writes, so all members are
/// thread-safe.
/// </summary>
internal sealed class WatchedWrites
{
    private readonly record struct Entry(int Watchers, Version Newest);

    // Indexed by a hash of the database and the key.
    private readonly ConcurrentDictionary<ulong, Entry> _entries = new();
    private int _count, _interruptions;

    /// <summary>The number of watches over all connections.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Changes whenever this node may have missed writes.</summary>
    public int Interruptions => Volatile.Read(ref _interruptions);

    public void OnInterrupted() => Interlocked.Increment(ref _interruptions);

    public void Add(ulong dbKeyHash)
    {
        Interlocked.Increment(ref _count);
        _entries.AddOrUpdate(
            dbKeyHash, new Entry(1, Version.None), static (_, entry) => entry with { Watchers = entry.Watchers + 1 });
    }

    public void Remove(ulong dbKeyHash)
    {
        for (bool isRemoved = false; !isRemoved;)
        {
            Entry entry = _entries[dbKeyHash];
            isRemoved = entry.Watchers == 1
                ? _entries.TryRemove(KeyValuePair.Create(dbKeyHash, entry))
                : _entries.TryUpdate(dbKeyHash, entry with { Watchers = entry.Watchers - 1 }, entry);
        }
        Interlocked.Decrement(ref _count);
    }

    public Version NewestOf(ulong dbKeyHash) =>
        _entries.TryGetValue(dbKeyHash, out Entry entry) ? entry.Newest : Version.None;

    public void OnWritten(in RecordKey key, Version version)
    {
        ulong dbKeyHash = Request.DbKeyHashOf(key.Keyspace, key.Hash);
        while (_entries.TryGetValue(dbKeyHash, out Entry entry) && entry.Newest < version)
            _entries.TryUpdate(dbKeyHash, entry with { Newest = version }, entry);
    }
}
