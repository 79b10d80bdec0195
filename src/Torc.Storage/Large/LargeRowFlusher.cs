using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Segments;

namespace Torc.Storage.Large;

/// <summary>
/// Rewrites large rows (rows kept in memory as objects) to the log in full, one at a time, so that recovery no longer
/// needs their edits (logged diffs). A row pins every segment since its last full copy. It is rewritten when that copy
/// is too far behind the tail, or when the store is idle and the row has many edits. When large rows use too much
/// memory, the least recently used ones are rewritten and unloaded.
/// </summary>
internal sealed class LargeRowFlusher(
    StorageOptions options, LargeRows rows, SegmentSupply supply, LogTail log, HeapLimit heap)
{
    /// <summary>
    /// An idle store rewrites a row only if its edits exceed 1/8 of its size. Otherwise each occasional update would
    /// cost a full copy of the row.
    /// </summary>
    private const int EditSizeDivisor = 8;

    /// <summary>Large rows may exceed their memory limit by 1/3 while parts of them are being paged out.</summary>
    private const int HeadroomDivisor = 3;

    private int _next; // the clock hand of the search for an unused row
    private long _editsSeen = -1; // the edit count when an idle check last found nothing to rewrite

    /// <summary>
    /// Returns the next task, if any. It also frees the rows of dropped partitions, so call it only after their key
    /// directories, which point to those rows, have been drained.
    /// </summary>
    /// <param name="isIdle">Whether writes have paused, which is a good time to rewrite rows.</param>
    /// <param name="outdated">The newest segment that must be compacted. No row may keep depending on it.</param>
    public MaintenanceTask? Next(bool isIdle, long outdated)
    {
        rows.ReleaseDropped();
        if (isIdle)
            rows.TrimNextRowBuffers();
        heap.CanUnloadRows =
            !heap.IsFull || (!supply.IsDiskFull && rows.All.Exists(static record => !record.Row.MustStayLoaded));
        if (options.Mode == StorageMode.Memory || log.ActiveSegment is not { } active)
            return null;
        if (supply.IsDiskFull)
            return NextUnload(AppendPriority.Checkpoint);
        long oldestAllowedSequence = Math.Max(active.Sequence - rows.PinnedSegmentsMax, outdated + 1);
        bool isBehind = rows.OldestSequence < oldestAllowedSequence;
        if ((isBehind || (isIdle && rows.EditsTotal != _editsSeen)) && FirstDue(oldestAllowedSequence, isIdle) is { } due)
            return TaskFor(due, AppendPriority.Compaction, unload: false);
        if (isIdle)
            _editsSeen = rows.EditsTotal;
        return NextUnload(AppendPriority.Compaction);
    }

    /// <summary>
    /// Returns a task that rewrites one of the rows that pin the oldest segment, if all of them fit into a full disk.
    /// Rewriting only some would use up the reserve and release nothing. Checkpoints may have taken their whole share,
    /// and free nothing while their garbage is pinned, so the rows may also take half of the room left for deletes.
    /// </summary>
    public MaintenanceTask? NextOldest()
    {
        List<LargeRecord> pinning = rows.All.FindAll(record => record.OldestSequence == rows.OldestSequence);
        long bytes = pinning.Sum(static record => record.AccountedLogBytes);
        if (bytes <= log.RoomFor(AppendPriority.Checkpoint))
            return TaskFor(pinning[0], AppendPriority.Checkpoint, unload: false);
        return bytes <= log.RoomFor(AppendPriority.Delete) / 2
            ? TaskFor(pinning[0], AppendPriority.Delete, unload: false)
            : null;
    }

    private FlushTask? NextUnload(AppendPriority priority)
    {
        long bytesMax = rows.BytesMax + (rows.IsPagingOut ? rows.BytesMax / HeadroomDivisor : 0);
        bool mustUnload = rows.Bytes > bytesMax || (heap.IsFull && heap.CanUnloadRows);
        return mustUnload && LeastUsed() is { } unused ? TaskFor(unused, priority, unload: true) : null;
    }

    private LargeRecord? FirstDue(long oldestAllowedSequence, bool isIdle) =>
        rows.All.Find(record => record.OldestSequence < oldestAllowedSequence
            || (isIdle && record.EditedBytes > record.Row.Length / EditSizeDivisor));

    /// <summary>Finds a row that was not accessed since the previous pass, using the clock algorithm.</summary>
    private LargeRecord? LeastUsed()
    {
        for (int step = 0; step <= rows.All.Count; step++)
        {
            _next = _next + 1 < rows.All.Count ? _next + 1 : 0;
            if (rows.All[_next] is { IsRecentlyUsed: false, Row.MustStayLoaded: false })
                return rows.All[_next];
            rows.All[_next].IsRecentlyUsed = false;
        }
        return null;
    }

    private FlushTask? TaskFor(LargeRecord record, AppendPriority priority, bool unload) =>
        rows.Reserve(log, record, priority) == PutOutcome.Done ? new FlushTask(this, record, priority, unload) : null;

    private void Flush(LargeRecord record, AppendPriority priority, bool unload)
    {
        if (!rows.Has(record) || rows.Reserve(log, record, priority) != PutOutcome.Done)
            return;
        if (unload)
            rows.Unload(log, record);
        else
            rows.Rewrite(log, record, priority);
    }

    private sealed class FlushTask(LargeRowFlusher flusher, LargeRecord record, AppendPriority priority, bool unload)
        : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // The row can change, so it is only read under the lock, in End.
        }

        internal override void End(Instant now) => flusher.Flush(record, priority, unload);
    }
}
