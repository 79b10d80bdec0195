using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Reads a sealed segment into memory and verifies its records, to warm up the store after a restart.
/// </summary>
internal sealed class LoadTask(SegmentTable segments, Suspects suspects, ulong logId, Segment segment, int memorySlot) : MaintenanceTask
{
    private bool _isIntact;
    private long _unneededBytes;

    /// <summary>
    /// Charges the segment's memory to the store's limit before the load starts, and returns this task.
    /// </summary>
    public LoadTask ReserveMemory()
    {
        segments.AddLoadingBytes(segment.End);
        return this;
    }

    public override void Run(IDisk disk)
    {
        Span<byte> memory = segments.MemoryOf(memorySlot)[..segment.End];
        if (segment.File!.Read(0, memory) != DiskOutcome.Done)
            return;
        var walker = new RecordWalker(memory, SegmentHeader.Bytes, logId, segment.Sequence);
        WalkStep step = walker.Next();
        // Count the records that are never read from memory: dead records, and edits (diffs that only recovery reads).
        for (; step == WalkStep.Record; step = walker.Next())
            _unneededBytes += walker.Header.Kind == RecordKind.Edit || segment.IsKnownDead(walker.Offset) ? walker.Header.Size : 0;
        _isIntact = step == WalkStep.End;
    }

    internal override void End(Instant now)
    {
        segments.AddLoadingBytes(-segment.End);
        if (_isIntact)
        {
            segments.AttachMemory(segment, memorySlot);
            segment.AddRecoveryOnlyBytes(_unneededBytes);
            // Records that were once unreadable (suspects) may turn out to be obsolete now that their keys are known.
            suspects.OnLoaded(segment);
            return;
        }
        segments.ReturnMemory(memorySlot);
        segment.IsDamaged = true;
    }
}
