using Torc.Storage.Disk;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>
/// Builds the index of each segment during recovery, newest first, and finds the highest durable offset that is
/// recorded in any segment header, mark record or <see cref="DurableOffsetFile"/>. A hint file (a stored index) is trusted
/// only if its segment is entirely below that offset, which the newer segments have established by then. The indexes
/// are kept in memory only if all of them fit into <c>indexBytesMax</c>.
/// </summary>
internal sealed class SegmentReader(
    IDisk disk, ulong logId, int segmentBytes, long savedDurableOffset, long indexBytesMax, RecoveryReport report)
{
    /// <summary>
    /// The offset up to which the log is known to have been durable. Data missing below it is corruption.
    /// </summary>
    public long KnownDurableOffset { get; private set; } = savedDurableOffset;

    public void ReadAll(DirectorySurvey survey)
    {
        foreach (FoundSegment segment in survey.Segments)
        {
            if (segment.HasValidHeader)
                NoteDurable(segment.Header.DurableOffset);
            if (survey.Hints.TryGetValue(segment.Sequence, out DiskFileInfo hint))
                segment.HintLength = hint.Length;
        }
        long indexBytes = 0;
        int releasedFrom = survey.Segments.Count;
        for (int index = survey.Segments.Count - 1; index >= 0; index--)
        {
            FoundSegment segment = survey.Segments[index];
            Read(segment);
            segment.IsRead = segment.Index is not null;
            indexBytes += segment.Index?.File.Length ?? 0;
            while (indexBytes > indexBytesMax && releasedFrom > index)
                survey.Segments[--releasedFrom].ReleaseIndex();
        }
    }

    private void Read(FoundSegment segment)
    {
        // A segment with a zeroed header is scanned too, because rescue tools write zeros for a bad sector.
        if (segment.IsMisnamed)
            return;
        if (segment.HasValidHeader && TryHint(segment))
            return;
        ScanDurable(segment);
    }

    private bool TryHint(FoundSegment segment)
    {
        if (segment.HintLength < 0)
            return false;
        report.ReadBytes += segment.HintLength;
        SegmentIndex? hint = SegmentIndex.TryRead(disk, FileNames.Hint(segment.Sequence), segment.HintLength, logId, segment.Sequence, segmentBytes);
        bool isDurable = hint != null && (segment.Sequence * segmentBytes) + hint.End <= KnownDurableOffset;
        if (isDurable)
            segment.ProvenEndMin = hint!.End;
        if (!isDurable || hint!.End > segment.File.Length)
        {
            hint?.Dispose();
            return false;
        }
        segment.Index = hint;
        segment.IsFromHint = true;
        segment.End = hint.End;
        NoteDurable(hint.KnownDurableOffset);
        return true;
    }

    /// <summary>
    /// Scans the records that are really on disk. Records above the known durable offset may exist only in the page
    /// cache. A sync alone is not enough, because after an earlier failed sync, Linux keeps the pages readable but
    /// marks them clean and never writes them. So they are synced, dropped from the cache and read again, which shows
    /// the log as a power loss would leave it.
    /// </summary>
    private void ScanDurable(FoundSegment segment)
    {
        long knownOffset = KnownDurableOffset;
        report.SegmentsScanned++;
        Scan(segment);
        long durableEnd = Math.Max(SegmentHeader.Bytes, knownOffset - (segment.Sequence * segmentBytes));
        if (segment.End <= durableEnd)
            return;
        segment.File.Sync();
        if (!segment.File.TryDropCache(durableEnd, segment.End - durableEnd))
            return;
        KnownDurableOffset = knownOffset;
        segment.ResetScan();
        Scan(segment);
    }

    private void Scan(FoundSegment segment)
    {
        int length = (int)Math.Min(segment.File.Length, segmentBytes);
        report.ReadBytes += length;
        using var builder = new SegmentIndexBuilder();
        using var walker = new FileWalker(segment.File, length, logId, segment.Sequence);
        for (WalkStep step = walker.Next(); step != WalkStep.End; step = walker.Next())
        {
            if (step == WalkStep.Bad)
            {
                segment.BadRanges.Add(new BadRange(walker.Offset, walker.End));
                continue;
            }
            builder.Add(walker.Offset, walker.Record, walker.Header);
            segment.Records++;
            segment.End = walker.End;
            segment.LastKind = walker.Header.Kind;
            if (walker.Header.Kind == RecordKind.CleanStop) // written only after all earlier data was synced
                NoteDurable((segment.Sequence * segmentBytes) + walker.End);
        }
        segment.HasReadError |= walker.HasReadError;
        segment.Index = builder.Build(logId, segment.Sequence, segmentBytes, segment.End);
        NoteDurable(segment.Index.KnownDurableOffset);
    }

    private void NoteDurable(long offset) => KnownDurableOffset = Math.Max(KnownDurableOffset, offset);
}
