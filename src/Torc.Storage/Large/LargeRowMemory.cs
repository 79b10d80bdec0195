using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Large;

/// <summary>
/// Lets the owner of the large rows keep them within their memory. Only the owner knows which rows can give up part of
/// their memory; the store itself can only write a whole row to the log.
/// </summary>
public sealed class LargeRowMemory
{
    private readonly LargeRows _rows;
    private readonly SegmentTable _segments;
    private readonly LogTail _log;
    private readonly Action _onMoved;

    internal LargeRowMemory(LargeRows rows, SegmentTable segments, LogTail log, Action onMoved)
    {
        _rows = rows;
        _segments = segments;
        _log = log;
        _onMoved = onMoved;
    }

    public int Count => _rows.All.Count;

    /// <summary>The memory of all large rows, without <see cref="CacheBytes"/>.</summary>
    public long Bytes => _rows.Bytes;

    /// <summary>The limit for the rows and the cache together.</summary>
    public long BytesMax => _rows.BytesMax;

    /// <summary>The memory of the owner's cache of chunks, which counts toward the store's limit.</summary>
    public long CacheBytes
    {
        get;
        set
        {
            _segments.NoteLarge(value - field);
            field = value;
        }
    }

    /// <summary>
    /// The owner is paging rows. The store then lets them exceed their limit a little before it unloads any, because a
    /// row that is unloaded whole has to be loaded whole.
    /// </summary>
    public bool IsReleasing
    {
        get => _rows.IsReleasing;
        set => _rows.IsReleasing = value;
    }

    /// <summary>The key is valid until the row changes.</summary>
    public ILargeRow RowAt(int index, out RecordKey key)
    {
        LargeRecord record = _rows.All[index];
        ReadOnlySpan<byte> name = RecordCodec.Key(record.Bytes(out RecordHeader header));
        key = new RecordKey(header.Keyspace, header.Partition, name);
        return record.Row;
    }

    /// <summary>Whether a row was used since the last call.</summary>
    public bool TakeUse(int index)
    {
        bool wasUsed = _rows.All[index].IsUsed;
        _rows.All[index].IsUsed = false;
        return wasUsed;
    }

    /// <summary>Writes a row to the log and drops it from memory. The last row takes its index.</summary>
    public bool TryUnload(int index)
    {
        LargeRecord record = _rows.All[index];
        if (_rows.Reserve(_log, record, AppendUse.Put) != PutOutcome.Done)
            return false;
        _rows.Unload(_log, record);
        _onMoved();
        return true;
    }

    /// <summary>The memory of the row at a place has changed without an edit.</summary>
    public void Recount(in RecordPlace place)
    {
        if (place.Segment?.Large is { } record)
            _rows.Count(record);
    }
}
