using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// Overwrites a record in place with one of the same or a smaller size. This is safe in a store without files, whose
/// log is never replayed. It leaves little garbage to compact and needs no new memory, so deletes still work when
/// memory is full.
/// </summary>
internal static class RecordOverwrite
{
    public static void Run(
        SegmentTable segments, MemoryBudget budget, in RecordLocation old, in RecordHeader header,
        ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        Segment segment = segments.SegmentAt(old.Address, out int offset);
        // Slack is the unused space that an earlier overwrite left after the record.
        int size = header.Size, slack = RecordCodec.SlackBytes(segment.Bytes(offset, old.Size));
        RecordCodec.WriteOver(segment.Overwritable(offset, old.Size + slack), header, key, row);
        segment.ShrinkLive(old.Size - size);
        if (size < old.Size)
            budget.NoteFreed();
        old.Partition!.Remove(old.Flags, old.Size);
        old.Partition.Add(header.Flags, size, header.Version);
    }
}
