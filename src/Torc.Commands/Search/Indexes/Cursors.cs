using System.Collections.Concurrent;
using Torc.Search.Aggregates;

namespace Torc.Commands.Search.Indexes;

/// <summary>The unread rows of an FT.AGGREGATE WITHCURSOR.</summary>
/// <param name="Id">The ID that clients pass to FT.CURSOR.</param>
/// <param name="IndexEpoch">The creation epoch of the cursor's index, which identifies that index.</param>
/// <param name="Result">
/// The remaining rows. Only the caller that has taken the cursor from <see cref="Cursors"/> may use them.
/// </param>
/// <param name="Count">The number of rows that a read without COUNT returns.</param>
/// <param name="IdleMs">The idle time after which the cursor is deleted.</param>
internal sealed record Cursor(long Id, ulong IndexEpoch, AggregateResult Result, int Count, long IdleMs);

/// <summary>
/// A node's open cursors. A reader removes a cursor while using it, and adds it again afterward. Thread-safe.
/// </summary>
public sealed class Cursors
{
    private sealed record Entry(Cursor Cursor, long Bytes, long UntilMicros);

    private readonly ConcurrentDictionary<long, Entry> _entries = new();
    private long _bytes;
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Returns the error if another cursor of this size would exceed a limit, and otherwise null.</summary>
    internal string? CapacityError(long bytes, IndexOptions options) =>
        Count >= options.CursorsMax ? $"ERR this node has reached its limit of {options.CursorsMax} cursors "
            + "(search-cursors-max); read some to the end, or close them with FT.CURSOR DEL"
        : Count > 0 && Bytes + bytes > options.Limits.MemoryBytesMax ? "ERR this node's cursors are limited to "
            + $"{options.Limits.MemoryBytesMax} bytes in total (search-memory-max); close some with FT.CURSOR DEL"
        : null;

    internal void Add(Cursor cursor, Instant now)
    {
        var entry = new Entry(cursor, cursor.Result.Bytes, now.MonotonicMicros + (cursor.IdleMs * Instant.MicrosPerMs));
        if (_entries.TryAdd(cursor.Id, entry))
            UpdateTotals(entry, 1);
    }

    /// <summary>
    /// Removes and returns a cursor. Returns null if this node has no cursor with that ID for the index.
    /// </summary>
    internal Cursor? Take(long id, ulong indexEpoch) => _entries.TryGetValue(id, out Entry? entry) && entry.Cursor.IndexEpoch == indexEpoch && TryRemove(entry) ? entry.Cursor : null;

    internal void OnTick(Instant now)
    {
        if (Count == 0)
            return;
        foreach ((_, Entry entry) in _entries)
        {
            if (entry.UntilMicros <= now.MonotonicMicros)
                TryRemove(entry);
        }
    }

    private bool TryRemove(Entry entry)
    {
        bool isRemoved = _entries.TryRemove(KeyValuePair.Create(entry.Cursor.Id, entry));
        if (isRemoved)
            UpdateTotals(entry, -1);
        return isRemoved;
    }

    private void UpdateTotals(Entry entry, int change)
    {
        Interlocked.Add(ref _count, change);
        Interlocked.Add(ref _bytes, change * entry.Bytes);
    }
}
