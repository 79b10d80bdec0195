using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Memory;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Reclaims the memory of log data that only recovery needs. A sealed segment whose live records are rarely read, or
/// that has none, releases its memory for reuse. In other segments, while the store is idle, entire blocks of records
/// that are never read from memory are returned to the OS, which leaves holes (<see cref="UnreadRecords"/>).
/// A segment's swept offset is the end of the prefix that eviction has already dropped from memory. Its hint file is
/// its on-disk index, which is cheaper to build while the segment is in memory.
/// </summary>
internal sealed class UnreadMemory(
    StorageOptions options, SegmentTable segments, SegmentSupply supply, LogTail log, IdleMemory idle,
    MemoryLimit limit)
{
    private const int BlocksPerSegmentMin = 16;

    /// <summary>
    /// The granularity of holes. It is a huge page if segments are large enough, because the kernel would fill a partly
    /// released huge page again.
    /// </summary>
    private readonly int _blockBytes = Math.Max(Environment.SystemPageSize, (int)Math.Min(NativeArena.HugePageBytes, segments.SegmentBytes / BlocksPerSegmentMin));

    public MaintenanceTask? Next(bool isIdle)
    {
        foreach (Segment segment in segments.InLogOrder)
        {
            if (!segment.IsResident || segment.IsCompacted)
                continue;
            if (segment.IsSealed
                && (!segment.HasLiveRecords || segment.SweptOffset == segment.End
                    || segment is { IsSeldomRead: true, WasHintFileAttempted: true })
                && segment.WrittenEnd == segment.End)
                return new LockedTask(() => Release(segment, isIdle));
            if (isIdle && !limit.IsExplicit && segment.SweptOffset == 0 && segment.RecoveryOnlyRecords is { } unread && unread.NewBytes >= _blockBytes)
                return new PunchHolesTask(segments, segment, unread, _blockBytes);
        }
        return null;
    }

    /// <summary>
    /// Called when appends have stopped. Seals the active segment if it is rarely read, because only a sealed segment
    /// can leave memory. That wastes the rest of the file, so the segment is left open if compaction would copy it
    /// again: if it has little data, or the disk may become full.
    /// </summary>
    public MaintenanceTask? NextWhenIdle() =>
        log.ActiveSegment is { IsSeldomRead: true } active
            && active.SeldomReadBytes > segments.SegmentBytes / Compactor.SmallSegmentDivisor
            && active.LiveBytes > segments.SegmentBytes * options.CompactionLiveRatioMax
        && supply is { NextSegment: not null, IsDiskFull: false } && supply.DiskFreeBytes / 2 > segments.SegmentBytes
            ? new LockedTask(() => SealEarly(active))
            : null;

    private void Release(Segment segment, bool isIdle)
    {
        segments.ReleaseMemory(segment);
        if (isIdle)
            idle.ReleaseAll();
    }

    /// <summary>
    /// Seals the active segment, after releasing any pages that the next one inherited from a reused slot.
    /// </summary>
    private void SealEarly(Segment active)
    {
        if (log.ActiveSegment != active || supply.NextSegment is not { } next)
            return;
        if (next.PrefaultedEnd < next.SegmentBytes)
            segments.DiscardPages(next.MemorySlot, next.PrefaultedEnd, next.SegmentBytes);
        log.TryRotate();
        idle.ReleaseAll();
    }

    private sealed class LockedTask(Action work) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // Memory is only released under the lock, in End.
        }

        internal override void End(Instant now) => work();
    }

    /// <summary>
    /// Releases the unneeded blocks of a segment. It can scan outside the lock, because written records do not change
    /// and dead records stay dead.
    /// </summary>
    internal sealed class PunchHolesTask(SegmentTable segments, Segment segment, UnreadRecords unread, int blockBytes) : MaintenanceTask
    {
        private readonly List<(int From, int To)> _holes = [];
        private readonly int _end = segment.WrittenEnd;
        private readonly long _bytesSeen = unread.NewBytes;

        internal override Segment PinnedSegment => segment;

        public override void Run(IDisk disk)
        {
            int from = SegmentHeader.Bytes, at = from;
            while (at < _end)
            {
                int next = unread.EndOfHoleAt(at);
                if (next == at)
                {
                    SegmentTable.RecordAt(segment, at, out RecordHeader header);
                    next = at + header.Size;
                    if (header.Kind == RecordKind.Put && !segment.IsKnownDead(at))
                    {
                        Discard(from, at);
                        from = next;
                    }
                }
                at = next;
            }
            Discard(from, at);
        }

        internal override void End(Instant now) => unread.SetHoles(_holes, _bytesSeen);

        private void Discard(int from, int to)
        {
            int first = (from + blockBytes - 1) / blockBytes * blockBytes, last = to / blockBytes * blockBytes;
            if (first >= last)
                return;
            segments.DiscardPages(segment.MemorySlot, first, last);
            _holes.Add((from, to));
        }
    }
}
