using Torc.Storage.Disk;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>
/// Reads the index of a segment again, from its hint file (the stored index) or by scanning the segment, after
/// <see cref="SegmentReader"/> has released the index to save memory. The result has exactly the records that the first
/// read found, because the truncation of the log and the damage report are based on those.
/// </summary>
internal sealed class IndexReload(IDisk disk, ulong logId, int segmentBytes, RecoveryReport report)
{
    /// <exception cref="DiskFailedException">Records that were readable a moment ago cannot be read.</exception>
    public SegmentIndex Read(FoundSegment segment)
    {
        for (int attempt = 0; attempt < ColdRead.AttemptsMax; attempt++)
        {
            if ((TryHint(segment) ?? TryScan(segment)) is { } index)
                return index;
        }
        throw new DiskFailedException($"{segment.Name} became unreadable during recovery");
    }

    private SegmentIndex? TryHint(FoundSegment segment)
    {
        if (!segment.IsFromHint)
            return null;
        report.ReadBytes += segment.HintLength;
        string name = FileNames.Hint(segment.Sequence);
        return SegmentIndex.TryRead(disk, name, segment.HintLength, logId, segment.Sequence, segmentBytes);
    }

    private SegmentIndex? TryScan(FoundSegment segment)
    {
        report.ReadBytes += segment.End;
        using var builder = new SegmentIndexBuilder();
        using var walker = new FileWalker(segment.File, segment.End, logId, segment.Sequence);
        for (WalkStep step = walker.Next(); step != WalkStep.End; step = walker.Next())
        {
            if (WasBad(segment, walker.Offset, walker.End))
                continue;
            if (step == WalkStep.Bad)
                return null;
            builder.Add(walker.Offset, walker.Record, walker.Header);
        }
        return builder.Build(logId, segment.Sequence, segmentBytes, segment.End);
    }

    private static bool WasBad(FoundSegment segment, int from, int to)
    {
        foreach (BadRange bad in segment.BadRanges)
        {
            if (bad.From <= from && to <= bad.To)
                return true;
        }
        return false;
    }
}
