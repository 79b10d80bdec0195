using Torc.Core.Maps;
using Torc.Core.Rows;

namespace Torc.Node.Replication.Shards;

/// <summary>Keyspace statistics since the start or since CONFIG RESETSTAT.</summary>
/// <param name="Hits">Successful lookups by reads, and by writes that return the old value.</param>
/// <param name="Misses">Such lookups that found no key.</param>
/// <param name="Expired">Keys that were deleted because they had expired.</param>
/// <param name="Changes">Writes that changed a key.</param>
/// <param name="Evicted">Keys that were evicted to free memory.</param>
/// <param name="ExpiredFields">
/// Hash fields that were removed by background expiration, or by setting an expiry time in the past.
/// </param>
/// <param name="ExpiredBySweep">The expired keys that were removed in the background.</param>
/// <param name="Flushed">
/// Keys that a flush has removed from this node's replicas. Compaction frees their space later.
/// </param>
/// <param name="LostWrites">Writes that this node's replicas discarded in conflicts between data centers.</param>
/// <param name="LocalReads">Quorum reads that were answered with a grant, without asking another replica.</param>
public sealed record KeyCounts(
    long Hits, long Misses, long Expired, long Changes, long Evicted, long ExpiredFields, long ExpiredBySweep,
    long Flushed, long LostWrites, long LocalReads)
{
    public static readonly KeyCounts None = new(0, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    public static KeyCounts operator +(KeyCounts left, KeyCounts right) =>
        new(left.Hits + right.Hits, left.Misses + right.Misses, left.Expired + right.Expired,
            left.Changes + right.Changes, left.Evicted + right.Evicted, left.ExpiredFields + right.ExpiredFields,
            left.ExpiredBySweep + right.ExpiredBySweep, left.Flushed + right.Flushed,
            left.LostWrites + right.LostWrites, left.LocalReads + right.LocalReads);

    public static KeyCounts operator -(KeyCounts left, KeyCounts right) =>
        new(left.Hits - right.Hits, left.Misses - right.Misses, left.Expired - right.Expired,
            left.Changes - right.Changes, left.Evicted - right.Evicted, left.ExpiredFields - right.ExpiredFields,
            left.ExpiredBySweep - right.ExpiredBySweep, left.Flushed - right.Flushed,
            left.LostWrites - right.LostWrites, left.LocalReads - right.LocalReads);
}

/// <summary>
/// Keyspace statistics for the requests that one shard has coordinated. The counts only rise, and any thread may read
/// them. They are written only under the shard's lock, so a plain addition is enough and no other CPU competes for the
/// cache line.
/// </summary>
public sealed class KeyCounters
{
    private readonly double[] _meanMsToLive = new double[KeyspaceSettings.UserKeyspacesMax];
    private long _hits, _misses, _expired, _changes, _evicted, _expiredFields, _expiredBySweep, _flushed, _lostWrites;
    private long _localReads;

    public KeyCounts Current => new(Volatile.Read(ref _hits), Volatile.Read(ref _misses), Volatile.Read(ref _expired),
        Volatile.Read(ref _changes), Volatile.Read(ref _evicted), Volatile.Read(ref _expiredFields),
        Volatile.Read(ref _expiredBySweep), Volatile.Read(ref _flushed), Volatile.Read(ref _lostWrites),
        Volatile.Read(ref _localReads));

    /// <summary>Returns the mean TTL of the keys that have one, in milliseconds, or 0 if there are none.</summary>
    public double MeanMsToLive(int keyspace) => Volatile.Read(ref _meanMsToLive[keyspace]);

    internal void CountLookup(bool found)
    {
        if (found)
            _hits++;
        else
            _misses++;
    }

    /// <summary>
    /// Adds a transaction's hits and misses, from any thread. Use it only on the node's separate instance for
    /// transactions, because a shard updates its own instance without atomic operations.
    /// </summary>
    internal void AddLookups(int hits, int misses)
    {
        if (hits > 0)
            Interlocked.Add(ref _hits, hits);
        if (misses > 0)
            Interlocked.Add(ref _misses, misses);
    }

    internal void CountExpiry() => _expired++;

    /// <summary>
    /// Counts an expired key or expired hash fields. As in Redis, a hash that is deleted because its last field expired
    /// does not count as an expired key.
    /// </summary>
    internal void CountExpiry(ExpiredParts parts, bool isBySweep = false)
    {
        _expiredBySweep += isBySweep && parts.Fields == 0 ? 1 : 0;
        _expired += parts.Fields == 0 ? 1 : 0;
        _expiredFields += parts.Fields;
    }

    internal void CountFlushed(long keys) => _flushed += keys;

    internal void CountLostWrites(int writes) => _lostWrites += writes;

    internal void CountLocalRead() => _localReads++;

    internal void CountEviction() => _evicted++;

    internal void CountChanges(int count = 1) => _changes += count;

    internal void SetMeanTtl(byte keyspace, double msToLive) => Volatile.Write(ref _meanMsToLive[keyspace], msToLive);
}
