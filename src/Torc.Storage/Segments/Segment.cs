using System.Runtime.Intrinsics.X86;
using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Large;
using Torc.Storage.Log;

namespace Torc.Storage.Segments;

/// <summary>
/// One segment: its place in the log, its file, and its memory while it is resident. In a store with files bytes below <see cref="End"/> never change, so they are read
/// outside the lock. The memory is given back in maintenance or behind the hand, never while a flush or a task reads it. The file goes only when <see cref="TryRetireFile"/> found
/// no reader.
/// </summary>
internal sealed unsafe class Segment(long sequence, int segmentBytes, int slot)
{
    private const int Retired = int.MinValue;
    private const int LineBytes = 64, AheadBytesMax = 4_096;

    private int _readers;
    private bool _marksOnlyInMemory;
    private RecordMarks _touched = new(segmentBytes);
    private RecordMarks _dead = new(segmentBytes);

    public long Sequence { get; } = sequence;

    /// <summary>Index in the <see cref="SegmentTable"/>, the high bits of addresses.</summary>
    public int Slot { get; } = slot;

    public int SegmentBytes { get; } = segmentBytes;

    /// <summary>It is no part of the log, but memory of <see cref="Edits.EditedRows"/>.</summary>
    public bool IsLoose { get; init; }

    /// <summary>It is the memory of one large row's record.</summary>
    public LargeRecord? Large { get; set; }

    /// <summary>Log offset of the segment's first byte.</summary>
    public long Base => Sequence * SegmentBytes;

    public long EndOffset => Base + End;

    public IDiskFile? File { get; set; }

    /// <summary>Bytes the file takes on disk.</summary>
    public long FileBytes { get; set; }

    public byte* Memory { get; private set; }

    public int MemorySlot { get; private set; } = -1;

    public bool IsResident => Memory != null;

    /// <summary>Each record that may live can be read in memory.</summary>
    public bool IsWholeInMemory => IsResident && (File == null || Passed == 0) && Unread is not { Voids.Count: > 0 };

    /// <summary>Records before this offset are not read in memory any more: they are dead, or on disk only. 0, or where a record begins.</summary>
    public int Passed { get; set; }

    /// <summary>Where the first record begins that was not passed.</summary>
    public int FirstHeld => Math.Max(Passed, SegmentHeader.Bytes);

    /// <summary>Null as long as there are none.</summary>
    public UnreadRecords? Unread { get; private set; }

    /// <summary>Bytes used, header included.</summary>
    public int End { get; set; } = SegmentHeader.Bytes;

    /// <summary>Bytes handed to the operating system.</summary>
    public int WrittenEnd { get; set; } = SegmentHeader.Bytes;

    /// <summary>Bytes of memory from the start on that went back to the system before the rest: no record there is needed.</summary>
    public int GivenBack { get; set; }

    /// <summary>Bytes of memory that are backed by real pages already.</summary>
    public int PopulatedEnd { get; set; }

    public bool IsSealed { get; set; }

    /// <summary>Its format has edits of rows.</summary>
    public bool TakesEdits { get; set; }

    /// <summary>A hint file lies beside the segment.</summary>
    public bool HasHint { get; set; }

    /// <summary>When maintenance saw first that nothing is appended any more.</summary>
    public Instant? SealedSince { get; set; }

    /// <summary>A hint file was written, or could not be in this run.</summary>
    public bool IsHintTried { get; set; }

    /// <summary>Something in the file is not what was written. Such a segment stays until nothing in it is live.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>It is damaged, and what lives in it and could be read was copied.</summary>
    public bool IsSalvaged { get; set; }

    /// <summary>The least use it was taken for: when it came from the reserve, lesser ones are refused until there is space.</summary>
    public AppendUse LeastUse { get; set; }

    public long LiveBytes { get; private set; }

    public long LiveRecords { get; private set; }

    /// <summary>A directory may name a record of it.</summary>
    public bool HasLive => LiveRecords > 0 || IsLiveEstimated;

    /// <summary>Live totals were lowered by a guess (a dropped partition): they serve to choose, not to decide.</summary>
    public bool IsLiveEstimated { get; private set; }

    /// <summary>Forget and drop records.</summary>
    public int ControlRecords { get; private set; }

    public long ControlBytes { get; private set; }

    /// <summary>Everything live was copied; the file goes once the log is durable past this. Negative: not copied.</summary>
    public long RemovalBarrier { get; set; } = -1;

    public bool IsReplaced => RemovalBarrier >= 0;

    /// <summary>The record at the offset can be read in memory.</summary>
    public bool Holds(int offset) => Memory != null && offset >= Passed;

    /// <summary>Asks the processor to load what a walk comes to next.</summary>
    public void PrefetchAhead(int offset, int bytes)
    {
        for (int at = offset; Sse.IsSupported && at < Math.Min(offset + Math.Min(bytes, AheadBytesMax), End); at += LineBytes)
            Sse.Prefetch0(Memory + at);
    }

    public void AddLive(long bytes)
    {
        LiveBytes += bytes;
        LiveRecords++;
    }

    public void AddControl(long bytes)
    {
        ControlBytes += bytes;
        ControlRecords++;
    }

    /// <summary>So many were copied.</summary>
    public void RemoveControls(int count)
    {
        ControlBytes -= ControlRecords == 0 ? 0 : ControlBytes * Math.Min(count, ControlRecords) / ControlRecords;
        ControlRecords = Math.Max(0, ControlRecords - count);
    }

    public void RemoveLive(long bytes)
    {
        LiveBytes = Math.Max(0, LiveBytes - bytes);
        LiveRecords = Math.Max(0, LiveRecords - 1);
    }

    /// <summary>A live record was replaced by a shorter one in its place.</summary>
    public void ShrinkLive(long bytes) => LiveBytes = Math.Max(0, LiveBytes - bytes);

    /// <summary>Lowers the live totals by one record whose size is not known without reading it.</summary>
    public void RemoveLiveOfUnknownSize()
    {
        IsLiveEstimated = true;
        RemoveLive(LiveRecords > 0 ? LiveBytes / LiveRecords : 0);
    }

    /// <summary>The log offset after the last record that made a resident one what it is.</summary>
    public long LogEndOf(int offset, int size) => IsLoose ? *(long*)(Memory + offset - Edits.EditedPart.PlaceHeaderBytes) : Base + offset + size;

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

    /// <summary>A record that is there, to be replaced where it lies: of a segment without a file.</summary>
    public Span<byte> Overwritable(int offset, int length)
    {
        Check.Deep(IsResident && File == null && offset >= SegmentHeader.Bytes && offset + length <= End);
        return new Span<byte>(Memory + offset, length);
    }

    /// <summary>A record whose last use is remembered in it.</summary>
    public Span<byte> Used(int offset, int length)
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
        Passed = GivenBack = 0;
        Unread?.Clear();
        _touched.Clear();
        return MemorySlot;
    }

    /// <summary>Remembers that the record at the offset was read while in memory.</summary>
    public void Touch(int offset) => _touched.Mark(offset);

    public bool IsTouched(int offset) => _touched.IsMarked(offset);

    /// <summary>The record at the offset was replaced or forgotten, and never comes back: what compaction asks before it looks a key up. Not every dead record is known.</summary>
    public void MarkDead(int offset)
    {
        if (IsResident || !_marksOnlyInMemory)
            _dead.Mark(offset);
    }

    /// <summary>Sets whether the segment has dead marks only while it is in memory.</summary>
    public void LimitMarks(bool isLimited)
    {
        _marksOnlyInMemory = isLimited;
        if (isLimited && !IsResident)
            _dead.Drop();
    }

    /// <summary>A change of the record at the offset is near.</summary>
    public void PrefetchMarks(int offset) => _dead.Prefetch(offset);

    public bool IsKnownDead(int offset) => _dead.IsMarked(offset);

    /// <summary>Of live records, at most, that may as well be read from disk.</summary>
    public long SeldomReadBytes { get; set; }

    /// <summary>Nearly all that lives in it is.</summary>
    public bool IsSeldomRead => SeldomReadBytes > LiveBytes - (LiveBytes / 64);

    /// <summary>It has so many bytes of records that nobody reads in memory.</summary>
    public void AddUnread(long bytes) => (Unread ??= new UnreadRecords()).Add(bytes);

    /// <summary>The segment is gone.</summary>
    public void ClearMarks()
    {
        _touched.Clear();
        _dead.Clear();
    }

    /// <summary>Pins the file for one read outside the lock. False: the segment is gone; every record of it lies elsewhere now.</summary>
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

    /// <summary>Shuts the file to readers for good. False: one is reading; try again later.</summary>
    public bool TryRetireFile() => Interlocked.CompareExchange(ref _readers, Retired, 0) is 0 or Retired;
}
