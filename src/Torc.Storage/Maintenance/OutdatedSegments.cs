using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// The segments that must be compacted regardless of their live ratio, for example because they use an old encryption
/// key (<see cref="Disk.IDiskFile.IsOutdated"/>). New segments are never outdated, so the list is built only once, when
/// the store opens.
/// </summary>
internal sealed class OutdatedSegments(SegmentTable segments)
{
    private readonly List<Segment> _remaining = [.. segments.InLogOrder.Where(static segment => segment.File is { IsOutdated: true })];

    /// <summary>The outdated segments that have not been compacted yet, oldest first.</summary>
    public List<Segment> Remaining
    {
        get
        {
            if (_remaining.Count > 0)
                _remaining.RemoveAll(static segment => segment.IsCompacted);
            return _remaining;
        }
    }

    /// <summary>The sequence number of the newest remaining segment, or 0 if there is none.</summary>
    public long NewestSequence => Remaining is [.., Segment newest] ? newest.Sequence : 0;
}
