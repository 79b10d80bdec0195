namespace Torc.Storage.Segments;

/// <summary>
/// Tracks the records that are never read from a segment's memory: edit records (diffs), and large rows that are held
/// in memory as objects. Recovery and compaction read them from the file. The memory of a long run of such records is
/// returned to the OS (<see cref="Maintenance.UnreadMemory"/>), which leaves a hole.
/// </summary>
internal sealed class UnreadRecords
{
    private List<(int From, int To)> _holes = [];
    private long _bytes, _bytesSeen;

    /// <summary>The holes in offset order. Each begins and ends at a record boundary.</summary>
    public IReadOnlyList<(int From, int To)> Holes => _holes;

    public long Bytes => _bytes;

    /// <summary>The bytes added since the holes were last computed.</summary>
    public long NewBytes => _bytes - _bytesSeen;

    public void Add(long bytes) => _bytes += bytes;

    public void SetHoles(List<(int From, int To)> holes, long bytesSeen) => (_holes, _bytesSeen) = (holes, _bytesSeen + bytesSeen);

    /// <summary>
    /// Resets the holes when the segment leaves memory, because a segment is always reloaded in full.
    /// </summary>
    public void Clear() => (_holes, _bytesSeen) = ([], 0);

    /// <summary>
    /// Returns the end of the hole that begins at an offset, or the offset itself if no hole begins there.
    /// </summary>
    public int EndOfHoleAt(int offset)
    {
        foreach ((int from, int to) in _holes)
        {
            if (from == offset)
                return to;
        }
        return offset;
    }
}
