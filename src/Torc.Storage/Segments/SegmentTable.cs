using System.Runtime.Intrinsics.X86;
using Torc.Base;
using Torc.Storage.Directory;
using Torc.Storage.Memory;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

/// <summary>
/// The segments of a log, by slot and in order, and the memory of the resident ones. An address is slot and offset:
/// <code>address (40 bits, units of 8 bytes) = slot &lt;&lt; (log2(segment bytes) - 3) | offset / 8</code>
/// so that it stays small for any age of the log; a slot is used again only after no directory entry names it.
/// </summary>
internal sealed unsafe class SegmentTable : IHashSource, IDisposable
{
    private const int AddressBits = 40;
    private const int UnitShift = 3;
    private const int LineBytes = 64;
    private const int PopulatedBytesMax = 4 << 20;

    private readonly NativeArena _memory;
    private readonly SortedSet<int> _freeSlots = [];
    private readonly List<Segment> _ordered = [];
    private readonly int _unitBits;
    private readonly long _unitMask;
    private Segment?[] _bySlot = new Segment?[64];
    private int _slotsSeen;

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
    public IReadOnlyList<Segment> Ordered => _ordered;

    /// <summary>Sequences of segments that should be there and are not: on the roster until what follows from that is on disk.</summary>
    public List<long> Missing { get; } = [];

    public int MemorySlotsInUse => _memory.SlotsInUse;

    /// <summary>Bytes of the records, dead ones included, that resident segments hold.</summary>
    public long HeldBytes { get; private set; }

    /// <summary>Those of them that large rows take.</summary>
    public long LargeBytes { get; private set; }

    /// <summary>Pages are taken as little ahead of the log's end as can be.</summary>
    public bool PopulatesLittle { get; set; }

    /// <summary>Pages are taken so many bytes at a time.</summary>
    public int PopulatedBytes => Math.Min(SegmentBytes, PopulatesLittle ? (int)NativeArena.HugePageBytes : PopulatedBytesMax);

    public bool HasFreeSlot => _freeSlots.Count > 0 || _slotsSeen < SlotsMax;

    /// <summary>Adds the newest segment, without memory.</summary>
    public Segment Add(long sequence)
    {
        Check.That(_ordered.Count == 0 || _ordered[^1].Sequence < sequence);
        var segment = new Segment(sequence, SegmentBytes, TakeSlot());
        _bySlot[segment.Slot] = segment;
        _ordered.Add(segment);
        return segment;
    }

    /// <summary>Gives addresses to memory that is no part of the log, and stays the caller's.</summary>
    public Segment AddLoose(byte* memory)
    {
        var segment = new Segment(0, SegmentBytes, TakeSlot()) { IsLoose = true };
        segment.AttachMemory(memory, memorySlot: -1);
        return _bySlot[segment.Slot] = segment;
    }

    /// <summary>No directory entry names it any more.</summary>
    public void RemoveLoose(Segment segment)
    {
        Check.That(segment.IsLoose && _bySlot[segment.Slot] == segment);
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

    /// <summary>What the roster is to say when one segment is made, or goes.</summary>
    public long[] Roster(long with = 0, Segment? without = null)
    {
        var sequences = new List<long>(Missing);
        foreach (Segment segment in _ordered)
        {
            if (segment != without)
                sequences.Add(segment.Sequence);
        }
        if (with > 0)
            sequences.Add(with);
        return [.. sequences];
    }

    public int OffsetOf(long address) => (int)(address & _unitMask) << UnitShift;

    public long AddressOf(Segment segment, int offset) => ((long)segment.Slot << _unitBits) | (uint)(offset >> UnitShift);

    public Segment At(long address, out int offset)
    {
        offset = OffsetOf(address);
        return _bySlot[address >> _unitBits]!;
    }

    /// <summary>
    /// Returns where a record is in memory, or null. If it is about to be replaced, its dead mark is prefetched.
    /// </summary>
    public byte* LocateForPrefetch(long address, bool isReplaced)
    {
        Segment segment = At(address, out int offset);
        if (!Sse.IsSupported || !segment.IsResident)
            return null;
        if (isReplaced)
            segment.PrefetchMarks(offset);
        return segment.Memory + offset;
    }

    /// <summary>Asks for the lines where a record's header and a usual key are.</summary>
    public void PrefetchKey(long address)
    {
        Segment segment = At(address, out int offset);
        if (!Sse.IsSupported || !segment.IsResident)
            return;
        Sse.Prefetch0(segment.Memory + offset);
        Sse.Prefetch0(segment.Memory + offset + LineBytes);
    }

    public bool TryRentMemory(out int memorySlot) => _memory.TryRent(out memorySlot);

    public void ReturnMemory(int memorySlot) => _memory.Return(memorySlot);

    public Span<byte> MemoryOf(int memorySlot) => _memory.Span(memorySlot, 0, SegmentBytes);

    /// <summary>Takes the page faults of a part of a rented slot outside the lock.</summary>
    public void PopulateMemory(int memorySlot, int offset, int bytes) => _memory.Populate(memorySlot, offset, bytes);

    /// <summary>Memory slots whose last segment was let go and that still hold its pages.</summary>
    public int IdleMemorySlots => _memory.SlotsIdle;

    public bool TryRentIdleMemory(out int memorySlot) => _memory.TryRentIdle(out memorySlot);

    public void DiscardMemory(int memorySlot) => _memory.Discard(memorySlot);

    /// <summary>Something was appended to a resident segment.</summary>
    public void NoteAppended(int bytes) => HeldBytes += bytes;

    /// <summary>Rows that are kept beside the segments take more, or less.</summary>
    public void NoteLarge(long bytes) => (HeldBytes, LargeBytes) = (HeldBytes + bytes, LargeBytes + bytes);

    /// <summary>A segment is being read into memory, or is no more.</summary>
    public void NoteLoading(long bytes) => HeldBytes += bytes;

    /// <summary>Of <see cref="HeldBytes"/>, at least.</summary>
    public long CountDeadBytes()
    {
        long bytes = 0;
        foreach (Segment segment in _ordered)
            bytes += segment.IsResident ? Math.Max(0, segment.End - segment.Passed - segment.LiveBytes) : 0;
        return bytes;
    }

    /// <summary>
    /// Dead marks take 4 MB for each GB of log, and only save compaction a lookup in the key directory. Under a memory
    /// limit, segments on disk therefore have none.
    /// </summary>
    public void LimitMarks(bool isLimited)
    {
        foreach (Segment segment in _ordered)
            segment.LimitMarks(isLimited);
    }

    /// <summary>No record of a resident segment is needed in memory before the one at an offset.</summary>
    public void Pass(Segment segment, int before)
    {
        if (before <= segment.FirstHeld)
            return;
        HeldBytes -= before - segment.Passed;
        segment.Passed = before;
    }

    /// <summary>
    /// The whole pages of what was passed may go, up to the offset that it gives, by <see cref="DiscardPart"/>.
    /// So a segment can be copied with little more memory than it has.
    /// </summary>
    public int GiveBack(Segment segment) => segment.GivenBack = segment.Passed & -(int)Math.Min(NativeArena.HugePageBytes, SegmentBytes);

    /// <summary>Gives a part of a rented slot's pages back to the system, outside the lock.</summary>
    public void DiscardPart(int memorySlot, int from, int to) => _memory.DiscardPart(memorySlot, from, to - from);

    public void ReturnEmptyMemory(int memorySlot) => _memory.ReturnEmpty(memorySlot);

    public void AttachMemory(Segment segment, int memorySlot)
    {
        segment.AttachMemory(_memory.Pointer(memorySlot), memorySlot);
        HeldBytes += segment.End;
    }

    public void ReleaseMemory(Segment segment)
    {
        if (!segment.IsResident)
            return;
        HeldBytes -= segment.End - segment.Passed;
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
        int slot = _freeSlots.Count > 0 ? _freeSlots.Min : _slotsSeen++;
        _freeSlots.Remove(slot);
        if (slot >= _bySlot.Length)
            Array.Resize(ref _bySlot, _bySlot.Length * 2);
        return slot;
    }

    public bool TryHashOf(long address, out ulong hash)
    {
        Segment segment = At(address, out int offset);
        if (!segment.Holds(offset))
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
