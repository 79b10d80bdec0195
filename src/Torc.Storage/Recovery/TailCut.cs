using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>
/// Distinguishes a torn log tail from corruption during recovery. Invalid bytes at or above the highest known durable
/// offset were never acknowledged, so the log is truncated there and everything after them is dropped. Invalid bytes
/// below that offset are reported as damage, and the remaining records are served. A segment that ends earlier than it
/// is known to have ended is also damaged. A sector that cannot be read may hold acknowledged writes, so the log is
/// never truncated in or before its segment.
/// A run is one lifetime of the process, and a hint file is the stored index of a segment.
/// </summary>
internal sealed class TailCut(int segmentBytes, long knownDurableOffset, long savedDurableOffset, RecoveryReport report)
{
    /// <summary>The segments to keep, oldest first.</summary>
    public List<FoundSegment> Kept { get; } = [];

    /// <summary>The segments that follow the truncation point or were never used, newest first.</summary>
    public List<FoundSegment> Dropped { get; } = [];

    /// <summary>
    /// The dropped segment whose header is the only evidence that the latest process run started, or null if a kept
    /// segment also belongs to that run. It is kept, empty, until the next run's header is on disk, because otherwise
    /// the run before it would appear to have been the last.
    /// </summary>
    public FoundSegment? LastRunMarker { get; private set; }

    /// <summary>The segment whose file is to be shortened to its <see cref="FoundSegment.End"/>; null when the log ends cleanly.</summary>
    public FoundSegment? CutSegment { get; private set; }

    public void Classify(IReadOnlyList<FoundSegment> segments)
    {
        bool isCut = false;
        long lastUnreadable = segments.LastOrDefault(static segment => segment.HasReadError)?.Sequence ?? -1;
        foreach (FoundSegment segment in segments)
        {
            long baseOffset = segment.Sequence * segmentBytes;
            if (isCut)
            {
                report.TornBytes += Math.Max(0, segment.End - SegmentHeader.Bytes);
                Dropped.Insert(0, segment);
                continue;
            }
            CheckHeader(segment, baseOffset);
            isCut = CheckRecords(segment, baseOffset, mayCut: segment.Sequence > lastUnreadable);
            CheckEnd(segment, baseOffset, segments);
            if (segment.End == SegmentHeader.Bytes && !segment.IsDamaged)
                Dropped.Insert(0, segment);
            else
                Kept.Add(segment);
            if (isCut && Kept.Count > 0 && Kept[^1] == segment)
                CutSegment = segment;
        }
    }

    /// <summary>Sets <see cref="LastRunMarker"/>. Call this after <see cref="Classify"/>.</summary>
    public void FindRunMarker(long newestRun)
    {
        if (!Kept.Exists(segment => segment.HasValidHeader && segment.Header.Run == newestRun))
            LastRunMarker = Dropped.FindLast(segment => segment.HasValidHeader && segment.Header.Run == newestRun);
    }

    private void CheckHeader(FoundSegment segment, long baseOffset)
    {
        bool isOnlyPreallocated = baseOffset + SegmentHeader.Bytes > knownDurableOffset && segment.Records == 0;
        if (segment.HasValidHeader || isOnlyPreallocated)
            return;
        Report(segment, 0, segment.IsMisnamed ? "the header belongs to another segment" : "the header is damaged");
        if (!segment.IsRead) // neither a hint file nor a scan has listed its records
            Report(segment, SegmentHeader.Bytes, "no part of the segment can be read");
    }

    /// <summary>
    /// Handles a segment's invalid byte ranges. Returns true if the log is truncated in this segment.
    /// </summary>
    private bool CheckRecords(FoundSegment segment, long baseOffset, bool mayCut)
    {
        foreach (BadRange bad in segment.BadRanges)
        {
            if (mayCut && baseOffset + bad.From >= knownDurableOffset)
            {
                report.TornBytes += Math.Max(0, segment.End - bad.From);
                segment.End = Math.Min(segment.End, bad.From);
                segment.Index?.CutAt(bad.From);
                return true;
            }
            Report(segment, bad.From, $"{bad.To - bad.From} bytes are not a valid record");
        }
        return mayCut && !segment.IsRead && baseOffset + SegmentHeader.Bytes > knownDurableOffset;
    }

    /// <summary>
    /// Reports a segment whose end is missing. Zeroed records show up as invalid bytes, but a truncated file has no
    /// invalid bytes, so it needs this separate check. Empty preallocated segments are no evidence either way.
    /// </summary>
    private void CheckEnd(FoundSegment segment, long baseOffset, IReadOnlyList<FoundSegment> segments)
    {
        if (!segment.IsRead)
            return; // Already reported by the header check, or only preallocated.
        // ProvenEndMin is the end according to the segment's hint file, or 0.
        long minEnd = Math.Max(segment.ProvenEndMin, Math.Max(OffsetInSegment(baseOffset, knownDurableOffset), OffsetInSegment(baseOffset, savedDurableOffset)));
        int scannedEnd = segment.BadRanges.Count == 0 ? segment.End : Math.Max(segment.End, segment.BadRanges[^1].To);
        if (scannedEnd < minEnd)
            Report(segment, scannedEnd, $"the end is missing: records were durable up to {minEnd}");
        else if (!segment.IsFromHint && !segment.IsDamaged && segment.LastKind != RecordKind.Seal && WasSealed(segment, segments))
            Report(segment, scannedEnd,
                "the end is missing: the log continues in the next segment, but this segment is not sealed");
    }

    /// <summary>
    /// Converts a log offset to an offset in the segment, or returns 0 if it is outside. The caller checks the offset
    /// saved in the <see cref="DurableOffsetFile"/> as well as the highest known durable offset, because a later run's
    /// header can raise the latter beyond the segment in which the previous run ended.
    /// </summary>
    private long OffsetInSegment(long baseOffset, long offset) => offset > baseOffset && offset < baseOffset + segmentBytes ? offset - baseOffset : 0;

    /// <summary>
    /// Whether the segment must have been sealed, because a later segment of the same run has durable data.
    /// </summary>
    private bool WasSealed(FoundSegment segment, IReadOnlyList<FoundSegment> segments)
    {
        for (int index = segments.Count - 1; segment.HasValidHeader && index >= 0 && segments[index].Sequence > segment.Sequence; index--)
        {
            FoundSegment later = segments[index];
            if (later.HasValidHeader && later.Header.Run == segment.Header.Run && later.Sequence * segmentBytes + SegmentHeader.Bytes < knownDurableOffset)
                return true;
        }
        return false;
    }

    private void Report(FoundSegment segment, int offset, string description)
    {
        segment.IsDamaged = true;
        report.Add(new Damage(segment.Name, offset, description));
    }
}
