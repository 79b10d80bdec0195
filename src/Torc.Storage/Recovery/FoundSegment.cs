using Torc.Storage.Disk;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>A range of bytes in a segment that contains no valid record.</summary>
internal readonly record struct BadRange(int From, int To);

/// <summary>A segment file as recovery finds it.</summary>
internal sealed class FoundSegment(string name, long sequence, IDiskFile file)
{
    public string Name { get; } = name;

    public long Sequence { get; } = sequence;

    public IDiskFile File { get; } = file;

    public SegmentHeaderState HeaderState { get; set; }

    /// <summary>The decoded header. It is meaningful only if <see cref="HeaderState"/> is Valid.</summary>
    public SegmentHeader Header { get; set; }

    /// <summary>
    /// Whether the header belongs to another segment, because a recycled file never got its new header.
    /// </summary>
    public bool IsMisnamed => HeaderState == SegmentHeaderState.Valid && Header.Sequence != Sequence;

    public bool HasValidHeader => HeaderState == SegmentHeaderState.Valid && !IsMisnamed;

    /// <summary>The length of the segment's hint file (its on-disk index), or -1 if it has none.</summary>
    public long HintLength { get; set; } = -1;

    /// <summary>
    /// Whether the segment's records are known, from its hint file (its on-disk index) or from a scan.
    /// </summary>
    public bool IsRead { get; set; }

    /// <summary>The segment's index. Null if it was not read, or if the log's indexes do not fit into memory.</summary>
    public SegmentIndex? Index { get; set; }

    public bool IsFromHint { get; set; }

    /// <summary>The invalid ranges, in ascending order.</summary>
    public List<BadRange> BadRanges { get; } = [];

    /// <summary>
    /// The number of records of any kind that the scan found, or 0 if the hint file was used instead.
    /// </summary>
    public int Records { get; set; }

    public RecordKind LastKind { get; set; }

    /// <summary>The end offset that the hint file proves the records once reached, or 0 if it is unknown.</summary>
    public int ProvenEndMin { get; set; }

    /// <summary>Where the last record ends.</summary>
    public int End { get; set; } = SegmentHeader.Bytes;

    public bool IsDamaged { get; set; }

    /// <summary>Whether the scan could not read a sector.</summary>
    public bool HasReadError { get; set; }

    public void ReleaseIndex()
    {
        Index?.Dispose();
        Index = null;
    }

    public void ResetScan()
    {
        ReleaseIndex();
        BadRanges.Clear();
        Records = 0;
        LastKind = default;
        End = SegmentHeader.Bytes;
    }
}
