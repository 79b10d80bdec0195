using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Prepares the next segment: prefaults its first memory pages, and creates its file with a synced header.
/// </summary>
internal sealed class PrepareTask : MaintenanceTask
{
    private readonly SegmentTable _segments;
    private readonly SegmentSupply _supply;
    private readonly SegmentHeader _header;
    private readonly bool _isMemoryOnly;
    private readonly int _memorySlot, _populatedBytes;
    private readonly string? _spare;
    private readonly long[] _manifest;
    private DiskOutcome _outcome;
    private IDiskFile? _file;
    private long _diskFreeBytes;

    public PrepareTask(StorageOptions options, SegmentTable segments, SegmentSupply supply, LogTail log, long sequence, int memorySlot)
    {
        _segments = segments;
        _supply = supply;
        (_memorySlot, _populatedBytes) = (memorySlot, segments.PrefaultStepBytes);
        _isMemoryOnly = options.Mode == StorageMode.Memory;
        // A run is one lifetime of the process. Edit records (partial row updates) need the newer format.
        _header = new SegmentHeader(sequence, options.SegmentBytes, options.ShardIndex, log.RunFirstSequence, options.Durability, log.DurableOffset, log.LogId,
            supply.SupportsEdits ? SegmentHeader.FormatMax : SegmentHeader.FormatWithoutEdits);
        _manifest = segments.ManifestSequences(with: sequence);
        _spare = supply.TakeSpare() is { } number ? FileNames.Spare(number) : null;
    }

    /// <summary>Whether to release the pages of a reused memory slot, which would long stay unused.</summary>
    public bool DiscardsPages { get; init; }

    public override void Run(IDisk disk)
    {
        if (DiscardsPages && _populatedBytes < _segments.SegmentBytes)
            _segments.DiscardPages(_memorySlot, _populatedBytes, _segments.SegmentBytes);
        _segments.PopulateMemory(_memorySlot, 0, _populatedBytes);
        if (_isMemoryOnly)
            return;
        _outcome = SegmentFile.Prepare(disk, _spare, _header, out _file);
        if (_outcome == DiskOutcome.Done)
            SegmentManifest.Write(disk, _header.LogId, _manifest);
        _diskFreeBytes = disk.FreeBytes;
    }

    internal override void End(Instant now)
    {
        _supply.DiskFreeBytes = _diskFreeBytes;
        if (_outcome != DiskOutcome.Done)
        {
            _segments.ReturnMemory(_memorySlot);
            _supply.IsDiskFull = true;
            return;
        }
        Segment segment = _segments.Add(_header.Sequence);
        segment.File = _file;
        segment.SupportsEdits = _header.Format > SegmentHeader.FormatWithoutEdits;
        segment.FileBytes = _header.SegmentBytes;
        segment.PrefaultedEnd = _populatedBytes;
        _segments.AttachMemory(segment, _memorySlot);
        _header.Write(segment.Writable(0, SegmentHeader.Bytes));
        _supply.NextSegment = segment;
        if (_supply.IsReserveFull) // enough spare files are set aside for deletes and compaction
            _supply.IsDiskFull = false;
    }
}

/// <summary>
/// Prefaults the pages of the active segment one step ahead of the log's tail. No append then waits for the kernel to
/// zero a huge page, and a node that writes little still uses little memory.
/// </summary>
internal sealed class PopulateTask(SegmentTable segments, Segment segment) : MaintenanceTask
{
    private readonly int _from = StartOffset(segments, segment);
    private readonly int _to = Math.Min(StartOffset(segments, segment) + segments.PrefaultStepBytes, segment.SegmentBytes);
    private readonly int _memorySlot = segment.MemorySlot;

    public static bool IsDue(SegmentTable segments, Segment segment) =>
        segment.PrefaultedEnd < segment.SegmentBytes && segment.PrefaultedEnd - segment.End < segments.PrefaultStepBytes;

    public override void Run(IDisk disk) => segments.PopulateMemory(_memorySlot, _from, _to - _from);

    internal override void End(Instant now) => segment.PrefaultedEnd = _to;

    /// <summary>
    /// Returns the offset to start at. If appends have overtaken prefaulting, it skips their pages, which may already
    /// have been released again.
    /// </summary>
    private static int StartOffset(SegmentTable segments, Segment segment) => Math.Max(segment.PrefaultedEnd, segment.End & -segments.PrefaultStepBytes);
}

/// <summary>Returns the pages of an unused segment memory slot to the OS.</summary>
internal sealed class DiscardTask(SegmentTable segments, int memorySlot) : MaintenanceTask
{
    public override void Run(IDisk disk) => segments.DiscardMemory(memorySlot);

    internal override void End(Instant now) => segments.ReturnEmptyMemory(memorySlot);
}

/// <summary>
/// Rewrites the manifest (the list of segments) without the segments that recovery found missing. It runs after the
/// node has durably recorded the data loss.
/// </summary>
internal sealed class ManifestTask(SegmentTable segments, SegmentSupply supply, ulong logId) : MaintenanceTask
{
    private readonly long[] _manifest = [.. segments.InLogOrder.Select(static segment => segment.Sequence)];
    private DiskOutcome _outcome;

    public override void Run(IDisk disk) => _outcome = SegmentManifest.Write(disk, logId, _manifest);

    internal override void End(Instant now)
    {
        if (_outcome == DiskOutcome.Done)
            segments.MissingSequences.Clear();
        else
            supply.IsDiskFull = true;
    }
}

/// <summary>Creates a spare file, which is preallocated to become a segment later.</summary>
internal sealed class SpareTask(StorageOptions options, SegmentSupply supply) : MaintenanceTask
{
    private readonly long _number = supply.NewSpareNumber();
    private DiskOutcome _outcome;

    public override void Run(IDisk disk)
    {
        _outcome = SegmentFile.Create(disk, FileNames.Spare(_number), options.SegmentBytes, options.Durability, out IDiskFile? file);
        if (_outcome != DiskOutcome.Done)
            return;
        file!.Sync();
        file.Dispose();
        disk.SyncDirectory();
    }

    internal override void End(Instant now)
    {
        if (_outcome == DiskOutcome.Done)
            supply.AddSpare(_number);
        else
            supply.OnSpareRefused();
    }
}
