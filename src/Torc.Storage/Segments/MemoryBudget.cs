using Torc.Storage.Log;

namespace Torc.Storage.Segments;

/// <summary>
/// What a store without files does at its limit. A record that does not fit waits while compaction or the hand (<see cref="Eviction.LogHand"/>) can make room, and is
/// refused when neither can.
/// </summary>
internal sealed class MemoryBudget(MemoryLimit limit)
{
    /// <summary>The part of the limit that is kept for deletes and compaction, one in so many, and its greatest size.</summary>
    private const int ReserveOneIn = 8;
    private const long ReserveBytesMax = 8 << 20;

    private const int EaseOneIn = 8;

    private int _refusedBytes;
    private bool _hasFreed;

    /// <summary>
    /// Where the reserve for deletes begins. When the limit is lowered below the usage, this follows only as memory is
    /// freed, because a store that refused deletes and flushes could never get below its limit again.
    /// </summary>
    private long _reserveFromBytes;

    public long BytesMax => limit.BytesMax;

    /// <summary>A record did not fit, and there has not been much room since.</summary>
    public bool IsShort { get; private set; }

    /// <summary>It is short of memory, and nothing is found to free: what does not fit is refused.</summary>
    public bool IsFull { get; private set; }

    /// <summary>What becomes of a record that does not fit. After something was freed it waits until compaction has looked.</summary>
    public PutOutcome Refusal => (limit.CanFree ? IsBeyondHand(_refusedBytes) : IsFull && !_hasFreed) ? PutOutcome.MemoryFull : PutOutcome.Stalled;

    private long ReserveBytes => limit.HasHand ? limit.LeewayBytes : Math.Min(BytesMax / ReserveOneIn, ReserveBytesMax);

    /// <summary>Whether so many bytes may be appended now. Compaction always may: it gives back more than it takes, a step at a time.</summary>
    public bool Admits(int bytes, AppendUse use)
    {
        long usedBytes = limit.UsedBytes;
        _reserveFromBytes = Math.Max(BytesMax - ReserveBytes, Math.Min(_reserveFromBytes, usedBytes));
        if (use == AppendUse.Compaction || usedBytes + bytes <= FullAt(use))
            return true;
        _refusedBytes = bytes;
        if (limit.HasHand && !IsBeyondHand(bytes))
            limit.WantedBytes = Math.Max(limit.WantedBytes, bytes);
        IsShort |= !limit.CanFree;
        return false;
    }

    /// <summary>Pages that idle segments keep would take the process beyond the limit.</summary>
    public bool IsExceededWith(long idleBytes) => limit.UsedBytes + idleBytes > BytesMax;

    /// <summary>Looks whether there is room again: for what did not fit, and some more.</summary>
    public void Observe()
    {
        if (IsShort && (limit.CanFree || limit.UsedBytes + _refusedBytes <= FullAt(AppendUse.Put) - (ReserveBytes / EaseOneIn)))
            IsShort = IsFull = false;
    }

    /// <summary>A record died.</summary>
    public void NoteFreed() => _hasFreed = true;

    /// <summary>Maintenance looked for something to free.</summary>
    public void Judge(bool canFree)
    {
        IsFull = IsShort && !canFree;
        _hasFreed = false;
    }

    private long FullAt(AppendUse use) => limit.HasHand ? limit.FullAt(use)
        : use == AppendUse.Put ? BytesMax - ReserveBytes
        : _reserveFromBytes + ReserveBytes - (ReserveBytes / 2);

    /// <summary>To evict all keys for such a record would hardly be enough.</summary>
    private bool IsBeyondHand(int bytes) => bytes > BytesMax - (BytesMax / ReserveOneIn);
}
