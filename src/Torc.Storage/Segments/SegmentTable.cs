using System.Runtime.Intrinsics.X86;
using Torc.Base;
using Torc.Storage.Directory;
using Torc.Storage.Memory;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

/// <summary>
/// Holds a log's segments, by slot and in log order, and the memory of the resident segments. A record's address
/// consists of a slot and an offset:
/// <code>address (40 bits, units of 8 bytes) = slot &lt;&lt; (log2(segment bytes) - 3) | offset / 8</code>
/// Addresses therefore stay small however old the log is. A slot is reused only when no key directory entry points to
/// it.
/// </summary>
internal sealed unsafe class SegmentTable : IHashSource, IDisposable
{
    private const int AddressBits = 40;
    private const int UnitShift = 3;
    private const int CacheLineBytes = 64;
    private const int PrefaultStepBytesMax = 4 << 20;

    private readonly NativeArena _memory;
    private readonly SortedSet<int> _freeSlots = [];
    private readonly List<Segment> _ordered = [];
    private readonly int _unitBits;
    private readonly long _unitMask;
    private Segment?[] _bySlot = new Segment?[64];
    private int _slotHighWatermark;

    /// <param name="segmentBytes">A power of two.</param>
    /// <param name="memorySlotsMax">Segments that may be in memory at the same time.</param>
    public SegmentTable(int segmentBytes, int memorySlotsMax)
    {
        Check.That(int.IsPow2(segmentBytes) && segmentBytes is >= StorageOptions.SegmentBytesMin and <= StorageOptions.SegmentBytesMax);
        SegmentBytes = segmentBytes;
        _unitBits = int.Log2(segmentBytes) - UnitShift;
        _unitMask = (1L << _unitBits) - 1;
        SlotsMax = 1 << Math.Min(AddressBits - _unitBits, 24);
        _memory = new NativeArena(segmentBytes, memorySlotsMax);
    }

    public int SegmentBytes { get; }

    public int SlotsMax { get; }

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<Segment> InLogOrder => _ordered;

    /// <summary>
    /// The sequence numbers of the segments that recovery found missing. They stay in the manifest (the file that lists
    /// the segments) until the node has durably recorded the loss, so that a crash cannot hide it.
    /// </summary>
    public List<long> MissingSequences { get; } = [];

    public int MemorySlotsInUse => _memory.SlotsInUse; // segment-sized buffers, unrelated to address slots

    /// <summary>Bytes of the records, dead ones included, that resident segments hold.</summary>
    public long ResidentBytes { get; private set; }

    /// <summary>The part of <see cref="ResidentBytes"/> used by large rows, which are kept as objects.</summary>
    public long LargeRowBytes { get; private set; }

    /// <summary>Whether to prefault as few pages as possible ahead of the log's tail.</summary>
    public bool MinimizesPrefault { get; set; }

    /// <summary>The number of bytes that are prefaulted at a time.</summary>
    public int PrefaultStepBytes => Math.Min(SegmentBytes, MinimizesPrefault ? (int)NativeArena.HugePageBytes : PrefaultStepBytesMax);

    public bool HasFreeSlot => _freeSlots.Count > 0 || _slotHighWatermark < SlotsMax;

    /// <summary>Adds the newest segment, without memory.</summary>
    public Segment Add(long sequence)
    {
        Check.That(_ordered.Count == 0 || _ordered[^1].Sequence < sequence);
        var segment = new Segment(sequence, SegmentBytes, TakeSlot());
        _bySlot[segment.Slot] = segment;
        _ordered.Add(segment);
        return segment;
    }

    /// <summary>
    /// Adds a pseudo-segment, which gives addresses to memory outside the log. The caller still owns the memory.
    /// </summary>
    public Segment AddPseudoSegment(byte* memory)
    {
        var segment = new Segment(0, SegmentBytes, TakeSlot()) { IsOutsideLog = true };
        segment.AttachMemory(memory, memorySlot: -1);
        return _bySlot[segment.Slot] = segment;
    }

    /// <summary>Removes a pseudo-segment. No key directory entry may still point to it.</summary>
    public void RemovePseudoSegment(Segment segment)
    {
        Check.That(segment.IsOutsideLog && _bySlot[segment.Slot] == segment);
        segment.ClearMarks();
        _bySlot[segment.Slot] = null;
        _freeSlots.Add(segment.Slot);
    }

    public void Remove(Segment segment)
    {
        Check.That(_bySlot[segment.Slot] == segment);
        ReleaseMemory(segment);
        segment.ClearMarks();
        _bySlot[segment.Slot] = null;
        _freeSlots.Add(segment.Slot);
        _ordered.Remove(segment);
    }

    /// <summary>
    /// Returns the sequences that the segment manifest must list after a segment is added or removed.
    /// </summary>
    public long[] ManifestSequences(long with = 0, Segment? without = null)
    {
        var sequences = new List<long>(MissingSequences);
        foreach (Segment segment in _ordered)
        {
            if (segment != without)
                sequences.Add(segment.Sequence);
        }
        if (with > 0)
            sequences.Add(with);
        return [.. sequences];
    }

    /// <summary>
    /// Whether recovery would read a segment other than <paramref name="except"/> that starts before a log offset, and
    /// has at least the given sequence number.
    /// </summary>
    public bool HasFileBetween(long firstSequence, long endOffset, Segment except)
    {
        int low = 0, high = _ordered.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_ordered[middle].Sequence < firstSequence)
                low = middle + 1;
            else
                high = middle;
        }
        for (; low < _ordered.Count && _ordered[low].BaseOffset < endOffset; low++)
        {
            if (_ordered[low] != except && _ordered[low].FileState != SegmentFileState.Deleted)
                return true;
        }
        return false;
    }

    public int OffsetOf(long address) => (int)(address & _unitMask) << UnitShift;

    public long AddressOf(Segment segment, int offset) => ((long)segment.Slot << _unitBits) | (uint)(offset >> UnitShift);

    public Segment SegmentAt(long address, out int offset)
    {
        offset = OffsetOf(address);
        return _bySlot[address >> _unitBits]!;
    }

    /// <summary>
    /// Returns where a record is in memory, or null. If it is about to be replaced, its dead mark (its bit in the
    /// segment's bitmap of obsolete records) is prefetched.
    /// </summary>
    public byte* LocateForPrefetch(long address, bool isReplaced)
    {
        Segment segment = SegmentAt(address, out int offset);
        if (!Sse.IsSupported || !segment.IsResident)
            return null;
        if (isReplaced)
            segment.PrefetchMarks(offset);
        return segment.Memory + offset;
    }

    /// <summary>Prefetches the cache lines that hold a record's header and a key of typical length.</summary>
    public void PrefetchKey(long address)
    {
        Segment segment = SegmentAt(address, out int offset);
        if (!Sse.IsSupported || !segment.IsResident)
            return;
        Sse.Prefetch0(segment.Memory + offset);
        Sse.Prefetch0(segment.Memory + offset + CacheLineBytes);
    }

    public bool TryRentMemory(out int memorySlot) => _memory.TryRent(out memorySlot);

    public void ReturnMemory(int memorySlot) => _memory.Return(memorySlot);

    public Span<byte> MemoryOf(int memorySlot) => _memory.Span(memorySlot, 0, SegmentBytes);

    /// <summary>Prefaults a range of a rented memory slot. Called outside the lock.</summary>
    public void PopulateMemory(int memorySlot, int offset, int bytes) => _memory.Populate(memorySlot, offset, bytes);

    /// <summary>The number of unused memory slots whose pages have not been returned to the OS.</summary>
    public int IdleMemorySlots => _memory.SlotsIdle;

    public bool TryRentIdleMemory(out int memorySlot) => _memory.TryRentIdle(out memorySlot);

    public void DiscardMemory(int memorySlot) => _memory.Discard(memorySlot);

    /// <summary>Accounts for bytes appended to a resident segment.</summary>
    public void NoteAppended(int bytes) => ResidentBytes += bytes;

    /// <summary>Accounts for a change in the size of the large rows, which are stored outside the segments.</summary>
    public void AddLargeRowBytes(long bytes) => (ResidentBytes, LargeRowBytes) = (ResidentBytes + bytes, LargeRowBytes + bytes);

    /// <summary>Accounts for a segment that is being loaded. The amount is negative when the load ends.</summary>
    public void AddLoadingBytes(long bytes) => ResidentBytes += bytes;

    /// <summary>Returns a lower bound on the part of <see cref="ResidentBytes"/> that dead records use.</summary>
    public long CountDeadBytes()
    {
        long bytes = 0;
        foreach (Segment segment in _ordered)
            bytes += segment.IsResident ? Math.Max(0, segment.End - segment.SweptOffset - segment.LiveBytes) : 0;
        return bytes;
    }

    /// <summary>
    /// Dead marks take 4 MB for each GB of log, and only save compaction a lookup in the key directory. Under a memory
    /// limit, segments on disk therefore have none.
    /// </summary>
    public void KeepDeadMarksOnlyIfResident(bool isLimited)
    {
        foreach (Segment segment in _ordered)
            segment.KeepDeadMarksOnlyIfResident(isLimited);
    }

    /// <summary>Notes that a resident segment's records before an offset are no longer needed in memory.</summary>
    public void MarkSwept(Segment segment, int before)
    {
        if (before <= segment.FirstResidentOffset)
            return;
        ResidentBytes -= before - segment.SweptOffset;
        segment.SweptOffset = before;
    }

    /// <summary>
    /// Marks the whole pages in the swept part of a segment as released, and returns their end offset for
    /// <see cref="DiscardPages"/>. This lets a segment be compacted with little extra memory.
    /// </summary>
    public int ReleaseSwept(Segment segment) => segment.ReleasedBytes = segment.SweptOffset & -(int)Math.Min(NativeArena.HugePageBytes, SegmentBytes);

    /// <summary>Gives a part of a rented slot's pages back to the system, outside the lock.</summary>
    public void DiscardPages(int memorySlot, int from, int to) => _memory.DiscardPart(memorySlot, from, to - from);

    public void ReturnEmptyMemory(int memorySlot) => _memory.ReturnEmpty(memorySlot);

    public void AttachMemory(Segment segment, int memorySlot)
    {
        segment.AttachMemory(_memory.Pointer(memorySlot), memorySlot);
        ResidentBytes += segment.End;
    }

    public void ReleaseMemory(Segment segment)
    {
        if (!segment.IsResident)
            return;
        ResidentBytes -= segment.End - segment.SweptOffset;
        _memory.Return(segment.DetachMemory());
    }

    /// <summary>The record at an offset of a resident segment, and its decoded header.</summary>
    public static ReadOnlySpan<byte> RecordAt(Segment segment, int offset, out RecordHeader header)
    {
        ReadOnlySpan<byte> rest = segment.Bytes(offset, segment.End - offset);
        bool decoded = RecordCodec.TryReadHeader(rest, rest.Length, out header);
        Check.That(decoded);
        return rest[..header.Size];
    }

    private int TakeSlot()
    {
        Check.That(HasFreeSlot);
        int slot = _freeSlots.Count > 0 ? _freeSlots.Min : _slotHighWatermark++;
        _freeSlots.Remove(slot);
        if (slot >= _bySlot.Length)
            Array.Resize(ref _bySlot, _bySlot.Length * 2);
        return slot;
    }

    public bool TryHashOf(long address, out ulong hash)
    {
        Segment segment = SegmentAt(address, out int offset);
        if (!segment.HasInMemory(offset))
        {
            hash = 0;
            return false;
        }
        hash = StableHash.Hash64(RecordCodec.Key(segment.Bytes(offset, segment.End - offset)));
        return true;
    }

    public void Dispose()
    {
        foreach (Segment segment in _ordered)
            segment.File?.Dispose();
        _memory.Dispose();
    }
}
