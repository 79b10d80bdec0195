using Torc.Base;
using Torc.Storage.Log;
using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>
/// Space that a store holds back for writes that must not be refused later. Other writes cannot take it. In a
/// memory-only store, it counts as used memory. In a store with files, it is room in segment files that already exist,
/// because free space on the disk can vanish at any time.
/// </summary>
public sealed class ReservedSpace
{
    private readonly LogTail _log;
    private readonly SegmentSupply _supply;
    private readonly MemoryLimit _limit;
    private readonly MemoryBudget? _memoryOnlyBudget;
    private readonly int _segmentBytes;

    internal ReservedSpace(LogTail log, SegmentSupply supply, MemoryLimit limit, MemoryBudget? budget, int segmentBytes)
    {
        _log = log;
        _supply = supply;
        _limit = limit;
        _memoryOnlyBudget = budget;
        _segmentBytes = segmentBytes;
    }

    /// <summary>Bytes of the records that space is reserved for.</summary>
    public long Bytes { get; private set; }

    /// <summary>Set this around a write that was admitted before. It may stall, but is not refused for space.</summary>
    public bool IsUsingReservation { get; set; }

    /// <summary>
    /// Checks whether more records fit in addition to the reserved space. Returns Stalled if the caller should retry
    /// later.
    /// </summary>
    /// <param name="bytes">Total size of the records.</param>
    /// <param name="grows">False if they only delete or shrink values, and so may use the reserve for deletes.</param>
    /// <param name="addsKeys">Whether some of them have new keys.</param>
    /// <param name="shrinks">Whether some of them shrink a value, which may use less of a disk's reserve.</param>
    /// <param name="delivers">Whether some of them are a <see cref="WritePurpose.Delivery"/>.</param>
    public PutOutcome Admit(long bytes, bool grows, bool addsKeys, bool shrinks = false, bool delivers = false)
    {
        if (addsKeys && !_limit.CanAdmitNewKey)
            return PutOutcome.MemoryFull;
        if (bytes == 0)
            return PutOutcome.Done;
        if (grows && _limit.Heap.IsFull) // the separate limit for large rows on the managed heap
            return _limit.HeapFullOutcome;
        AppendPriority priority = grows ? AppendPriority.Put : AppendPriority.Delete;
        if (_memoryOnlyBudget is not null)
            return _memoryOnlyBudget.Admits((int)Math.Min(bytes, int.MaxValue), priority) ? PutOutcome.Done : _memoryOnlyBudget.RefusalOutcome;
        if (shrinks && !grows)
            priority = delivers ? AppendPriority.Delivery : AppendPriority.Removal;
        return AdmitOnDisk(bytes, priority) is not PutOutcome.Done and var refusal ? refusal
            : grows && _log.Throttle.Delays(AppendPriority.Replicated) ? PutOutcome.Stalled : PutOutcome.Done;
    }

    /// <summary>Reserves bytes that <see cref="Admit"/> has admitted since the shard's lock was taken.</summary>
    public void Reserve(long bytes)
    {
        Bytes += bytes;
        Check.That(Bytes >= 0);
        if (_memoryOnlyBudget is not null)
            _limit.ReservedBytes = Bytes;
    }

    public void Release(long bytes) => Reserve(-bytes);

    /// <summary>Checks whether an ordinary append fits without taking reserved space, in a store with files.</summary>
    internal PutOutcome AdmitAppend(int bytes, AppendPriority priority) =>
        Bytes == 0 || IsUsingReservation ? PutOutcome.Done : AdmitOnDisk(bytes, priority);

    /// <summary>
    /// Checks for room in the existing segment files, and requests more preallocated (spare) files if needed.
    /// </summary>
    private PutOutcome AdmitOnDisk(long bytes, AppendPriority priority)
    {
        // Bytes count twice, because a record that does not fit wastes the rest of its segment.
        long missingBytes = (2 * (Bytes + bytes)) - _log.RoomFor(priority);
        if (missingBytes <= 0)
            return PutOutcome.Done;
        bool mayGrow = _supply.TryRequestSpares((int)(missingBytes / _segmentBytes) + 1);
        return mayGrow ? PutOutcome.Stalled : _supply.RefusalOf(priority);
    }
}
