using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// The segments that are to be compacted however much of them lives, because the disk asks for it (<see cref="Disk.IDiskFile.IsOutdated"/>).
/// All of them are there when the store opens, so a store without any never looks again.
/// </summary>
internal sealed class OutdatedSegments(SegmentTable segments)
{
    private readonly List<Segment> _left = [.. segments.Ordered.Where(static segment => segment.File is { IsOutdated: true })];

    /// <summary>Those that are not copied yet, oldest first.</summary>
    public List<Segment> Left
    {
        get
        {
            if (_left.Count > 0)
                _left.RemoveAll(static segment => segment.IsReplaced);
            return _left;
        }
    }

    /// <summary>The sequence of the newest one; 0 when none is left.</summary>
    public long Newest => Left is [.., Segment newest] ? newest.Sequence : 0;
}
