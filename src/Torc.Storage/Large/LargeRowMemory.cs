using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Large;

/// <summary>
/// Lets the layer above the store (the owner) keep large rows, which are objects outside the log, within their memory
/// limit. Only the owner can page out part of a row, as separate records called chunks; the store itself can only write
/// an entire row to the log and unload it.
/// </summary>
public sealed class LargeRowMemory
{
    private readonly LargeRows _rows;
    private readonly SegmentTable _segments;
    private readonly LogTail _log;
    private readonly Action _onMoved; // invalidates the record locations that the store has handed out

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

    /// <summary>The length above which a read does not convert a record to a large row.</summary>
    public long RowBytesMax => _rows.RowBytesMax;

    /// <summary>The memory of the owner's cache of chunks, which counts toward the store's limit.</summary>
    public long CacheBytes
    {
        get;
        set
        {
            _segments.AddLargeRowBytes(value - field);
            field = value;
        }
    }

    /// <summary>
    /// Whether the owner is currently paging out parts of rows. The store then lets the rows exceed their limit a
    /// little before it unloads any, because an unloaded row has to be reloaded in full.
    /// </summary>
    public bool IsPagingOut
    {
        get => _rows.IsPagingOut;
        set => _rows.IsPagingOut = value;
    }

    /// <summary>Returns the row at an index, and its key, which is valid until the row changes.</summary>
    public ILargeRow RowAt(int index, out RecordKey key)
    {
        LargeRecord record = _rows.All[index];
        ReadOnlySpan<byte> name = RecordCodec.Key(record.ReadRecord(out RecordHeader header));
        key = new RecordKey(header.Keyspace, header.Partition, name);
        return record.Row;
    }

    /// <summary>Returns whether a row was accessed since the last call, and clears that flag.</summary>
    public bool TestAndClearUsed(int index)
    {
        bool wasUsed = _rows.All[index].IsRecentlyUsed;
        _rows.All[index].IsRecentlyUsed = false;
        return wasUsed;
    }

    /// <summary>Writes a row to the log and drops it from memory. The last row takes its index.</summary>
    public bool TryUnload(int index)
    {
        LargeRecord record = _rows.All[index];
        if (_rows.Reserve(_log, record, _log.PriorityOf(WritePurpose.Checkpoint)) != PutOutcome.Done)
            return false;
        _rows.Unload(_log, record);
        _onMoved();
        return true;
    }

    /// <summary>Measures a row's memory again, after its usage changed without a write.</summary>
    public void UpdateMemoryUsage(in RecordLocation location)
    {
        if (location.Segment?.LargeRecord is { } record)
            _rows.UpdateMemoryUsage(record);
    }
}
