using Torc.Storage.Deadlines;
using Torc.Storage.Directory;
using Torc.Storage.Log;

namespace Torc.Storage.Segments;

/// <summary>
/// Tracks a store's memory limit and its usage by records, large rows, key directories and access statistics. The limit
/// comes from the options until the host sets an explicit limit, which it may do at any time.
/// The "hand" is the clock hand (<see cref="Eviction.LogHand"/>) that sweeps the log from its old end to free memory.
/// </summary>
internal sealed class MemoryLimit(StorageOptions options, SegmentTable segments, BucketArena directories)
{
    /// <summary>Writers may outrun the hand by 1/32 of the limit, up to <see cref="HeadroomBytesMax"/>.</summary>
    private const int HeadroomDivisor = 32;
    private const long HeadroomBytesMax = 8 << 20;

    /// <summary>The minimum number of segments that a store needs to rotate and compact its log.</summary>
    private const int SegmentsMin = 4;
    private const int SegmentBytesMax = 64 << 10;

    /// <summary>The smallest explicit limit, which is roughly the size of the node's metadata records.</summary>
    private const int ExplicitBytesMin = 16 << 10;

    private long _explicitBytes;
    private long _ceilingBytes; // the write ceiling: writes may exceed this usage only by the headroom

    /// <summary>The queue of keys with a deadline, which counts like the key directories.</summary>
    public DeadlineQueue Deadlines { get; } = new();

    /// <summary>The separate limit for large rows, which are objects on the managed heap.</summary>
    public HeapLimit Heap { get; } = new(segments);

    /// <summary>
    /// The answer to a write that <see cref="Heap"/> has no room for. It waits if rows can be evicted or unloaded.
    /// </summary>
    public PutOutcome HeapFullOutcome => (options.Mode == StorageMode.Memory ? CanFreeMemory : Heap.CanUnloadRows)
        ? PutOutcome.Stalled
        : PutOutcome.MemoryFull;

    /// <summary>
    /// Whether the host has set a limit. A store with files then enforces it in bytes instead of whole segments.
    /// </summary>
    public bool IsExplicit => _explicitBytes > 0;

    public long BytesMax => IsExplicit
        ? Math.Max(_explicitBytes, ExplicitBytesMin)
        : Math.Max(options.ResidentBytesMax, SegmentsMin * (long)Math.Min(options.SegmentBytes, SegmentBytesMax));

    /// <summary>Whether the hand is enabled to keep the store within the limit.</summary>
    public bool IsSweepEnabled { get; private set; }

    /// <summary>Whether the hand evicts keys. In a store with files, that requires an explicit limit.</summary>
    public bool Evicts { get; private set; }

    /// <summary>
    /// The usage up to which a store with an explicit limit loads segments into memory. Any thread may set it.
    /// </summary>
    public long PreloadBytesMax
    {
        get => Math.Min(BytesMax, Volatile.Read(ref field));
        set => Volatile.Write(ref field, value);
    } = long.MaxValue;

    /// <summary>Whether the hand may still find memory to free.</summary>
    public bool CanFreeMemory { get; set; }

    /// <summary>The size of the largest record that is waiting for memory.</summary>
    public long StalledWriteBytes { get; set; }

    /// <summary>Memory used outside the segments and key directories.</summary>
    public long OtherBytes { get; set; }

    /// <summary>
    /// The memory that a memory-only store holds back for admitted writes (<see cref="ReservedSpace"/>).
    /// </summary>
    public long ReservedBytes { get; set; }

    public long UsedBytes => segments.ResidentBytes + DirectoryBytes + OtherBytes + ReservedBytes;

    /// <summary>
    /// The memory limit for large rows. When it is reached, a store with files moves unused large rows back into the
    /// log. During paging, the rows and their cache may exceed it by almost half, which must fit on the heap too.
    /// </summary>
    public long LargeBytesMax =>
        Math.Min(BytesMax / 2, options.Mode == StorageMode.Memory ? Heap.TargetBytes : Heap.TargetBytes / 3 * 2);

    /// <summary>
    /// Whether another key fits. In a store with files, a key uses directory memory even if its record is only on disk.
    /// </summary>
    public bool HasRoomForKey => !IsExplicit || options.Mode == StorageMode.Memory || DirectoryBytes < BytesMax;

    /// <summary>Like <see cref="HasRoomForKey"/>, but also checks the key directories' own limit.</summary>
    public bool CanAdmitNewKey => HasRoomForKey && directories.HasRoom;

    public long HeadroomBytes => Math.Min(BytesMax / HeadroomDivisor, HeadroomBytesMax);

    /// <summary>The usage that the hand tries to reach. An explicit limit already allows for the headroom.</summary>
    public long TargetBytes => IsExplicit ? BytesMax : BytesMax - HeadroomBytes;

    /// <summary>The number of bytes that the hand has to free.</summary>
    public long ExcessBytes =>
        options.Mode == StorageMode.Memory ? Math.Max(TotalExcessBytes, Heap.ExcessBytes) : TotalExcessBytes;

    /// <summary>
    /// Like <see cref="ExcessBytes"/>, but ignores the heap limit. Unless it is positive, only large rows are evicted.
    /// </summary>
    public long TotalExcessBytes =>
        Math.Max(UsedBytes - TargetBytes, StalledWriteBytes == 0 ? long.MinValue : UsedBytes + StalledWriteBytes - _ceilingBytes);

    /// <summary>
    /// The memory of the deadline queue and the key directories, excluding their first huge page, which is always
    /// mapped.
    /// </summary>
    private long DirectoryBytes =>
        Math.Max(0, directories.MappedBytes - Memory.NativeArena.HugePageBytes) + Deadlines.Bytes;

    public void Set(long explicitBytes, bool evicts)
    {
        bool wasSweepEnabled = IsSweepEnabled;
        _explicitBytes = explicitBytes;
        IsSweepEnabled = options.Mode == StorageMode.Memory ? evicts : IsExplicit;
        Evicts = IsSweepEnabled && evicts;
        if (!wasSweepEnabled)
            _ceilingBytes = UsedBytes;
        LowerWriteCeiling();
    }

    /// <summary>
    /// Lowers the write ceiling toward the target as memory is freed. After the limit is reduced, writes can therefore
    /// continue as long as they use no more than the hand frees.
    /// </summary>
    public void LowerWriteCeiling() => _ceilingBytes = Math.Max(TargetBytes, Math.Min(_ceilingBytes, UsedBytes + StalledWriteBytes));

    /// <summary>The usage up to which appends of this kind are admitted while the hand is enabled.</summary>
    public long AdmissionLimitFor(AppendPriority priority) => _ceilingBytes + (priority == AppendPriority.Put ? HeadroomBytes / 2 : HeadroomBytes);

    /// <summary>
    /// Whether writers to a store with files must wait for the hand to drop older records from memory.
    /// </summary>
    public bool IsEvictionBehind => IsSweepEnabled && UsedBytes > AdmissionLimitFor(AppendPriority.Delete) && segments.ResidentBytes - segments.LargeRowBytes > HeadroomBytes;
}
