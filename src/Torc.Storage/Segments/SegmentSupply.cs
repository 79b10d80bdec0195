using Torc.Storage.Log;

namespace Torc.Storage.Segments;

/// <summary>
/// Holds the segments that are not in use yet: the next active segment, and spare files. Some of their space is a
/// reserve, of which each kind of append must leave a part (<see cref="SegmentsKeptFrom"/>), so that compaction always
/// has space.
/// </summary>
internal sealed class SegmentSupply(int reservedSegments)
{
    /// <summary>The shares of the reserve for deletes that these appends must leave.</summary>
    private const double KeptFromReplicas = 7 / 8.0, KeptFromDeliveries = 5 / 8.0, KeptFromRemovals = 1 / 2.0,
        KeptFromCheckpoints = 1 / 16.0;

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

    /// <summary>The number of files that hold no records yet.</summary>
    public int UnusedSegments => _spares.Count + (NextSegment is null ? 0 : 1);

    /// <summary>The disk's free space when the last segment was prepared.</summary>
    public long DiskFreeBytes { get; set; }

    /// <summary>
    /// Whether compaction is freeing space, so that an append that uses the reserve should wait for it.
    /// </summary>
    public bool IsCompacting { get; set; }

    /// <summary>Whether the layer above is about to remove records (<see cref="RetainedGarbage"/>).</summary>
    public bool HasReleasedRecords { get; set; }

    /// <summary>
    /// Whether a mostly dead segment is about to be freed, so that ordinary puts wait instead of being refused.
    /// </summary>
    public bool ExpectsFreeSegment { get; set; }

    public bool WantsSpare => !IsReserveFull || _spares.Count < _requestedSpares;

    /// <summary>
    /// Whether the file of a removed segment should become a spare. In a steady state, each new segment then reuses the
    /// last removed file, which is still in the page cache, and no file is created, zeroed or deleted.
    /// </summary>
    public bool CanRecycle => _spares.Count <= reservedSegments;

    /// <summary>The room, in segments, that this kind of append must leave for those of a higher priority.</summary>
    public double SegmentsKeptFrom(AppendPriority priority)
    {
        int forCompaction = reservedSegments / 2, forDeletes = reservedSegments - forCompaction;
        return priority switch
        {
            AppendPriority.Put => reservedSegments,

            // While spare files can be created, these would only take the room that waiting puts need.
            < AppendPriority.Delete when !IsDiskFull => reservedSegments,
            AppendPriority.Replicated => forCompaction + (forDeletes * KeptFromReplicas),
            AppendPriority.Delivery => forCompaction + (forDeletes * KeptFromDeliveries),
            AppendPriority.Removal => forCompaction + (forDeletes * KeptFromRemovals),
            AppendPriority.Checkpoint => forCompaction + (forDeletes * KeptFromCheckpoints),
            AppendPriority.Delete => forCompaction,
            _ => 0,
        };
    }

    /// <summary>
    /// The answer to an append for which the disk has no room. A checkpoint does not wait for released records, because
    /// their removal may wait for the checkpoint.
    /// </summary>
    public PutOutcome RefusalOf(AppendPriority priority) => priority switch
    {
        AppendPriority.Put or AppendPriority.Replicated when ExpectsFreeSegment => PutOutcome.Stalled,
        AppendPriority.Delivery or AppendPriority.Removal when IsCompacting || HasReleasedRecords => PutOutcome.Stalled,
        AppendPriority.Checkpoint or AppendPriority.Delete when IsCompacting => PutOutcome.Stalled,
        _ => PutOutcome.DiskFull,
    };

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
        IsDiskFull |= !IsReserveFull;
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
