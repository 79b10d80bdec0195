using Torc.Base;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Returns free segment memory to the OS once it has been unused for a full period. Keeping pages for a while is much
/// cheaper than getting them back, because the kernel has to zero them, and the next burst of writes is likely to need
/// as much memory as the last.
/// </summary>
internal sealed class IdleMemory(SegmentTable segments)
{
    internal const long PeriodMs = 30_000;

    private Instant _periodBegan;
    private int _minIdleSlots;
    private int _slotsToRelease;

    /// <summary>
    /// Samples the number of idle memory slots, which are unused segment buffers that still have pages. Call it often,
    /// so that it sees the period's true minimum.
    /// </summary>
    public void Observe(Instant now)
    {
        _minIdleSlots = Math.Min(_minIdleSlots, segments.IdleMemorySlots);
        if (now.MsSince(_periodBegan) < PeriodMs)
            return;
        _slotsToRelease = _minIdleSlots;
        _minIdleSlots = segments.IdleMemorySlots;
        _periodBegan = now;
    }

    /// <summary>Marks all idle memory for release, because a burst of writes has ended.</summary>
    public void ReleaseAll() => _slotsToRelease = segments.IdleMemorySlots;

    /// <summary>Returns a task that releases one segment's worth of memory, or null if none is due.</summary>
    public DiscardTask? Next()
    {
        if (_slotsToRelease == 0)
            return null;
        _slotsToRelease--;
        return segments.TryRentIdleMemory(out int memorySlot) ? new DiscardTask(segments, memorySlot) : null;
    }
}
