using Torc.Storage.Log;

namespace Torc.Storage.Segments;

/// <summary>
/// Holds the segments that are not in use yet: the next active segment, and a reserve of spare files. Ordinary puts may
/// take the next segment only while the reserve is full, and deletes while it is at least half full, so that compaction
/// always has space.
/// </summary>
internal sealed class SegmentSupply(int reservedSegments)
{
    private readonly SortedSet<long> _spares = [];
    private int _requestedSpares; // for a reservation that needs more than the usual supply
    private bool _wasRequestRefused;

    /// <summary>The next active segment, with its file, header and memory already prepared.</summary>
    public Segment? NextSegment { get; set; }

    /// <summary>Whether new segments use the format that supports edit records (partial row updates).</summary>
    public bool SupportsEdits { get; set; }

    /// <summary>Whether the last attempt to allocate disk space failed.</summary>
    public bool IsDiskFull { get; set; }

    public int SpareCount => _spares.Count;

    public bool IsReserveFull => _spares.Count >= reservedSegments;

    /// <summary>The lowest-priority kind of append that may take the next segment now.</summary>
    public AppendPriority MinPriority =>
        IsReserveFull ? AppendPriority.Put : _spares.Count >= reservedSegments / 2 ? AppendPriority.Delete : AppendPriority.Compaction;

    /// <summary>
    /// Whether another spare file should be created. The supply keeps one more than the reserve, so that the next
    /// segment rarely has to wait for a file to be filled with zeros.
    /// </summary>
    public bool WantsSpare => _spares.Count <= reservedSegments || _spares.Count < _requestedSpares;

    /// <summary>
    /// Whether the file of a removed segment should become a spare. In a steady state, each new segment then reuses the
    /// last removed file, which is still in the page cache, and no file is created, zeroed or deleted.
    /// </summary>
    public bool CanRecycle => _spares.Count <= reservedSegments + 1;

    /// <summary>The number of segments that this kind of append may still take without allocating disk space.</summary>
    public int SegmentsFor(AppendPriority priority)
    {
        int kept = priority switch
        {
            AppendPriority.Put => reservedSegments,
            AppendPriority.Delete => reservedSegments / 2,
            _ => 0,
        };
        return Math.Max(0, _spares.Count + (NextSegment is null ? 0 : 1) - kept);
    }

    /// <summary>Asks maintenance for more spare files. Returns false if the disk had no space for them.</summary>
    public bool TryRequestSpares(int count)
    {
        bool isRefused = IsDiskFull || _wasRequestRefused;
        _wasRequestRefused = false;
        if (!isRefused)
            _requestedSpares = Math.Max(_requestedSpares, _spares.Count + count);
        return !isRefused;
    }

    /// <summary>
    /// Handles a failure to create a spare file. The disk counts as full only if the normal supply is short, because
    /// smaller writes may still fit.
    /// </summary>
    public void OnSpareRefused()
    {
        IsDiskFull |= _spares.Count <= reservedSegments;
        _wasRequestRefused = _requestedSpares > 0;
        _requestedSpares = 0;
    }

    public void AddSpare(long number)
    {
        _spares.Add(number);
        _wasRequestRefused = false;
        if (_spares.Count >= _requestedSpares)
            _requestedSpares = 0;
        if (IsReserveFull && NextSegment != null)
            IsDiskFull = false;
    }

    public long? TakeSpare()
    {
        if (_spares.Count == 0)
            return null;
        long number = _spares.Min;
        _spares.Remove(number);
        return number;
    }

    /// <summary>A number that no spare file has.</summary>
    public long NewSpareNumber() => _spares.Count == 0 ? 1 : _spares.Max + 1;
}
