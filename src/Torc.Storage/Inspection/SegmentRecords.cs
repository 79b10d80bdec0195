using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Inspection;

/// <summary>Verifies the copy of a segment that ends with a record.</summary>
public static class SegmentRecords
{
    /// <summary>The offset of the first byte that is neither the segment's header nor a sound record; null when there is none.</summary>
    public static int? FindDamage(ReadOnlySpan<byte> segment, long sequence)
    {
        if (SegmentHeader.Read(segment[..Math.Min(segment.Length, SegmentHeader.Bytes)], out SegmentHeader header) != SegmentHeaderState.Valid || header.Sequence != sequence)
            return 0;
        var walker = new RecordWalker(segment, SegmentHeader.Bytes, header.LogId, sequence);
        while (walker.Next() == WalkStep.Record)
        {
            // The walker verifies each.
        }
        return walker.Offset < segment.Length ? walker.Offset : null;
    }
}
