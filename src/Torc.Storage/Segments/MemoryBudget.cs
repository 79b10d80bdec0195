using Torc.Storage.Log;

namespace Torc.Storage.Segments;

/// <summary>
/// Admission control for a memory-only store. A write that does not fit stalls while compaction or the eviction clock
/// hand (<see cref="Eviction.LogHand"/>) can free memory, and is refused when neither can.
/// </summary>
internal sealed class MemoryBudget(MemoryLimit limit)
{
    /// <summary>
    /// One eighth of the limit, up to <see cref="ReserveBytesMax"/>, is reserved for deletes and compaction.
    /// </summary>
    private const int ReserveDivisor = 8;
    private const long ReserveBytesMax = 8 << 20;

    private const int HysteresisDivisor = 8;

    private int _refusedBytes;
    private bool _hasFreed;

    /// <summary>
    /// Where the reserve for deletes begins. When the limit is lowered below the usage, this follows only as memory is
    /// freed, because a store that refused deletes and FLUSHDB could never get below its limit again.
    /// </summary>
    private long _reserveFromBytes;

    public long BytesMax => limit.BytesMax;

    /// <summary>Whether a record did not fit, and not enough memory has been freed since.</summary>
    public bool IsUnderPressure { get; private set; }

    /// <summary>
    /// Whether memory is short and nothing can be freed, so that records that do not fit are refused.
    /// </summary>
    public bool IsFull { get; private set; }

    /// <summary>
    /// The outcome for a record that does not fit. If other records have become garbage since compaction last checked,
    /// the write stalls until the next check.
    /// </summary>
    public PutOutcome RefusalOutcome => (limit.CanFreeMemory ? IsTooLargeToFit(_refusedBytes) : IsFull && !_hasFreed) ? PutOutcome.MemoryFull : PutOutcome.Stalled;

    // While the hand is enabled, the reserve is its headroom: the amount by which writers may outrun it.
    private long ReserveBytes => limit.IsSweepEnabled ? limit.HeadroomBytes : Math.Min(BytesMax / ReserveDivisor, ReserveBytesMax);

    /// <summary>
    /// Whether a record of this size may be appended now. Compaction is always admitted, because it works in small
    /// steps and frees more than it uses.
    /// </summary>
    public bool Admits(int bytes, AppendPriority priority)
    {
        long usedBytes = limit.UsedBytes;
        _reserveFromBytes = Math.Max(BytesMax - ReserveBytes, Math.Min(_reserveFromBytes, usedBytes));
        if (priority == AppendPriority.Compaction || usedBytes + bytes <= AdmissionLimitFor(priority))
            return true;
        _refusedBytes = bytes;
        if (limit.IsSweepEnabled && !IsTooLargeToFit(bytes))
            limit.StalledWriteBytes = Math.Max(limit.StalledWriteBytes, bytes);
        IsUnderPressure |= !limit.CanFreeMemory;
        return false;
    }

    /// <summary>Whether the usage exceeds the limit if the pages of idle segment buffers are included.</summary>
    public bool IsExceededWith(long idleBytes) => limit.UsedBytes + idleBytes > BytesMax;

    /// <summary>
    /// Clears the pressure state once eviction is possible, or the refused record fits with some margin.
    /// </summary>
    public void UpdatePressure()
    {
        if (IsUnderPressure && (limit.CanFreeMemory || limit.UsedBytes + _refusedBytes <= AdmissionLimitFor(AppendPriority.Put) - (ReserveBytes / HysteresisDivisor)))
            IsUnderPressure = IsFull = false;
    }

    /// <summary>Notes that a record has become garbage, which compaction may be able to free.</summary>
    public void NoteFreed() => _hasFreed = true;

    /// <summary>Records whether maintenance found any memory to free.</summary>
    public void UpdateFullState(bool canFree)
    {
        IsFull = IsUnderPressure && !canFree;
        _hasFreed = false;
    }

    private long AdmissionLimitFor(AppendPriority priority) => limit.IsSweepEnabled ? limit.AdmissionLimitFor(priority)
        : priority == AppendPriority.Put ? BytesMax - ReserveBytes
        : _reserveFromBytes + ReserveBytes - (ReserveBytes / 2);

    /// <summary>Whether a record is so large that even evicting all keys would barely make room for it.</summary>
    private bool IsTooLargeToFit(int bytes) => bytes > BytesMax - (BytesMax / ReserveDivisor);
}
