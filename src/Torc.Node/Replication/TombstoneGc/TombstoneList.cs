namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// One partition's tombstones, in order of arrival. An entry stays when its key is written again, and is dropped when
/// its turn comes. A position counts all entries that have ever been added.
/// </summary>
internal sealed class TombstoneList
{
    /// <summary>Enough to cover all cache lines of an instance.</summary>
    public const int ObjectBytes = 160;

    private readonly Queue<ListedTombstone> _entries = new();
    private long _stragglersEnd; // the position after the last straggler
    private int _kept;
    private long _keptUntilMs, _addedUntilMs; // the watermarks that all kept and all added entries need
    private long _briefEnd, _briefStragglersEnd, _briefUntilMs; // the same, for the entries without a client's ID

    public int Count => _entries.Count;

    /// <summary>The position of the first entry.</summary>
    public long Start { get; private set; }

    public long End => Start + _entries.Count;

    /// <summary>When the oldest entry arrived, or was kept by the last collection.</summary>
    public long WaitingSinceMicros { get; private set; }

    public long LastArrivalMicros { get; private set; }

    /// <summary>The earliest version among the tombstones that have left the list for lying in the future.</summary>
    public long DeferredUntilMs { get; set; } = long.MaxValue;

    /// <summary>
    /// Returns whether the list has tombstones that the other replicas may have collected already, and this watermark
    /// would empty it, so that it leaves no new stragglers. Entries with a client's request ID stay for a minute on all
    /// replicas, so other stragglers do not wait for them.
    /// </summary>
    public bool CanClearStragglersAt(long watermarkMs) =>
        (Start < _stragglersEnd && watermarkMs >= Math.Max(_keptUntilMs, _addedUntilMs))
        || (Start < _briefStragglersEnd && watermarkMs >= _briefUntilMs);

    /// <summary>Counts the entries, except those of which it is known that this watermark is too early.</summary>
    public int CountCollectableAt(long watermarkMs) => watermarkMs >= _keptUntilMs ? Count : Count - _kept;

    public Queue<ListedTombstone>.Enumerator GetEnumerator() => _entries.GetEnumerator();

    /// <summary>Reads the header of the queue's array, which <see cref="Add"/> would otherwise wait for.</summary>
    public void PrefetchEntries() => _entries.TryPeek(out _);

    public void Add(in ListedTombstone entry, long nowMicros)
    {
        if (_entries.Count == 0)
            WaitingSinceMicros = nowMicros;
        LastArrivalMicros = nowMicros;
        _addedUntilMs = Math.Max(_addedUntilMs, entry.CollectableAtMs);
        Append(entry);
    }

    /// <summary>Asks for one more watermark, to collect all entries so far.</summary>
    public void MarkStragglers()
    {
        _stragglersEnd = End;
        _briefStragglersEnd = _briefEnd;
    }

    public void BeginCollection(long nowMicros)
    {
        _kept = 0;
        _keptUntilMs = 0;
        _addedUntilMs = 0;
        _briefUntilMs = 0;
        WaitingSinceMicros = nowMicros;
    }

    public ListedTombstone Take()
    {
        Start++;
        return _entries.Dequeue();
    }

    /// <summary>Puts back an entry that the current collection cannot remove, although other replicas may.</summary>
    public void Keep(in ListedTombstone entry)
    {
        Append(entry);
        MarkStragglers();
        _kept++;
        _keptUntilMs = Math.Max(_keptUntilMs, entry.CollectableAtMs);
    }

    /// <summary>
    /// Lets the entries that wait beyond <paramref name="limitMs"/> wait only until <paramref name="newMs"/>. They were
    /// listed by a clock that was ahead, and would otherwise stay until all clocks have reached that time.
    /// </summary>
    public void Rewind(long limitMs, long newMs)
    {
        if (Math.Max(_keptUntilMs, _addedUntilMs) <= limitMs)
            return;
        _keptUntilMs = Math.Min(_keptUntilMs, newMs);
        _addedUntilMs = Math.Min(_addedUntilMs, newMs);
        _briefUntilMs = Math.Min(_briefUntilMs, newMs);
        for (int left = _entries.Count; left > 0; left--)
        {
            ListedTombstone entry = _entries.Dequeue();
            _entries.Enqueue(entry.CollectableAtMs > limitMs ? entry with { CollectableAtMs = newMs } : entry);
        }
        MarkStragglers();
    }

    /// <summary>Gives back the memory that a burst has left unused.</summary>
    public void Trim()
    {
        if (_entries.Capacity > Math.Max(TombstoneLists.EntriesPerPartitionMin / 2, 4 * _entries.Count))
            _entries.TrimExcess(2 * _entries.Count);
    }

    private void Append(in ListedTombstone entry)
    {
        _entries.Enqueue(entry);
        if (entry.HoldsClientId)
            return;
        _briefEnd = End;
        _briefUntilMs = Math.Max(_briefUntilMs, entry.CollectableAtMs);
    }
}
