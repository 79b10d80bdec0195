using Torc.Base;

namespace Torc.Storage.Memory;

/// <summary>
/// A bounded pool of equally sized slots of native memory, used for the log's resident segments and for key
/// directories. Slots are mapped on first use, aligned to huge pages, and kept mapped for reuse until
/// <see cref="ReleaseFree"/>. The lowest slot numbers are reused first, so that they stay small enough to embed in
/// addresses.
/// <para>
/// The class is not thread-safe, except for <see cref="Populate"/> and <see cref="Discard"/>. They touch only the pages
/// of one rented slot, so that the kernel's work can be done outside the shard's lock.
/// </para>
/// The managed heap is not used because it offers neither alignment nor huge pages, and gigabytes of pinned, long-lived
/// data would only burden the garbage collector and fragment the heap.
/// </summary>
public sealed unsafe class NativeArena : IDisposable
{
    /// <summary>The huge page of x86-64 and of arm64 with 4 KiB pages.</summary>
    public const long HugePageBytes = 2L << 20;

    private readonly SortedSet<int> _free = [];
    private readonly SortedSet<int> _idle = []; // the free slots that still have physical pages
    private byte*[] _slots = new byte*[4];
    private int _slotHighWatermark; // every slot ever rented has a lower number

    /// <param name="slotBytes">
    /// The slot size, a multiple of the page size. Slots of <see cref="HugePageBytes"/> or more start on a huge page.
    /// </param>
    /// <param name="slotsMax">Slots that may be rented at the same time.</param>
    public NativeArena(long slotBytes, int slotsMax)
    {
        Check.That(slotBytes > 0 && slotBytes % Environment.SystemPageSize == 0 && slotsMax > 0);
        SlotBytes = slotBytes;
        SlotsMax = slotsMax;
    }

    public long SlotBytes { get; }

    public int SlotsMax { get; }

    public int SlotsInUse => _slotHighWatermark - _free.Count;

    /// <summary>The size of the mapped address space, including free slots.</summary>
    public long MappedBytes { get; private set; }

    /// <summary>The number of free slots that still have physical pages.</summary>
    public int SlotsIdle => _idle.Count;

    /// <summary>
    /// Rents the lowest free slot, preferring slots that still have pages. Returns false if <see cref="SlotsMax"/>
    /// slots are in use or the system is out of memory. New memory is zeroed, but a reused slot keeps its previous
    /// contents.
    /// </summary>
    public bool TryRent(out int slot)
    {
        slot = _idle.Count > 0 ? _idle.Min : _free.Count > 0 ? _free.Min : _slotHighWatermark;
        if (slot >= SlotsMax)
            return false;
        if (slot >= _slots.Length)
            GrowTable();
        if (_slots[slot] == null)
        {
            _slots[slot] = MemoryMap.Map(SlotBytes, Math.Min(HugePageBytes, LargestPowerOfTwoIn(SlotBytes)));
            if (_slots[slot] == null)
                return false;
            MappedBytes += SlotBytes;
            NativeMemoryCounter.Add(SlotBytes);
        }
        if (!_free.Remove(slot))
            _slotHighWatermark++;
        _idle.Remove(slot);
        return true;
    }

    /// <summary>Takes a free slot that holds pages, for <see cref="Discard"/> and then <see cref="ReturnEmpty"/>.</summary>
    public bool TryRentIdle(out int slot)
    {
        slot = _idle.Max;
        return _idle.Remove(slot) && _free.Remove(slot);
    }

    /// <summary>Returns a slot to the pool. Its memory stays mapped for reuse.</summary>
    public void Return(int slot)
    {
        Check.That(IsRented(slot));
        _free.Add(slot);
        _idle.Add(slot);
    }

    /// <summary>Returns a slot whose pages were discarded to the pool.</summary>
    public void ReturnEmpty(int slot)
    {
        Check.That(IsRented(slot));
        _free.Add(slot);
    }

    /// <summary>
    /// Returns the pages of a rented slot to the OS, after which they read as zeros. Any thread may call it.
    /// </summary>
    public void Discard(int slot) => MemoryMap.Discard(_slots[slot], SlotBytes);

    /// <summary>Discards part of a slot. The offset and length must be multiples of the page size.</summary>
    public void DiscardPart(int slot, long offset, long bytes)
    {
        Check.That(offset >= 0 && bytes >= 0 && offset + bytes <= SlotBytes);
        MemoryMap.Discard(_slots[slot] + offset, bytes);
    }

    /// <summary>The first byte of a rented slot; valid until it is returned.</summary>
    public byte* Pointer(int slot)
    {
        Check.Deep(IsRented(slot));
        return _slots[slot];
    }

    /// <summary>A part of a rented slot; valid until it is returned.</summary>
    public Span<byte> Span(int slot, long offset, int bytes)
    {
        Check.That(offset >= 0 && bytes >= 0 && offset + bytes <= SlotBytes);
        return new Span<byte>(Pointer(slot) + offset, bytes);
    }

    /// <summary>
    /// Backs the range with real pages now, keeping its bytes. Offset and length are multiples of the page size. May run
    /// on any thread while the slot stays rented; do it a few megabytes at a time, since it blocks while the kernel zeroes.
    /// </summary>
    public void Populate(int slot, long offset, long bytes)
    {
        Check.That(offset >= 0 && bytes >= 0 && offset + bytes <= SlotBytes);
        MemoryMap.Populate(_slots[slot] + offset, bytes);
    }

    /// <summary>Unmaps all free slots.</summary>
    public void ReleaseFree()
    {
        foreach (int slot in _free)
            Release(slot);
        _idle.Clear();
    }

    public void Dispose()
    {
        for (int slot = 0; slot < _slotHighWatermark; slot++)
            Release(slot);
        _free.Clear();
        _idle.Clear();
        _slotHighWatermark = 0;
    }

    private bool IsRented(int slot) => slot >= 0 && slot < _slotHighWatermark && !_free.Contains(slot);

    private void Release(int slot)
    {
        if (_slots[slot] == null)
            return;
        MemoryMap.Unmap(_slots[slot], SlotBytes);
        _slots[slot] = null;
        MappedBytes -= SlotBytes;
        NativeMemoryCounter.Add(-SlotBytes);
    }

    // The old table is left as it is: a Populate on another thread may still read it, and finds the same pointers.
    private void GrowTable()
    {
        var larger = new byte*[_slots.Length * 2];
        for (int slot = 0; slot < _slots.Length; slot++)
            larger[slot] = _slots[slot];
        _slots = larger;
    }

    private static long LargestPowerOfTwoIn(long value) => value & -value;
}
