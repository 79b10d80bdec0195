using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.ScatterGather;

namespace Torc.Commands.Search.Indexes;

/// <param name="Key">The key to reindex.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="DueMs">The wall-clock time at which the key becomes stale, or 0 if it already is.</param>
/// <param name="Number">A sequence number that orders keys with the same time.</param>
internal sealed record StaleKey(byte[] Key, ushort Partition, long DueMs, long Number)
{
    /// <summary>The reader for a paged (disk-backed) row. It is null until the row turns out to be paged.</summary>
    public PagedReader? Pages { get; set; }

    /// <summary>Why the key could not be indexed. It stays due, so indexing is tried again.</summary>
    public string? Error { get; set; }

    /// <summary>When to read the key's record from disk again, after that has failed.</summary>
    public long RetryMicros { get; set; }
}

/// <summary>
/// Keys whose index entries are out of date, or will be at a known time. No query starts on a partition while one of
/// its keys is due for reindexing.
/// </summary>
internal sealed class StaleKeys(ulong seed)
{
    private readonly Dictionary<byte[], StaleKey> _byKey = new(new NameComparer(seed));
    private readonly SortedSet<StaleKey> _byTime = new(Comparer<StaleKey>.Create(
        static (one, other) => (one.DueMs, one.Number).CompareTo((other.DueMs, other.Number))));
    private long _lastNumber;

    public bool IsEmpty => _byKey.Count == 0;

    public bool IsAnyDue(long wallMs) => !IsEmpty && _byTime.Min!.DueMs <= wallMs;

    public IEnumerable<StaleKey> Due(long wallMs) => _byTime.TakeWhile(stale => stale.DueMs <= wallMs);

    public bool Has(ReadOnlySpan<byte> key) => !IsEmpty && _byKey.GetAlternateLookup<ReadOnlySpan<byte>>().ContainsKey(key);

    public void Set(ReadOnlySpan<byte> key, ushort partition, long dueMs)
    {
        if (_byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out StaleKey? known) && known.DueMs == dueMs)
            return;
        Remove(key);
        var stale = new StaleKey(key.ToArray(), partition, dueMs, ++_lastNumber);
        _byKey.Add(stale.Key, stale);
        _byTime.Add(stale);
    }

    public void Remove(ReadOnlySpan<byte> key)
    {
        if (!IsEmpty && _byKey.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(key, out _, out StaleKey? stale))
            _byTime.Remove(stale);
    }

    public void Clear()
    {
        _byKey.Clear();
        _byTime.Clear();
    }
}
