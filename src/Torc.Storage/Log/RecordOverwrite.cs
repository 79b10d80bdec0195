using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// Nothing of a memory store's log is ever read again in its order, so a row that is no longer than the one before goes into its place: little is left
/// behind to compact, and no memory is needed, which lets deletes go on when there is none.
/// </summary>
internal static class RecordOverwrite
{
    public static void Run(SegmentTable segments, MemoryBudget budget, in RecordPlace old, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        Segment segment = segments.At(old.Address, out int offset);
        int size = header.Size, rest = RecordCodec.RestBytes(segment.Bytes(offset, old.Size));
        RecordCodec.WriteOver(segment.Overwritable(offset, old.Size + rest), header, key, row);
        segment.ShrinkLive(old.Size - size);
        if (size < old.Size)
            budget.NoteFreed();
        old.Partition!.Remove(old.Flags, old.Size);
        old.Partition.Add(header.Flags, size, header.Version);
    }
}
