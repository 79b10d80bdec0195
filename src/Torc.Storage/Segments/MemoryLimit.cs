using Torc.Storage.Directory;
using Torc.Storage.Log;

namespace Torc.Storage.Segments;

/// <summary>
/// How much memory a store has, and how much it uses: records, large rows, key directories and the history of uses. The limit is that of the options until the host gives
/// another, which it may do at any time.
/// </summary>
internal sealed class MemoryLimit(StorageOptions options, SegmentTable segments, BucketArena directories)
{
    /// <summary>Writers may be ahead of the hand by this part of the limit, one in so many, and by so many bytes at most.</summary>
    private const int LeewayOneIn = 32;
    private const long LeewayBytesMax = 8 << 20;

    /// <summary>Below this a store could not even turn over its own segments.</summary>
    private const int SegmentsMin = 4;
    private const int SegmentBytesMax = 64 << 10;

    /// <summary>The node's own records need about so much.</summary>
    private const int GivenBytesMin = 16 << 10;

    private long _givenBytes;
    private long _ceilingBytes;

    public HeapLimit Heap { get; } = new(segments);

    /// <summary>The answer to a write that <see cref="Heap"/> has no room for. It waits if eviction can help.</summary>
    public PutOutcome HeapRefusal =>
        options.Mode == StorageMode.Memory && CanFree ? PutOutcome.Stalled : PutOutcome.MemoryFull;

    /// <summary>The host has given a limit. A store with files then keeps to it byte by byte, not segment by segment.</summary>
    public bool IsGiven => _givenBytes > 0;

    public long BytesMax => IsGiven ? Math.Max(_givenBytes, GivenBytesMin) : Math.Max(options.ResidentBytesMax, SegmentsMin * (long)Math.Min(options.SegmentBytes, SegmentBytesMax));

    /// <summary>The hand (<see cref="Eviction.LogHand"/>) keeps the store within the limit.</summary>
    public bool HasHand { get; private set; }

    /// <summary>It evicts keys. With files it does so only under a limit of the host.</summary>
    public bool Evicts { get; private set; }

    /// <summary>Up to here, a store with a given limit reads segments into memory. Any thread may set it.</summary>
    public long LoadedBytesMax
    {
        get => Math.Min(BytesMax, Volatile.Read(ref field));
        set => Volatile.Write(ref field, value);
    } = long.MaxValue;

    /// <summary>The hand may find something to free.</summary>
    public bool CanFree { get; set; }

    /// <summary>Of a record that waits for memory.</summary>
    public long WantedBytes { get; set; }

    /// <summary>Memory that is in no segment and no directory.</summary>
    public long OtherBytes { get; set; }

    /// <summary>Without files: memory that is held back for writes to come (<see cref="ReservedSpace"/>).</summary>
    public long ReservedBytes { get; set; }

    public long UsedBytes => segments.HeldBytes + DirectoryBytes + OtherBytes + ReservedBytes;

    /// <summary>Memory for large rows: with files those that nobody uses go back into the log when it is full.</summary>
    public long LargeBytesMax => Math.Min(BytesMax / 2, Heap.AimBytes);

    /// <summary>With files, keys take memory wherever their records are.</summary>
    public bool HasRoomForKey => !IsGiven || options.Mode == StorageMode.Memory || DirectoryBytes < BytesMax;

    /// <summary>The same, and the directories have not reached their own limit either.</summary>
    public bool HasRoomForReservedKey => HasRoomForKey && directories.HasRoom;

    public long LeewayBytes => Math.Min(BytesMax / LeewayOneIn, LeewayBytesMax);

    /// <summary>What the hand aims at. A host that gives a limit has left room for the leeway.</summary>
    public long AimBytes => IsGiven ? BytesMax : BytesMax - LeewayBytes;

    /// <summary>What the hand has to free.</summary>
    public long ExcessBytes =>
        options.Mode == StorageMode.Memory ? Math.Max(TotalExcessBytes, Heap.ExcessBytes) : TotalExcessBytes;

    /// <summary>The same without regard to the heap. Unless it is positive, only large rows are evicted.</summary>
    public long TotalExcessBytes =>
        Math.Max(UsedBytes - AimBytes, WantedBytes == 0 ? long.MinValue : UsedBytes + WantedBytes - _ceilingBytes);

    /// <summary>The first chunk of the directories is there however few keys there are.</summary>
    private long DirectoryBytes => Math.Max(0, directories.MappedBytes - Memory.NativeArena.HugePageBytes);

    public void Set(long givenBytes, bool evicts)
    {
        bool hadHand = HasHand;
        _givenBytes = givenBytes;
        HasHand = options.Mode == StorageMode.Memory ? evicts : IsGiven;
        Evicts = HasHand && evicts;
        if (!hadHand)
            _ceilingBytes = UsedBytes;
        Lower();
    }

    /// <summary>After the limit was lowered, writers go on as long as they take no more than the hand frees.</summary>
    public void Lower() => _ceilingBytes = Math.Max(AimBytes, Math.Min(_ceilingBytes, UsedBytes + WantedBytes));

    /// <summary>Up to where records of a use may fill the memory while there is a hand.</summary>
    public long FullAt(AppendUse use) => _ceilingBytes + (use == AppendUse.Put ? LeewayBytes / 2 : LeewayBytes);

    /// <summary>With files: writers wait until the hand has taken older records out of memory.</summary>
    public bool IsHandBehind => HasHand && UsedBytes > FullAt(AppendUse.Delete) && segments.HeldBytes - segments.LargeBytes > LeewayBytes;
}
