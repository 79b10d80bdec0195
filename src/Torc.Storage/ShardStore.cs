using System.Runtime.CompilerServices;
using Torc.Base;
using Torc.Storage.Copying;
using Torc.Storage.Deadlines;
using Torc.Storage.Directory;
using Torc.Storage.Disk;
using Torc.Storage.Edits;
using Torc.Storage.Eviction;
using Torc.Storage.Large;
using Torc.Storage.Log;
using Torc.Storage.Maintenance;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Recovery;
using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>
/// The store of one shard: one log, one key directory per (keyspace, partition). Single-threaded: the caller holds the shard's lock
/// for every member; the <c>Run</c> of flush groups, cold reads and maintenance tasks is called outside it.
/// <para>
/// The log is the only copy of the data. A put appends a record to the active segment in memory and points the
/// directory at it, and a flush group later writes the appended records to disk. For each key, the directory holds the
/// address of its latest record. Compaction copies live records to the tail before it removes their segment, so
/// recovery only needs the rule that the last record wins. Only <see cref="Forget(in RecordKey)"/> and
/// <see cref="DropPartition"/> remove keys; a delete is stored as an ordinary row (a tombstone).
/// </para>
/// <para>
/// A turn is one batch of work under the shard's lock. A large row is held in memory as an object outside the log, so
/// that it can be updated in part. A cold read fetches a record that is only on disk.
/// An edit record logs only the changed part of a row. Suspects are unreadable records whose key may have been
/// overwritten since.
/// </para>
/// </summary>
public sealed unsafe class ShardStore : IDisposable
{
    /// <summary>A store counts on only 1/4 of the disk's free space, because other shards use the disk too.</summary>
    private const int FreeSpaceDivisor = 4;

    private readonly SegmentTable _segments;
    private readonly SegmentSupply _supply; // the next segment and the preallocated files
    private readonly MemoryBudget? _memoryOnlyBudget; // null in a store with files
    private readonly PartitionTable _partitions;
    private readonly LogTail _log;
    private readonly Suspects _suspects;
    private readonly KeyBirths _births;
    private readonly RecordLookup _lookup;
    private readonly ImmediateReader _immediate;
    private readonly HashScan _scan;
    private readonly HashLookup _hashLookup;
    private readonly Maintainer _maintainer;
    private readonly ColdPromotion _promotion; // brings repeatedly read records back into memory
    private readonly StorageOptions _options;
    private readonly EditedRows _editedRows;
    private long _requestedSyncOffset;
    private UpcomingRecords _recordPrefetcher;
    private ColdRead? _lastCompletedRead;
    private long _changeCount = 1; // Incremented to invalidate the record locations that Find has returned.
    private long _coldReadsTotal, _damagedReadsTotal, _stalledPutsTotal;

    internal ShardStore(
        StorageOptions options, SegmentTable segments, SegmentSupply supply, MemoryLimit limit, MemoryBudget? budget,
        PartitionTable partitions, LogTail log, EditedRows edited)
    {
        (_options, _segments, _supply, _memoryOnlyBudget, _partitions, _log, _editedRows) = (options, segments, supply, budget, partitions, log, edited);
        LargeBytesMin = options.LargeRows?.BytesMin ?? int.MaxValue;
        Deadlines = limit.Deadlines;
        _suspects = new Suspects(segments, partitions);
        _lookup = new RecordLookup(segments, _suspects);
        _immediate = new ImmediateReader(segments, log.LogId);
        LargeRows = new LargeRowMemory(edited.LargeRows, segments, log, () => _changeCount++);
        _scan = new HashScan(segments, log.LogId);
        _hashLookup = new HashLookup(segments, log.LogId);
        _births = new KeyBirths(options, segments);
        var mover = new RecordMover(segments, partitions, _suspects, log, _births);
        _maintainer =
            new Maintainer(options, segments, supply, limit, budget, mover, _suspects, log, edited, partitions);
        _promotion = new ColdPromotion(options, limit, mover, log);
        var evictionPolicy = new EvictionDecider(hasFiles: budget == null);
        Cache = new StoreCache(
            budget == null, limit, segments, partitions, _maintainer, evictionPolicy,
            new LogHand(budget == null, segments, supply, mover, edited.LargeRows, evictionPolicy));
    }

    /// <summary>Keeps the store within a memory limit, which can change at run time.</summary>
    public StoreCache Cache { get; }

    public LargeRowMemory LargeRows { get; }

    /// <summary>The keys that have a deadline. The store's owner keeps it up to date.</summary>
    public DeadlineQueue Deadlines { get; }

    /// <summary>The log offset after the last appended record.</summary>
    public long AppendedOffset => _log.AppendedOffset;

    /// <summary>Everything below it is with the operating system and survives the process (memory mode: equals <see cref="AppendedOffset"/>).</summary>
    public long WrittenOffset => _log.WrittenOffset;

    /// <summary>Everything below it survives a power failure (memory mode: equals <see cref="AppendedOffset"/>).</summary>
    public long DurableOffset => _log.DurableOffset;

    /// <summary>Whether there is a segment to append to. False if the disk was full at startup.</summary>
    internal bool HasActiveSegment => _log.ActiveSegment != null;

    /// <summary>Whether any segment is corrupt.</summary>
    public bool HasDamage => _maintainer.HasDamage;

    /// <summary>Whether the last attempt to allocate disk space failed. Any thread may read this.</summary>
    public bool IsDiskFull => _supply.IsDiskFull;

    /// <summary>
    /// Whether the disk is full, and not just of garbage that is being freed. Any thread may read this.
    /// </summary>
    public bool IsDiskFullOfData => _supply.IsDiskFull && !_supply.ExpectsFreeSegment;

    /// <summary>Whether a memory-only store refuses writes that need more memory. Any thread may read this.</summary>
    public bool IsMemoryFull => _memoryOnlyBudget is { IsFull: true };

    /// <summary>
    /// Whether coordinators should delay new writes, because space is used faster than it is freed. That lasts for at
    /// most about a second at a time.
    /// </summary>
    public bool IsThrottling => _log.Throttle.MustWait;

    /// <summary>Whether space is about to be freed, by compaction or by the removal of released records.</summary>
    public bool IsFreeingSpace => _supply.IsCompacting || _supply.HasReleasedRecords;

    /// <summary>The space that a checkpoint can count on (<see cref="WritePurpose.Checkpoint"/>).</summary>
    public long CheckpointRoomBytes =>
        _log.RoomFor(AppendPriority.Checkpoint) + (IsDiskFull ? 0 : _supply.DiskFreeBytes / FreeSpaceDivisor);

    /// <summary>The live records that hold no current data, which the layer above should report regularly.</summary>
    public RetainedGarbage RetainedGarbage
    {
        get => _maintainer.Backlog.Retained;
        set => _maintainer.Backlog.Retained = value;
    }

    /// <summary>Space that is held back for writes that must not be refused.</summary>
    public ReservedSpace ReservedSpace => _log.ReservedSpace;

    /// <summary>
    /// Whether damaged segments may be salvaged, because other replicas have the lost data. Their readable records are
    /// then copied, and each segment is deleted once it has no live records.
    /// </summary>
    public bool MaySalvage
    {
        get => _maintainer.MaySalvage;
        set => _maintainer.MaySalvage = value;
    }

    /// <summary>The damage that Find or Scan most recently encountered.</summary>
    public Damage? LastDamage { get; private set; }

    public StoreStatistics Statistics => _maintainer.AddTo(new StoreStatistics
    {
        Records = _partitions.CountRecords(),
        DirectoryBytes = _partitions.DirectoryBytes,
        UnflushedBytes = _log.UnwrittenBytes,
        AppendedBytesTotal = _log.AppendedBytesTotal,
        FlushGroupsTotal = _log.FlushGroupsTotal,
        SyncsTotal = _log.SyncsTotal,
        ColdReadsTotal = _coldReadsTotal,
        PromotedRecordsTotal = _promotion.PromotedTotal,
        DamagedReadsTotal = _damagedReadsTotal,
        StalledPutsTotal = _stalledPutsTotal,
        KeptBytesTotal = Cache.CopiedBytesTotal,
    });

    /// <summary>
    /// Opens or creates the log in a directory, with blocking I/O. The directory is left unchanged unless the outcome
    /// is <see cref="OpenOutcome.Opened"/>.
    /// </summary>
    public static OpenOutcome Open(IDisk disk, StorageOptions options, Instant now, out ShardStore? store, out RecoveryReport report) =>
        StoreOpener.Open(disk, options, now, out store, out report);

    /// <summary>Performs a read that the shard needs before it serves.</summary>
    /// <exception cref="UnreadableLogException">The read failed, and no other node has the data.</exception>
    public void ReadAtStartup(ColdRead read, IDisk disk)
    {
        read.Run(disk);
        if (read.HasIoError && read.FirstDamage() is { } damage)
            UnreadableLogException.ThrowIfOnlyReplica(_options, damage.File);
    }

    /// <summary>Finds a record. If this returns a cold read, run it and pass it to the next call.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)] // a caller would spend its whole inlining budget on it
    public FindOutcome Find(scoped in RecordKey key, ColdRead? completedRead, out RecordView view, out ColdRead? cold)
    {
        cold = null;
        _recordPrefetcher.Advance();
        if (_lastCompletedRead != completedRead) // saves a write barrier
            _lastCompletedRead = completedRead;
        PartitionState? partition = _partitions.Get(key.Keyspace, key.Partition);
        if (partition == null)
        {
            view = default;
            return FindOutcome.NotFound;
        }
        if (!_lookup.TryFindFast(partition, key, out long address, out Segment segment, out int offset, out ReadOnlySpan<byte> record, out bool isAbsent))
        {
            if (!isAbsent)
                return FindSlowly(partition, key, completedRead, out view, out cold);
            view = default;
            Fill(ref view.FoundAt, key.Hash, partition, null, -1);
            return FindOutcome.NotFound;
        }
        if (_maintainer.TracksReads)
            segment.MarkAccessed(offset);
        Unsafe.SkipInit(out view);
        view.Record = record;
        view.EndOffset = segment.LogEndOf(offset, record.Length);
        Fill(ref view.FoundAt, key.Hash, partition, segment, address);
        view.FoundAt.Size = record.Length;
        view.FoundAt.Flags = RecordCodec.Flags(record);
        return FindOutcome.Found;
    }

    /// <summary>
    /// Finds the key with a hash, which is valid until the next change of the store. If the outcome is Cold, the
    /// records to read are added to <paramref name="cold"/>, so that many lookups can share one read.
    /// </summary>
    public FindOutcome FindKey(
        byte keyspace, ushort partition, ulong hash, ColdRead? completedRead, scoped ref ColdRead? cold,
        out ReadOnlySpan<byte> key)
    {
        key = default;
        return _partitions.Get(keyspace, partition) is { } state
            ? _hashLookup.Find(state, hash, completedRead, ref cold, out key)
            : FindOutcome.NotFound;
    }

    /// <summary>
    /// Reads an immutable row of a known length now, from disk if necessary. Views of other records stay valid. After
    /// NotFound, only <see cref="Find"/> can tell whether the record is missing or corrupt.
    /// </summary>
    /// <param name="key">The record's key.</param>
    /// <param name="rowLength">The length of its row.</param>
    /// <param name="mayBlock">
    /// Wait for the disk. Otherwise the outcome is Cold unless the system has the record cached.
    /// </param>
    /// <param name="row">Valid until the next call.</param>
    public FindOutcome ReadNow(scoped in RecordKey key, int rowLength, bool mayBlock, out ReadOnlySpan<byte> row)
    {
        row = default;
        if (_partitions.Get(key.Keyspace, key.Partition) is not { } partition)
            return FindOutcome.NotFound;
        FindOutcome outcome = _immediate.Find(partition, key, rowLength, mayBlock, out LocatedRecord located);
        if (outcome == FindOutcome.Found)
            row = RecordCodec.Row(located.Record);
        return outcome;
    }

    /// <summary>
    /// Like <see cref="Forget(in RecordKey)"/>, for a record that <see cref="ReadNow"/> finds without waiting.
    /// </summary>
    public bool TryForgetWithoutBlocking(in RecordKey key, int rowLength) =>
        _suspects.IsEmpty && _partitions.Get(key.Keyspace, key.Partition) is { } partition
        && _immediate.Find(partition, key, rowLength, mayBlock: false, out LocatedRecord old) == FindOutcome.Found
        && Forget(key, partition, old, isDamaged: false) == PutOutcome.Done;

    /// <summary>
    /// Records an access to a key that Find returned in this turn. The access time is not stored if the record is only
    /// on disk, or has not been flushed yet.
    /// </summary>
    /// <param name="location">The record's location.</param>
    /// <param name="second">The time in seconds on a monotonic clock. Must be greater than 0.</param>
    public void RecordAccess(in RecordLocation location, uint second)
    {
        if (location.Segment is not { } segment)
            return;
        Cache.CountUse(location.Hash);
        int offset = _segments.OffsetOf(location.Address);
        if (segment.HasInMemory(offset) && offset + location.Size <= segment.WrittenEnd)
            RecordCodec.WriteAccessTime(segment.ForAccessTime(offset, location.Size), second, hasFile: _memoryOnlyBudget == null);
    }

    /// <summary>
    /// Returns the access time that <see cref="RecordAccess"/> stored, or 0 if there has been no access since the record was
    /// written or moved.
    /// </summary>
    public uint LastAccessTime(in RecordLocation location) =>
        location.Segment is { } segment && _segments.OffsetOf(location.Address) is var offset && segment.HasInMemory(offset)
            ? RecordCodec.AccessTimeOf(segment.Bytes(offset, location.Size), hasFile: _memoryOnlyBudget == null)
            : 0;

    /// <summary>
    /// Starts to prefetch a key's record. Call it for each key of a batch, then <see cref="FinishPrefetch"/> for all
    /// of them, and only then the first Find, so that the cache misses overlap.
    /// </summary>
    public void Prefetch(in RecordKey key, RecordUse purpose, ref RecordPrefetch prefetch) =>
        Prefetch(key.Keyspace, key.Partition, key.Hash, purpose, ref prefetch);

    /// <summary>Starts to prefetch the record of a key of which only the hash is known.</summary>
    public void Prefetch(byte keyspace, ushort partition, ulong hash, RecordUse purpose, ref RecordPrefetch prefetch)
    {
        prefetch.End();
        if (!_partitions.TryPrefetch(keyspace, partition))
            return;
        Cache.Prefetch(hash);
        prefetch.Hash = hash;
        prefetch.Partition = partition;
        prefetch.Keyspace = keyspace;
        prefetch.WillBeReplaced = purpose == RecordUse.Write && _memoryOnlyBudget == null;
        prefetch.AwaitsDirectory = true;
    }

    /// <summary>Locates the records of all keys, and starts to load them. Look the keys up in the same order.</summary>
    public void FinishPrefetch(Span<RecordPrefetch> prefetches)
    {
        if (prefetches.IsEmpty)
            return; // the records of an earlier batch may still be loading
        LocateRecords(prefetches);
        _recordPrefetcher.Begin(prefetches);
    }

    /// <summary>Walks the directory for all keys in turn, a step at a time, so that their misses overlap.</summary>
    private void LocateRecords(Span<RecordPrefetch> prefetches)
    {
        foreach (ref RecordPrefetch prefetch in prefetches)
        {
            if (!prefetch.AwaitsDirectory)
                continue;
            prefetch.AwaitsDirectory = false;
            KeyDirectory directory = _partitions.Get(prefetch.Keyspace, prefetch.Partition)!.Directory;
            prefetch.DirectoryId = directory.Id;
            directory.BeginPrefetch(prefetch.Hash, ref prefetch.Lookup);
        }
        for (bool inProgress = true; inProgress;)
        {
            inProgress = false;
            foreach (ref RecordPrefetch prefetch in prefetches)
            {
                if (!prefetch.IsActive)
                    continue;
                Advance(ref prefetch);
                inProgress |= prefetch.IsActive;
            }
        }
    }

    /// <summary>Inserts or replaces.</summary>
    public PutOutcome Put(in RecordKey key, RecordFlags flags, Unsigned128 version, ReadOnlySpan<byte> row) =>
        Put(key, default, flags, version, row);

    /// <summary>
    /// Inserts or replaces a small node metadata record. It may use the disk space reserved for deletes, and is exempt
    /// from the memory limit, because freeing space depends on such records.
    /// </summary>
    public PutOutcome PutMetadata(in RecordKey key, ReadOnlySpan<byte> row) => Put(
        key, default, RecordFlags.None, Unsigned128.One, row,
        _memoryOnlyBudget is null ? AppendPriority.Delete : AppendPriority.Compaction);

    /// <summary>Inserts or replaces the record at the location that Find returned for the same key.</summary>
    public PutOutcome Put(
        in RecordKey key, in RecordLocation found, RecordFlags flags, Unsigned128 version, ReadOnlySpan<byte> row,
        WritePurpose purpose = WritePurpose.Ordinary) => Put(
        key, found, flags, version, row,
        (flags & RecordFlags.Tombstone) != 0 ? AppendPriority.Delete : _log.PriorityOf(purpose));

    [MethodImpl(MethodImplOptions.NoInlining)]
    private PutOutcome Put(in RecordKey key, in RecordLocation found, RecordFlags flags, Unsigned128 version, ReadOnlySpan<byte> row, AppendPriority purpose)
    {
        long size = RecordCodec.SizeOf(key.Key.Length, row.Length);
        if (size > _options.RecordBytesMax || key.Key.Length > RecordCodec.KeyBytesMax)
            return PutOutcome.TooLarge;
        if (IsCurrent(key, found))
            return PutAt(key, found, size, flags, version, row, purpose);
        FindOutcome outcome = LookUp(key, out RecordLocation location);
        if (outcome == FindOutcome.Cold)
            return PutOutcome.NeedsDiskRead;
        PutOutcome put = PutAt(key, location, size, flags, version, row, purpose);
        if (outcome == FindOutcome.Damaged && put == PutOutcome.Done)
            MarkSuspectRecords(key, location.Partition!);
        return put;
    }

    private PutOutcome PutAt(in RecordKey key, in RecordLocation old, long size, RecordFlags flags, Unsigned128 version, ReadOnlySpan<byte> row, AppendPriority purpose)
    {
        if (old.Segment == null && !(_partitions.HasRoom && (Cache.HasRoomForKey || ReservedSpace.IsUsingReservation)))
            return PutOutcome.MemoryFull;
        var header = new RecordHeader(RecordKind.Put, flags, key.Keyspace, key.Partition, version, key.Key.Length, row.Length);
        if (_memoryOnlyBudget != null && old.Segment is { LargeRecord: null } && size <= old.Size)
        {
            RecordOverwrite.Run(_segments, _memoryOnlyBudget, old, header, key.Key, row);
            _changeCount++;
            return PutOutcome.Done;
        }
        return Append(key, old, header, row, purpose);
    }

    // Inlining would make in-place overwrites pay for zeroing this method's large stack frame.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private PutOutcome Append(
        in RecordKey key, in RecordLocation old, in RecordHeader header, ReadOnlySpan<byte> row, AppendPriority purpose)
    {
        int size = header.Size;
        LargeRecord? large = old.Segment?.LargeRecord;
        if (_memoryOnlyBudget != null && old.Segment != null && size <= old.Size + RecordCodec.HeaderBytes)
            purpose = AppendPriority.Delete; // A row that only gains a TTL or a digit frees about as much as it uses.
        if (_memoryOnlyBudget != null || !_editedRows.TryPut(_log, old, header, key.Key, row, purpose, out PutOutcome outcome, out long address))
        {
            outcome = _log.Reserve(size, purpose);
            address = outcome == PutOutcome.Done ? _log.Append(header, key.Key, row) : 0;
        }
        if (outcome != PutOutcome.Done)
            return CountIfStalled(outcome);
        Segment segment = _segments.SegmentAt(address, out int offset), active = _log.ActiveSegment!;
        segment.AddLive(size);
        PartitionState partition = old.Partition!;
        _births.Note(segment, offset, BirthOf(key, old, active), active);
        if (old.Segment != null)
        {
            partition.Remove(old.Flags, old.Size);
            old.Segment.RemoveLive(old.Size);
            if (address != old.Address)
            {
                Check.That(partition.Directory.Replace(key.Hash, old.Address, address));
                old.Segment.MarkDead(_segments.OffsetOf(old.Address));
            }
            if (large != null)
                _editedRows.LargeRows.Remove(large);
        }
        else
        {
            partition.Directory.Insert(key.Hash, address);
        }
        partition.Add(header.Flags, size, header.Version);
        _changeCount++;
        return PutOutcome.Done;
    }

    /// <summary>
    /// The birth of a key that is being written. If the directory already has an entry that may be the key's, that
    /// record may be unreadable, so the key is not known to be new.
    /// </summary>
    private long BirthOf(in RecordKey key, in RecordLocation old, Segment active) =>
        old.Segment != null ? old.Segment.Births.Of(_segments.OffsetOf(old.Address))
        : old.Partition!.Directory.Candidates(key.Hash).MoveNext() ? KeyBirths.Unknown
        : active.Sequence;

    /// <summary>The minimum size at which a row is converted to a large row.</summary>
    public int LargeBytesMin { get; }

    /// <summary>
    /// Converts a row that Find returned in this turn to an <see cref="ILargeRow"/>, if it qualifies. The next Find
    /// then returns the large row.
    /// </summary>
    public bool TryConvertToLarge(in RecordKey key, in RecordView found, bool isForPaging = false)
    {
        // A manifest (the list of a value's chunks) is always updated by edits, so the active segment must support
        // them.
        if (_supply.SupportsEdits && _log.ActiveSegment is { SupportsEdits: false } && _options.LargeRows?.IsManifest(found.Row) == true)
            _log.TryRotate();
        bool isDone = _options.LargeRows is not null && IsCurrent(key, found.FoundAt)
            && _editedRows.LargeRows.TryConvert(_log, key, found, _editedRows, isForPaging);
        _changeCount += isDone ? 1 : 0;
        return isDone;
    }

    /// <summary>Returns the large row at a location that Find returned in this turn, if any.</summary>
    public ILargeRow? LargeAt(in RecordKey key, in RecordLocation found) => IsCurrent(key, found) ? found.Segment?.LargeRecord?.Row : null;

    /// <summary>Finds a large row for prefetching. Unlike Find, this has no side effects, and may miss it.</summary>
    public ILargeRow? PeekLarge(in RecordKey key) =>
        _editedRows.LargeRows.All.Count > 0 && _partitions.Get(key.Keyspace, key.Partition) is { } partition
        && _lookup.TryFindFast(partition, key, out _, out Segment segment, out _, out _, out _)
            ? segment.LargeRecord?.Row
            : null;

    /// <summary>
    /// The log offset after a version of a key, or null unless that is an ordinary record in memory. Unlike Find, this
    /// does not count as a use, and may miss the record.
    /// </summary>
    public long? ResidentEndOf(in RecordKey key, Unsigned128 version) =>
        _partitions.Get(key.Keyspace, key.Partition) is { } partition
        && _lookup.TryFindFast(partition, key, out _, out Segment segment, out int offset, out var record, out _)
        && segment.LargeRecord is null && RecordCodec.Version(record) == version
            ? segment.LogEndOf(offset, record.Length)
            : null;

    /// <summary>Applies a delta to the large row at a location.</summary>
    public PutOutcome Edit(
        in RecordLocation found, RecordFlags flags, Unsigned128 version, ReadOnlySpan<byte> difference,
        WritePurpose purpose)
    {
        _changeCount++;
        return CountIfStalled(_editedRows.LargeRows.Edit(_log, found, flags, version, difference, purpose));
    }

    /// <summary>
    /// Logs a large row in full and recounts its memory, after its representation has changed but its content has not.
    /// </summary>
    public PutOutcome Rewrite(in RecordLocation found) =>
        _editedRows.LargeRows.Rewrite(_log, found.Segment!.LargeRecord!, _log.PriorityOf(WritePurpose.Checkpoint));

    /// <summary>
    /// Permanently removes a record, such as a collected tombstone or a moved key, and logs the removal. Also returns
    /// Done if there is no such record.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public PutOutcome Forget(in RecordKey key)
    {
        PartitionState? partition = _partitions.Get(key.Keyspace, key.Partition);
        if (partition == null)
            return PutOutcome.Done;
        FindOutcome found = _lookup.Find(partition, key, _lastCompletedRead, out LocatedRecord old, out _);
        if (found is FindOutcome.Cold or FindOutcome.NotFound)
            return found == FindOutcome.Cold ? PutOutcome.NeedsDiskRead : PutOutcome.Done;
        return Forget(key, partition, old, found == FindOutcome.Damaged);
    }

    private PutOutcome Forget(in RecordKey key, PartitionState partition, in LocatedRecord old, bool isDamaged)
    {
        long birth = old.Segment?.Births.Of(_segments.OffsetOf(old.Address)) ?? KeyBirths.Unknown;
        PutOutcome logged = _log.AppendRemoval(RecordKind.Forget, key.Keyspace, key.Partition, key.Key, birth);
        if (logged != PutOutcome.Done)
            return CountIfStalled(logged);
        if (old.Segment != null)
        {
            Check.That(partition.Directory.Remove(key.Hash, old.Address));
            partition.Remove(old.Header.Flags, old.Header.Size);
            old.Segment.RemoveLive(old.Header.Size);
            old.Segment.MarkDead(_segments.OffsetOf(old.Address));
            if (old.Segment.LargeRecord is { } large)
                _editedRows.LargeRows.Remove(large);
        }
        if (isDamaged)
            MarkSuspectRecords(key, partition);
        _changeCount++;
        return PutOutcome.Done;
    }

    /// <summary>Drops all records of a (keyspace, partition) in one step, and logs that.</summary>
    public PutOutcome DropPartition(byte keyspace, ushort partition)
    {
        if (_partitions.Get(keyspace, partition) == null)
            return PutOutcome.Done;
        PutOutcome logged = _log.AppendRemoval(RecordKind.Drop, keyspace, partition, default);
        if (logged != PutOutcome.Done)
            return CountIfStalled(logged);
        _editedRows.LargeRows.Drop(keyspace, partition);
        _maintainer.AddDroppedPartition(_partitions.Detach(keyspace, partition)!);
        _changeCount++;
        return PutOutcome.Done;
    }

    /// <summary>
    /// The number of records that scans have examined since startup, used to estimate the length of a turn.
    /// </summary>
    public long ScannedTotal => _scan.ScannedTotal;

    /// <summary>
    /// Visits every record of a (keyspace, partition) with a hash in [<paramref name="fromHash"/>, <paramref name="end"/>), in ascending order of hash, where
    /// <paramref name="end"/> is chosen after about <paramref name="budget"/> records; 0 means that the hash space is finished.
    /// </summary>
    public ScanOutcome Scan(
        byte keyspace, ushort partition, ulong fromHash, int budget, ColdRead? completedRead, IScanVisitor visitor,
        out ulong end, out ColdRead? cold)
    {
        (end, cold) = (0, null);
        PartitionState? state = _partitions.Get(keyspace, partition);
        if (state == null)
            return ScanOutcome.Done;
        if (completedRead != null && !_suspects.IsEmpty && completedRead.ResolveSuspects(_suspects))
            _changeCount++;
        // Only an entire record can resolve a suspect.
        IKeyScanVisitor? starts =
            _suspects.IsEmpty && visitor is IKeyScanVisitor { ReadsStarts: true } keys ? keys : null;
        ScanOutcome outcome = _scan.Scan(state, fromHash, budget, completedRead, visitor, starts, out end, out cold);
        if (outcome == ScanOutcome.Damaged)
            LastDamage = completedRead?.FirstDamage() ?? LastDamage;
        return outcome;
    }

    public LiveRecords GetLiveRecords() => new(_segments, _partitions, _editedRows.LargeRows, _log.LogId);

    public LogExtent[] ListSegments() =>
    [
        .. _segments.InLogOrder.Where(static segment => segment.FileState != SegmentFileState.Deleted)
            .Select(static segment => new LogExtent(
                segment.Sequence, segment.End,
                segment.IsCompacted || segment.FileState == SegmentFileState.BeingDeleted)),
    ];

    /// <summary>Whether a copy of the listed segments omits a damaged one, and so may lack records.</summary>
    public bool OmitsDamagedSegment =>
        _segments.InLogOrder.Any(static segment => segment.FileState != SegmentFileState.Present);

    public PartitionCounts Counts(byte keyspace, ushort partition) => _partitions.Get(keyspace, partition)?.Counts ?? default;

    /// <inheritdoc cref="PartitionTable.Sum"/>
    public PartitionCounts SumCounts(int keyspaces) => _partitions.Sum(keyspaces);

    /// <summary>False if the keyspace has had no record since the store was opened.</summary>
    public bool HasUsedKeyspace(byte keyspace) => _partitions.HasUsed(keyspace);

    /// <summary>
    /// Starts a flush group that writes all appended records, and syncs them if the durability setting requires it.
    /// Returns null if there is nothing to do or a flush is in progress.
    /// </summary>
    public FlushGroup? BeginFlush(Instant now) => _log.BeginFlush(now, MustSync);

    /// <summary>
    /// Whether to use <see cref="BeginWrite"/> and <see cref="BeginSync"/> next, instead of <see cref="BeginFlush"/>.
    /// </summary>
    public bool SyncsSeparately => _log.SyncsSeparately;

    /// <summary>
    /// Starts a flush group that writes all appended records without syncing. Returns null if there is nothing to do, a
    /// write is in progress, or <see cref="SyncsSeparately"/> is false.
    /// </summary>
    public FlushGroup? BeginWrite() => _log.BeginWrite();

    /// <summary>
    /// Starts a sync of everything written so far, if the durability setting or compaction needs it now. Returns null
    /// if no sync is due, a sync is in progress, or <see cref="SyncsSeparately"/> is false. Writes continue during the
    /// sync.
    /// </summary>
    public FlushGroup? BeginSync(Instant now) => _log.BeginSync(now, MustSync);

    /// <summary>
    /// Makes a sync due at any durability setting, until <see cref="DurableOffset"/> reaches the returned offset.
    /// </summary>
    public long RequestSync() => _requestedSyncOffset = AppendedOffset;

    private bool MustSync => _maintainer.WaitsForSync || DurableOffset < _requestedSyncOffset;

    /// <summary>Whether a group of <see cref="BeginFlush"/> or <see cref="BeginWrite"/> has not ended yet.</summary>
    public bool IsWriting => _log.IsWriting;

    /// <summary>Whether a group that syncs has not ended yet.</summary>
    public bool IsSyncing => _log.IsSyncing;

    /// <summary>Whether a file has writes that are not synced, even if the journal has made them durable.</summary>
    public bool HasUnsyncedFiles => _log.HasUnsyncedFiles;

    /// <summary>After <see cref="FlushGroup.Run"/>: advances <see cref="WrittenOffset"/> and <see cref="DurableOffset"/>.</summary>
    public void EndFlush(FlushGroup group) => _log.EndFlush(group);

    /// <summary>
    /// Returns the next background task, or null if there is nothing to do or a task is in progress. This may append
    /// compacted records or markers, so request a flush afterward.
    /// </summary>
    public MaintenanceTask? BeginMaintenance(Instant now) => _maintainer.Begin(now);

    /// <summary>Gives throttled writers new credit. Call this regularly, just before retrying stalled writes.</summary>
    public void Tick(Instant now) => _maintainer.Tick(now);

    /// <summary>Applies a task's result. Call this after <see cref="MaintenanceTask.Run"/>.</summary>
    public void EndMaintenance(MaintenanceTask task, Instant now)
    {
        _maintainer.End(task, now);
        _changeCount++;
    }

    /// <summary>
    /// Allows edit records (partial row updates) in new segments. Call this only when no older version of Torc will
    /// open the log again.
    /// </summary>
    public void AllowEdits() => _supply.SupportsEdits = true;

    /// <summary>
    /// Appends the clean-shutdown marker. Afterward, the caller may only flush and dispose. If the outcome is Stalled,
    /// flush, run maintenance (which may have to prepare a segment), and retry.
    /// </summary>
    public PutOutcome CloseClean() => _log.Stop();

    /// <summary>Frees memory and closes files; flushes nothing.</summary>
    public void Dispose()
    {
        Cache.Dispose();
        Deadlines.Dispose();
        _maintainer.Dispose();
        _partitions.Dispose();
        _segments.Dispose();
        _log.Dispose();
    }

    private void Advance(ref RecordPrefetch prefetch)
    {
        if (!prefetch.Lookup.Advance(_partitions.Buckets, out ulong* entry))
            return;
        _partitions.Buckets.Prefetched.Add(prefetch.DirectoryId, prefetch.Lookup.Hash, entry);
        prefetch.Record = _segments.LocateForPrefetch(Bucket.AddressOf(*entry), prefetch.WillBeReplaced);
    }

    /// <summary>
    /// The slow path of Find, for lookups that need more than one directory bucket and one resident record.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private FindOutcome FindSlowly(PartitionState partition, scoped in RecordKey key, ColdRead? completedRead, out RecordView view, out ColdRead? cold)
    {
        view = default;
        cold = null;
        if (completedRead is { IsCountedInStatistics: false })
            (completedRead.IsCountedInStatistics, _coldReadsTotal) = (true, _coldReadsTotal + 1);
        FindOutcome outcome = _lookup.Find(partition, key, completedRead, out LocatedRecord located, out long missing);
        switch (outcome)
        {
            case FindOutcome.Found:
                // Take the offset before promotion, because the original record is already durable.
                long endOffset = located.Segment!.LogEndOf(located.Offset, located.Header.Size);
                if (!located.Segment.HasInMemory(located.Offset) && _promotion.TryPromote(key, ref located))
                    _changeCount++;
                else if (_maintainer.TracksReads && located.Segment!.IsResident)
                    located.Segment.MarkAccessed(located.Offset);
                view.Record = located.Record;
                view.EndOffset = endOffset;
                Fill(ref view.FoundAt, key.Hash, partition, located.Segment, located.Address);
                view.FoundAt.Size = located.Record.Length;
                view.FoundAt.Flags = located.Header.Flags;
                break;
            case FindOutcome.NotFound:
                Fill(ref view.FoundAt, key.Hash, partition, null, -1);
                break;
            case FindOutcome.Cold:
                cold = new ColdRead(_log.LogId, completedRead);
                Segment segment = _segments.SegmentAt(missing, out int offset);
                cold.Add(missing, segment, offset);
                break;
            case FindOutcome.Damaged:
                _damagedReadsTotal++;
                LastDamage = completedRead?.FirstDamage() ?? LastDamage;
                break;
        }
        return outcome;
    }

    /// <summary>
    /// Whether a location that Find returned is still valid. If not, the key must be looked up again.
    /// </summary>
    private bool IsCurrent(in RecordKey key, in RecordLocation found) =>
        found.ChangeCount == _changeCount && found.Hash == key.Hash && found.Partition == _partitions.Get(key.Keyspace, key.Partition);

    /// <summary>
    /// After a put or removal, remembers the unreadable records that may belong to the key, so that they cannot
    /// resurrect an old value if they become readable again.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void MarkSuspectRecords(in RecordKey key, PartitionState partition)
    {
        foreach (long address in partition.Directory.Candidates(key.Hash))
        {
            Segment segment = _segments.SegmentAt(address, out int offset);
            if (!segment.HasInMemory(offset) && _lastCompletedRead?.Get(address, segment) is { State: ColdState.Damaged })
                _suspects.Add(address, segment, key.Key);
        }
    }

    /// <summary>
    /// Looks up a key's location. Returns Cold if a record that is only on disk may belong to the key.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private FindOutcome LookUp(in RecordKey key, out RecordLocation location)
    {
        PartitionState partition = _partitions.GetOrAdd(key.Keyspace, key.Partition);
        FindOutcome outcome = _lookup.Find(partition, key, _lastCompletedRead, out LocatedRecord located, out _);
        location = default;
        Fill(ref location, key.Hash, partition, located.Segment, located.Address);
        location.Size = located.Header.Size;
        location.Flags = located.Header.Flags;
        return outcome;
    }

    /// <summary>Sets all fields of a location except the record's size and flags.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Fill(ref RecordLocation location, ulong hash, PartitionState partition, Segment? segment, long address)
    {
        location.ChangeCount = _changeCount;
        location.Hash = hash;
        location.Partition = partition;
        location.Segment = segment;
        location.Address = address;
    }

    private PutOutcome CountIfStalled(PutOutcome outcome)
    {
        if (outcome == PutOutcome.Stalled)
            _stalledPutsTotal++;
        return outcome;
    }
}
