using System.Runtime.Intrinsics.X86;
using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Large;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

/// <summary>Whether recovery would find a segment's file (<see cref="Maintenance.DamagedFileRemoval"/>).</summary>
internal enum SegmentFileState
{
    Present,
    BeingDeleted,
    Deleted,
}

/// <summary>
/// One segment of the log: its position, its file, and its memory while it is resident. In a store with files, the
/// bytes below <see cref="End"/> never change, so they can be read outside the lock. Maintenance or eviction releases
/// the memory, but never while a flush or a task reads it. The file is deleted only after <see cref="TryRetireFile"/>
/// has found no readers.
/// </summary>
internal sealed unsafe class Segment(long sequence, int segmentBytes, int slot)
{
    private const int Retired = int.MinValue; // the value of _readers once the file is closed to readers
    private const int CacheLineBytes = 64, AheadBytesMax = 4_096;

    private int _readers;
    private bool _marksOnlyInMemory;
    private RecordMarks _touched = new(segmentBytes);
    private RecordMarks _dead = new(segmentBytes);

    public long Sequence { get; } = sequence;

    /// <summary>Index in the <see cref="SegmentTable"/>, the high bits of addresses.</summary>
    public int Slot { get; } = slot;

    public int SegmentBytes { get; } = segmentBytes;

    /// <summary>
    /// Whether this is a pseudo-segment outside the log. It gives addresses to rows that are logged as diffs and kept
    /// whole in memory (<see cref="Edits.EditedRows"/>).
    /// </summary>
    public bool IsOutsideLog { get; init; }

    /// <summary>The large row (a row kept as an object) whose record this pseudo-segment holds, if any.</summary>
    public LargeRecord? LargeRecord { get; set; }

    /// <summary>Log offset of the segment's first byte.</summary>
    public long BaseOffset => Sequence * SegmentBytes;

    public long EndOffset => BaseOffset + End;

    public IDiskFile? File { get; set; }

    /// <summary>Identifies the file in the <see cref="Log.SyncJournal"/>, which alone uses this property.</summary>
    public uint? JournalTag { get; set; }

    /// <summary>Bytes the file takes on disk.</summary>
    public long FileBytes { get; set; }

    public byte* Memory { get; private set; }

    public int MemorySlot { get; private set; } = -1;

    public bool IsResident => Memory != null;

    /// <summary>Whether every record that may be live can be read from memory.</summary>
    public bool IsFullyResident => IsResident && (File == null || SweptOffset == 0) && RecoveryOnlyRecords is not { Holes.Count: > 0 };

    /// <summary>
    /// The offset up to which eviction or compaction has swept the segment: 0 or a record boundary. Earlier records are
    /// dead or only on disk.
    /// </summary>
    public int SweptOffset { get; set; }

    /// <summary>The offset of the first record that has not been swept.</summary>
    public int FirstResidentOffset => Math.Max(SweptOffset, SegmentHeader.Bytes);

    /// <summary>
    /// The records that are never read from this segment's memory, or null if there are none. Their memory may be
    /// returned to the OS, which leaves holes.
    /// </summary>
    public UnreadRecords? RecoveryOnlyRecords { get; private set; }

    /// <summary>Bytes used, header included.</summary>
    public int End { get; set; } = SegmentHeader.Bytes;

    /// <summary>Bytes handed to the operating system.</summary>
    public int WrittenEnd { get; set; } = SegmentHeader.Bytes;

    /// <summary>The length of the prefix of the segment's memory that has already been returned to the OS.</summary>
    public int ReleasedBytes { get; set; }

    /// <summary>Bytes of memory that are backed by real pages already.</summary>
    public int PrefaultedEnd { get; set; }

    public bool IsSealed { get; set; }

    /// <summary>
    /// Whether the segment's format supports edit records, which store only the changed part of a row.
    /// </summary>
    public bool SupportsEdits { get; set; }

    /// <summary>Whether the segment has a hint file, which is its on-disk index.</summary>
    public bool HasHintFile { get; set; }

    /// <summary>When maintenance first saw that the segment was sealed.</summary>
    public Instant? SealedSince { get; set; }

    /// <summary>Whether the hint file exists, or an attempt to write it has failed since the process started.</summary>
    public bool WasHintFileAttempted { get; set; }

    /// <summary>Whether the file is corrupt. A damaged segment is kept until it has no live records.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>Whether the readable live records of this damaged segment have been copied out.</summary>
    public bool IsSalvaged => SalvagedAtOffset >= 0;

    /// <summary>The log offset after those copies, or -1.</summary>
    public long SalvagedAtOffset { get; set; } = -1;

    /// <summary>The control records that salvage has copied, in its most successful pass.</summary>
    public int SalvagedControlRecords { get; set; }

    /// <summary>Whether the first pass met a read error, so that another may find more records.</summary>
    public bool NeedsSecondSalvage { get; set; }

    public SegmentFileState FileState { get; set; }

    /// <summary>When to check whether the damage was a transient read error, or null if not yet scheduled.</summary>
    public long? RecheckAtMicros { get; set; }

    /// <summary>The additional pause before that check, which grows with each one.</summary>
    public long RecheckPauseMicros { get; set; }

    /// <summary>Whether the segment was sealed although it had room for more records.</summary>
    public bool IsSealedEarly { get; set; }

    /// <summary>
    /// The space that removing the segment would free. Without a file, its swept part is already free. An end that was
    /// too short for the next record does not count, because a copy would leave such an end too.
    /// </summary>
    public long ReclaimableBytes => Math.Max(1, File is null ? End - SweptOffset : IsSealedEarly ? FileBytes : End);

    public long LiveBytes { get; private set; }

    public long LiveRecords { get; private set; }

    /// <summary>Whether a key directory may still point to a record in this segment.</summary>
    public bool HasLiveRecords => LiveRecords > 0 || IsLiveEstimated;

    /// <summary>
    /// Whether the live totals are estimates, because a dropped partition's records were subtracted without reading
    /// their sizes from disk. Estimates can select a segment for compaction, but cannot prove that it is empty.
    /// </summary>
    public bool IsLiveEstimated { get; private set; }

    /// <summary>The number of records that log the removal of a key (Forget) or a partition (Drop).</summary>
    public int ControlRecords { get; private set; }

    public long ControlBytes { get; private set; }

    /// <summary>The part of <see cref="ControlBytes"/> that compaction will probably not have to copy.</summary>
    public long ExpiringControlBytes { get; private set; }

    /// <summary>The oldest segment that those records may have to outlive.</summary>
    public long ExpiringFirstSequence { get; private set; } = long.MaxValue;

    /// <summary>
    /// The log offset that must be durable before the file is deleted. Negative until compaction has copied all live
    /// records.
    /// </summary>
    public long RemovableAtOffset { get; set; } = -1;

    public bool IsCompacted => RemovableAtOffset >= 0;

    /// <summary>Whether the record at the offset can be read from memory.</summary>
    public bool HasInMemory(int offset) => Memory != null && offset >= SweptOffset;

    /// <summary>Prefetches the bytes that a sequential scan will read next.</summary>
    public void PrefetchAhead(int offset, int bytes)
    {
        for (int at = offset; Sse.IsSupported && at < Math.Min(offset + Math.Min(bytes, AheadBytesMax), End); at += CacheLineBytes)
            Sse.Prefetch0(Memory + at);
    }

    public void AddLive(long bytes)
    {
        LiveBytes += bytes;
        LiveRecords++;
    }

    public void AddControlRecord(long bytes, in RemovalRange range)
    {
        if (range.IsProbablyGarbage)
        {
            ExpiringControlBytes += bytes;
            ExpiringFirstSequence = Math.Min(ExpiringFirstSequence, range.FirstSequence);
        }
        ControlBytes += bytes;
        ControlRecords++;
    }

    /// <summary>Subtracts control records that compaction has copied out.</summary>
    public void RemoveControlRecords(int count)
    {
        ControlBytes -= ControlRecords == 0 ? 0 : ControlBytes * Math.Min(count, ControlRecords) / ControlRecords;
        ControlRecords = Math.Max(0, ControlRecords - count);
        ExpiringControlBytes = Math.Min(ExpiringControlBytes, ControlBytes);
    }

    public void RemoveLive(long bytes)
    {
        LiveBytes = Math.Max(0, LiveBytes - bytes);
        LiveRecords = Math.Max(0, LiveRecords - 1);
    }

    /// <summary>Accounts for a live record that was overwritten in place by a shorter record.</summary>
    public void ShrinkLive(long bytes) => LiveBytes = Math.Max(0, LiveBytes - bytes);

    /// <summary>Lowers the live totals by one record whose size is not known without reading it.</summary>
    public void RemoveLiveOfUnknownSize()
    {
        IsLiveEstimated = true;
        RemoveLive(LiveRecords > 0 ? LiveBytes / LiveRecords : 0);
    }

    /// <summary>
    /// Returns the log offset after a record, or after its latest edit if it is kept outside the log.
    /// </summary>
    public long LogEndOf(int offset, int size) => IsOutsideLog ? *(long*)(Memory + offset - Edits.EditedRowBuffer.SlotHeaderBytes) : BaseOffset + offset + size;

    public ReadOnlySpan<byte> Bytes(int offset, int length)
    {
        Check.Deep(IsResident && offset >= 0 && offset + length <= SegmentBytes);
        return new ReadOnlySpan<byte>(Memory + offset, length);
    }

    public Span<byte> Writable(int offset, int length)
    {
        Check.Deep(IsResident && !IsSealed && offset >= 0 && offset + length <= SegmentBytes);
        return new Span<byte>(Memory + offset, length);
    }

    /// <summary>Returns an existing record for overwriting in place. Only for segments without a file.</summary>
    public Span<byte> Overwritable(int offset, int length)
    {
        Check.Deep(IsResident && File == null && offset >= SegmentHeader.Bytes && offset + length <= End);
        return new Span<byte>(Memory + offset, length);
    }

    /// <summary>Returns a record as writable memory, so that its last access time can be stored in it.</summary>
    public Span<byte> ForAccessTime(int offset, int length)
    {
        Check.Deep(IsResident && offset >= SegmentHeader.Bytes && offset + length <= WrittenEnd);
        return new Span<byte>(Memory + offset, length);
    }

    public void AttachMemory(byte* memory, int memorySlot)
    {
        Check.That(Memory == null);
        Memory = memory;
        MemorySlot = memorySlot;
    }

    public int DetachMemory()
    {
        Memory = null;
        SweptOffset = ReleasedBytes = 0;
        RecoveryOnlyRecords?.Clear();
        _touched.Clear();
        return MemorySlot;
    }

    /// <summary>Remembers that the record at the offset was read while in memory.</summary>
    public void MarkAccessed(int offset) => _touched.Mark(offset);

    public bool WasAccessed(int offset) => _touched.IsMarked(offset);

    /// <summary>
    /// Marks a record as permanently replaced or removed, which saves compaction a key lookup. Not every dead record is
    /// marked.
    /// </summary>
    public void MarkDead(int offset)
    {
        if (IsResident || !_marksOnlyInMemory)
            _dead.Mark(offset);
    }

    /// <summary>Sets whether the segment has dead marks only while it is in memory.</summary>
    public void KeepDeadMarksOnlyIfResident(bool isLimited)
    {
        _marksOnlyInMemory = isLimited;
        if (isLimited && !IsResident)
            _dead.Drop();
    }

    /// <summary>Prefetches the dead mark and the birth of a record that is about to be replaced.</summary>
    public void PrefetchMarks(int offset)
    {
        _dead.Prefetch(offset);
        Births.Prefetch(offset);
    }

    public RecordBirths Births { get; } = new(segmentBytes);

    public bool IsKnownDead(int offset) => _dead.IsMarked(offset);

    /// <summary>
    /// An upper bound on the live bytes that are not worth keeping in memory, such as chunks of large values.
    /// </summary>
    public long SeldomReadBytes { get; set; }

    /// <summary>Whether <see cref="SeldomReadBytes"/> accounts for nearly all live data.</summary>
    public bool IsSeldomRead => SeldomReadBytes > LiveBytes - (LiveBytes / 64);

    /// <summary>Whether chunks and edits fill the segment, so that it is of no use in memory even while new.</summary>
    public bool IsFullOfSeldomRead =>
        IsSeldomRead && SeldomReadBytes + (RecoveryOnlyRecords?.Bytes ?? 0) > End - (End / 8);

    /// <summary>Accounts for records that will never be read from this segment's memory.</summary>
    public void AddRecoveryOnlyBytes(long bytes) => (RecoveryOnlyRecords ??= new UnreadRecords()).Add(bytes);

    /// <summary>Frees the mark bitmaps when the segment is removed.</summary>
    public void ClearMarks()
    {
        _touched.Clear();
        _dead.Clear();
        Births.Clear();
    }

    /// <summary>
    /// Pins the file for one read outside the lock. Returns false if the segment has been retired, in which case its
    /// live records have moved.
    /// </summary>
    public bool TryEnterRead()
    {
        int readers;
        do
        {
            readers = Volatile.Read(ref _readers);
            if (readers < 0)
                return false;
        } while (Interlocked.CompareExchange(ref _readers, readers + 1, readers) != readers);
        return true;
    }

    public void ExitRead() => Interlocked.Decrement(ref _readers);

    /// <summary>Permanently closes the file to readers. Returns false if a read is in progress; retry later.</summary>
    public bool TryRetireFile() => Interlocked.CompareExchange(ref _readers, Retired, 0) is 0 or Retired;
}
