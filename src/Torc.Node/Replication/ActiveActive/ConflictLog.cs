using System.Collections.Concurrent;
using Torc.Node.Replication.Paxos;
using Torc.Storage;

namespace Torc.Node.Replication.ActiveActive;

/// <summary>A key on which writes of this data center lost to a concurrent write in another data center.</summary>
/// <param name="Id">A hash of the whole key and its database.</param>
/// <param name="Keyspace">The ID under which the database is stored.</param>
/// <param name="Name">The key, or its beginning.</param>
/// <param name="IsTruncated">The key is longer than the name.</param>
/// <param name="Writes">The number of lost writes, over all conflicts on the key.</param>
/// <param name="LastStamp">The timestamp of the last lost write.</param>
internal sealed record Conflict(ulong Id, byte Keyspace, byte[] Name, bool IsTruncated, long Writes, ulong LastStamp);

/// <summary>
/// The keys that have lost writes on one shard. Like the slow log, it is bounded and only in memory. Only the shard
/// writes it, and any thread may read it.
/// </summary>
internal sealed class ConflictLog(int shardCount)
{
    public const int KeysPerNodeMax = 10_000;
    public const int NameBytesMax = 256;

    private readonly ConcurrentDictionary<ulong, Conflict> _byId = new(concurrencyLevel: 1, capacity: 0);
    private readonly Queue<ulong> _oldestFirst = new();
    private volatile bool _hasOverflowed;

    /// <summary>A snapshot, in no particular order.</summary>
    public IEnumerable<Conflict> Entries => _byId.Values;

    /// <summary>Keys have been dropped to make room for others.</summary>
    public bool HasOverflowed => _hasOverflowed;

    /// <summary>Returns false if the same writes have just been added.</summary>
    public bool TryAdd(in RecordKey key, LostWrites lost)
    {
        // The hash of the key and its database.
        ulong id = Promises.DbKeyHashOf(key);
        if (_byId.TryGetValue(id, out Conflict? known))
        {
            if (known.LastStamp == lost.LastStamp)
                return false;
            _byId[id] = known with { Writes = known.Writes + lost.Count, LastStamp = lost.LastStamp };
            return true;
        }
        if (_oldestFirst.Count >= KeysPerNodeMax / shardCount)
        {
            _byId.TryRemove(_oldestFirst.Dequeue(), out _);
            _hasOverflowed = true;
        }
        byte[] name = key.Key[..Math.Min(key.Key.Length, NameBytesMax)].ToArray();
        _byId[id] = new Conflict(id, key.Keyspace, name, name.Length < key.Key.Length, lost.Count, lost.LastStamp);
        _oldestFirst.Enqueue(id);
        return true;
    }
}
