using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Edits;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>How aggressively segments are compacted.</summary>
internal enum CompactionPace
{
    /// <summary>
    /// Used under write load. Compacts the segment with the least live data, and only if the overall live ratio of the
    /// sealed segments is below the configured ratio. Segments accumulate more garbage while they wait, so the same
    /// space bound needs far less copying: a fifth of a segment instead of half, if keys are overwritten at random.
    /// </summary>
    Lazy,

    /// <summary>
    /// Used when idle or low on memory. Compacts every segment that is below the configured live ratio.
    /// </summary>
    Eager,

    /// <summary>Used when space is low. Ignores the rate limit.</summary>
    Urgent,
}

/// <summary>
/// Reclaims segments that are mostly dead. It copies the live records to the tail in bounded steps, and removes the
/// file once the copies and all records that superseded the dead ones are durable. The source segment is read and
/// scanned in chunks outside the lock (<see cref="CompactionScan"/>). A damaged segment is left to the
/// <see cref="Salvager"/> until it has no live records.
/// Control records (Forget and Drop) cancel the earlier records of a key or partition, so they must be kept as long as
/// an older segment may hold one (<see cref="KeyBirths"/>).
/// A segment is also pinned while recovery needs it to rebuild an edited row, which is logged as a series of diffs. A
/// segment's swept part is the prefix that eviction or compaction has already processed. A removed segment's file may
/// be kept as a spare for a future segment, and its hint file (its index) is deleted.
/// </summary>
internal sealed class Compactor(
    StorageOptions options, SegmentTable segments, SegmentSupply supply, LogTail log, RecordMover mover,
    EditedRows editedRows, CompactionBacklog backlog)
{
    /// <summary>Control records may take up to 1/8 of the log.</summary>
    private const int ControlShareDivisor = 8;

    /// <summary>A segment is small if it uses at most 1/4 of the segment size.</summary>
    public const int SmallSegmentDivisor = 4;

    private const int SmallSegmentsMax = 8;

    /// <summary>A segment that retains a later one's Forget records goes first even if it is this much fuller.</summary>
    private const double EarlyPenalty = 0.125;

    /// <summary>Compaction is far behind if the live ratio drops to this fraction of the configured ratio.</summary>
    private const double FarBehindShare = 0.75;

    /// <summary>
    /// The unused time that the rate limiter carries over, as steps are only run every few milliseconds.
    /// </summary>
    private const long CatchUpMicros = 50_000;

    /// <summary>
    /// The number of records whose directory buckets are prefetched together, to overlap cache misses.
    /// </summary>
    private const int GroupRecords = 16;

    private readonly List<Segment> _awaitingRemoval = [];
    private readonly CompactionScan _scan = new();
    private byte[] _chunk = [];
    private Segment? _source;
    private int _position;
    private Instant _notBefore;

    public OutdatedSegments Outdated { get; } = new(segments);

    public long SegmentsTotal { get; private set; }

    public long BytesTotal { get; private set; }

    /// <summary>
    /// Segments that are in memory are skipped from this live ratio up. It is low when memory is short, because the
    /// eviction sweep is about to process them, and their live records would take their memory twice for a while.
    /// </summary>
    public double ResidentLiveRatioLimit { get; set; } = double.MaxValue;

    /// <summary>Whether a sync now would allow a compacted segment to be removed.</summary>
    public bool WaitsForSync
    {
        get
        {
            foreach (Segment segment in _awaitingRemoval)
            {
                if (segment.RemovableAtOffset > log.DurableOffset && segment.RemovableAtOffset <= log.WrittenOffset)
                    return true;
            }
            return false;
        }
    }

    /// <summary>Whether a segment is being compacted or removed, and there is room to finish.</summary>
    public bool IsBusy => _awaitingRemoval.Count > 0 || _source?.LiveBytes < log.RoomBytes;

    private bool IsMemoryOnly => options.Mode == StorageMode.Memory;

    /// <summary>Returns a task that removes a compacted segment whose copies are durable, if there is one.</summary>
    public MaintenanceTask? NextRemoval()
    {
        foreach (Segment segment in _awaitingRemoval)
        {
            if (IsMemoryOnly)
                return new RemoveFromMemoryTask(this, segment);
            if (segment.RemovableAtOffset <= log.DurableOffset && segment.TryRetireFile())
                return new RemoveTask(this, segment, segment.FileBytes == options.SegmentBytes && supply.CanRecycle ? supply.NewSpareNumber() : 0);
        }
        return null;
    }

    /// <summary>
    /// Returns a task that retires a segment without live records, which needs no copying. Such segments are common
    /// when keys are overwritten in the order in which they were written.
    /// </summary>
    /// <param name="ignoreOldestControls">
    /// Whether to ignore the control records in the oldest segment, which cannot affect any other segment.
    /// </param>
    public MaintenanceTask? NextDeadSegmentTask(bool ignoreOldestControls)
    {
        foreach (Segment segment in segments.InLogOrder)
        {
            if (segment.IsSealed && !segment.IsCompacted && segment.WrittenEnd == segment.End && IsUnneeded(segment, ignoreOldestControls) && !editedRows.PinsSegment(segment))
                return new RetireTask(this, segment, ignoreOldestControls);
        }
        return null;
    }

    /// <summary>Returns the next copy step, subject to the rate limit unless space is low.</summary>
    public MaintenanceTask? Next(Instant now, CompactionPace pace)
    {
        if (_source is { IsDamaged: true } damaged && !IsProvablyDead(damaged))
            _source = null; // Found damaged since the last step.
        if (pace != CompactionPace.Urgent && !IsDue(now) && !IsFarBehind())
            return null;
        if (_source == null && !TryChoose(LiveRatioMax(pace)) && !(pace == CompactionPace.Urgent && TryChooseActive()))
            return null;
        if (log.Reserve(RecordCodec.HeaderBytes, AppendPriority.Compaction) != PutOutcome.Done)
            return null;
        if (IsMemoryOnly)
            _position = Math.Max(_position, _source!.SweptOffset);
        return new CopyTask(this, _source!);
    }

    /// <summary>Whether the rate limit allows another step.</summary>
    public bool IsDue(Instant now) => now.MonotonicMicros >= _notBefore.MonotonicMicros;

    /// <summary>Charges scanned bytes to the rate limit.</summary>
    public void ChargeRateLimit(int bytes, Instant now)
    {
        BytesTotal += bytes;
        long costMicros = bytes * 1_000_000L / Math.Max(1, options.CompactionBytesPerSecondMax);
        _notBefore = now with { MonotonicMicros = Math.Max(_notBefore.MonotonicMicros, now.MonotonicMicros - CatchUpMicros) + costMicros };
    }

    /// <summary>Copies a record if it is still needed. Returns false if the log has no room now.</summary>
    public bool TryCopyIfNeeded(Segment source, int offset, ReadOnlySpan<byte> record, in RecordHeader header, ulong hash) => header.Kind switch
    {
        RecordKind.Put => mover.Move(source, offset, record, header, hash, AppendPriority.Compaction) != MoveOutcome.NoRoom,
        RecordKind.Forget or RecordKind.Drop => mover.MoveRemovalRecord(source, record, header),
        _ => true,
    };

    /// <summary>
    /// Schedules the removal of a segment whose live records have all been copied. If one of its records has since
    /// become the base of an edit (a logged diff), recovery still needs the segment, and <see cref="NextDeadSegmentTask"/> retires
    /// it later.
    /// </summary>
    public void ScheduleRemoval(Segment source)
    {
        _source = null;
        if (editedRows.PinsSegment(source))
            return;
        SegmentsTotal++;
        segments.ReleaseMemory(source);
        source.RemovableAtOffset = log.AppendedOffset;
        _awaitingRemoval.Add(source);
    }

    public static bool IsProvablyDead(Segment segment) => segment.LiveRecords == 0 && segment.ControlRecords == 0 && !segment.IsLiveEstimated;

    /// <summary>Stops copying from a segment that is being retired.</summary>
    public void Abandon(Segment segment)
    {
        if (_source == segment)
            _source = null;
    }

    private bool IsUnneeded(Segment segment, bool ignoreOldestControls) => IsProvablyDead(segment) || (IsMemoryOnly && segment.SweptOffset == segment.End)
        || (ignoreOldestControls && segment == segments.InLogOrder[0] && !segment.HasLiveRecords && !segment.IsDamaged);

    /// <summary>Returns the highest live ratio at which a segment is compacted at this pace.</summary>
    private double LiveRatioMax(CompactionPace pace)
    {
        // Scattered removals can use up the reserve before any one segment has much garbage.
        if (log.IsNearlyExhausted)
            return Math.Max(
                options.CompactionLiveRatioWhenFullMax, 1 - (options.GarbageBytesMin / (double)options.SegmentBytes));
        if (supply.IsDiskFull || (IsMemoryOnly && pace == CompactionPace.Urgent))
            return options.CompactionLiveRatioWhenFullMax;
        if (backlog.LiveRatio <= options.CompactionLiveRatioMax)
            return Math.Max(options.CompactionLiveRatioMax, options.CompactionLiveRatioWhenFullMax);
        return pace != CompactionPace.Lazy || backlog.Bytes > 0 ? options.CompactionLiveRatioMax : 0;
    }

    /// <summary>
    /// Whether writes create garbage faster than the rate limit can remove it. The limit is then ignored.
    /// </summary>
    private bool IsFarBehind() =>
        backlog.LiveRatio <= options.CompactionLiveRatioMax * FarBehindShare || log.Throttle.IsLimited;

    private bool TryChoose(double liveRatioMax)
    {
        _position = SegmentHeader.Bytes;
        if (HasTooManyControls(countsExpiring: true))
            liveRatioMax = Math.Max(liveRatioMax, options.CompactionLiveRatioMax);
        _source = Oldest() ?? LeastLive(liveRatioMax) ?? Smallest() ?? FirstOutdated();
        return _source != null;
    }

    /// <summary>
    /// Control records after a damaged segment are not counted, because they are needed as long as that segment
    /// remains, and compacting for their sake would never end.
    /// </summary>
    private bool HasTooManyControls(bool countsExpiring)
    {
        long controlBytes = 0, bytes = 0;
        bool isNeeded = false;
        foreach (Segment segment in segments.InLogOrder)
        {
            isNeeded |= segment is { IsDamaged: true, IsCompacted: false, FileState: not SegmentFileState.Deleted };
            if (!isNeeded && segment.FileState != SegmentFileState.Deleted)
                controlBytes += segment.ControlBytes - (countsExpiring ? 0 : segment.ExpiringControlBytes);
            bytes += segment.End;
        }
        return controlBytes > Math.Max(options.SegmentBytes, bytes / ControlShareDivisor);
    }

    /// <summary>
    /// Returns the oldest segment if the control records that must outlive every older segment take too much space. One
    /// long-lived segment would retain them forever. Moving it to the tail lets those that predate the next segment be
    /// dropped.
    /// </summary>
    private Segment? Oldest()
    {
        if (!HasTooManyControls(countsExpiring: supply.IsDiskFull))
            return null;
        foreach (Segment segment in segments.InLogOrder)
        {
            if (IsCandidate(segment) && !segment.IsDamaged)
                return segment;
        }
        return null;
    }

    /// <summary>
    /// Seals and selects the active segment of a store without files, because it may hold most of the data and as much
    /// garbage as any other segment.
    /// </summary>
    private bool TryChooseActive()
    {
        if (!IsMemoryOnly || log.ActiveSegment is not { } active
            || active.ReclaimableBytes < options.MaintenanceStepBytes
            || active.LiveBytes > active.ReclaimableBytes * options.CompactionLiveRatioWhenFullMax || !log.TryRotate())
            return false;
        _source = active;
        return true;
    }

    /// <summary>
    /// The Forget records of short-lived keys count as garbage, unless they must outlive a segment that is about to be
    /// removed, which should go first. They also count as data on a full disk, which has no room for a wrong guess.
    /// </summary>
    private Segment? LeastLive(double liveRatioMax)
    {
        long leavingSequence = 0;
        Segment? best = null;
        double bestRank = double.MaxValue;
        bool isOldest = true;
        foreach (Segment segment in segments.InLogOrder)
        {
            long keptBytes = segment.LiveBytes + (isOldest ? 0 : segment.ControlBytes - segment.ExpiringControlBytes);
            bool isEarly = leavingSequence >= segment.ExpiringFirstSequence;
            if (!segment.IsDamaged && keptBytes <= segment.ReclaimableBytes * options.CompactionLiveRatioMax)
                leavingSequence = segment.Sequence;
            keptBytes += !isOldest && (isEarly || supply.IsDiskFull) ? segment.ExpiringControlBytes : 0;
            double ratio = keptBytes / (double)segment.ReclaimableBytes;
            double rank = ratio + (isEarly && !supply.IsDiskFull ? EarlyPenalty : 0);
            isOldest &= segment.FileState == SegmentFileState.Deleted;
            if (ratio > options.CompactionLiveRatioWhenFullMax && log.IsNearlyExhausted
                && (1 - ratio) * segment.ReclaimableBytes < options.GarbageBytesMin)
                continue; // a short segment's header and marks are a larger share of it
            if (!IsCandidate(segment) || !(segment.IsDamaged ? IsProvablyDead(segment) : ratio <= liveRatioMax)
                || rank >= bestRank || (segment.IsResident && ratio >= ResidentLiveRatioLimit))
                continue;
            best = segment;
            bestRank = rank;
        }
        return best;
    }

    /// <summary>Returns the smallest segment if restarts have left many small ones.</summary>
    private Segment? Smallest()
    {
        Segment? smallest = null;
        int small = 0;
        foreach (Segment segment in segments.InLogOrder)
        {
            if (!IsCandidate(segment) || segment.IsDamaged || segment.End > options.SegmentBytes / SmallSegmentDivisor)
                continue;
            small++;
            if (smallest == null || segment.End < smallest.End)
                smallest = segment;
        }
        return small > SmallSegmentsMax ? smallest : null;
    }

    /// <summary>
    /// Returns a segment that must be rewritten, for example with a new encryption key. That frees no space, so it
    /// waits while the disk is full.
    /// </summary>
    private Segment? FirstOutdated()
    {
        foreach (Segment segment in Outdated.Remaining)
        {
            if (!supply.IsDiskFull && !segment.IsDamaged && IsCandidate(segment))
                return segment;
        }
        return null;
    }

    private bool IsCandidate(Segment segment) => segment.IsSealed && !segment.IsCompacted && segment.WrittenEnd == segment.End && !editedRows.PinsSegment(segment)
        && (!supply.IsDiskFull || segment.LiveBytes + segment.ControlBytes < log.RoomBytes);

    /// <summary>Reads the next chunk of the source from disk. Returns its length, or 0 if the read fails.</summary>
    private int ReadChunk(Segment source)
    {
        int length = Math.Min(options.MaintenanceStepBytes, source.End - _position);
        if (!TryRead(source, length))
            return 0;
        if (RecordCodec.TryReadHeader(_chunk, source.End - _position, out RecordHeader header) && header.Size > length)
        {
            length = header.Size;
            if (!TryRead(source, length))
                return 0;
        }
        return length;
    }

    private bool TryRead(Segment source, int length)
    {
        if (_chunk.Length < length)
            _chunk = GC.AllocateUninitializedArray<byte>(length);
        return source.File!.Read(_position, _chunk.AsSpan(0, length)) == DiskOutcome.Done;
    }

    /// <summary>Copies the records that the scan found in the current chunk, if they are still needed.</summary>
    private void Copy(Segment source, ReadOnlySpan<byte> chunk, Instant now)
    {
        ReadOnlySpan<Survivor> survivors = _scan.Survivors;
        int begin = _position, end = begin + _scan.Bytes;
        for (int index = 0; index < survivors.Length; index++)
        {
            if (index % GroupRecords == 0)
                Prefetch(survivors.Slice(index, Math.Min(GroupRecords, survivors.Length - index)));
            Survivor survivor = survivors[index];
            ReadOnlySpan<byte> record = RecordAt(chunk, survivor.Offset - begin, out RecordHeader header);
            if (TryCopyIfNeeded(source, survivor.Offset, record, header, survivor.Hash))
                continue;
            end = survivor.Offset;
            break;
        }
        if (_scan.IsDamaged && end == begin + _scan.Bytes)
        {
            MarkDamaged(source);
            return;
        }
        _position = end;
        ChargeRateLimit(end - begin, now);
        if (_position >= source.End)
            ScheduleRemoval(source);
    }

    private void Prefetch(ReadOnlySpan<Survivor> survivors)
    {
        foreach (ref readonly Survivor survivor in survivors)
            mover.Prefetch(survivor.Keyspace, survivor.Partition, survivor.Hash);
    }

    private static ReadOnlySpan<byte> RecordAt(ReadOnlySpan<byte> chunk, int offset, out RecordHeader header)
    {
        header = RecordCodec.ReadHeader(chunk[offset..]);
        return chunk.Slice(offset, header.Size);
    }

    private void MarkDamaged(Segment source)
    {
        source.IsDamaged = true;
        _source = null;
    }

    private ulong LogId => log.LogId;

    private void Discard(int memorySlot, int from, int to) => segments.DiscardPages(memorySlot, from, to);

    private long[] ManifestWithout(Segment segment) => segments.ManifestSequences(without: segment);

    private void OnRemoved(Segment source, long spareNumber)
    {
        _awaitingRemoval.Remove(source);
        source.File = null;
        segments.Remove(source);
        if (spareNumber > 0)
            supply.AddSpare(spareNumber);
    }

    /// <summary>
    /// In a store without files, releases the part of the source that has been copied, so that compaction needs little
    /// free memory. Returns the end of the released range.
    /// </summary>
    private int ReleaseCopied(Segment source)
    {
        if (!IsMemoryOnly)
            return source.ReleasedBytes;
        segments.MarkSwept(source, _position);
        return segments.ReleaseSwept(source);
    }

    private sealed class CopyTask(Compactor compactor, Segment source) : MaintenanceTask
    {
        private readonly bool _isResident = source.IsFullyResident;
        private readonly int _releaseFrom = source.ReleasedBytes;
        private readonly int _releaseTo = compactor.ReleaseCopied(source);
        private int _length;

        internal override Segment? PinnedSegment => _isResident ? source : null;

        private ReadOnlySpan<byte> Chunk => _isResident ? compactor.ResidentChunk(source) : compactor._chunk.AsSpan(0, _length);

        public override void Run(IDisk disk)
        {
            if (source.IsDamaged || compactor._position >= source.End)
                return;
            if (_releaseTo > _releaseFrom)
                compactor.Discard(source.MemorySlot, _releaseFrom, _releaseTo);
            if (!_isResident)
                _length = compactor.ReadChunk(source);
            if (_isResident || _length > 0)
                compactor._scan.Run(source, compactor._position, Chunk, _isResident ? null : compactor.LogId);
        }

        internal override void End(Instant now)
        {
            if (compactor._source != source)
                return;
            if (source.IsDamaged || compactor._position >= source.End)
                compactor.ScheduleRemoval(source);
            else if (!_isResident && _length == 0)
                compactor.MarkDamaged(source);
            else
                compactor.Copy(source, Chunk, now);
        }
    }

    private ReadOnlySpan<byte> ResidentChunk(Segment source)
    {
        SegmentTable.RecordAt(source, _position, out RecordHeader first);
        return source.Bytes(_position, Math.Min(Math.Max(options.MaintenanceStepBytes, first.Size), source.End - _position));
    }

    private sealed class RetireTask(Compactor compactor, Segment segment, bool ignoreOldestControls) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // There is no I/O, because the segment has nothing to copy.
        }

        internal override void End(Instant now)
        {
            compactor.Abandon(segment);
            if (!segment.IsCompacted && compactor.IsUnneeded(segment, ignoreOldestControls))
                compactor.ScheduleRemoval(segment);
        }
    }

    /// <summary>
    /// Removes a segment that has no file. Like the removal of a file, it runs only after the key directories of
    /// dropped partitions have been drained, because they may still point into the segment.
    /// </summary>
    private sealed class RemoveFromMemoryTask(Compactor compactor, Segment segment) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // There is no I/O. End frees the segment's slot.
        }

        internal override void End(Instant now) => compactor.OnRemoved(segment, spareNumber: 0);
    }

    private sealed class RemoveTask(Compactor compactor, Segment segment, long spareNumber) : MaintenanceTask
    {
        private readonly long[] _manifest = compactor.ManifestWithout(segment);
        private long _spareNumber = spareNumber;

        public override void Run(IDisk disk)
        {
            SegmentManifest.Write(disk, compactor.LogId, _manifest);
            segment.File!.Dispose();
            string name = FileNames.Segment(segment.Sequence);
            if (segment.HasHintFile)
                disk.Delete(FileNames.Hint(segment.Sequence));
            if (segment.FileState == SegmentFileState.Deleted)
            {
                _spareNumber = 0;
                return;
            }
            if (!disk.ReleaseForReuse(name, segment.End))
                _spareNumber = 0;
            if (_spareNumber > 0)
                disk.Rename(name, FileNames.Spare(_spareNumber));
            else
                disk.Delete(name);
            disk.SyncDirectory();
        }

        internal override void End(Instant now) => compactor.OnRemoved(segment, _spareNumber);
    }
}
