using Torc.Storage.Log;

namespace Torc.Storage.Segments;

/// <summary>
/// The segments that are not in use yet: the next one, ready to become active, and the reserve of spare files. Ordinary puts may
/// take the next segment only while the reserve is whole, deletes while half of it is: so compaction always finds space.
/// </summary>
internal sealed class SegmentSupply(int reservedSegments)
{
    private readonly SortedSet<long> _spares = [];
    private int _requestedSpares; // for a reservation that needs more than the usual supply
    private bool _wasRequestRefused;

    /// <summary>Prepared: file, header, memory.</summary>
    public Segment? Next { get; set; }

    /// <summary>Segments are made in the format that has edits of rows.</summary>
    public bool TakesEdits { get; set; }

    /// <summary>The last attempt to take space from the disk failed.</summary>
    public bool IsDiskFull { get; set; }

    public int SpareCount => _spares.Count;

    public bool IsReserveWhole => _spares.Count >= reservedSegments;

    /// <summary>The least use that may take the next segment now.</summary>
    public AppendUse LeastUse =>
        IsReserveWhole ? AppendUse.Put : _spares.Count >= reservedSegments / 2 ? AppendUse.Delete : AppendUse.Compaction;

    /// <summary>One more than the reserve, so that the next segment seldom waits for zeros to be written.</summary>
    public bool WantsSpare => _spares.Count <= reservedSegments || _spares.Count < _requestedSpares;

    /// <summary>
    /// One more spare may come from a removed segment. While segments come and go, the next one is then made of the last, whose pages the system still has in memory.
    /// No file is made, filled or deleted.
    /// </summary>
    public bool TakesRemoved => _spares.Count <= reservedSegments + 1;

    /// <summary>How many more segments a use may take without new space from the disk.</summary>
    public int SegmentsFor(AppendUse use)
    {
        int kept = use switch
        {
            AppendUse.Put => reservedSegments,
            AppendUse.Delete => reservedSegments / 2,
            _ => 0,
        };
        return Math.Max(0, _spares.Count + (Next is null ? 0 : 1) - kept);
    }

    /// <summary>Asks maintenance for more spare files. False: the disk had no space for them.</summary>
    public bool TryRequestSpares(int count)
    {
        bool isRefused = IsDiskFull || _wasRequestRefused;
        _wasRequestRefused = false;
        if (!isRefused)
            _requestedSpares = Math.Max(_requestedSpares, _spares.Count + count);
        return !isRefused;
    }

    /// <summary>The disk only counts as full if the usual supply is short: smaller writes may still fit.</summary>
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
        if (IsReserveWhole && Next != null)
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
