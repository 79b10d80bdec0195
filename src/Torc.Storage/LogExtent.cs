using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>
/// Describes a log segment to code that copies its file, such as a backup. The used bytes never change once they are
/// written.
/// </summary>
/// <param name="UsedBytes">The length of the used part of the segment, including its header.</param>
/// <param name="IsCompacted">Whether the segment has been compacted, so that the current log no longer needs it.</param>
public readonly record struct LogExtent(long Sequence, int UsedBytes, bool IsCompacted)
{
    public bool HasRecords => UsedBytes > SegmentHeader.Bytes;
}
