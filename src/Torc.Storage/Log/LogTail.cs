using Torc.Base;
using Torc.Storage.Large;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Log;

/// <summary>
/// The tail of the log. It appends records to the memory of the active segment, and hands them to flush groups, which
/// write them to disk. A log offset is the segment's sequence number times the segment size, plus the offset in the
/// segment, so offsets only grow but have gaps between segments. A run is one lifetime of the process, and a mark is a
/// record that stores the durable offset.
/// One group may write while another syncs. A sync covers the data that was written before it began, and does not delay
/// later writes.
/// Invariants: durable ≤ written ≤ appended, and all unwritten data is in memory.
/// </summary>
internal sealed class LogTail : IDisposable
{
    private const int MarkBytes = RecordCodec.HeaderBytes;
    private const long SyncIntervalMs = 1_000;

    private readonly SegmentTable _segments;
    private readonly SegmentSupply _supply;
    private readonly StorageOptions _options;
    private readonly DurableOffsetFile? _offsetFile;
    private readonly MemoryBudget? _budget;
    private readonly MemoryLimit _limit;
    private readonly FlushGroup _writer, _syncer;
    private readonly List<Segment> _unwritten = [];
    private readonly List<Segment> _unsynced = [];
    private bool _isWriting, _isSyncing, _isStopped, _isStopWritten;
    private Instant _lastSync;
    private long _markedOffset; // the durable offset in the latest mark

    /// <param name="segments">The log's segments.</param>
    /// <param name="supply">Provides new segments.</param>
    /// <param name="options">The store's options.</param>
    /// <param name="limit">The store's memory limit.</param>
    /// <param name="budget">The memory budget of a store without files, and otherwise null.</param>
    /// <param name="offsetFile">
    /// The file that records the durable offset, which the log takes ownership of. Null in memory mode, or if there was
    /// no space to create it.
    /// </param>
    /// <param name="logId">The log's unique ID.</param>
    /// <param name="run">The sequence number of this run's first segment.</param>
    /// <param name="offset">The current end of the log.</param>
    /// <param name="now">The current time.</param>
    public LogTail(
        SegmentTable segments, SegmentSupply supply, StorageOptions options, MemoryLimit limit, MemoryBudget? budget,
        DurableOffsetFile? offsetFile, ulong logId, long run, long offset, Instant now)
    {
        (_limit, _budget) = (limit, budget);
        _offsetFile = offsetFile;
        _writer = new FlushGroup(offsetFile);
        _syncer = new FlushGroup(offsetFile);
        _segments = segments;
        _supply = supply;
        _options = options;
        LogId = logId;
        RunFirstSequence = run;
        _lastSync = now;
        AppendedOffset = WrittenOffset = DurableOffset = offset;
        ReservedSpace = new ReservedSpace(this, supply, limit, budget, options.SegmentBytes);
    }

    /// <summary>Space that is held back for admitted writes, which must not be refused later.</summary>
    public ReservedSpace ReservedSpace { get; }

    public WriteThrottle Throttle { get; } = new();

    public bool IsDiskFull => _supply.IsDiskFull;

    public ulong LogId { get; }

    /// <summary>The sequence number of this run's first segment.</summary>
    public long RunFirstSequence { get; }

    public Segment? ActiveSegment { get; private set; }

    public long AppendedOffset { get; private set; }

    /// <summary>The offset up to which data has been handed to the OS, so that it survives a process crash.</summary>
    public long WrittenOffset { get; private set; }

    public long DurableOffset { get; private set; }

    /// <summary>
    /// Whether the next write may be issued without an immediate sync. That is never the case under
    /// <see cref="Durability.Always"/>. A clean-stop mark is always synced, and so is the first group of a run, because
    /// it records whether the node may have lost data in the previous run.
    /// </summary>
    public bool SyncsSeparately => _options.Durability != Durability.Always && SyncsTotal > 0 && !_isStopped;

    public long UnwrittenBytes { get; private set; }

    /// <summary>The bytes appended for writes and removals, excluding compaction copies and marks.</summary>
    public long PutBytesTotal { get; private set; }

    public long AppendedBytesTotal { get; private set; }

    public long FlushGroupsTotal { get; private set; }

    public long SyncsTotal { get; private set; }

    /// <summary>The bytes that can be appended without allocating more disk space.</summary>
    public long RoomBytes =>
        (ActiveSegment == null ? 0 : ActiveSegment.SegmentBytes - ActiveSegment.End)
        + (_supply.UnusedSegments * (long)_options.SegmentBytes);

    /// <summary>Whether the log can accept optional background appends without delaying clients' writes.</summary>
    public bool HasSpareCapacity => !_isStopped && UnwrittenBytes <= _options.UnflushedBytesMax / 4 && ActiveSegment != null && _supply.NextSegment != null && _supply.IsReserveFull;

    private bool IsMemoryOnly => _options.Mode == StorageMode.Memory;

    private int ActiveRoomBytes => ActiveSegment is { } active ? active.SegmentBytes - MarkBytes - active.End : 0;

    /// <summary>
    /// Returns the record bytes that can be appended at a priority without allocating more disk space.
    /// </summary>
    public long RoomFor(AppendPriority priority) => Math.Max(0, ActiveRoomBytes + RoomAfterActive(priority));

    public AppendPriority PriorityOf(WritePurpose purpose) => purpose switch
    {
        WritePurpose.Replicated or WritePurpose.Delivery or WritePurpose.Removal when _budget != null =>
            AppendPriority.Delete,
        WritePurpose.Replicated => AppendPriority.Replicated,
        WritePurpose.Delivery => AppendPriority.Delivery,
        WritePurpose.Removal => AppendPriority.Removal,
        WritePurpose.Checkpoint when _budget == null => AppendPriority.Checkpoint,
        _ => AppendPriority.Put,
    };

    /// <summary>
    /// Whether space is running out even for removals, so that it must be freed at almost any cost.
    /// </summary>
    public bool IsNearlyExhausted => IsDiskFull && RoomFor(AppendPriority.Removal) < _options.SegmentBytes / 4;

    /// <summary>Activates the first segment of the run, if it has been prepared.</summary>
    public void Start() => TryActivateNext();

    /// <summary>
    /// Ensures that the active segment has room for a record, switching to the next segment if needed.
    /// </summary>
    public PutOutcome Reserve(int bytes, AppendPriority priority)
    {
        Check.That(!_isStopped);
        if (ReservedSpace.IsUsingReservation)
            priority = AppendPriority.Compaction;
        if (UnwrittenBytes > _options.UnflushedBytesMax
            || (_budget == null && priority < AppendPriority.Delete && _limit.IsEvictionBehind))
            return PutOutcome.Stalled;
        if (_budget != null && !_budget.Admits(bytes, priority))
            return _budget.RefusalOutcome;
        if (_budget == null && ReservedSpace.AdmitAppend(bytes, priority) is not PutOutcome.Done and var refusal)
            return refusal;
        bool fits = ActiveSegment != null && Fits(ActiveSegment, bytes);
        bool isAboveReserve = fits && _supply.UnusedSegments >= _options.ReservedSegments;
        if (!isAboveReserve && (fits ? ActiveRoomBytes : 0) + RoomAfterActive(priority) < bytes)
            return IsDiskFull && !ReservedSpace.IsUsingReservation ? _supply.RefusalOf(priority) : PutOutcome.Stalled;
        if (Throttle.Delays(priority) || (!fits && !TryActivateNext()))
            return PutOutcome.Stalled;
        if (priority <= AppendPriority.Removal || ReservedSpace.IsUsingReservation)
            Throttle.Charge(bytes, Throttle.IsOverdraft(priority));
        return PutOutcome.Done;
    }

    /// <summary>
    /// Seals the active segment early, so that it can be compacted. Returns false if no next segment is ready.
    /// </summary>
    public bool TryRotate()
    {
        if (ActiveSegment is not { } active || !TryActivateNext())
            return false;
        active.IsSealedEarly = true;
        return true;
    }

    /// <summary>Appends a record for which <see cref="Reserve"/> has made room, and returns its address.</summary>
    public long Append(in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        Segment active = ActiveSegment!;
        int offset = active.End, size = (int)RecordCodec.SizeOf(key.Length, row.Length);
        Check.That(Fits(active, size));
        Span<byte> to = active.Writable(offset, size);
        RecordCodec.Write(to, header, key, row);
        Checksum(to, active, offset);
        Advance(active, size);
        if (!RecordCodec.IsLogMarker(header.Kind))
            PutBytesTotal += size;
        // An edit record stores a diff of a row, which only recovery reads.
        if (header.Kind == RecordKind.Edit)
            active.AddRecoveryOnlyBytes(size);
        else if (HoldsChunks(header.Keyspace))
            active.SeldomReadBytes += size; // chunks have their own cache
        return _segments.AddressOf(active, offset);
    }

    /// <summary>Like <see cref="Append"/>, but serializes a large row directly into the log.</summary>
    public long AppendLarge(in RecordHeader header, ReadOnlySpan<byte> key, ILargeRow row)
    {
        Segment active = ActiveSegment!;
        Span<byte> destination = active.Writable(active.End, header.Size).Slice(RecordCodec.HeaderBytes + key.Length, row.Length);
        row.CopyTo(destination);
        return Append(header, key, destination);
    }

    /// <summary>
    /// Appends a record that cancels all earlier records of a key (Forget) or partition (Drop). Only recovery reads it,
    /// so a store without files appends nothing and always succeeds.
    /// </summary>
    public PutOutcome AppendRemoval(
        RecordKind kind, byte keyspace, ushort partition, ReadOnlySpan<byte> key, long birth = KeyBirths.Unknown)
    {
        if (_budget != null)
        {
            _budget.NoteFreed();
            return PutOutcome.Done;
        }
        int size = (int)RecordCodec.SizeOf(key.Length, 0);
        PutOutcome reserved = Reserve(size, AppendPriority.Delete);
        if (reserved != PutOutcome.Done)
            return reserved;
        Segment active = ActiveSegment!; // Reserve may have switched segments
        var range = new RemovalRange(active.EndOffset, birth);
        var header = new RecordHeader(kind, RecordFlags.None, keyspace, partition, range.AsVersion, key.Length, 0);
        Append(header, key, default);
        active.AddControlRecord(size, range);
        return PutOutcome.Done;
    }

    /// <summary>Appends a copy of a record, with a new checksum, because that depends on the position.</summary>
    public long AppendCopy(ReadOnlySpan<byte> record, Unsigned128? newVersion = null)
    {
        Segment active = ActiveSegment!;
        int offset = active.End;
        Check.That(Fits(active, record.Length));
        Span<byte> to = active.Writable(offset, record.Length);
        record.CopyTo(to);
        if (newVersion is { } version)
            RecordCodec.WriteVersion(to, version);
        if (IsMemoryOnly)
            RecordCodec.ClearSlack(to); // the copy has no unused space after it
        else
            RecordCodec.ClearAccessFlag(to); // the flag means that an access time has replaced the checksum
        Checksum(to, active, offset);
        Advance(active, record.Length);
        if (HoldsChunks(RecordCodec.ReadHeader(record).Keyspace))
            active.SeldomReadBytes += record.Length;
        return _segments.AddressOf(active, offset);
    }

    /// <summary>Appends a mark while the log is idle, so that recovery knows that the last group was durable.</summary>
    public void AppendIdleMark()
    {
        if (!_isStopped && !_isWriting && !_isSyncing && UnwrittenBytes == 0 && DurableOffset - _markedOffset > 2 * MarkBytes
            && ActiveSegment != null && Fits(ActiveSegment, MarkBytes))
            AppendMark(RecordKind.FlushMark);
    }

    /// <summary>Appends the clean-stop mark, which the next group writes after syncing all earlier data.</summary>
    public PutOutcome Stop()
    {
        if (IsMemoryOnly || _isStopped)
            return PutOutcome.Done;
        ReservedSpace.Release(ReservedSpace.Bytes);
        PutOutcome reserved = ActiveSegment == null && _supply.NextSegment == null ? PutOutcome.DiskFull : Reserve(MarkBytes, AppendPriority.Compaction);
        if (reserved != PutOutcome.Done)
            return reserved;
        AppendMark(RecordKind.CleanStop);
        _isStopped = true;
        return PutOutcome.Done;
    }

    /// <summary>
    /// See <see cref="ShardStore.BeginFlush"/>. <paramref name="mustSync"/> forces a sync, because a client or the
    /// removal of a compacted segment is waiting for it.
    /// </summary>
    public FlushGroup? BeginFlush(Instant now, bool mustSync)
    {
        if (IsMemoryOnly || _isWriting || _isSyncing || _isStopWritten)
            return null;
        bool syncs = !SyncsSeparately || IsSyncDue(now, mustSync);
        if (UnwrittenBytes == 0 && !(syncs && _unsynced.Count > 0))
            return null;
        PrepareWrite(syncs, now);
        if (syncs)
            TakeUnsynced(_writer);
        _writer.CanShareSync = _options.Durability == Durability.Always && !_isStopped
            && _writer is { Ranges: [var range], ToSync.Count: 1 } && range.Segment == ActiveSegment;
        return _writer;
    }

    public bool HasUnsyncedFiles => _unsynced.Count > 0 || _isSyncing;

    public bool IsWriting => _isWriting;

    public bool IsSyncing => _isSyncing;

    /// <summary>See <see cref="ShardStore.BeginWrite"/>.</summary>
    public FlushGroup? BeginWrite()
    {
        if (IsMemoryOnly || _isWriting || UnwrittenBytes == 0 || !SyncsSeparately)
            return null;
        PrepareWrite(syncs: false, default);
        return _writer;
    }

    /// <summary>
    /// See <see cref="ShardStore.BeginSync"/>. <paramref name="mustSync"/> forces a sync, because a client or the
    /// removal of a compacted segment is waiting for it.
    /// </summary>
    public FlushGroup? BeginSync(Instant now, bool mustSync)
    {
        if (IsMemoryOnly || _isSyncing || _unsynced.Count == 0 || !SyncsSeparately || !IsSyncDue(now, mustSync))
            return null;
        _syncer.Prepare(WrittenOffset, syncs: true, now, 0);
        TakeUnsynced(_syncer);
        return _syncer;
    }

    public void EndFlush(FlushGroup group)
    {
        Check.That(group.IsDone && (group == _writer ? _isWriting : group == _syncer && _isSyncing));
        _isWriting &= group != _writer;
        _isSyncing &= !group.Syncs;
        if (group.FoundDiskFull)
        {
            _supply.IsDiskFull = true;
            if (group.Syncs)
                KeepUnsynced(group.ToSync);
            return;
        }
        FlushGroupsTotal++;
        foreach (FlushRange range in group.Ranges)
        {
            range.Segment.WrittenEnd = range.To;
            UnwrittenBytes -= range.To - range.From;
            if ((!group.Syncs || group.IsJournaled) && !_unsynced.Contains(range.Segment))
                _unsynced.Add(range.Segment);
        }
        if (group == _writer)
        {
            WrittenOffset = group.EndOffset;
            _unwritten.RemoveAll(static segment => segment.IsSealed && segment.WrittenEnd == segment.End);
        }
        if (!group.Syncs)
            return;
        SyncsTotal += group.HasBorrowedSync ? 0 : 1;
        _lastSync = group.StartedAt;
        DurableOffset = group.EndOffset;
        _isStopWritten = _isStopped && DurableOffset == AppendedOffset;
    }

    public void Dispose() => _offsetFile?.Dispose();

    private bool IsSyncDue(Instant now, bool mustSync) => mustSync
        || (_options.Durability == Durability.EverySecond && now.MsSince(_lastSync) >= SyncIntervalMs);

    private void PrepareWrite(bool syncs, Instant now)
    {
        if (UnwrittenBytes > 0 && !_isStopped && _markedOffset != DurableOffset && Fits(ActiveSegment!, MarkBytes))
            AppendMark(RecordKind.FlushMark);
        _writer.Prepare(AppendedOffset, syncs, now, _isStopped ? MarkBytes : 0);
        foreach (Segment segment in _unwritten)
            _writer.AddRange(segment, segment.WrittenEnd, segment.End);
        _isWriting = true;
    }

    /// <summary>
    /// Assigns the unsynced segments to a group. Later writes, even to the same segments, need another sync.
    /// </summary>
    private void TakeUnsynced(FlushGroup group)
    {
        foreach (Segment segment in _unsynced)
            group.AddSync(segment);
        _unsynced.Clear();
        _isSyncing = true;
    }

    private void KeepUnsynced(List<Segment> segments)
    {
        foreach (Segment segment in segments)
        {
            if (!_unsynced.Contains(segment))
                _unsynced.Add(segment);
        }
    }

    private static bool Fits(Segment segment, int bytes) => bytes <= segment.SegmentBytes - MarkBytes - segment.End;

    // A store without files never verifies records, so it skips the checksum.
    private void Checksum(Span<byte> record, Segment segment, int offset)
    {
        if (!IsMemoryOnly)
            RecordCodec.WriteChecksum(record, RecordCodec.ChecksumSeed(LogId, segment.Sequence, offset));
    }

    private void AppendMark(RecordKind kind)
    {
        var header = new RecordHeader(kind, RecordFlags.None, 0, 0, (ulong)DurableOffset, 0, 0);
        Append(header, default, default);
        _markedOffset = DurableOffset;
    }

    private void Advance(Segment segment, int size)
    {
        segment.End += size;
        _segments.NoteAppended(size);
        AppendedOffset = segment.EndOffset;
        AppendedBytesTotal += size;
        if (IsMemoryOnly)
        {
            segment.WrittenEnd = segment.End;
            WrittenOffset = DurableOffset = AppendedOffset;
        }
        else
        {
            UnwrittenBytes += size;
        }
    }

    /// <summary>The room in the unused segments, which is negative if they lack some of the reserve.</summary>
    private long RoomAfterActive(AppendPriority priority) =>
        (long)((_supply.UnusedSegments - _supply.SegmentsKeptFrom(priority))
            * (_options.SegmentBytes - SegmentHeader.Bytes - MarkBytes));

    private bool TryActivateNext()
    {
        if (_supply.NextSegment == null)
            return false;
        Rotate();
        return true;
    }

    private void Rotate()
    {
        bool isFirst = ActiveSegment == null;
        if (ActiveSegment != null)
        {
            int offset = ActiveSegment.End;
            var seal = new RecordHeader(RecordKind.Seal, RecordFlags.None, 0, 0, (ulong)DurableOffset, 0, 0);
            Span<byte> to = ActiveSegment.Writable(offset, MarkBytes);
            RecordCodec.Write(to, seal, default, default);
            Checksum(to, ActiveSegment, offset);
            Advance(ActiveSegment, MarkBytes);
            ActiveSegment.IsSealed = true;
        }
        ActiveSegment = _supply.NextSegment!;
        _supply.NextSegment = null;
        if (!IsMemoryOnly)
            _unwritten.Add(ActiveSegment);
        AppendedOffset = ActiveSegment.EndOffset;
        if (isFirst || IsMemoryOnly)
            WrittenOffset = DurableOffset = AppendedOffset;
    }

    /// <summary>
    /// Whether a keyspace holds chunks of large values. Keyspace 0 never does, which saves most writes a call.
    /// </summary>
    private bool HoldsChunks(byte keyspace) => keyspace != 0 && _options.LargeRows?.HoldsChunks(keyspace) == true;
}
