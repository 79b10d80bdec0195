using Torc.Base;
using Torc.Storage.Edits;
using Torc.Storage.Large;
using Torc.Storage.Log;
using Torc.Storage.Partitions;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Chooses the store's next background task, in order of urgency: freeing disk space or memory, preparing segments for
/// the log, writing hint files (segment indexes) that speed up recovery, and compaction.
/// A memory slot holds one resident segment. A spare is a preallocated segment file, and the manifest lists the log's
/// segments. Edited rows and large rows are kept in memory and logged as diffs, so their flushers must occasionally
/// rewrite them in full. The memory limit is explicit if the host has set it at run time.
/// </summary>
internal sealed class Maintainer : IDisposable
{
    private const long DiskFullRetryMs = 1_000;
    private const long IdleAfterMs = 1_000;

    /// <summary>The age at which a sealed segment gets a hint file, because it is then likely to survive.</summary>
    private const long HintDelayMs = 10_000;

    /// <summary>The longer delay for a segment with much garbage, which will probably be compacted first.</summary>
    private const long HalfDeadHintDelayMs = 60_000;

    /// <summary>
    /// The memory slots allowed beyond the budget: one for the next segment, and one for a segment that is entering or
    /// leaving memory.
    /// </summary>
    public const int MemorySlotsExtra = 2;

    public const int MemorySlotsMin = 4;

    /// <summary>A slot count that is never reached, because the memory limit applies first.</summary>
    public const int MemorySlotsMax = 1 << 20;

    /// <summary>Under an explicit memory limit, a segment is loaded only if 1/16 of the limit remains free.</summary>
    private const int FreeMemoryDivisor = 16;

    /// <summary>
    /// Writes to a full disk are slowed down so that their room lasts this long, because the layer above keeps the
    /// replaced chunks of a value for some seconds.
    /// </summary>
    private const int FullDiskRoomSeconds = 12;

    /// <summary>If a segment takes longer than this to fill, getting new pages for it costs little.</summary>
    private const int SlowSegmentMs = 4_000;

    /// <summary>Compacting such a segment frees much more memory than its copies take.</summary>
    private const double NearlyDeadLiveRatio = 0.25;

    private readonly StorageOptions _options;
    private readonly SegmentTable _segments;
    private readonly SegmentSupply _supply; // the next segment and the spares
    private readonly MemoryLimit _limit;
    private readonly MemoryBudget? _memoryOnlyBudget;
    private readonly Suspects _suspects; // unreadable records whose key may have been overwritten since
    private readonly LogTail _log;
    private readonly DroppedPartitions _droppedPartitions;
    private readonly DirectoryShrink _directoryShrink;
    private readonly Compactor _compactor;
    private readonly Salvager _salvager; // copies the readable records out of damaged segments
    private readonly DamageRecheck _recheck;
    private readonly DamagedFileRemoval _damagedFiles;
    private readonly Evictor _evictor;
    private readonly EditedRows _editedRows;
    private readonly EditedRowFlusher _editFlusher;
    private readonly LargeRowFlusher _largeFlusher;
    private readonly PinnedGarbage _pinnedGarbage;
    private readonly IdleMemory _idleMemory; // returns unused memory slots to the OS
    private readonly UnreadMemory _unreadMemory; // frees the memory of records that only recovery reads
    private readonly int _memorySlots;
    private MaintenanceTask? _running;
    private Instant _diskFullSince, _appendedSince, _putSince, _preparedAt;
    private long _appendedOffset, _putBytes;

    public Maintainer(
        StorageOptions options, SegmentTable segments, SegmentSupply supply, MemoryLimit limit, MemoryBudget? budget,
        RecordMover mover, Suspects suspects, LogTail log, EditedRows edited, PartitionTable partitions)
    {
        _directoryShrink = new DirectoryShrink(partitions);
        _editedRows = edited;
        _editFlusher = new EditedRowFlusher(options, edited, supply, mover, log);
        _largeFlusher = new LargeRowFlusher(options, edited.LargeRows, supply, log, limit.Heap);
        (_limit, _memoryOnlyBudget) = (limit, budget);
        _options = options;
        _segments = segments;
        _supply = supply;
        _suspects = suspects;
        _log = log;
        _memorySlots = MemorySlots(options);
        _droppedPartitions = new DroppedPartitions(segments);
        Backlog = new CompactionBacklog(options, segments, edited);
        _compactor = new Compactor(options, segments, supply, log, mover, edited, Backlog);
        _pinnedGarbage = new PinnedGarbage(options, segments, supply, log, edited.LargeRows, _largeFlusher);
        _salvager = new Salvager(options, segments, log, _compactor, edited);
        _recheck = new DamageRecheck(options, segments, log.LogId);
        _damagedFiles = new DamagedFileRemoval(options, segments, log, edited);
        _evictor = new Evictor(options, segments, mover);
        _idleMemory = new IdleMemory(segments);
        _unreadMemory = new UnreadMemory(options, segments, supply, log, _idleMemory, limit);
    }

    public CompactionBacklog Backlog { get; }

    /// <summary>
    /// Whether memory is low enough to make tracking reads worthwhile. Records that were read stay in memory when their
    /// segment is evicted.
    /// </summary>
    public bool TracksReads => _memoryOnlyBudget == null && _segments.MemorySlotsInUse > _memorySlots / 2 && !_limit.IsExplicit;

    /// <summary>The segment whose memory the running task reads outside the lock, if any.</summary>
    public Segment? PinnedSegment => _running?.PinnedSegment;

    /// <summary>
    /// Whether the running task is releasing pages within a segment, so no other code may scan segments.
    /// </summary>
    public bool IsPunchingHoles => _running is UnreadMemory.PunchHolesTask;

    public bool IsPrefaultDue => _running == null && _log.ActiveSegment is { } active && PopulateTask.IsDue(_segments, active);

    public bool HasDamage
    {
        get
        {
            foreach (Segment segment in _segments.InLogOrder)
            {
                if (segment.IsDamaged && !segment.IsCompacted)
                    return true;
            }
            return false;
        }
    }

    /// <summary>Whether other replicas have the data lost to corruption here. See <see cref="Salvager"/>.</summary>
    public bool MaySalvage
    {
        get => _salvager.IsAllowed;
        set => _salvager.IsAllowed = value;
    }

    /// <summary>Whether a log sync would allow a compacted segment or a buffer of edited rows to be freed.</summary>
    public bool WaitsForSync => _compactor.WaitsForSync || _editFlusher.WaitsForSync;

    /// <summary>The live ratio up to which a segment is compacted while memory is low.</summary>
    public double CompactionLiveRatioMax =>
        _supply.IsDiskFull ? _options.CompactionLiveRatioWhenFullMax : _options.CompactionLiveRatioMax;

    private bool IsMemoryOnly => _options.Mode == StorageMode.Memory;

    private bool IsMemoryShort => !IsMemoryOnly && _limit.IsExplicit && !_supply.IsDiskFull
        && _limit.UsedBytes + (_options.SegmentBytes / 2) > _limit.BytesMax - (_limit.BytesMax / FreeMemoryDivisor);

    public static int MemorySlots(StorageOptions options) =>
        (int)Math.Clamp(options.ResidentBytesMax / options.SegmentBytes, MemorySlotsMin, MemorySlotsMax - MemorySlotsExtra);

    /// <summary>Takes ownership of a dropped partition, to update its segments' live totals incrementally.</summary>
    public void AddDroppedPartition(PartitionState partition) => _droppedPartitions.Add(partition);

    public MaintenanceTask? Begin(Instant now)
    {
        if (_running != null)
            return null;
        NoteIdleness(now);
        _idleMemory.Observe(now);
        MeasureBacklog();
        _compactor.ResidentLiveRatioLimit = ResidentLiveRatioLimit();
        _running = Choose(now);
        NoteSpaceBeingFreed();
        PaceWriters(now);
        return _running;
    }

    /// <summary>Gives throttled writers new credit, at a rate that follows the backlog even during a task.</summary>
    public void Tick(Instant now)
    {
        _log.Throttle.Refill(now);
        if (_running == null || IsMemoryOnly)
            return;
        MeasureBacklog();
        PaceWriters(now);
    }

    public void End(MaintenanceTask task, Instant now)
    {
        Check.That(task == _running);
        _running = null;
        task.End(now);
        if (_supply.IsDiskFull && task is PrepareTask or SpareTask or ManifestTask)
            _diskFullSince = now;
    }

    public StoreStatistics AddTo(StoreStatistics statistics)
    {
        long liveBytes = _editedRows.LiveBytes + _editedRows.LargeRows.Bytes, diskBytes = (long)_supply.SpareCount * _options.SegmentBytes;
        int resident = 0, damaged = 0;
        foreach (Segment segment in _segments.InLogOrder)
        {
            liveBytes += segment.LiveBytes;
            diskBytes += segment.FileBytes;
            resident += segment.IsResident ? 1 : 0;
            damaged += segment.IsDamaged ? 1 : 0;
        }
        return statistics with
        {
            LiveBytes = liveBytes,
            LargeRows = _editedRows.LargeRows.All.Count,
            DiskBytes = IsMemoryOnly ? 0 : diskBytes,
            Segments = _segments.InLogOrder.Count,
            SegmentsResident = resident,
            SegmentsDamaged = damaged,
            SegmentsSpare = _supply.SpareCount,
            ResidentBytes = IsMemoryOnly || _limit.IsExplicit ? _segments.ResidentBytes : (long)_segments.MemorySlotsInUse * _options.SegmentBytes,
            MemoryBytesMax = IsMemoryOnly || _limit.IsExplicit ? _limit.BytesMax : 0,
            IsMemoryFull = _memoryOnlyBudget is { IsFull: true } || !_limit.CanAdmitNewKey
                || (_limit.Heap.IsFull && _limit.HeapFullOutcome == PutOutcome.MemoryFull),
            IsDiskFull = _supply.IsDiskFull && !_supply.ExpectsFreeSegment,
            EditsTotal = _editedRows.EditsTotal + _editedRows.LargeRows.EditsTotal,
            CompactedSegmentsTotal = _compactor.SegmentsTotal,
            CompactedBytesTotal = _compactor.BytesTotal,
            CompactionBacklogBytes = Backlog.Bytes,
            PromotedRecordsTotal = statistics.PromotedRecordsTotal + _evictor.PromotedTotal,
            EvictedSegmentsTotal = _evictor.SegmentsTotal,
        };
    }

    public void Dispose()
    {
        _droppedPartitions.Dispose();
        _editedRows.Dispose();
        _salvager.Dispose();
        _recheck.Dispose();
    }

    private MaintenanceTask? Choose(Instant now) =>
        NextPrefault()
        ?? _droppedPartitions.Next()
        ?? _compactor.NextRemoval()
        // "Controls" are records that log removals. Those in the oldest segment affect no other segment.
        ?? _compactor.NextDeadSegmentTask(ignoreOldestControls: _limit.IsExplicit)
        ?? NextEviction()
        ?? NextDiscard()
        ?? _idleMemory.Next()
        ?? (IsMemoryOnly ? null : _unreadMemory.Next(IsIdle(now)))
        ?? NextPrepare(now)
        ?? NextSpare(now)
        ?? _editFlusher.Next(IsIdle(now))
        ?? _largeFlusher.Next(IsIdle(now), _compactor.Outdated.NewestSequence)
        ?? NextUrgentCompaction(now)
        ?? NextManifest(now)
        ?? _directoryShrink.Next()
        ?? NextOverdueCompaction(now)
        ?? NextHint(now, onlyOverdue: false)
        ?? _salvager.Next(now)
        ?? (MaySalvage ? _damagedFiles.Next(now) : null)
        ?? _compactor.Next(now, Pace(now))
        ?? _pinnedGarbage.Next()
        ?? _recheck.Next(now, MaySalvage)
        ?? NextLoad()
        ?? (!IsMemoryOnly && IsIdle(now) && now.MsSince(_appendedSince) >= IdleAfterMs / 2 ? _unreadMemory.NextWhenIdle() : null);

    /// <summary>
    /// Compacts before hint files are written if the log is too long, because many of them would be deleted unread.
    /// Compaction needs the next segment, whose memory may have to come from a segment that waits for its hint file.
    /// </summary>
    private MaintenanceTask? NextOverdueCompaction(Instant now) => Backlog.Bytes > 0 && _supply.NextSegment != null
        ? NextHint(now, onlyOverdue: true) ?? _compactor.Next(now, Pace(now))
        : null;

    private double ResidentLiveRatioLimit()
    {
        if (IsMemoryShort && _limit.Evicts)
            return 0;
        return IsMemoryShort && Backlog.Bytes == 0 ? NearlyDeadLiveRatio : double.MaxValue;
    }

    private void MeasureBacklog() =>
        Backlog.Measure(_log.PutBytesTotal, ignoresResident: IsMemoryShort && _limit.Evicts);

    private void NoteSpaceBeingFreed()
    {
        // These tasks go first, and are retried while the disk is full, so they say nothing about other work.
        if (_running is not (PrepareTask or SpareTask or ManifestTask))
            _supply.IsCompacting = _compactor.IsBusy || _running is not null;
        _supply.HasReleasedRecords = Backlog.Retained.ReleasedBytes > 0;
        _supply.ExpectsFreeSegment = _supply.IsCompacting && Backlog.CheapGarbageBytes >= _options.SegmentBytes / 2;
    }

    private void PaceWriters(Instant now)
    {
        long rate = Backlog.WriteBytesPerSecondMax;
        _log.Throttle.DelaysReplicas = rate <= _options.ThrottledBytesPerSecondMin;
        if (_supply.IsDiskFull)
        {
            // Compaction will return the room that it is using.
            long roomBytes =
                Math.Max(_log.RoomFor(AppendPriority.Removal), _compactor.IsBusy ? _options.SegmentBytes / 4 : 0);
            rate = Math.Min(rate, roomBytes / FullDiskRoomSeconds);
        }
        _log.Throttle.SetRate(Math.Max(rate, _options.ThrottledBytesPerSecondMin), now);
    }

    private CompactionPace Pace(Instant now)
    {
        if (_supply.IsDiskFull || _supply.NextSegment == null)
            return CompactionPace.Urgent;
        if (_memoryOnlyBudget != null && _segments.ResidentBytes > _memoryOnlyBudget.BytesMax / 2)
            return CompactionPace.Eager;
        return TracksReads || (_limit.IsExplicit && !IsMemoryOnly) || IsIdle(now) ? CompactionPace.Eager : CompactionPace.Lazy;
    }

    private bool IsIdle(Instant now) => now.MsSince(_putSince) >= IdleAfterMs;

    private PopulateTask? NextPrefault() =>
        _log.ActiveSegment is { } active && PopulateTask.IsDue(_segments, active) ? new PopulateTask(_segments, active) : null;

    /// <summary>
    /// Compacts urgently when a write did not fit into a store without files. If there is nothing to compact, the store
    /// is marked as full.
    /// </summary>
    private MaintenanceTask? NextUrgentCompaction(Instant now)
    {
        _memoryOnlyBudget?.UpdatePressure();
        if (_memoryOnlyBudget is not { IsUnderPressure: true })
            return null;
        MaintenanceTask? task = _compactor.Next(now, CompactionPace.Urgent);
        _memoryOnlyBudget.UpdateFullState(canFree: task != null);
        return task;
    }

    /// <summary>
    /// Returns idle segment memory to the OS. A store without files keeps it for reuse as far as its limit allows, but
    /// none is kept under an explicit limit from the host.
    /// </summary>
    private DiscardTask? NextDiscard() =>
        _segments.IdleMemorySlots > 0 && (_limit.IsExplicit || _memoryOnlyBudget?.IsExceededWith((long)_segments.IdleMemorySlots * _options.SegmentBytes) == true)
        && _segments.TryRentIdleMemory(out int memorySlot) ? new DiscardTask(_segments, memorySlot) : null;

    private MaintenanceTask? NextEviction()
    {
        if (IsMemoryOnly || _limit.IsExplicit)
            return null;
        int wanted = _supply.NextSegment == null ? _memorySlots - 1 : _memorySlots;
        return _segments.MemorySlotsInUse > wanted ? _evictor.Next(_log.ActiveSegment) : null;
    }

    private PrepareTask? NextPrepare(Instant now)
    {
        if (_supply.NextSegment != null || !_segments.HasFreeSlot)
            return null;
        if (!IsMemoryOnly && _supply.SpareCount == 0 && !MayAllocateDiskSpace(now))
            return null;
        if ((!IsMemoryOnly && !_limit.IsExplicit && _segments.MemorySlotsInUse >= _memorySlots + MemorySlotsExtra) || !_segments.TryRentMemory(out int memorySlot))
            return null;
        long newest = _segments.InLogOrder.Count == 0 ? 0 : _segments.InLogOrder[^1].Sequence;
        // This process run's first sequence number is above that of every earlier segment file.
        long sequence = Math.Max(newest + 1, _log.RunFirstSequence);
        bool isLogSlow = now.MsSince(_preparedAt) > SlowSegmentMs;
        _preparedAt = now;
        return new PrepareTask(_options, _segments, _supply, _log, sequence, memorySlot) { DiscardsPages = isLogSlow };
    }

    /// <summary>
    /// Returns a task that writes a hint file. Under write load it waits, because a newly sealed segment may soon be
    /// dead or compacted, and its hint file would be wasted. A segment of chunks, tree nodes and edits does not wait,
    /// because it stays in memory until it has one (<see cref="UnreadMemory"/>).
    /// </summary>
    private HintTask? NextHint(Instant now, bool onlyOverdue)
    {
        if (IsMemoryOnly)
            return null;
        // An evicting store soon empties every segment, and a hint file would delay tasks that its writers wait for.
        bool isEager = _limit.Evicts ? IsIdle(now) : Pace(now) != CompactionPace.Lazy;
        foreach (Segment segment in _segments.InLogOrder)
        {
            if (!segment.IsSealed || segment.WasHintFileAttempted || segment.IsDamaged || segment.IsCompacted || segment.WrittenEnd != segment.End)
                continue;
            segment.SealedSince ??= now;
            long delayMs = segment.LiveBytes > segment.End * _options.CompactionLiveRatioMax ? HintDelayMs : HalfDeadHintDelayMs;
            long ageMs = now.MsSince(segment.SealedSince.Value);
            bool wastesMemory = segment is { IsResident: true, IsFullOfSeldomRead: true } && !_limit.Evicts;
            if (wastesMemory || (onlyOverdue ? ageMs >= HalfDeadHintDelayMs : isEager || ageMs >= delayMs))
                return new HintTask(_log.LogId, segment);
        }
        return null;
    }

    private ManifestTask? NextManifest(Instant now) =>
        _segments.MissingSequences.Count > 0 && _log.SyncsTotal > 0 && MayAllocateDiskSpace(now) ? new ManifestTask(_segments, _supply, _log.LogId) : null;

    private SpareTask? NextSpare(Instant now) =>
        !IsMemoryOnly && _supply.WantsSpare && MayAllocateDiskSpace(now) ? new SpareTask(_options, _supply) : null;

    private LoadTask? NextLoad()
    {
        if (IsMemoryOnly || (!_limit.IsExplicit && _segments.MemorySlotsInUse + MemorySlotsExtra >= _memorySlots))
            return null;
        long loadedBytesMax = _limit.PreloadBytesMax - (_limit.PreloadBytesMax / FreeMemoryDivisor);
        for (int index = _segments.InLogOrder.Count - 1; index >= 0; index--)
        {
            Segment segment = _segments.InLogOrder[index];
            if (!segment.IsResident && segment.HasLiveRecords && !segment.IsSeldomRead && segment.IsSealed && !segment.IsDamaged && !segment.IsCompacted
                && (!_limit.IsExplicit || _limit.UsedBytes + segment.End <= loadedBytesMax)
                && _segments.TryRentMemory(out int memorySlot))
                return new LoadTask(_segments, _suspects, _log.LogId, segment, memorySlot).ReserveMemory();
        }
        return null;
    }

    private bool MayAllocateDiskSpace(Instant now) => !_supply.IsDiskFull || now.MsSince(_diskFullSince) >= DiskFullRetryMs;

    private void NoteIdleness(Instant now)
    {
        if (_putBytes != _log.PutBytesTotal)
        {
            _putBytes = _log.PutBytesTotal;
            _putSince = now;
        }
        if (_appendedOffset != _log.AppendedOffset)
        {
            _appendedOffset = _log.AppendedOffset;
            _appendedSince = now;
        }
        else if (now.MsSince(_appendedSince) >= IdleAfterMs)
        {
            _log.AppendIdleMark(); // records in the log how far it is durable
        }
    }
}
