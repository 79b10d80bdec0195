using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Edits;
using Torc.Storage.Log;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Deletes the file of a salvaged segment that an unreadable record still pins. Recovery would replay that file, so all
/// later control records (which log removals) have to stay as long as it exists, and the log would grow without bound.
/// </summary>
/// <remarks>
/// The segment stays in the store with its file open, because the key directory may point into it. It also stays in the
/// manifest, so the next recovery reports a missing file, and the replicas catch up as they would have for the damage.
/// </remarks>
internal sealed class DamagedFileRemoval(
    StorageOptions options, SegmentTable segments, LogTail log, EditedRows editedRows)
{
    private const long RetryMicros = 1_000_000;

    private long _notBeforeMicros;

    /// <summary>Returns a task once the control records after such a segment would fill another one.</summary>
    public MaintenanceTask? Next(Instant now)
    {
        Segment? pinned = null;
        long controlBytes = 0;
        foreach (Segment segment in segments.InLogOrder)
        {
            controlBytes += pinned is null ? 0 : segment.ControlBytes;
            if (segment is { IsSalvaged: true, IsCompacted: false, FileState: SegmentFileState.Present })
                pinned ??= segment;
        }
        if (pinned is null || controlBytes <= options.SegmentBytes || pinned.SalvagedAtOffset > log.DurableOffset
            || editedRows.PinsSegment(pinned) || now.MonotonicMicros < _notBeforeMicros)
            return null;
        if (pinned.NeedsSecondSalvage)
        {
            pinned.SalvagedAtOffset = -1; // the read error may have been transient
            return null;
        }
        _notBeforeMicros = now.MonotonicMicros + RetryMicros;
        pinned.FileState = SegmentFileState.BeingDeleted;
        return new DeleteTask(pinned, log.LogId, segments.ManifestSequences());
    }

    private sealed class DeleteTask(Segment segment, ulong logId, long[] manifest) : MaintenanceTask
    {
        private bool _isDeleted;

        public override void Run(IDisk disk)
        {
            // An older manifest may not list the segment, and its loss would then go unnoticed.
            if (SegmentManifest.Write(disk, logId, manifest) != DiskOutcome.Done)
                return;
            string name = FileNames.Segment(segment.Sequence);
            disk.ReleaseForReuse(name, segment.End);
            disk.Delete(name);
            disk.SyncDirectory();
            _isDeleted = true;
        }

        internal override void End(Instant now) =>
            segment.FileState = _isDeleted ? SegmentFileState.Deleted : SegmentFileState.Present;
    }
}
