using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>A segment of a log, for who copies its file. The bytes that are used never change once they are written.</summary>
/// <param name="UsedBytes">Header included.</param>
/// <param name="IsReplaced">The log as it is now does not need it any more.</param>
public readonly record struct LogExtent(long Sequence, int UsedBytes, bool IsReplaced)
{
    public bool HasRecords => UsedBytes > SegmentHeader.Bytes;
}
