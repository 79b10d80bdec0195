namespace Torc.Core.Rows.Streams;

/// <summary>
/// Computes a consumer group's read count and lag without scanning, from the number of entries that were ever added.
/// This works only if no entry was deleted from the middle of the relevant range.
/// </summary>
public readonly struct StreamProgress
{
    private readonly long _count, _added;
    private readonly StreamId _first, _last, _maxDeletedId;

    public StreamProgress(in StreamView stream) =>
        (_count, _added, _first, _last, _maxDeletedId) =
            (stream.Count, stream.EntriesAdded, stream.FirstId, stream.LastId, stream.MaxDeletedId);

    /// <summary>
    /// Returns the number of entries that a group has yet to read, or null if that cannot be determined.
    /// </summary>
    /// <param name="group">A group of this stream.</param>
    /// <param name="includesTrimmed">Also counts the entries that were trimmed before the group read them.</param>
    public long? LagOf(StreamGroup group, bool includesTrimmed = false)
    {
        if (_added == 0)
            return 0;
        if (!includesTrimmed && (_count == 0 || (group.LastId < _first && _maxDeletedId < _first)))
            return _count;
        long read = group.EntriesRead != StreamGroup.EntriesReadUnknown && !HasGapFrom(group.LastId) ? group.EntriesRead : ReadUpTo(group.LastId);
        return read == StreamGroup.EntriesReadUnknown ? null : _added - read;
    }

    /// <summary>Records that the next unread entry was delivered to one of the group's consumers.</summary>
    public void Advance(StreamGroup group, StreamId to)
    {
        if (group.EntriesRead != StreamGroup.EntriesReadUnknown && group.LastId >= _first && !HasGapFrom(group.LastId))
            group.EntriesRead++;
        else if (_added != 0)
            group.EntriesRead = ReadUpTo(to);
        group.LastId = to;
    }

    /// <summary>Whether an entry at or after an ID may have been deleted.</summary>
    private bool HasGapFrom(StreamId id) => _count > 0 && _maxDeletedId != StreamId.Zero && id <= _maxDeletedId;

    /// <summary>How many entries were ever added up to an id, or <see cref="StreamGroup.EntriesReadUnknown"/>.</summary>
    public long ReadUpTo(StreamId id)
    {
        if (_added == 0)
            return 0;
        if (id == _last || (_count == 0 && id < _last))
            return _added;
        if (id != StreamId.Zero && id < _maxDeletedId)
            return StreamGroup.EntriesReadUnknown;
        bool hasNoGaps = _maxDeletedId == StreamId.Zero || _maxDeletedId < _first;
        if (id > _last || !hasNoGaps || id > _first)
            return StreamGroup.EntriesReadUnknown;
        return _added - _count + (id == _first ? 1 : 0);
    }
}
